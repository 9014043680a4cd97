using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Vhost.Session;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>Unix socket of one disk, for one guest at a time. Lives on its volume's core.</summary>
/// <param name="group">Id of the group that may connect, besides root and the owner; null = none.</param>
[SuppressMessage("Design", "CA1001", Justification = "The session frees its socket when it ends.")]
internal sealed class VhostController(string name, string path, uint? group, VhostVolume volume, Log log)
    : IStreamListener
{
    /// <summary>Maximum wait for the end of a session, and for its requests in flight when the disk is taken away. A
    /// disk that is unplugged and plugged in again has its new front end before the old session has ended.</summary>
    private const long EndNanos = 5 * Units.NanosPerSecond;

    private TcpListener? _listener;
    private VhostSession? _session;
    private bool _isOneWaiting;

    public string Name => name;
    public string Path => path;
    public VhostVolume Volume => volume;

    public bool IsConnected => _session is not null;

    /// <summary>Describes the guest's session; null = there is none. On the volume's core.</summary>
    public SessionInfo? Describe() => _session?.Describe();

    /// <summary>Starts to listen. Another call has no effect.</summary>
    /// <returns>Null, or the reason for the failure.</returns>
    public string? Start()
    {
        if (_listener is not null) { return null; }
        StreamAddress address = StreamAddress.OfUnix(path) with { IsPrivate = true, Group = group };
        Errno error = volume.Core.Streams.Listen(address, this, out _listener, waits: false);
        if (error != Errno.None) { return $"cannot listen on {path}: {ErrnoText.Of(error)}"; }
        log.Info($"disk '{name}' of volume '{volume.Spec.Name}' at {path}");
        return null;
    }

    /// <param name="isLast">True if the volume is closed next.</param>
    public async ReactorTask CloseAsync(bool isLast = false)
    {
        _listener?.Close();
        _listener = null;
        _session?.Close();
        Reactor reactor = volume.Core.Reactor;
        long end = reactor.NowNanos + EndNanos;
        while ((_session is not null || volume.Device.Orphans > 0) && reactor.NowNanos < end)
        {
            if (isLast && _session is null) { volume.EndWaits(); } // the guest repeats those writes, and sees no error
            await reactor.Delay(Units.NanosPerMilli);
        }
    }

    public void OnConfigChanged() => _session?.OnConfigChanged();

    bool IStreamListener.IsReady => volume.Closer.IsBelow(DescriptorCloser.ConnectionLimit);

    void IStreamListener.CloseSocket(int fd) => volume.Closer.Close(fd);

    void IStreamListener.OnAccepted(int fd)
    {
        if (_session is not null && !_isOneWaiting) { WaitAsync(fd).Start(); } else { Serve(fd); }
    }

    private async ReactorTask WaitAsync(int fd)
    {
        _isOneWaiting = true;
        Reactor reactor = volume.Core.Reactor;
        long end = reactor.NowNanos + EndNanos;
        while (_session is not null && reactor.NowNanos < end) { await reactor.Delay(Units.NanosPerMilli); }
        _isOneWaiting = false;
        Serve(fd);
    }

    private void Serve(int fd)
    {
        if (_listener is null || _session is not null || !volume.IsOpen)
        {
            _ = Libc.shutdown(fd, Libc.SHUT_RDWR); // the close may come late
            volume.Closer.Close(fd);
            if (_session is not null)
            {
                log.Warn($"disk '{name}': a second front end was refused; the first one is still connected");
            }
            return;
        }
        _session = new VhostSession(volume.Core.Reactor, volume, log, fd);
        RunAsync(_session).Start();
    }

    private async ReactorTask RunAsync(VhostSession session)
    {
        await session.RunAsync();
        _session = null;
    }
}
