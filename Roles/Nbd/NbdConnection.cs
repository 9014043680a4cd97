using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Streams;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Nbd;

/// <summary>One client of an NBD server. The data of a write goes from the socket into the buffer that travels to the
/// OSDs. The data of a read goes to the socket from the buffer in which it arrived. Many commands are in flight at
/// once, and are answered in the order in which they complete.
/// <para>Back-pressure: the stream is paused while there are too many requests, too many unsent bytes, no budget or no
/// buffer. It resumes when the cause is gone (<see cref="Unblock"/>).</para>
/// <para>The end: in every case, I/Os in flight end first, and then the connection is released. A client that closes
/// only its sending side first gets all its answers. The exception is a client that was paused for so long that its
/// commands may be out of date (<see cref="IsClientThere"/>).</para></summary>
internal sealed partial class NbdConnection : TimerEntry, IByteStreamHandler, IImageIoListener
{
    private readonly INbdServer _server;
    private readonly BudgetShare _share;
    private readonly BudgetWish _commandWish;
    private readonly BudgetWish _readWish;
    private readonly int _pieceBytes;
    private readonly Stack<NbdRequest> _freeRequests = new();
    private readonly Stack<ImageIo> _freeIos = new();
    private IByteStream _stream = null!;
    private NbdPhase _phase = NbdPhase.Handshake;
    private bool _isBlocked;
    private bool _isWaitingForBudget;
    // true if the next read may be answered in order, because other clients leave no budget for it
    private bool _mayGoInOrder;
    private bool _isAnsweringInOrder; // true while no other answer may come between the pieces of that read
    private bool _isStopping;
    private bool _isClosing;
    private bool _isStreamClosed;
    private bool _hasEnded;
    private bool _hasHungUp; // true if the client has gone, and its waiting I/O is dropped
    private bool _saidGoodbye; // true after NBD_CMD_DISC
    private bool _hasLostImage;
    private long _graceEnds; // time at which the I/O that a goodbye has left becomes urgent; 0 = none
    private bool _isUrgent;
    private IExportFinder? _finder; // null if the server has one export, and after the client has left its export
    private bool _isAwaiting; // true while it waits for its finder, or for the end of another writer
    private int _requestsInFlight;
    private long _grantedBytes;
    private long _unsentBytes;
    private long _thereNanos; // start of the pauses, or last sight of the client in them; 0 = all bytes were read
    private long _lookNanos;    // time at which to check whether the client is there; 0 = no need
    private long _farewellEnds; // deadline of the farewell when the server stops
    private int _farewellBytes; // unsent bytes at the last check: the server waits for a client that keeps reading

    public NbdConnection(INbdServer server, IExportFinder? finder = null)
    {
        _server = server;
        _finder = finder;
        _export = server.Export!;
        _share = new BudgetShare(server.Budget);
        _commandWish = new BudgetWish(this, isForRead: false);
        _pieceBytes = server.Share.PieceBytes;
        _readWish = new BudgetWish(this, isForRead: true) { BudgetBytes = _pieceBytes };
    }

    /// <summary>Index in the server's list.</summary>
    public int Index { get; set; }

    /// <summary>Sends the greeting. From now on the stream calls this object.</summary>
    /// <param name="stream">A <see cref="TlsByteStream"/> if the server has TLS.</param>
    /// <param name="isTrusted">True if the client need not prove who it is.</param>
    /// <param name="peer">Address of the client for the log, if it is known.</param>
    public void Start(IByteStream stream, bool isTrusted, IPAddress? peer = null)
    {
        _stream = stream;
        _peer = peer;
        NbdTlsRule rule = _server.Tls?.RuleFor(isTrusted) ?? NbdTlsRule.Off;
        string? refusal = isTrusted || _server.Tls is not null ? null : NoProof;
        if (refusal is not null) { OnRefused(refusal); }
        _handshake = new NbdHandshake(_export, rule) { Refusal = refusal, Offer = Offer };
        _server.Stats.Connections++;
        _handshake.Greet();
        SendHandshake();
        _server.Reactor.Arm(this, _server.Reactor.NowNanos + NbdLimits.HandshakeNanos);
    }

    /// <summary>True if no I/O of this connection is in flight. After
    /// <see cref="Stop"/> none starts.</summary>
    public bool IsQuiet => _requestsInFlight == 0 && !_isAwaiting;

    /// <summary>Ends the connection because the server stops. Commands in flight are still answered. Those that
    /// wait for room or for the client are not: that could take forever. Nor does the server wait for a client that
    /// does not leave.</summary>
    public void Stop()
    {
        _isStopping = true;
        BeginEnding();
        FailPausedReads();
        if (_isClosing && !_isStreamClosed) { ArmFarewell(); }
        EndIfIdle();
    }

    /// <summary>Ends the connection after the client's last command, once all its answers are sent.</summary>
    private void Drain()
    {
        BeginEnding();
        EndIfIdle();
    }

    private void BeginEnding()
    {
        _phase = NbdPhase.Ending;
        if (!_isClosing) { _server.Reactor.Disarm(this); } // a timer armed for a buffer would cut the farewell short
        DropPartialWrite();
    }

    /// <summary>Called when requested budget has been granted.</summary>
    private void OnBudgetGranted(long bytes)
    {
        _isWaitingForBudget = false;
        if (_phase == NbdPhase.Ending)
        {
            GiveBudget(bytes);
            return;
        }
        _grantedBytes += bytes;
        Unblock();
    }

    /// <summary>Called at the end of every iteration of the loop. Gives back the budget of bytes
    /// that were sent meanwhile.</summary>
    public void OnIterationEnd()
    {
        if (_unsentBytes > 0)
        {
            long give = _unsentBytes - Math.Min(_unsentBytes, _isStreamClosed ? 0 : _stream.QueuedBytes);
            _unsentBytes -= give;
            GiveBudget(give);
        }
        if (_graceEnds != 0 && _requestsInFlight > 0) { WatchGrace(); }
        if (_isStreamClosed) { return; }
        ResumeReads();
        if (IsHeldUpByOthers) { GoInOrder(); }
        if (_isBlocked && _phase == NbdPhase.Command && CanTakeCommand) { Unblock(); }
    }

    /// <summary>Called when the handshake or the farewell took too long, or a buffer may be free.</summary>
    public override void OnTimer(long nowNanos)
    {
        switch (_phase)
        {
            case NbdPhase.Handshake:
                Abort();
                break;
            case NbdPhase.Ending:
                if (_isStreamClosed) { break; }
                int queued = _stream.QueuedBytes;
                if (_isStopping ? queued > 0 && nowNanos < _farewellEnds : queued < _farewellBytes)
                {
                    _farewellBytes = queued;
                    _server.Reactor.Arm(this,
                        nowNanos + (_isStopping ? NbdLimits.StopIdleNanos : NbdLimits.FarewellNanos));
                    break;
                }
                _stream.Abort();
                break;
            default:
                Unblock();
                break;
        }
    }

    int IByteStreamHandler.OnReceived(ReadOnlySpan<byte> bytes)
    {
        int consumed = 0;
        bool canGoOn = true;
        while (canGoOn)
        {
            ReadOnlySpan<byte> rest = bytes[consumed..];
            canGoOn = _phase switch
            {
                NbdPhase.Handshake => TryHandshake(rest, ref consumed),
                NbdPhase.Command => TryCommand(rest, ref consumed),
                NbdPhase.Data => TryBeginPiece(),
                NbdPhase.Skip => TrySkip(rest, ref consumed),
                _ => false,
            };
        }
        if (!_isBlocked) { _thereNanos = 0; }
        return _phase == NbdPhase.Ending ? bytes.Length : consumed;
    }

    void IByteStreamHandler.OnFilled()
    {
        if (_write is null) { return; } // stopped in the middle of the write
        EndPiece();
        if (_phase == NbdPhase.Data) { _ = TryBeginPiece(); }
    }

    void IByteStreamHandler.OnInputEnded()
    {
        _hasHungUp |= _phase != NbdPhase.Ending;
        Drain();
        OnClientLeft();
    }

    void IByteStreamHandler.OnClosed()
    {
        _isStreamClosed = true;
        _hasHungUp |= _phase != NbdPhase.Ending;
        _phase = NbdPhase.Ending;
        DropPartialWrite();
        FailPausedReads();
        EndIfIdle();
        OnClientLeft();
    }

    /// <summary>A blocked connection reads nothing, and so hears of no end.</summary>
    bool IImageIoListener.IsAbandoned(ImageIo io) =>
        _hasHungUp || (_isBlocked && _phase != NbdPhase.Ending && _stream.IsPeerGone);

    bool IImageIoListener.IsUrgent(ImageIo io) => _isUrgent && !_hasHungUp && io.IsChange;

    /// <summary>The protocol wants the commands before a goodbye done. So they may still wait for some time, and the
    /// client's successor waits behind them. A successor at another server of a shared image would not.</summary>
    private void OnClientLeft()
    {
        if (_requestsInFlight == 0) { return; }
        if (_saidGoodbye && _graceEnds == 0)
        {
            bool isShared = _export.Image.Info is { Writers.Most: > 1 };
            _graceEnds = _server.Reactor.NowNanos + (isShared ? 0 : NbdLimits.FarewellNanos);
        }
        if (_hasHungUp) { _export.Image.Withdraw(); }
    }

    /// <summary>Urgent I/O may still stand behind others that wait for room. So it has a time limit, too.</summary>
    private void WatchGrace()
    {
        long lateNanos = _server.Reactor.NowNanos - _graceEnds;
        if (_hasHungUp || lateNanos < (_isUrgent ? NbdLimits.FarewellNanos : 0)) { return; }
        if (_isUrgent) { _hasHungUp = true; } else { _isUrgent = true; }
        _export.Image.Withdraw();
    }

    /// <summary>Ends the connection without answers: the client broke the protocol.</summary>
    private void Abort()
    {
        _server.Stats.ProtocolErrors++;
        DropClient();
    }

    private void DropClient()
    {
        (_phase, _hasHungUp) = (NbdPhase.Ending, true);
        _stream.Abort();
    }

    private bool CanTakeCommand => _requestsInFlight < NbdLimits.MaxRequests && !_isAnsweringInOrder && HasRoom;

    /// <summary>True if the connection is within its limits of buffered and unsent bytes. Granted bytes do not count:
    /// otherwise the command for which they were granted could never be taken.</summary>
    private bool HasRoom => _share.UnderWayBytes - _grantedBytes <= NbdLimits.MaxConnectionBytes
        && _stream.QueuedBytes <= NbdLimits.MaxQueuedBytes;

    private void Block()
    {
        _isBlocked = true;
        if (_thereNanos == 0) { _thereNanos = _server.Reactor.NowNanos; }
        _stream.Pause();
    }

    private void Unblock()
    {
        if (!_isBlocked || _isWaitingForBudget || _isStreamClosed) { return; }
        if (_phase != NbdPhase.Ending && !IsClientThere()) { return; }
        _isBlocked = false;
        _stream.Resume();
    }

    /// <summary>True if the client is certainly still there. A client that waits too long for an answer closes the
    /// connection, and may send everything again to another server of a shared image. It may have written newer data
    /// since, which the unread commands here would destroy. So after a long pause the commands wait: if the client has
    /// closed its socket, the answers that ended the pause cause a reset.</summary>
    private bool IsClientThere()
    {
        long now = _server.Reactor.NowNanos;
        if (_lookNanos == 0)
        {
            if (now - _thereNanos < NbdLimits.LongPauseNanos) { return true; }
            _lookNanos = now + NbdLimits.LookNanos;
            _server.Reactor.Arm(this, _lookNanos);
        }
        if (now < _lookNanos) { return false; }
        _lookNanos = 0;
        _thereNanos = now;
        if (!_stream.IsPeerGone) { return true; }
        DropClient();
        return false;
    }

    /// <summary>Takes budget, or blocks the connection until it is granted.</summary>
    private bool TryTakeBudget(long bytes)
    {
        if (_grantedBytes > 0)
        {
            Invariant.Require(_grantedBytes == bytes); // the same request, at the next attempt
            _grantedBytes = 0;
            return true;
        }
        if (_server.Budget.TryTake(_share, bytes)) { return true; }
        _isWaitingForBudget = true;
        _commandWish.BudgetBytes = bytes;
        _server.Budget.Start(_share, _commandWish);
        if (_isWaitingForBudget)
        {
            Block();
            return false;
        }
        _grantedBytes = 0; // granted at once
        return true;
    }

    /// <summary>True if only other clients hold up the next read, perhaps forever. The read must be answered as a
    /// whole, which takes more than the guaranteed budget. No other request of this client is in flight.</summary>
    private bool IsHeldUpByOthers => _isWaitingForBudget && _phase == NbdPhase.Command && _requestsInFlight == 0
        && _share.UnderWayBytes == 0 && _commandWish.BudgetBytes > _server.Share.GuaranteedBytes;

    /// <summary>Withdraws the request for budget. The read is answered piece by piece, in order.</summary>
    private void GoInOrder()
    {
        _isWaitingForBudget = false;
        _mayGoInOrder = true;
        _server.Budget.GiveUp(_share);
        Unblock();
    }

    private void GiveGranted()
    {
        long bytes = _grantedBytes;
        _grantedBytes = 0;
        GiveBudget(bytes);
    }

    private void GiveBudget(long bytes)
    {
        if (bytes > 0) { _server.Budget.Give(_share, bytes); }
    }

    private bool TryHandshake(ReadOnlySpan<byte> input, ref int consumed)
    {
        HandshakeStep step = _handshake.Process(input, out int used);
        consumed += used;
        SendHandshake();
        switch (step)
        {
            case HandshakeStep.More:
                return false;
            case HandshakeStep.StartTls:
                ((TlsByteStream)_stream).StartTls();
                return false;
            case HandshakeStep.Ask when _stream.QueuedBytes <= NbdLimits.MaxQueuedBytes: // or it reads no answers
                AskAsync().Start();
                return false;
            case HandshakeStep.Transmission:
                _export = _handshake.Export!;
                _server.Reactor.Disarm(this);
                _phase = NbdPhase.Command;
                return true;
            case HandshakeStep.Bye:
                Drain();
                return false;
            default:
                Abort();
                return false;
        }
    }

    /// <summary>Pauses the handshake until the cluster has answered, or the export's writer has gone. Both waits have
    /// time limits of their own.</summary>
    private async ReactorTask AskAsync()
    {
        _isAwaiting = true;
        _stream.Pause();
        _server.Reactor.Disarm(this);
        if (_awaitedSeat is { } seat) { await WaitForSeatAsync(seat); }
        else { _handshake.Answer = await _finder!.AskAsync(_handshake.Question); }
        _isAwaiting = false;
        if (_phase == NbdPhase.Handshake)
        {
            _server.Reactor.Arm(this, _server.Reactor.NowNanos + NbdLimits.HandshakeNanos);
        }
        if (!_isStreamClosed) { _stream.Resume(); }
        EndIfIdle();
    }

    /// <summary>Gives the export back before the socket closes. A client that waits for that leaves a free image
    /// behind.</summary>
    private async ReactorTask LeaveAsync(IExportFinder finder)
    {
        (_finder, _isAwaiting) = (null, true);
        await finder.LeaveAsync();
        _isAwaiting = false;
        EndIfIdle();
    }

    private void SendHandshake()
    {
        if (!_handshake.Output.IsEmpty) { _stream.Send(_handshake.Output, default); }
        _handshake.ClearOutput();
    }

    private bool TrySkip(ReadOnlySpan<byte> input, ref int consumed)
    {
        int skip = (int)Math.Min(_dataLeft, input.Length);
        consumed += skip;
        _dataLeft -= skip;
        if (_dataLeft > 0) { return false; }
        _phase = NbdPhase.Command;
        return true;
    }

    /// <summary>Ends the connection if no request is in flight, so that nothing refers to it.</summary>
    private void EndIfIdle()
    {
        if (_phase != NbdPhase.Ending || _hasEnded) { return; }
        if (_isWriter) { _export.Seat.IsWriterLeaving = true; }
        if (!IsQuiet) { return; }
        if (_finder is not null)
        {
            LeaveAsync(_finder).Start();
            return;
        }
        // Only after the finder has given the image back: the next writer must not find an owner in the map.
        if (_isWriter) { _export.Seat.Leave(); }
        _isWriter = false;
        if (!_isStreamClosed)
        {
            if (_isClosing) { return; }
            _isClosing = true;
            _stream.CloseWhenSent();
            ArmFarewell();
            return;
        }
        _hasEnded = true;
        _server.Reactor.Disarm(this);
        GiveGranted();
        GiveBudget(_unsentBytes);
        _unsentBytes = 0;
        _server.Budget.GiveUp(_share);
        Invariant.Require(_share.UnderWayBytes == 0);
        _server.OnConnectionEnded(this);
    }

    private void ArmFarewell()
    {
        long now = _server.Reactor.NowNanos;
        _farewellEnds = now + NbdLimits.StopFarewellNanos;
        _farewellBytes = _stream.QueuedBytes;
        _server.Reactor.Arm(this, now + (_isStopping ? NbdLimits.StopIdleNanos : NbdLimits.FarewellNanos));
    }

    /// <summary>Waits for budget: for the next command or piece of data, or for the paused reads.</summary>
    private sealed class BudgetWish(NbdConnection connection, bool isForRead) : IBudgetWaiter
    {
        public long BudgetBytes { get; set; }

        public void OnRoom()
        {
            if (isForRead) { connection.OnReadGranted(); } else { connection.OnBudgetGranted(BudgetBytes); }
        }

        public bool TryGiveUp() => connection._hasEnded || (!isForRead && !connection._isWaitingForBudget);
    }
}
