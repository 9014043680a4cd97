using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Tcp;

/// <content>The receiving side: at most one receive is in flight, and never while bytes are being processed, so that no
/// byte moves while the handler reads it.</content>
internal sealed unsafe partial class TcpStream
{
    private readonly ReceiveOperation _receive;
    private StagingPool _pool;
    private byte* _staging;
    private long _wideUntilNanos = long.MinValue;
    private int _stagedFrom;   // first byte that is not consumed
    private int _stagedBytes;
    private PooledBuffer? _into;
    private int _intoOffset, _intoLeft;
    private bool _isProcessing;
    private bool _inputEnded, _inputEndTold;
    private bool _wantsMore;
    private bool _isDrained;
    private bool _expectsLarge; // true if the last payload was large

    /// <summary>Time at which bytes last came in, by the reactor's clock.</summary>
    public long LastReceivedNanos { get; private set; }

    public bool IsPaused { get; private set; }

    /// <summary>True if the peer has ended its side, or the connection is broken. Asks the kernel, because a paused
    /// stream is notified of neither.</summary>
    public bool IsPeerGone
    {
        get
        {
            PollRequest request = new() { Fd = _fd, Events = Libc.POLLRDHUP }; // poll reports errors unasked
            return !IsOpen || Libc.poll(&request, 1, 0) > 0;
        }
    }

    private bool IsWide => _pool == _streams.WideStaging;

    /// <summary>Directs the next unconsumed bytes to <paramref name="buffer"/>; OnFilled follows. Must be called from
    /// within OnReceived or OnFilled. The stream keeps its own reference meanwhile.</summary>
    public void ReceiveInto(PooledBuffer buffer, int offset, int length)
    {
        Invariant.Require(_into is null && length > 0);
        Invariant.Require(offset >= 0 && length <= buffer.Capacity - offset);
        buffer.Retain();
        _expectsLarge = length >= _pool.BufferBytes;
        _into = buffer;
        _intoOffset = offset;
        _intoLeft = length;
    }

    /// <summary>Stops receiving, which in the end stops the sender: back-pressure.</summary>
    public void Pause() => IsPaused = true;

    /// <summary>Continues in the next run phase, starting with bytes that were left unconsumed.</summary>
    public void Resume()
    {
        if (!IsPaused) { return; }
        IsPaused = false;
        EnqueueSelf();
    }

    private void OnReceiveCompleted(int result)
    {
        if (_state is not State.Open)
        {
            FreeWhenIdle();
            return;
        }
        if (result is -(int)Errno.Again or -(int)Errno.Interrupted)
        {
            _receive.Start();
            return;
        }
        if (result == 0 && !_closesWhenSent && _handler.OutlivesInput)
        {
            _inputEnded = true;
            ProcessInput();
            return;
        }
        if (result <= 0)
        {
            Close(_closesWhenSent ? _reason : result == 0 ? Errno.ShutDown : (Errno)(-result));
            return;
        }
        LastReceivedNanos = _streams.Reactor.NowNanos;
        _isDrained = result < _receive.Bytes;
        bool isBurst = result >= _streams.Options.StagingBytes / 2 && (!_isDrained || IsWide);
        if (isBurst) { _wideUntilNanos = LastReceivedNanos + _streams.Options.WideNanos; }
        if (_receive.DirectBytes > 0)
        {
            int direct = Math.Min(result, _receive.DirectBytes);
            _intoOffset += direct;
            _intoLeft -= direct;
            _stagedBytes += result - direct;
        }
        else
        {
            _stagedBytes += result;
        }
        ProcessInput();
    }

    /// <summary>Feeds the handler until it wants more than has arrived, then receives more.</summary>
    private void ProcessInput()
    {
        if (_isProcessing || _receive.IsInFlight) { return; }
        _isProcessing = true;
        bool goesOn = true;
        while (goesOn && IsOpen && !IsPaused) { goesOn = _into is not null ? FillBuffer() : FeedHandler(); }
        _isProcessing = false;
        if (!IsOpen || IsPaused) { return; }
        if (_inputEnded)
        {
            TellInputEnd();
            return;
        }
        if (_stagedBytes >= _streams.Options.StagingBytes)
        {
            Close(Errno.Protocol); // the handler waits for more than the staging buffer can hold
            return;
        }
        FitStaging();
        MakeRoom();
        if (_wantsMore) { return; }
        _wantsMore = true;
        _streams.AddReceiver(this);
    }

    /// <summary>Starts the receive at the batch point. That comes after the sends, because
    /// receivers wait for those.</summary>
    internal void StartReceive()
    {
        _wantsMore = false;
        if (IsOpen && !IsPaused && !_receive.IsInFlight) { _receive.Start(); }
    }

    private void TellInputEnd()
    {
        if (_inputEndTold) { return; }
        _inputEndTold = true;
        _handler.OnInputEnded(this);
    }

    private bool FillBuffer()
    {
        int take = Math.Min(_stagedBytes, _intoLeft);
        if (take > 0)
        {
            NativeMemory.Copy(_staging + _stagedFrom, _into!.Pointer + _intoOffset, (nuint)take);
            Consume(take);
            _intoOffset += take;
            _intoLeft -= take;
        }
        if (_intoLeft > 0) { return false; }
        PooledBuffer filled = _into!;
        _into = null;
        _handler.OnFilled(this);
        filled.Release();
        return true;
    }

    private bool FeedHandler()
    {
        if (_closesWhenSent) { Consume(_stagedBytes); }
        if (_stagedBytes == 0) { return false; }
        int consumed = _handler.OnReceived(this, new ReadOnlySpan<byte>(_staging + _stagedFrom, _stagedBytes));
        Invariant.Require(consumed >= 0 && consumed <= _stagedBytes);
        Consume(consumed);
        if (consumed > 0 && _into is null) { _expectsLarge = false; } // a message without a payload
        return consumed > 0 || _into is not null;
    }

    private void Consume(int bytes)
    {
        _stagedFrom += bytes;
        _stagedBytes -= bytes;
        if (_stagedBytes == 0) { _stagedFrom = 0; }
    }

    /// <summary>Changes to a wide staging buffer after a burst, if one is left, and back when bursts end.</summary>
    private void FitStaging()
    {
        bool wantsWide = LastReceivedNanos <= _wideUntilNanos;
        if (wantsWide == IsWide) { return; }
        if (wantsWide && _streams.WideStaging.Rented == _streams.Options.MaxWideStreams) { return; }
        StagingPool pool = wantsWide ? _streams.WideStaging : _streams.Staging;
        byte* staging = pool.Rent();
        Buffer.MemoryCopy(_staging + _stagedFrom, staging, pool.BufferBytes, _stagedBytes);
        _pool.Return(_staging);
        _staging = staging;
        (_pool, _stagedFrom) = (pool, 0);
    }

    /// <summary>Moves the rest of an incomplete message to the front when little room is left after it.</summary>
    private void MakeRoom()
    {
        int roomBehind = _pool.BufferBytes - _stagedFrom - _stagedBytes;
        if (_stagedFrom == 0 || roomBehind >= _pool.BufferBytes / 2) { return; }
        Buffer.MemoryCopy(_staging + _stagedFrom, _staging, _pool.BufferBytes, _stagedBytes);
        _stagedFrom = 0;
    }

    /// <summary>recv into the staging buffer, or recvmsg with the payload's buffer first and the staging buffer after
    /// it.</summary>
    private sealed class ReceiveOperation(TcpStream stream) : UringOperation, IDisposable
    {
        private MessageHeader* _header; // followed by two vectors; made on the first direct receive

        /// <summary>Number of the requested bytes that go straight to the payload's buffer.</summary>
        public int DirectBytes { get; private set; }

        /// <summary>Number of bytes for which there is room.</summary>
        public int Bytes { get; private set; }

        public void Start()
        {
            byte* free = stream._staging + stream._stagedFrom + stream._stagedBytes;
            int room = stream._pool.BufferBytes - stream._stagedFrom - stream._stagedBytes;
            // The next payload is probably large, too, and should not end up in the staging buffer.
            if (stream._expectsLarge) { room = Math.Min(room, stream._streams.Options.HeadBytes); }
            UringSqe* sqe = stream._streams.Source.Begin(this);
            sqe->Fd = stream._fd;
            bool isDirect = stream._into is not null
                && (stream._expectsLarge || stream._intoLeft >= stream._streams.Options.DirectReceiveBytes);
            DirectBytes = isDirect ? stream._intoLeft : 0;
            Bytes = DirectBytes + room;
            // The last receive emptied the socket, so the kernel waits first: another look would find nothing.
            if (stream._isDrained) { sqe->IoPriority = UringSyscalls.RECVSEND_POLL_FIRST; }
            if (!isDirect)
            {
                sqe->Opcode = UringOp.Recv;
                sqe->Address = (ulong)free;
                sqe->Length = (uint)room;
                return;
            }
            if (_header is null)
            {
                _header = (MessageHeader*)NativeMemory.Alloc((nuint)(sizeof(MessageHeader) + 2 * sizeof(IoVector)));
            }
            IoVector* vectors = (IoVector*)(_header + 1);
            vectors[0] = new IoVector
            {
                Base = stream._into!.Pointer + stream._intoOffset,
                Length = (nuint)stream._intoLeft,
            };
            vectors[1] = new IoVector { Base = free, Length = (nuint)room };
            *_header = default;
            _header->Vectors = vectors;
            _header->VectorCount = 2;
            sqe->Opcode = UringOp.RecvMsg;
            sqe->Address = (ulong)_header;
            sqe->Length = 1;
        }

        protected internal override void OnCompletion(int result) => stream.OnReceiveCompleted(result);

        public void Dispose()
        {
            NativeMemory.Free(_header);
            _header = null;
        }
    }
}
