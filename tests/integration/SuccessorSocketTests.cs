using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Nbd;
using Fastblock.Tests.Unit.Nbd;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: with the kernel's TCP, the successor of a client whose end is behind a full socket writes last. That
/// client has filled its socket with writes, while the image is stuck.</summary>
[Collection("kernel")]
public sealed class SuccessorSocketTests : IDisposable
{
    private const int Bytes = 4096, Blocks = 4096, Unread = NbdLimits.MaxRequests + 1, ReplyBytes = 16;

    private readonly UringRig _rig = new(classes: [(4096, 1024), (65536, 16)]);
    private readonly MemoryImage _image;
    private readonly NbdServer _server;
    private readonly Socket _old;
    private readonly int _port;

    public SuccessorSocketTests()
    {
        _image = new MemoryImage(_rig.Reactor, Blocks * Bytes) { IsStuck = true };
        _server = new NbdServer(_rig.Reactor, Log.Silent(BootClock.Instance));
        Assert.Equal(Errno.None,
            _server.Listen(StreamAddress.OfInternet(new NetAddress(IPAddress.Loopback, 0)), out StreamAddress bound));
        _server.Open(new NbdExport("vol/demo", _image, readOnly: false));
        _port = bound.Internet!.Port;
        _old = Connect();
        _ = Receive(_old, 10);
        byte[] writes = [.. Enumerable.Range(0, Blocks).SelectMany(block => Write(block, 1))];
        int sent = 0;
        _old.Blocking = false;
        _rig.Until(() =>
        {
            int taken = _old.Send(writes.AsSpan(sent), SocketFlags.None, out SocketError _);
            sent += taken;
            return taken == 0 && _image.Pending == NbdLimits.MaxRequests;
        });
        Assert.True(sent / (NbdWire.RequestBytes + Bytes) > Unread);
    }

    [Fact]
    public void The_writes_of_a_dead_client_land_before_those_of_its_successor_or_never()
    {
        _old.Close();
        Release();
        bool hasWritten = false;
        // A slow machine may take longer for the old writes than a handshake waits.
        for (int attempt = 0; attempt < 20 && !hasWritten; attempt++)
        {
            using Socket next = Connect();
            _ = next.Send([.. Write(Unread, 2), .. Write(0, 2)]);
            bool isReadOnly = (Receive(next, 10)[^1] & NbdWire.FLAG_READ_ONLY) != 0;
            NbdReplies replies = new NbdReplies().Parse(Receive(next, 2 * ReplyBytes));
            uint expected = isReadOnly ? NbdError.EPERM : NbdError.None;
            Assert.Equal([expected, expected], replies.Errors.Values);
            hasWritten = !isReadOnly;
        }
        _rig.Until(() => _server.Connections == 0);
        Assert.Equal((2, 2), (_image.Data[0], _image.Data[Unread * Bytes]));
    }

    public void Dispose()
    {
        _old.Dispose();
        _rig.Dispose();
        _server.Dispose();
    }

    private static byte[] Write(int block, byte value) =>
    [
        .. NbdBench.Command(NbdWire.CMD_WRITE, (ulong)block, (ulong)block * Bytes, Bytes),
        .. Enumerable.Repeat(value, Bytes),
    ];

    private Socket Connect()
    {
        Socket client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.SendBufferSize = 1 << 20;
        client.Connect(IPAddress.Loopback, _port);
        _ = client.Send([0, 0, 0, 3, .. NbdBench.OptionBytes(NbdWire.OPT_EXPORT_NAME, [])]);
        _ = Receive(client, 18);
        return client;
    }

    private void Release()
    {
        _image.IsStuck = false;
        _image.Kick();
    }

    private List<byte> Receive(Socket client, int count)
    {
        byte[] bytes = new byte[count];
        for (int at = 0; at < count; at += client.Receive(bytes.AsSpan(at))) { _rig.Until(() => client.Available > 0); }
        return [.. bytes];
    }
}
