using System;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Fastblock.Native.Linux;
using Fastblock.Roles.Vhost.Session;
using Xunit;

namespace Fastblock.Tests.Integration.Vhost;

/// <summary>A vhost-user front end of our own, in QEMU's place: says what it is told to, right or
/// wrong, and waits for answers.</summary>
internal sealed unsafe partial class FrontEnd : IDisposable
{
    private int _fd;

    public FrontEnd(string path)
    {
        SocketAddress address = default;
        uint bytes = address.SetUnix(path);
        _fd = Libc.socket(Libc.AF_UNIX, Libc.SOCK_STREAM | Libc.SOCK_CLOEXEC, 0);
        Assert.True(Libc.connect(_fd, &address, bytes) == 0, $"{path}: {Libc.LastErrno}");
    }

    /// <summary>Sends a message with descriptors, which stay the caller's.</summary>
    public void Send(uint request, ReadOnlySpan<byte> payload, params int[] descriptors) =>
        SendRaw(Message(request, 1, (uint)payload.Length, payload), descriptors);

    /// <summary>Sends a message and expects to hear that it was done, or refused.</summary>
    public ulong Ask(UserRequest request, ReadOnlySpan<byte> payload, params int[] descriptors)
    {
        SendRaw(Message((uint)request, 1 | UserMessage.NeedReplyFlag, (uint)payload.Length, payload), descriptors);
        return BinaryPrimitives.ReadUInt64LittleEndian(Receive(request, out _));
    }

    public static byte[] Message(uint request, uint flags, uint size, ReadOnlySpan<byte> payload)
    {
        byte[] message = new byte[12 + payload.Length];
        BinaryPrimitives.WriteUInt32LittleEndian(message, request);
        BinaryPrimitives.WriteUInt32LittleEndian(message.AsSpan(4), flags);
        BinaryPrimitives.WriteUInt32LittleEndian(message.AsSpan(8), size);
        payload.CopyTo(message.AsSpan(12));
        return message;
    }

    public void SendRaw(ReadOnlySpan<byte> bytes, params int[] descriptors)
    {
        byte* control = stackalloc byte[2048];
        fixed (byte* at = bytes)
        {
            IoVector vector = new() { Base = at, Length = (nuint)bytes.Length };
            MessageHeader header = new() { Vectors = &vector, VectorCount = 1 };
            if (descriptors.Length > 0)
            {
                *(long*)control = 16 + (descriptors.Length * 4);
                ((int*)control)[2] = Libc.SOL_SOCKET;
                ((int*)control)[3] = Libc.SCM_RIGHTS;
                for (int i = 0; i < descriptors.Length; i++) { ((int*)control)[4 + i] = descriptors[i]; }
                header.Control = control;
                header.ControlBytes = (nuint)(16 + (((descriptors.Length * 4) + 7) / 8 * 8));
            }
            _ = sendmsg(_fd, &header, Libc.MSG_NOSIGNAL);
        }
    }

    /// <summary>The payload of the answer to a request.</summary>
    /// <param name="descriptor">What came with it, or -1.</param>
    public byte[] Receive(UserRequest request, out int descriptor)
    {
        byte[] head = ReceiveBytes(12, out descriptor);
        Assert.Equal((uint)request, BinaryPrimitives.ReadUInt32LittleEndian(head));
        Assert.Equal(1 | UserMessage.ReplyFlag, BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(4)));
        return ReceiveBytes(BinaryPrimitives.ReadInt32LittleEndian(head.AsSpan(8)), out _);
    }

    public ulong ReceiveU64(UserRequest request) => BinaryPrimitives.ReadUInt64LittleEndian(Receive(request, out _));

    /// <summary>Waits until the other side has closed the connection; what it says before does not matter.</summary>
    public void UntilClosed()
    {
        byte* buffer = stackalloc byte[1024];
        PollRequest poll = new() { Fd = _fd, Events = (short)Libc.POLLIN };
        while (true)
        {
            Assert.True(Libc.poll(&poll, 1, 20_000) == 1, "the device neither answers nor goes");
            if (Libc.read(_fd, buffer, 1024) <= 0) { return; }
        }
    }

    public void Dispose()
    {
        if (_fd >= 0) { _ = Libc.close(_fd); }
        _fd = -1;
    }

    private byte[] ReceiveBytes(int count, out int descriptor)
    {
        descriptor = -1;
        byte[] bytes = new byte[count];
        byte* control = stackalloc byte[64];
        PollRequest poll = new() { Fd = _fd, Events = (short)Libc.POLLIN };
        for (int done = 0; done < count;)
        {
            Assert.True(Libc.poll(&poll, 1, 20_000) == 1, "the device does not answer");
            fixed (byte* at = bytes)
            {
                IoVector vector = new() { Base = at + done, Length = (nuint)(count - done) };
                MessageHeader header = new()
                {
                    Vectors = &vector,
                    VectorCount = 1,
                    Control = control,
                    ControlBytes = 64,
                };
                int received = (int)recvmsg(_fd, &header, 0);
                Assert.True(received > 0, "the device has closed the connection");
                if (header.ControlBytes >= 20) { descriptor = ((int*)control)[4]; }
                done += received;
            }
        }
        return bytes;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendmsg(int fd, void* header, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint recvmsg(int fd, void* header, int flags);
}
