using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images.Routing;

namespace Fastblock.Roles.Client.Images.Ownership;

/// <summary>The role of a client, owner or reader, and the renewals that tell the monitors of it. An owner gets a
/// generation from the monitors, then announces it to every PG of the pool. From then on no PG accepts requests of an
/// earlier owner, and only this client can change what it reads.
/// <para>With <see cref="ImageClientOptions.ReadsAfterTakeover"/> the role can change. Connections to OSDs and reads in
/// flight stay.</para>
/// <code>
/// reader --OwnAsync: the monitors grant it, every PG opens the session--> owner
///   ^                                                                      |
///   +---------- StepDownAsync, or another client takes the image ----------+
/// </code></summary>
internal sealed class ImageOwnership
{
    /// <summary>The reason why one of several writers ends.</summary>
    public const string FencedText = "this writer was fenced, or was silent for too long";

    /// <summary>Pause between looks at what has to end first.</summary>
    private const long LookNanos = Units.NanosPerMilli;

    private const int MaxSignsUnderWay = 4;

    private readonly IImageAuthority _authority;
    private readonly ImageRouter _router;
    private readonly HoleFinder _holes;
    private readonly IOwnershipListener _listener;
    private readonly Reactor _reactor;
    private readonly OpenImage _image;
    private readonly CallbackTimer _renewTimer;
    private readonly CallbackTimer _signTimer;

    /// <summary>A reader starts with a guess.</summary>
    private long _ttlNanos = 3 * Units.NanosPerSecond;
    private bool _isRenewing;
    private int _signsUnderWay;
    private uint _signs;
    private string _refusalText = "";

    /// <summary>Generation whose session every PG has opened and closed.</summary>
    private ulong _closedGeneration;

    public ImageOwnership(IImageAuthority authority, ImageRouter router, HoleFinder holes, IOwnershipListener listener)
    {
        (_authority, _router, _holes, _listener) = (authority, router, holes, listener);
        (_reactor, _image) = (router.Reactor, router.Image);
        Sessions = new SessionRound(router);
        _renewTimer = new CallbackTimer(_ => RenewAsync().Forget());
        _signTimer = new CallbackTimer(_ => SendSignOfLife());
    }

    /// <summary>Names this client to other clients that are refused because of it.</summary>
    public string Description { get; set; } = "";

    public SessionRound Sessions { get; }

    /// <summary>True if the monitors may list this client as a reader, even if it owns the image by now.</summary>
    public bool WasReader { get; private set; }

    /// <summary>The other reason for a lost ownership: the monitors end it with the right to write.</summary>
    public string OrNoRight => _authority.Unseen(_image.RightTo(isRead: false), "write to it any more");

    private long CloseDeadline => _reactor.NowNanos + _router.Options.CloseTimeoutNanos;

    private bool MayChangeRole => _image.State is not ClientState.Opening && _router.Options.ReadsAfterTakeover;

    /// <summary>Tells the monitors of this reader, now and from now on.</summary>
    public void AnnounceReader()
    {
        WasReader = true;
        _reactor.Arm(_renewTimer, _reactor.NowNanos);
    }

    /// <summary>The first step to own the image: gets a generation from the monitors, and begins to renew it.</summary>
    /// <param name="onlyFrom">Process that must own the image now; Guid.Empty = any, or none.</param>
    public async ReactorTask<ImageOpenResult> AcquireAsync(ImageOpenMode mode, Guid onlyFrom, long deadline)
    {
        OwnershipGrant grant = await _authority.AcquireAsync(_image.Id, Description, mode, onlyFrom,
            _router.Options, deadline);
        if (grant.Status == Errno.None)
        {
            (_image.GrantedGeneration, _ttlNanos, _refusalText) = (grant.Generation, grant.TtlNanos, "");
            _image.Fellows = grant.Fellows;
            _image.Limiter.SetShare(grant.LimitShare, _reactor.NowNanos);
            if (_image.IsUsable) { ArmRenewal(); }
        }
        return new ImageOpenResult(grant.Status, grant.Text) { Code = grant.Code };
    }

    /// <summary>The second step: opens the session on every PG.</summary>
    public async ReactorTask<ImageOpenResult> OpenSessionsAsync(long deadline)
    {
        Errno outcome = _image.IsUsable ? await Sessions.AskAllAsync(DataOp.OpenSession, deadline)
            : _image.IsClosing ? Errno.ShutDown : _image.Fault;
        return new ImageOpenResult(outcome, outcome == Errno.None ? ""
            : _image.Fault != Errno.None ? _image.FaultText : _refusalText.Length > 0 ? _refusalText
            : Sessions.WaitingText);
    }

    /// <summary>Gives a generation back to the monitors, within a time limit; 0 = there is none.</summary>
    public async ReactorTask ReleaseAsync(ulong generation)
    {
        if (generation == 0) { return; }
        _ = await _authority.ReleaseAsync(_image.Id, generation, generation == _closedGeneration, CloseDeadline);
    }

    /// <inheritdoc cref="ImageClient.OwnAsync"/>
    public async ReactorTask<ImageOpenResult> OwnAsync(ImageOpenMode mode, Guid onlyFrom, long timeoutNanos)
    {
        Invariant.Require(MayChangeRole && !_image.HasJoined);
        Invariant.Require(mode is ImageOpenMode.Write or ImageOpenMode.TakeOver);
        if (!_image.IsUsable)
        {
            return new ImageOpenResult(_image.Fault == Errno.None ? Errno.ShutDown : _image.Fault, _image.FaultText);
        }
        if (_image.State is ClientState.ChangingRole)
        {
            return new ImageOpenResult(Errno.Again, "the image is changing hands already");
        }
        _image.State = ClientState.ChangingRole;
        if (_image.GrantedGeneration != 0) { BecomeReader(); }
        ImageOpenResult result = await ClaimAsync(mode, onlyFrom, _reactor.NowNanos + timeoutNanos);
        _image.State = ClientState.Open;
        return result;
    }

    /// <inheritdoc cref="ImageClient.StepDownAsync"/>
    public async ReactorTask StepDownAsync()
    {
        Invariant.Require(MayChangeRole && !_image.HasJoined);
        if (_image.GrantedGeneration == 0 || _image.State is ClientState.ChangingRole || _image.IsClosing) { return; }
        (_image.State, _image.IsReadOnly) = (ClientState.ChangingRole, true);
        long deadline = CloseDeadline;
        while (_listener.OpenChanges > 0 && _reactor.NowNanos < deadline) { await _reactor.Delay(LookNanos); }
        _image.Generation = 0;
        EndChanges();
        if (_image.GrantedGeneration != 0) { await CloseSessionsAsync(CloseDeadline); }
        ulong granted = _image.GrantedGeneration; // 0 if another client has taken the image meanwhile
        if (granted != 0) { BecomeReader(); }
        await ReleaseAsync(granted);
        _image.State = ClientState.Open;
    }

    /// <summary>Takes the role of the client that this one has joined.</summary>
    /// <returns>True if this client has become an owner.</returns>
    public bool Follow(SharedImage open)
    {
        Invariant.Require(MayChangeRole && _image.HasJoined && open.Id == _image.Id);
        if (!_image.IsUsable || open.Generation == _image.Generation) { return false; }
        if (_image.GrantedGeneration != 0) { BecomeReader(); }
        if (open.Generation == 0) { return false; }
        _router.UseWindows(open.Windows);
        _image.GrantedGeneration = open.Generation;
        BecomeOwner(open.Stored);
        return true;
    }

    /// <summary>Cancels a change of roles for a client that closes, and waits a limited time for its end.</summary>
    public async ReactorTask CancelChangeAsync()
    {
        long deadline = CloseDeadline;
        while (_image.State is ClientState.ChangingRole && _reactor.NowNanos < deadline)
        {
            Sessions.End(Errno.Canceled);
            await _reactor.Delay(LookNanos);
        }
    }

    /// <summary>Closes the session on every PG, within a time limit.</summary>
    public async ReactorTask CloseSessionsAsync(long deadline)
    {
        _closedGeneration = _router.WithoutSession is null ? _image.GrantedGeneration : 0;
        if (await Sessions.AskAllAsync(DataOp.CloseSession, deadline) != Errno.None) { _closedGeneration = 0; }
    }

    /// <summary>Tells the monitors that this reader has closed. Not worth a long wait: they forget a reader after its
    /// time to live.</summary>
    public async ReactorTask WithdrawReaderAsync() =>
        _ = await AnnounceAsync(isOpen: false, _image.Meter!.Take(_reactor.NowNanos), _router.Options.ReaderCloseNanos);

    private ReactorTask<OwnershipGrant> AnnounceAsync(bool isOpen, IoLoad load, long timeoutNanos) =>
        _authority.AnnounceReaderAsync(_image.Id, _image.Snapshot?.Id ?? 0, Description, isOpen, load,
            _reactor.NowNanos + timeoutNanos);

    public void StopRenewals() => _reactor.Disarm(_renewTimer);

    public void StopSignsOfLife() => _reactor.Disarm(_signTimer);

    /// <summary>Called when another client owns the image.</summary>
    public void OnStale(string text)
    {
        if (!MayChangeRole)
        {
            _listener.Fence(Errno.Stale, text);
            return;
        }
        if (_image.GrantedGeneration == 0) { return; }
        Reached.Mark("client: goes on as a reader");
        BecomeReader();
        _refusalText = text;
        if (_image.State is ClientState.ChangingRole) { Sessions.End(Errno.Stale); }
        else { _listener.OnTakenOver(text); }
    }

    /// <summary>Called when the key may not write any more. A client that may still read goes on with that.</summary>
    public void OnWriteNotPermitted(string text)
    {
        if (MayChangeRole) { OnStale(text); } else { _listener.Fence(Errno.NotPermitted, text); }
    }

    public void OnSessionRequestDone(PgRequests pg, DataOp op, Errno status)
    {
        if (_image.Fault != Errno.None || _image.GrantedGeneration == 0) { return; }
        if (status != Errno.None) { _closedGeneration = 0; }
        // A session that stays open must not keep a closing client from giving the image back.
        if (status == Errno.None || (op == DataOp.CloseSession && _image.IsClosing))
        {
            if (op == DataOp.OpenSession) { pg.IsOpen = pg.HasSession = true; }
            Sessions.OnAgreed();
            return;
        }
        string text = status is Errno.NoSpace
            ? $"PG {pg.Id} has no free space for the records of one more image: remove images and empty the trash, or "
                + "add OSDs; 'fastblock health' has the figures"
            : $"PG {pg.Id} refused the session";
        if (_image.State is not ClientState.ChangingRole) { _listener.Fence(status, text); }
        else if (!Sessions.HasEnded)
        {
            _refusalText = text;
            Sessions.End(status);
        }
    }

    public void OnSignOfLifeDone() => _signsUnderWay--;

    private async ReactorTask<ImageOpenResult> ClaimAsync(ImageOpenMode mode, Guid onlyFrom, long deadline)
    {
        ImageOpenResult granted = await AcquireAsync(mode, onlyFrom, deadline);
        if (!granted.IsOk) { return granted; }
        if (_image.IsUsable) { ForgetSessions(); }
        ImageOpenResult opened = await OpenSessionsAsync(deadline);
        if (opened.IsOk)
        {
            BecomeOwner(new StoredObjects());
            return granted;
        }
        ulong generation = _image.GrantedGeneration;
        BecomeReader();
        await ReleaseAsync(generation);
        return opened;
    }

    private void ForgetSessions()
    {
        _router.UseWindows();
        foreach (PgRequests pg in _router.Pgs)
        {
            pg.HasSession = false;
            pg.IsOpen = !Sabotage.Is(SabotageKind.SessionsHalfOpen); // for the reads that go on
        }
    }

    /// <param name="stored">Objects that may hold data. What a reader has listed does not count: the earlier owner may
    /// have written since.</param>
    private void BecomeOwner(StoredObjects stored)
    {
        _holes.StartOver(stored);
        (_image.Generation, _image.IsReadOnly) = (_image.GrantedGeneration, false);
    }

    private void BecomeReader()
    {
        (_image.Generation, _image.GrantedGeneration, _image.IsReadOnly) = (0, 0, true);
        EndChanges();
        if (!_image.HasJoined && _image.IsUsable) { AnnounceReader(); }
    }

    private void EndChanges()
    {
        Sessions.DropUnsent();
        _listener.EndChanges(Errno.Stale);
    }

    /// <summary>Writers that divide a limit renew more often, since they get their parts that way.</summary>
    private void ArmRenewal()
    {
        long pause = _ttlNanos / (_image.Fellows is not null && _image.Limiter.IsActive ? 10 : 3);
        long latest = _reactor.NowNanos + Math.Max(pause, Units.NanosPerMilli);
        _reactor.Arm(_renewTimer, _image.Fellows is null ? _authority.RenewalDue(latest) : latest);
    }

    /// <summary>Renews the ownership. Unreachable monitors do no harm: data I/O does not depend on them.</summary>
    private async ReactorTask RenewAsync()
    {
        if (_isRenewing || _image.Fault != Errno.None) { return; }
        _isRenewing = true;
        IoLoad load = _image.Meter!.Take(_reactor.NowNanos);
        ulong granted = _image.GrantedGeneration;
        if (granted == 0)
        {
            OwnershipGrant known = await AnnounceAsync(isOpen: true, load, _ttlNanos);
            _isRenewing = false;
            if (known.TtlNanos > 0) { _ttlNanos = known.TtlNanos; }
            if (_image.IsUsable) { ArmRenewal(); }
            return;
        }
        if (!_signTimer.IsArmed) { _reactor.Arm(_signTimer, _reactor.NowNanos + (_ttlNanos / 10)); }
        (Errno status, float share) =
            await _authority.RenewAsync(_image.Id, granted, load, _reactor.NowNanos + _ttlNanos);
        _isRenewing = false;
        if (status == Errno.None)
        {
            _reactor.Disarm(_signTimer);
            _image.Limiter.SetShare(share, _reactor.NowNanos);
        }
        if (!_image.IsUsable) { return; }
        if (status == Errno.Stale && granted == _image.GrantedGeneration)
        {
            OnStale((_image.Fellows is null ? "another client owns the image now" : FencedText) + OrNoRight);
        }
        if (_image.Fault == Errno.None) { ArmRenewal(); }
    }

    /// <summary>Asks an OSD to tell the monitors that this owner lives, while they do not answer its renewals. Each
    /// sign goes to another object, since some PGs may not answer.</summary>
    private void SendSignOfLife()
    {
        if (_image.GrantedGeneration == 0 || !_image.IsUsable) { return; }
        // An idle writer's part of the limits would starve it, and a busy one's is given to others.
        _image.Limiter.SetShare(1f / Math.Max(1, _image.Info.Writers.Open.Length), _reactor.NowNanos);
        _reactor.Arm(_signTimer, _reactor.NowNanos + Math.Max(_ttlNanos / 5, Units.NanosPerMilli));
        if (_image.Generation == 0 || _router.Pool is not { } pool || _signsUnderWay == MaxSignsUnderWay
            || !_router.Requests.TryTake(out ObjectOp? op))
        {
            return;
        }
        _signsUnderWay++;
        (op.Op, op.Flags) = (DataOp.BlockMap, DataFlags.WithoutMonitors);
        op.ObjectIndex = (uint)(unchecked(_signs++) % Math.Max(1, _image.SizeBytes / pool.ObjectBytes));
        (op.OffsetBytes, op.LengthBytes) = (0, Units.SectorBytes);
        op.Pg = _router.PgOf(op.ObjectIndex);
        op.Pg.Submit(op);
    }
}
