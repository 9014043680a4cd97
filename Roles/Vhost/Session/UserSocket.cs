using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>A unix socket that carries vhost-user messages and descriptors. Takes one call at a time;
/// no call blocks the reactor.</summary>
internal sealed class UserSocket : UringOperation
{
    /// <summary>struct cmsghdr: length, level, type.</summary>
    private const int ControlHeaderBytes = 16;

    /// <summary>Has room for all that Linux passes at once (SCM_MAX_FD, 253). The kernel would close the rest on the
    /// reactor's thread.</summary>
    private const int ControlBytes = ControlHeaderBytes + (256 * sizeof(int));

    [StructLayout(LayoutKind.Sequential)]
    private unsafe struct Area
    {
        public MessageHeader Header;
        public IoVector Vector;
        public fixed long Control[ControlBytes / sizeof(long)];
        public fixed byte Bytes[UserMessage.HeaderBytes + UserMessage.MaxPayloadBytes];
    }

    private readonly UringEventSource _source;
    private readonly DescriptorCloser _closer;
    private readonly ReactorSignal<int> _done = new();
    private readonly unsafe Area* _area;
    private readonly int _fd;
    private bool _isFree;

    /// <param name="fd">The socket, owned by this object from now on.</param>
    public unsafe UserSocket(UringEventSource source, DescriptorCloser closer, int fd)
    {
        (_source, _closer, _fd) = (source, closer, fd);
        _area = (Area*)NativeMemory.AllocZeroed((nuint)sizeof(Area));
    }

    /// <summary>Error of the peer, if a message could not be received.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>True if the peer has gone, or <see cref="Shutdown"/> was called.</summary>
    public unsafe bool HasHungUp
    {
        get
        {
            PollRequest poll = new() { Fd = _fd, Events = Libc.POLLRDHUP };
            return _isFree || Libc.poll(&poll, 1, timeoutMillis: 0) != 0;
        }
    }

    /// <summary>Waits for the next whole message.</summary>
    /// <returns>False if no more messages will come.</returns>
    public async ReactorTask<bool> ReceiveAsync(UserMessage message)
    {
        message.Clear(_closer);
        if (!await FillAsync(message, UserMessage.HeaderBytes)) { return false; }
        if ((message.Flags & UserMessage.VersionMask) != UserMessage.Version
            || message.Size > UserMessage.MaxPayloadBytes)
        {
            Problem =
                $"it sent no vhost-user message (request {(uint)message.Request}, flags 0x{message.Flags:x}, "
                + $"{message.Size} bytes)";
            return false;
        }
        return await FillAsync(message, UserMessage.HeaderBytes + (int)message.Size);
    }

    /// <summary>Sends a message, with a descriptor or without (-1).</summary>
    /// <returns>False if the peer has gone.</returns>
    public async ReactorTask<bool> SendAsync(UserMessage message, int fd = -1)
    {
        if (_isFree) { return false; }
        StartSend(message, fd);
        int sent = await _done;
        _done.Reset();
        return sent == message.Length;
    }

    /// <summary>Ends a waiting call, which then returns false.</summary>
    public void Shutdown()
    {
        if (!_isFree) { _ = Libc.shutdown(_fd, Libc.SHUT_RDWR); }
    }

    /// <summary>Closes the socket. No call may be in progress.</summary>
    public unsafe void Free()
    {
        if (_isFree) { return; }
        Shutdown(); // the close may come late
        _isFree = true;
        Invariant.Require(!IsInFlight);
        _closer.Close(_fd); // with any unread data in it
        NativeMemory.Free(_area);
    }

    protected internal override void OnCompletion(int result) => _done.Set(result);

    private async ReactorTask<bool> FillAsync(UserMessage message, int length)
    {
        while (message.Length < length)
        {
            StartReceive(length - message.Length);
            int received = await _done;
            _done.Reset();
            // Descriptors may come with any piece, even with one that is refused below.
            if (received > 0 && !TakeDescriptors(message)) { return false; }
            if (received <= 0) { return false; }
            TakeBytes(message, received);
        }
        return true;
    }

    private void StartReceive(int bytes)
    {
        Prepare(bytes, ControlBytes);
        Start(UringOp.RecvMsg, Libc.MSG_CMSG_CLOEXEC);
    }

    private unsafe void StartSend(UserMessage message, int fd)
    {
        Prepare(message.Length, fd < 0 ? 0 : ControlHeaderBytes + sizeof(int));
        message.Bytes.AsSpan(0, message.Length).CopyTo(new Span<byte>(_area->Bytes, message.Length));
        if (fd >= 0)
        {
            _area->Control[0] = ControlHeaderBytes + sizeof(int);
            int* rest = (int*)(_area->Control + 1);
            (rest[0], rest[1], rest[2]) = (Libc.SOL_SOCKET, Libc.SCM_RIGHTS, fd);
            _area->Header.ControlBytes = ControlHeaderBytes + sizeof(long); // space is counted in whole words
        }
        Start(UringOp.SendMsg, Libc.MSG_NOSIGNAL);
    }

    private unsafe void Prepare(int bytes, int controlBytes)
    {
        _area->Vector = new IoVector { Base = _area->Bytes, Length = (nuint)bytes };
        _area->Header = new MessageHeader
        {
            Vectors = &_area->Vector,
            VectorCount = 1,
            Control = controlBytes > 0 ? _area->Control : null,
            ControlBytes = (nuint)controlBytes,
        };
    }

    private unsafe void Start(UringOp op, int flags)
    {
        UringSqe* sqe = _source.Begin(this);
        sqe->Opcode = op;
        sqe->Fd = _fd;
        sqe->Address = (ulong)&_area->Header;
        sqe->Length = 1;
        sqe->OpFlags = (uint)flags;
    }

    private unsafe bool TakeDescriptors(UserMessage message)
    {
        int left = (int)_area->Header.ControlBytes;
        for (byte* at = (byte*)_area->Control; left >= ControlHeaderBytes;)
        {
            int length = (int)Math.Min(*(long*)at, left);
            int* words = (int*)(at + sizeof(long));
            bool areDescriptors = words[0] == Libc.SOL_SOCKET && words[1] == Libc.SCM_RIGHTS;
            for (int i = 0; areDescriptors && i < (length - ControlHeaderBytes) / sizeof(int); i++)
            {
                message.AddDescriptor(words[2 + i]);
            }
            int step = (int)Units.RoundUp(Math.Max(length, ControlHeaderBytes), sizeof(long));
            at += step;
            left -= step;
        }
        if ((_area->Header.Flags & Libc.MSG_CTRUNC) == 0 && message.DescriptorCount <= UserMessage.MaxDescriptors)
        {
            return true;
        }
        Problem = $"it sent more than {UserMessage.MaxDescriptors} descriptors with a message";
        return false;
    }

    private unsafe void TakeBytes(UserMessage message, int count)
    {
        new ReadOnlySpan<byte>(_area->Bytes, count).CopyTo(message.Bytes.AsSpan(message.Length));
        message.Length += count;
    }
}
