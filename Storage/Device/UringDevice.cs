using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>A file or block device through the reactor's io_uring. Each reactor makes its own on the shared
/// <see cref="UringFile"/>. A request beyond the queue depth waits here; short transfers are resumed.</summary>
internal sealed unsafe class UringDevice : IBlockDevice
{
    /// <summary>Maximum requests in flight. NVMe queues hold about as many; deeper queues only add latency.</summary>
    public const int DefaultQueueDepth = 256;

    private readonly Reactor _reactor;
    private readonly UringFile _file;
    private readonly UringEventSource _source;
    private readonly CompletionQueue _refused;
    private readonly RingQueue<IoRequest> _waiting = new();
    private readonly int _queueDepth;
    private readonly int _submitAtOnceBelow;
    private Transfer? _free;
    private bool _discardWorks = true;
    private readonly RoomWaiters _withoutRoom;

    /// <summary>Null with O_DIRECT.</summary>
    private readonly CacheFlushes? _flushes;

    /// <param name="reactor">Reactor whose event source is an io_uring.</param>
    /// <param name="queueDepth">Maximum number of requests in the kernel. More than this wait in the device's own
    /// queue.</param>
    /// <param name="submitAtOnceBelow">Number of requests in flight below which one more goes to the kernel at once,
    /// before the end of the iteration. This costs a system call, and lowers the latency of an idle device.</param>
    public UringDevice(
        Reactor reactor, UringFile file, int queueDepth = DefaultQueueDepth, int submitAtOnceBelow = 0)
    {
        Invariant.Require(reactor.Source is UringEventSource);
        Invariant.Require(queueDepth > 0);
        (_reactor, _file) = (reactor, file);
        _source = (UringEventSource)reactor.Source;
        _refused = new CompletionQueue(reactor);
        _queueDepth = queueDepth;
        _submitAtOnceBelow = submitAtOnceBelow;
        _withoutRoom = new RoomWaiters(reactor, this, file);
        _flushes = file.Cache is { } cache ? new CacheFlushes(reactor, cache) : null;
    }

    public long SizeBytes => _file.SizeBytes;

    public bool HasWriteCache => _file.HasWriteCache;

    public bool GainsByPrewrites => _file.GainsByPrewrites;

    /// <summary>Number of requests in the kernel.</summary>
    public int InFlight { get; private set; }

    /// <summary>Number of requests that wait for one of those to end.</summary>
    public int Waiting => _waiting.Count;

    public void Submit(IoRequest request)
    {
        Errno status = RequestBounds.Check(request, SizeBytes);
        if (status is not Errno.None)
        {
            _refused.Add(request, status);
        }
        else if (request.Kind is IoKind.Discard && (!_discardWorks || _file.IsReserved))
        {
            _refused.Add(request, Errno.None); // a discard is advice: contents are undefined either way
        }
        else if (request.Kind is IoKind.Discard && _file.IsBlockDevice)
        {
            new BlockDiscard(this, request).Start();
        }
        else if (request.Kind is IoKind.Flush && _flushes is not null)
        {
            _flushes.Add(request);
        }
        else if (request.Kind is IoKind.Prewrite)
        {
            if (!new ExtentCheck(this, request).TryStartAlone()) { _refused.Add(request, Errno.Again); }
        }
        else
        {
            StartOrQueue(request);
        }
    }

    /// <summary>Number of writes that wait for room beneath the device.</summary>
    public int WithoutRoom => _withoutRoom.Count;

    public long MeasureSize() => _file.MeasureSize();

    public DeviceRoom MeasureRoom() => _file.MeasureRoom();

    public Errno Reserve(long offsetBytes, long lengthBytes) => _file.Reserve(offsetBytes, lengthBytes);

    public DiskStats? ReadDiskStats() => DiskStats.Read(_file.Fd);

    private void StartOrQueue(IoRequest request)
    {
        if (InFlight == _queueDepth)
        {
            _waiting.PushBack(request);
            return;
        }
        Start(request);
        if (InFlight <= _submitAtOnceBelow) { _source.SubmitNow(); }
    }

    private void Start(IoRequest request)
    {
        Transfer transfer = _free ?? new Transfer(this);
        _free = transfer.NextFree;
        InFlight++;
        transfer.Begin(request);
    }

    private void Finish(Transfer transfer, IoRequest request, Errno status)
    {
        transfer.NextFree = _free;
        _free = transfer;
        InFlight--;
        if (request.Kind is IoKind.Discard) { status = OutcomeOfDiscard(status); }
        // A pulled disk must not count as a full one: that would make every leader refuse the writes of its clients.
        if (status is Errno.NoSpace && _file.HasShrunk) { status = Errno.Io; }
        if (request.Kind is IoKind.Prewrite && status is not (Errno.None or Errno.NoSpace or Errno.QuotaExceeded))
        {
            _file.FailedSync = status;
        }
        if (_file.FailedSync is not Errno.None && request.Kind is IoKind.Write or IoKind.Flush)
        {
            status = _file.FailedSync;
        }
        if (InFlight < _queueDepth && _waiting.TryPopFront(out IoRequest? next)) { Start(next); }
        if (request.Kind is IoKind.Write && _withoutRoom.Takes(request, status)) { return; }
        if (_flushes is not null && request.Durable && status is Errno.None) { _flushes.Add(request); }
        else { request.Complete(status); }
    }

    /// <summary>Stops further discards if the device does not support them.</summary>
    private Errno OutcomeOfDiscard(Errno status)
    {
        if (status is not (Errno.NotSupported or Errno.Invalid)) { return status; }
        _discardWorks = false;
        return Errno.None;
    }

    /// <summary>Translates the error of a failed read. The kernel has many numbers for a medium or a link
    /// that fails (ENODATA for a bad sector, EILSEQ, ETIMEDOUT, EREMOTEIO). All of them mean that these
    /// bytes cannot be read here.</summary>
    internal static Errno StatusOfRead(Errno error) =>
        error is Errno.None or Errno.Invalid or Errno.NotSupported ? error : Errno.Io;

    /// <summary>A discard of a block device, by a blocking call. Through the ring the kernel would
    /// write zeros instead, or refuse.</summary>
    private sealed class BlockDiscard(UringDevice device, IoRequest request) : BlockingCall(device._reactor)
    {
        private Errno _status;

        public override void Run() => request.Complete(device.OutcomeOfDiscard(_status));

        protected override void Block() => _status = device._file.Discard(request.OffsetBytes, request.LengthBytes);
    }

    /// <summary>Ends a prewrite early if its range is written already. The file system may have to read that from
    /// the disk.</summary>
    private sealed class ExtentCheck(UringDevice device, IoRequest request) : BlockingCall(device._reactor)
    {
        private bool _isWritten;

        public override void Run()
        {
            if (_isWritten) { request.Complete(Errno.None); } else { device.StartOrQueue(request); }
        }

        protected override void Block() =>
            _isWritten = FileRoom.IsWritten(device._file.Fd, request.OffsetBytes, request.LengthBytes);
    }

    /// <summary>One request in the kernel, until all its bytes are transferred.</summary>
    private sealed class Transfer(UringDevice device) : UringOperation, IRunnable
    {
        private static readonly Lazy<AlignedMemory> Zeros = new(() => new AlignedMemory(Prewriter.PieceBytes));

        private IoRequest _request = null!;
        private long _doneBytes;
        private IoVector* _rest; // what is left of the segments after a short transfer, or null

        public Transfer? NextFree { get; set; }

        public void Begin(IoRequest request)
        {
            NextFree = null;
            _request = request;
            _doneBytes = 0;
            Queue();
        }

        protected internal override void OnCompletion(int result)
        {
            IoRequest request = _request;
            if (result is -(int)Errno.Again or -(int)Errno.Interrupted)
            {
                Queue();
                return;
            }
            bool moves = request.Kind is IoKind.Read or IoKind.Write or IoKind.Prewrite;
            if (result > 0 && moves)
            {
                _doneBytes += result;
                if (_doneBytes < request.LengthBytes)
                {
                    Queue();
                    return;
                }
            }
            Errno status = result < 0 ? (Errno)(-result) : Errno.None;
            // Nothing was transferred: the file was truncated after it was opened.
            if (moves && result == 0) { status = Errno.Io; }
            if (request.Kind is IoKind.Read) { status = StatusOfRead(status); }
            NativeMemory.Free(_rest);
            _rest = null;
            _request = null!;
            device.Finish(this, request, status);
        }

        /// <summary>Transfers the bytes of a file in memory. That is only a copy, for which the ring would wake a
        /// thread of the kernel.</summary>
        void IRunnable.Run()
        {
            (int fd, int count, long at) = (device._file.Fd, _request.SegmentCount, _request.OffsetBytes + _doneBytes);
            IoVector* vectors = _doneBytes == 0 ? (IoVector*)_request.Segments : RestOfSegments(out count);
            int moved = (int)(_request.Kind is IoKind.Read ? Libc.preadv(fd, vectors, count, at)
                : Libc.pwritev(fd, vectors, count, at));
            device._reactor.PolledBytes += Math.Max(0, moved);
            OnCompletion(moved < 0 ? -(int)Libc.LastErrno : moved);
        }

        private void Queue()
        {
            if (device._file.IsInMemory && _request.Kind is IoKind.Read or IoKind.Write)
            {
                device._reactor.Enqueue(this);
                return;
            }
            UringSqe* sqe = device._source.Begin(this);
            sqe->Fd = device._file.Fd;
            switch (_request.Kind)
            {
                case IoKind.Flush:
                    sqe->Opcode = UringOp.Fsync;
                    sqe->OpFlags = UringSyscalls.FSYNC_DATASYNC;
                    break;
                case IoKind.Discard:
                    sqe->Opcode = UringOp.Fallocate;
                    sqe->Offset = (ulong)_request.OffsetBytes;
                    sqe->Address = (ulong)_request.LengthBytes;
                    sqe->Length = Libc.FALLOC_FL_PUNCH_HOLE | Libc.FALLOC_FL_KEEP_SIZE;
                    break;
                case IoKind.Prewrite:
                    sqe->Fd = device._file.PrewriteFd;
                    sqe->Opcode = UringOp.Write;
                    sqe->Offset = (ulong)(_request.OffsetBytes + _doneBytes);
                    if (_request.Durable) { sqe->OpFlags = Libc.RWF_DSYNC; }
                    sqe->Address = (ulong)Zeros.Value.Pointer;
                    sqe->Length = (uint)Math.Min(Zeros.Value.Bytes, _request.LengthBytes - _doneBytes);
                    break;
                default:
                    FillTransfer(sqe);
                    break;
            }
        }

        private void FillTransfer(UringSqe* sqe)
        {
            bool isRead = _request.Kind is IoKind.Read;
            sqe->Offset = (ulong)(_request.OffsetBytes + _doneBytes);
            if (_request.Durable && device._flushes is null) { sqe->OpFlags = Libc.RWF_DSYNC; }
            if (_request.SegmentCount == 1)
            {
                bool isRegistered = _request.RegisteredIndex >= 0;
                sqe->Opcode = (isRead, isRegistered) switch
                {
                    (true, true) => UringOp.ReadFixed,
                    (true, false) => UringOp.Read,
                    (false, true) => UringOp.WriteFixed,
                    (false, false) => UringOp.Write,
                };
                sqe->Address = (ulong)(_request.Segments[0].Base + _doneBytes);
                sqe->Length = (uint)(_request.LengthBytes - _doneBytes);
                if (isRegistered) { sqe->BufferIndex = (ushort)_request.RegisteredIndex; }
                return;
            }
            sqe->Opcode = isRead ? UringOp.Readv : UringOp.Writev;
            int count = _request.SegmentCount;
            IoVector* vectors = _doneBytes == 0 ? (IoVector*)_request.Segments : RestOfSegments(out count);
            sqe->Address = (ulong)vectors;
            sqe->Length = (uint)count;
        }

        /// <summary>A copy of the segments without the bytes that are done; the request's
        /// own list stays as it was.</summary>
        private IoVector* RestOfSegments(out int count)
        {
            _rest = (IoVector*)NativeMemory.Realloc(_rest, (nuint)(_request.SegmentCount * sizeof(IoVector)));
            long skip = _doneBytes;
            count = 0;
            for (int i = 0; i < _request.SegmentCount; i++)
            {
                IoRequest.Segment segment = _request.Segments[i];
                long skipped = Math.Min(skip, (long)segment.Length);
                skip -= skipped;
                if (skipped == (long)segment.Length) { continue; }
                _rest[count++] = new IoVector
                {
                    Base = segment.Base + skipped,
                    Length = segment.Length - (nuint)skipped,
                };
            }
            return _rest;
        }
    }
}
