using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Nbd;

/// <summary>Commands: checks and starts them, and receives their data.</summary>
internal sealed partial class NbdConnection
{
    private const int SlowZero = NbdWire.CMD_FLAG_FAST_ZERO | NbdWire.CMD_FLAG_NO_HOLE;

    private readonly RingQueue<NbdRequest> _pausedReads = new(4); // without I/O in flight and without budget
    private bool _isReadWaiting;      // true while the first of them waits for budget
    private NbdRequest? _write;       // the write whose data is arriving
    private PooledBuffer? _dataBuffer;
    private int _dataPieceStart;      // start of the piece in the buffer
    private int _dataPieceBytes;
    private long _dataLeft;           // bytes of the command still to come, this piece included
    private long _budgetForPiece;
    private int _piecesInFlight;      // of writes; each holds a buffer

    private bool TryCommand(ReadOnlySpan<byte> header, ref int consumed)
    {
        if (header.Length < NbdWire.RequestBytes) { return false; }
        ushort type = BinaryPrimitives.ReadUInt16BigEndian(header[6..]);
        if (!CanTakeCommand && type != NbdWire.CMD_DISC) // an unread goodbye would look like a hang-up
        {
            Block();
            return false;
        }
        if (BinaryPrimitives.ReadUInt32BigEndian(header) != NbdWire.RequestMagic)
        {
            Abort();
            return false;
        }
        ushort flags = BinaryPrimitives.ReadUInt16BigEndian(header[4..]);
        ulong cookie = BinaryPrimitives.ReadUInt64BigEndian(header[8..]);
        ulong offset = BinaryPrimitives.ReadUInt64BigEndian(header[16..]);
        uint length = BinaryPrimitives.ReadUInt32BigEndian(header[24..]);
        uint error = Check(type, flags, offset, length);
        bool isWrite = type is NbdWire.CMD_WRITE or NbdWire.CMD_TRIM or NbdWire.CMD_WRITE_ZEROES;
        bool isTooLarge = type == NbdWire.CMD_WRITE && length > NbdLimits.MaxRequestBytes;
        bool changesData = isWrite && error == NbdError.None && length > 0 && !isTooLarge;
        if (changesData && !TryBeWriter()) { error = NbdError.EPERM; }
        long budget = type == NbdWire.CMD_READ && error == NbdError.None ? ReadBudget(flags, length) : 0;
        bool isInOrder = _mayGoInOrder && budget > 0;
        if (isInOrder) { budget = 0; }
        if (budget > 0 && !TryTakeBudget(budget)) { return false; } // the header stays unread for the next attempt
        if (budget == 0) { GiveGranted(); } // a read that waited, after the image has shrunk
        consumed += NbdWire.RequestBytes;
        if (type == NbdWire.CMD_DISC)
        {
            _saidGoodbye = true;
            Drain();
            return false;
        }
        if (isTooLarge)
        {
            // Too much data to receive only to discard it. The protocol allows a hard disconnect here.
            Abort();
            return false;
        }
        NbdRequest request = Rent();
        request.Type = type;
        request.Flags = flags;
        request.Cookie = cookie;
        request.OffsetBytes = unchecked((long)offset);
        request.LengthBytes = length;
        request.ArrivedNanos = _server.Reactor.NowNanos;
        request.BudgetBytes = budget;
        request.IsInOrder = _isAnsweringInOrder = isInOrder;
        _mayGoInOrder = false;
        request.Error = error;
        Begin(request, length);
        return _phase != NbdPhase.Ending;
    }

    private void Begin(NbdRequest request, uint length)
    {
        if (request.Type == NbdWire.CMD_WRITE && length > 0)
        {
            _dataLeft = length;
            _phase = request.Error == NbdError.None ? NbdPhase.Data : NbdPhase.Skip;
            if (_phase == NbdPhase.Data)
            {
                _write = request;
                return; // ends with its last piece
            }
        }
        if (request.Error != NbdError.None || length == 0 && request.Type != NbdWire.CMD_FLUSH
            || request.Type == NbdWire.CMD_CACHE)
        {
            Finish(request);
            return;
        }
        switch (request.Type)
        {
            case NbdWire.CMD_READ:
                _server.Stats.Reads++;
                request.IsPiecewise = request.IsInOrder || IsPiecewise(request.Flags, length);
                StartReads(request);
                break;
            case NbdWire.CMD_FLUSH:
                _server.Stats.Flushes++;
                StartWhole(request, ImageOp.Flush);
                break;
            case NbdWire.CMD_TRIM:
                _server.Stats.Trims++;
                StartWhole(request, ImageOp.Discard);
                break;
            case NbdWire.CMD_WRITE_ZEROES:
                _server.Stats.Writes++;
                StartZeroes(request);
                break;
            default:
                _server.Stats.BlockStatuses++;
                StartBlockStatus(request);
                break;
        }
    }

    /// <summary>Returns the protocol's error number for a command; None = it is valid.</summary>
    private uint Check(ushort type, ushort flags, ulong offset, uint length)
    {
        int allowed = type switch
        {
            NbdWire.CMD_READ => NbdWire.CMD_FLAG_FUA | (_handshake.IsStructured ? NbdWire.CMD_FLAG_DF : 0),
            NbdWire.CMD_WRITE_ZEROES => NbdWire.CMD_FLAG_FUA | NbdWire.CMD_FLAG_NO_HOLE | NbdWire.CMD_FLAG_FAST_ZERO,
            NbdWire.CMD_BLOCK_STATUS => NbdWire.CMD_FLAG_FUA | NbdWire.CMD_FLAG_REQ_ONE,
            _ => NbdWire.CMD_FLAG_FUA,
        };
        if (type > NbdWire.CMD_BLOCK_STATUS || (flags & ~allowed) != 0) { return NbdError.EINVAL; }
        if (type is NbdWire.CMD_DISC or NbdWire.CMD_FLUSH) { return NbdError.None; }
        bool changes = type is NbdWire.CMD_WRITE or NbdWire.CMD_TRIM or NbdWire.CMD_WRITE_ZEROES;
        if (changes && _export.IsReadOnly) { return NbdError.EPERM; }
        ulong size = (ulong)_export.Image.SizeBytes;
        if (offset > size || length > size - offset)
        {
            return type is NbdWire.CMD_WRITE or NbdWire.CMD_WRITE_ZEROES ? NbdError.ENOSPC : NbdError.EINVAL;
        }
        if ((offset | length) % Units.SectorBytes != 0) { return NbdError.EINVAL; }
        if (type is NbdWire.CMD_READ && length > NbdLimits.MaxRequestBytes) { return NbdError.EOVERFLOW; }
        // Zeros that keep their space are written like data. A client that accepts only a fast way gets an error, and
        // writes the zeros itself.
        if ((flags & SlowZero) == SlowZero && type == NbdWire.CMD_WRITE_ZEROES) { return NbdError.ENOTSUP; }
        bool hasContext = _handshake.HasAllocation || _handshake.HasBitmap;
        if (type is NbdWire.CMD_BLOCK_STATUS && (!hasContext || length == 0)) { return NbdError.EINVAL; }
        return NbdError.None;
    }

    private bool IsPiecewise(ushort flags, uint length) =>
        _handshake.IsStructured && (flags & NbdWire.CMD_FLAG_DF) == 0 && length > NbdLimits.WholeReadBytes;

    private long ReadBudget(ushort flags, uint length) =>
        IsPiecewise(flags, length) ? _pieceBytes : length;

    /// <summary>Starts as many reads of a request as its window allows. With much unsent data it waits for the
    /// socket, unless the server stops.</summary>
    private void StartReads(NbdRequest request)
    {
        if (_isStreamClosed && request.Error == NbdError.None) { request.Error = NbdError.ESHUTDOWN; }
        int window = request.IsInOrder ? 1 : NbdLimits.ReadWindow;
        while (request.StartedBytes < request.LengthBytes && request.IosInFlight < window
            && request.Error == NbdError.None)
        {
            long at = request.OffsetBytes + request.StartedBytes;
            long length = request.LengthBytes - request.StartedBytes;
            if (request.IsPiecewise) { length = Math.Min(length, _pieceBytes - at % _pieceBytes); }
            if (!TryCover(request, length))
            {
                if (request.IosInFlight > 0) { return; } // this method runs again when one of them ends
                if (!_isStopping)
                {
                    long rest = request.BudgetBytes;
                    request.BudgetBytes = 0;
                    _pausedReads.PushBack(request);
                    GiveBudget(rest); // too little for a piece; many such remainders could use up the budget
                    return;
                }
                request.Error = NbdError.ESHUTDOWN;
                break;
            }
            request.StartedBytes += length;
            Submit(request, ImageOp.Read, at, length);
        }
        request.IsStarted = request.StartedBytes == request.LengthBytes || request.Error != NbdError.None;
    }

    /// <summary>Takes budget for the next read of a request: first what is left of the request's own, then bytes from
    /// the shared budget.</summary>
    private bool TryCover(NbdRequest request, long bytes)
    {
        if (request.BudgetBytes < bytes)
        {
            if (_stream.QueuedBytes > NbdLimits.MaxQueuedBytes || !_server.Budget.TryTake(_share, bytes))
            {
                return false;
            }
            request.BudgetBytes += bytes;
        }
        request.BudgetBytes -= bytes;
        return true;
    }

    /// <summary>Resumes paused reads, one piece each, while there is room. They queue for budget like all other
    /// work.</summary>
    private void ResumeReads()
    {
        while (!_pausedReads.IsEmpty && !_isReadWaiting && HasRoom)
        {
            _isReadWaiting = true;
            _server.Budget.Start(_share, _readWish);
        }
    }

    /// <summary>Called when there is budget for one piece. The read that has waited longest takes it.</summary>
    private void OnReadGranted()
    {
        _isReadWaiting = false;
        if (_isStreamClosed || !_pausedReads.TryPopFront(out NbdRequest? request))
        {
            GiveBudget(_pieceBytes); // the reads have ended meanwhile, or are about to
            return;
        }
        request.BudgetBytes = _pieceBytes;
        StartReads(request);
    }

    /// <summary>Ends the paused reads: no client will take the rest of them.</summary>
    private void FailPausedReads()
    {
        while (_pausedReads.TryPopFront(out NbdRequest? request))
        {
            request.Error = NbdError.ESHUTDOWN;
            Finish(request);
        }
    }

    private void StartWhole(NbdRequest request, ImageOp op)
    {
        request.IsStarted = true;
        bool flush = op == ImageOp.Flush;
        ImageIo io = RentIo(request, op, flush ? 0 : request.OffsetBytes, flush ? 0 : request.LengthBytes);
        _export.Image.Submit(io);
    }

    /// <summary>Starts the next step of a request that writes zeros. Freeing a range takes
    /// one step, whatever its size.</summary>
    private void StartZeroes(NbdRequest request)
    {
        bool keepsSpace = (request.Flags & NbdWire.CMD_FLAG_NO_HOLE) != 0;
        long length = request.LengthBytes - request.StartedBytes;
        if (keepsSpace) { length = Math.Min(length, NbdLimits.ZeroStepBytes); }
        ImageIo io = RentIo(request, ImageOp.WriteZeroes, request.OffsetBytes + request.StartedBytes, length);
        io.NoHole = keepsSpace;
        request.StartedBytes += length;
        request.IsStarted = request.StartedBytes == request.LengthBytes;
        _export.Image.Submit(io);
    }

    /// <summary>Called after a step. Starts the next one, unless the step failed or no client waits for the
    /// rest.</summary>
    private void ContinueZeroes(NbdRequest request)
    {
        if (request.Error == NbdError.None && (_isStreamClosed || _isStopping)) { request.Error = NbdError.ESHUTDOWN; }
        if (request.Error == NbdError.None) { StartZeroes(request); } else { request.IsStarted = true; }
    }

    private void StartBlockStatus(NbdRequest request)
    {
        long start = request.OffsetBytes / Units.BlockBytes * Units.BlockBytes;
        long length = request.OffsetBytes + request.LengthBytes - start;
        request.IsStarted = true;
        ImageIo? changes = _handshake.HasBitmap ? RentIo(request, ImageOp.BlockMap, start, length) : null;
        if (_handshake.HasAllocation) { Submit(request, ImageOp.BlockMap, start, length); }
        if (changes is null) { return; }
        changes.ChangedSince = _handshake.Bitmap!.Snapshot;
        _export.Image.Submit(changes);
    }

    /// <summary>Gets a buffer for the next piece of a write and lets the socket fill it. The data is aligned as in the
    /// image's blocks, so that it need not be moved.</summary>
    /// <returns>Always false: the next event is OnFilled, or <see cref="Unblock"/> if there is no buffer.</returns>
    private bool TryBeginPiece()
    {
        long at = _write!.OffsetBytes + _write.LengthBytes - _dataLeft;
        int length = (int)Math.Min(_dataLeft, _pieceBytes - at % _pieceBytes);
        int lead = (int)(at % Units.BlockBytes);
        if (_budgetForPiece == 0)
        {
            if (!TryTakeBudget(length)) { return false; }
            _budgetForPiece = length;
        }
        _dataBuffer = _server.Reactor.Buffers.TryRent(lead + length);
        if (_dataBuffer is null)
        {
            _server.Reactor.Arm(this, _server.Reactor.NowNanos + NbdLimits.BufferRetryNanos);
            Block();
            return false;
        }
        if (_piecesInFlight > 0 && _dataBuffer.IsScarce)
        {
            // The budget counts bytes. Small writes that wait could take the buffers of all other connections.
            _dataBuffer.Release();
            _dataBuffer = null;
            Block(); // until one of the pieces has ended
            return false;
        }
        _dataPieceStart = lead;
        _dataPieceBytes = length;
        _stream.ReceiveInto(_dataBuffer, lead, length);
        return false;
    }

    /// <summary>Submits the piece, which is complete.</summary>
    private void EndPiece()
    {
        NbdRequest request = _write!;
        long at = request.OffsetBytes + request.LengthBytes - _dataLeft;
        ImageIo io = RentIo(request, ImageOp.Write, at, _dataPieceBytes);
        io.AddData(_dataBuffer!, _dataPieceStart, _dataPieceBytes);
        _dataBuffer = null;
        _budgetForPiece = 0;
        _piecesInFlight++;
        _dataLeft -= _dataPieceBytes;
        _server.Stats.WrittenBytes += _dataPieceBytes;
        if (_dataLeft == 0)
        {
            _server.Stats.Writes++;
            request.IsStarted = true;
            _write = null;
            _phase = NbdPhase.Command;
        }
        _export.Image.Submit(io);
    }

    /// <summary>Drops a write whose stream ended in the middle of the data. Some pieces may have been submitted. The
    /// client never got an answer, so any outcome is right.</summary>
    private void DropPartialWrite()
    {
        _dataBuffer?.Release();
        _dataBuffer = null;
        GiveBudget(_budgetForPiece);
        _budgetForPiece = 0;
        if (_write is not { } request) { return; }
        _write = null;
        request.IsStarted = true;
        request.Error = NbdError.ESHUTDOWN;
        if (request.IosInFlight == 0) { Finish(request); }
    }

    private void Submit(NbdRequest request, ImageOp op, long offset, long length) =>
        _export.Image.Submit(RentIo(request, op, offset, length));

    private ImageIo RentIo(NbdRequest request, ImageOp op, long offset, long length)
    {
        ImageIo io = _freeIos.TryPop(out ImageIo? free) ? free : new ImageIo(this);
        io.Prepare(op, offset, length);
        io.Owner = request;
        request.IosInFlight++;
        return io;
    }

    private NbdRequest Rent()
    {
        NbdRequest request = _freeRequests.TryPop(out NbdRequest? free) ? free : new NbdRequest();
        _requestsInFlight++;
        return request;
    }
}
