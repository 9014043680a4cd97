using System;
using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Fastblock.Roles.Nbd;
using Fastblock.Tests.Unit.Nbd;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Nbd;

/// <summary>A connection that stays open for as long as a test wants, without the cost of a process.</summary>
internal sealed class PlainNbdClient : IDisposable
{
    private readonly NetworkStream _stream;

    /// <summary>Asks for the export without waiting, so that many opens are under way at once.</summary>
    public PlainNbdClient(string path, string export)
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Connect(new UnixDomainSocketEndPoint(path));
        _stream = new NetworkStream(socket, ownsSocket: true) { ReadTimeout = 300_000 };
        _stream.Write([0, 0, 0, 3, .. NbdBench.OptionBytes(NbdWire.OPT_EXPORT_NAME, Encoding.UTF8.GetBytes(export))]);
    }

    /// <summary>Waits for the end of the handshake; must be the first call.</summary>
    /// <returns>The size of the export.</returns>
    public long Begin() => BinaryPrimitives.ReadInt64BigEndian(Take(18 + 10).AsSpan(18));

    /// <returns>The error in the answer.</returns>
    public uint Write(byte[] data)
    {
        _stream.Write([.. NbdBench.Command(NbdWire.CMD_WRITE, 1, 0, (uint)data.Length), .. data]);
        return TakeError();
    }

    public byte[] Read(int length)
    {
        _stream.Write(NbdBench.Command(NbdWire.CMD_READ, 1, 0, (uint)length));
        Assert.Equal(NbdError.None, TakeError());
        return Take(length);
    }

    public void Dispose() => _stream.Dispose();

    private uint TakeError() => BinaryPrimitives.ReadUInt32BigEndian(Take(16).AsSpan(4));

    private byte[] Take(int length)
    {
        byte[] bytes = new byte[length];
        _stream.ReadExactly(bytes);
        return bytes;
    }
}
