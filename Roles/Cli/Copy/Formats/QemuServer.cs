using System;
using System.Buffers.Binary;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>A qemu-nbd of this process alone, and the least of the NBD protocol that reads from it. Blocks.</summary>
internal sealed class QemuServer : IDisposable
{
    private const string Name = "qemu-nbd";
    private const int GreetingBytes = 18, ExportBytes = 10, RequestBytes = 28, OffsetAt = 16, LengthAt = 24,
        ReplyBytes = 16;
    private const uint RequestMagic = 0x25609513;

    /// <summary>The magic of a simple reply, and the error 0.</summary>
    private const ulong GoodReply = 0x67446698_00000000;

    private readonly OpenFile _socket = NewSocket();
    private readonly QemuDisk _disk;
    private readonly HostProgram _program;

    public QemuServer(QemuDisk disk)
    {
        using OpenFile listener = NewSocket();
        Connect(listener);
        (_disk, _program) = (disk, disk.Serve(listener));
    }

    /// <summary>The flags FIXED_NEWSTYLE and NO_ZEROES, then the option EXPORT_NAME with an empty name.</summary>
    private static ReadOnlySpan<byte> Choice => "\0\0\0\u0003IHAVEOPT\0\0\0\u0001\0\0\0\0"u8;

    /// <returns>Size of the disk.</returns>
    public ulong Greet()
    {
        Span<byte> answer = stackalloc byte[GreetingBytes];
        Exchange([], answer);
        Exchange(Choice, answer[..ExportBytes]);
        return BinaryPrimitives.ReadUInt64BigEndian(answer);
    }

    public void Read(long offset, Span<byte> data)
    {
        Span<byte> request = new byte[RequestBytes], reply = new byte[ReplyBytes];
        BinaryPrimitives.WriteUInt32BigEndian(request, RequestMagic);
        BinaryPrimitives.WriteInt64BigEndian(request[OffsetAt..], offset);
        BinaryPrimitives.WriteInt32BigEndian(request[LengthAt..], data.Length);
        Exchange(request, reply);
        if (BinaryPrimitives.ReadUInt64BigEndian(reply) != GoodReply)
        {
            throw _disk.Source.Refusal("is cut off or damaged: QEMU cannot read its disk between bytes "
                + $"{offset} and {offset + data.Length}");
        }
        Exchange([], data);
    }

    public void Dispose()
    {
        _program.Dispose();
        _socket.Dispose();
    }

    private static OpenFile NewSocket() =>
        new(Libc.socket(Libc.AF_UNIX, Libc.SOCK_STREAM | Libc.SOCK_CLOEXEC, 0), Name);

    /// <summary>Connects before the server starts. The socket has a name only meanwhile, in a private folder.</summary>
    private unsafe void Connect(OpenFile listener)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("fastblock-");
        try
        {
            using OpenFile shortcut = OpenFile.At(folder.FullName, Libc.O_PATH); // TMPDIR may be too long for a socket
            SocketAddress address = default;
            uint bytes = address.SetUnix($"/proc/self/fd/{shortcut.Fd}/socket");
            listener.Require(Libc.bind(listener.Fd, &address, bytes));
            listener.Require(Libc.listen(listener.Fd, 1));
            _socket.Require(Libc.connect(_socket.Fd, &address, bytes));
        }
        finally { folder.Delete(recursive: true); }
    }

    private void Exchange(ReadOnlySpan<byte> request, Span<byte> answer)
    {
        string why = "the connection has ended";
        try
        {
            _socket.Write(request);
            while (!answer.IsEmpty && _program.ReadSome(_socket, answer) is > 0 and int count)
            {
                answer = answer[count..];
            }
        }
        catch (OperatorException error) when (error.Code != ExitCode.Timeout) { why = error.Message; }
        if (!answer.IsEmpty) { throw _disk.Failure(_program.Finish(mayWarn: false) ?? why); }
    }
}
