using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Tcp;

/// <content>The sending side. One batch gathers data while the kernel sends the other. They swap at the end of an
/// iteration, once the kernel is done. Connecting is here, too.</content>
internal sealed unsafe partial class TcpStream
{
    private readonly SendOperation _send;
    private SendBatch _gathering = new();
    private SendBatch _sending = new();
    private bool _isDirty;

    /// <summary>Number of bytes accepted and not yet taken by the kernel.</summary>
    public int QueuedBytes => _gathering.Bytes + _sending.Bytes;

    /// <summary>Queues a copy of <paramref name="bytes"/>.</summary>
    /// <returns>None; Again = the queue is full; NotConnected.</returns>
    public Errno TrySend(ReadOnlySpan<byte> bytes) => TrySend(bytes, default, default);

    /// <summary>Queues a piece of a buffer, which is retained until sent and must not change until then.</summary>
    /// <inheritdoc cref="TrySend(ReadOnlySpan{byte})"/>
    public Errno TrySend(PayloadPart part) => TrySend(default, default, new ReadOnlySpan<PayloadPart>(in part));

    /// <summary>Queues two runs of bytes (copied) and parts of buffers (retained): all or nothing.</summary>
    /// <inheritdoc cref="TrySend(ReadOnlySpan{byte})"/>
    public Errno TrySend(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<PayloadPart> parts)
    {
        Errno status = HasRoomFor(SendBatch.BytesOf(first, second, parts));
        if (status is not Errno.None) { return status; }
        _gathering.Add(first, second, parts);
        MarkDirty();
        return Errno.None;
    }

    /// <summary>Says what <see cref="TrySend(ReadOnlySpan{byte})"/> would answer to so many bytes.</summary>
    public Errno HasRoomFor(long bytes)
    {
        if (_state is not State.Open || _closesWhenSent) { return Errno.NotConnected; }
        int queued = QueuedBytes;
        return queued > 0 && queued + bytes > _streams.Options.MaxQueuedBytes ? Errno.Again : Errno.None;
    }

    /// <summary>Queues bytes for which there is room. The caller writes them before it returns to the loop.</summary>
    public Span<byte> Reserve(int bytes)
    {
        MarkDirty();
        return _gathering.Reserve(bytes);
    }

    /// <summary>True if a buffer of the pool is still to be sent or filled.</summary>
    internal bool Holds(BufferPool pool) =>
        _gathering.Holds(pool) || _sending.Holds(pool) || (_into is not null && pool.Owns(_into));

    /// <summary>Starts the send at the batch point.</summary>
    internal void StartSend()
    {
        _isDirty = false;
        if (_state is not State.Open || _send.IsInFlight || _gathering.IsEmpty) { return; }
        (_gathering, _sending) = (_sending, _gathering);
        _send.Start();
    }

    private void MarkDirty()
    {
        // A send in flight checks for more data when it completes.
        if (_isDirty || _send.IsInFlight) { return; }
        _isDirty = true;
        _streams.AddDirty(this);
    }

    private void OnSendCompleted(int result)
    {
        if (_state is not State.Open)
        {
            FreeWhenIdle();
            return;
        }
        if (result is -(int)Errno.Again or -(int)Errno.Interrupted)
        {
            _send.Start();
            return;
        }
        if (result < 0)
        {
            Close((Errno)(-result));
            return;
        }
        _sending.Advance(result);
        if (!_sending.IsEmpty)
        {
            _send.Start();
        }
        else if (!_gathering.IsEmpty)
        {
            MarkDirty();
        }
        else if (_closesWhenSent)
        {
            OnAllSent();
        }
    }

    /// <summary>Shuts down only the output, unless the peer has already closed. The peer reads the sent bytes, then the
    /// end, then closes. If this side closed first, unread bytes from the peer would make the kernel send a reset,
    /// which may overtake the sent bytes.</summary>
    private void OnAllSent()
    {
        if (_inputEnded)
        {
            Close(_reason);
            return;
        }
        _ = Libc.shutdown(_fd, Libc.SHUT_WR);
        if (IsPaused) { Resume(); }
    }

    private sealed class SendOperation(TcpStream stream) : UringOperation, IDisposable
    {
        private MessageHeader* _header = (MessageHeader*)NativeMemory.Alloc((nuint)sizeof(MessageHeader));

        public void Start()
        {
            stream._sending.Describe(_header);
            stream._streams.Source.Sends++;
            UringSqe* sqe = stream._streams.Source.Begin(this);
            sqe->Opcode = UringOp.SendMsg;
            sqe->Fd = stream._fd;
            sqe->Address = (ulong)_header;
            sqe->Length = 1;
            sqe->OpFlags = Libc.MSG_NOSIGNAL | Libc.MSG_WAITALL; // the kernel continues after a partial send
        }

        protected internal override void OnCompletion(int result) => stream.OnSendCompleted(result);

        public void Dispose()
        {
            NativeMemory.Free(_header);
            _header = null;
        }
    }

    private sealed class ConnectOperation(TcpStream stream) : UringOperation, IDisposable
    {
        private SocketAddress* _address; // the kernel reads it at submission

        public void Start(in SocketAddress address, uint addressBytes)
        {
            _address = (SocketAddress*)NativeMemory.Alloc(SocketAddress.MaxBytes);
            *_address = address;
            UringSqe* sqe = stream._streams.Source.Begin(this);
            sqe->Opcode = UringOp.Connect;
            sqe->Fd = stream._fd;
            sqe->Address = (ulong)_address;
            sqe->Offset = addressBytes;
        }

        protected internal override void OnCompletion(int result) => stream.OnConnectCompleted(result);

        public void Dispose()
        {
            NativeMemory.Free(_address);
            _address = null;
        }
    }
}
