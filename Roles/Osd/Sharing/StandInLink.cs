using System;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>One end of the socket between a stand-in and its shared process. A packet that begins with a zero is a
/// notice, and any other a piece of the log. One thread receives; any may send.</summary>
internal sealed class StandInLink(Socket socket) : ILogOutput, IDisposable
{
    private const int MaxPacketBytes = (int)(64 * Units.KiB);
    private const int SendMillis = 1000;

    private readonly byte[] _packet = new byte[MaxPacketBytes];
    private readonly StderrLogOutput _log = new((int)socket.Handle);
    private readonly BootClock _clock = new();
    private readonly Lock _closing = new();
    private bool _isClosed;

    /// <summary>Sends a notice, unless the other end is gone or takes none.</summary>
    public void Send(NoticeKind kind, string text = "")
    {
        try
        {
            socket.SendTimeout = SendMillis;
            // A paused stand-in must find the last notice, even if earlier packets have filled the buffer.
            if (kind is NoticeKind.Ended or NoticeKind.Grow) { socket.SendBufferSize *= 2; }
            _ = socket.Send((ReadOnlySpan<byte>)[0, (byte)kind, .. Encoding.UTF8.GetBytes(text)]);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            return; // the receiving thread notices
        }
    }

    public NoticeKind Receive(TimeSpan timeout, out string text)
    {
        text = "";
        if (!socket.Poll(timeout, SelectMode.SelectRead)) { return NoticeKind.None; }
        int bytes = socket.Receive(_packet, SocketFlags.None, out SocketError error);
        // An end that closes with unread packets causes this error once, ahead of those that it has sent.
        if (error is SocketError.ConnectionReset) { bytes = socket.Receive(_packet, SocketFlags.None, out _); }
        if (bytes is <= 0 or MaxPacketBytes) { return NoticeKind.Closed; }
        bool isNotice = bytes >= 2 && _packet[0] == 0;
        text = Encoding.UTF8.GetString(_packet.AsSpan((isNotice ? 2 : 0)..bytes));
        return isNotice ? (NoticeKind)_packet[1] : NoticeKind.Log;
    }

    /// <summary>Receives the next notice, and passes on the log meanwhile. That does not prolong the wait: one thread
    /// may log while another hangs.</summary>
    public NoticeKind ReceiveBesideLog(TimeSpan timeout, Action<string> onLog, out string text)
    {
        long deadline = _clock.NowNanos + (timeout.Ticks * TimeSpan.NanosecondsPerTick);
        while (deadline - _clock.NowNanos is > 0 and long left)
        {
            NoticeKind notice = Receive(TimeSpan.FromTicks(left / TimeSpan.NanosecondsPerTick), out text);
            if (notice is not NoticeKind.Log) { return notice; }
            onLog(text);
        }
        text = "";
        return NoticeKind.None;
    }

    /// <summary>Sends a line of the log, and never waits.</summary>
    public void Write(string line)
    {
        lock (_closing)
        {
            if (!_isClosed) { _log.Write(line); }
        }
    }

    public void Dispose()
    {
        lock (_closing) { _isClosed = true; }
        socket.Dispose();
    }
}
