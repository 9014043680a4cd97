using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Shared.Client.Images;

/// <summary>Opening and closing. A writer gets an owner generation from the monitors, then announces it to every PG
/// of the pool. When the open ends, no PG accepts requests of an earlier owner any more. From then on only this
/// client can change what it reads.</summary>
internal sealed partial class ImageClient
{
    private readonly ReactorSignal<Errno> _opened = new();
    private readonly ReactorSignal<bool> _drained = new();
    private readonly CallbackTimer _renewTimer;
    private readonly CallbackTimer _deadlineTimer;
    private readonly CallbackTimer _keyTimer;
    private readonly CallbackTimer _signTimer;
    private int _signsUnderWay;
    private uint _signs;
    private int _sessionsPending;
    private DataOp _sessionOp;
    private string _description = "";

    /// <summary>A reader starts with a guess.</summary>
    private long _ttlNanos = 3 * Units.NanosPerSecond;
    private bool _isRenewing;
    private bool _isClosing;

    /// <summary>Opens an image; once per client. A failed open leaves nothing behind (but see
    /// <see cref="ImageOpenMode.Fence"/>), and the client cannot be used again.</summary>
    /// <param name="description">Names this client to other clients that are refused because of it.</param>
    public async ReactorTask<ImageOpenResult> OpenAsync(
        string pool, string image, ImageOpenMode mode, string description, long timeoutNanos)
    {
        Invariant.Require(_pool is null);
        Name = $"{pool}/{image}";
        long deadline = Reactor.NowNanos + timeoutNanos;
        ImageOpenResult ready = await WaitForMapAsync(deadline);
        if (!ready.IsOk) { return ready; }
        string unseen = _authority.Unseen(RightTo(mode == ImageOpenMode.ReadOnly));
        if (!Map.TryGetPool(pool, out PoolInfo? poolInfo))
        {
            return new ImageOpenResult(Errno.NotFound, $"there is no pool '{pool}'{unseen}");
        }
        if (!Map.TryGetImage(poolInfo.Id, image, out ImageInfo? info))
        {
            return new ImageOpenResult(Errno.NotFound, $"there is no image '{image}' in pool '{pool}'{unseen}");
        }
        if (mode != ImageOpenMode.Fence) // which reads and writes nothing
        {
            long began = Reactor.NowNanos;
            ImageOpenResult unlocked = await FindKeyAsync(info, deadline);
            if (!unlocked.IsOk) { return unlocked; }
            deadline += Reactor.NowNanos - began; // a slow key must not use up the time of the monitors
            if (Map.TryGetImage(info.Id, out ImageInfo? now)) { info = now; } // it may have been resized meanwhile
        }
        PooledBuffer? zeros = Reactor.Buffers.TryRent(Units.BlockBytes);
        if (zeros is null) { return new ImageOpenResult(Errno.NoBuffers, "no buffer is free"); }
        _scratch = new RequestScratch(zeros);
        ImageId = info.Id;
        TakeSize(info);
        IsReadOnly = mode == ImageOpenMode.ReadOnly;
        _description = description;
        _meter = new IoMeter(_counts, Reactor.Clock.NowNanos);
        string note = "";
        if (IsReadOnly) { Reactor.Arm(_renewTimer, Reactor.NowNanos); }
        if (!IsReadOnly)
        {
            OwnershipGrant grant = await _authority.AcquireAsync(info.Id, description,
                mode is ImageOpenMode.TakeOver or ImageOpenMode.Fence, Guid.Empty, deadline);
            if (grant.Status != Errno.None)
            {
                zeros.Release();
                return new ImageOpenResult(grant.Status, grant.Text);
            }
            Generation = GrantedGeneration = grant.Generation;
            note = grant.Text;
            _ttlNanos = grant.TtlNanos;
            ArmRenewal();
            // A resize may have come between the first look at the map and the acquisition.
            if (Map.TryGetImage(info.Id, out ImageInfo? now)) { TakeSize(now); }
        }
        ImageOpenResult opened = await OpenSessionsAsync(poolInfo, mode, deadline);
        _isOpened = opened.IsOk;
        return opened.IsOk ? opened with { Text = note } : opened;
    }

    private async ReactorTask<ImageOpenResult> WaitForMapAsync(long deadline) =>
        await _authority.WaitForMapAsync(deadline) switch
        {
            Errno.None => new ImageOpenResult(Errno.None, ""),
            Errno.NotPermitted => new ImageOpenResult(Errno.NotPermitted,
                WhyNoMonitor("the monitors refuse to talk to us (another version?)")),
            Errno.Stale => new ImageOpenResult(Errno.Stale,
                "the monitors serve nothing, because their store is older than the cluster: 'fastblock health' says "
                    + "what to do"),
            Errno status => new ImageOpenResult(status,
                WhyNoMonitor("no monitor answered in time: is the cluster running?")),
        };

    private string WhyNoMonitor(string unknown) => _authority.Refusal is { Length: > 0 } words ? words : unknown;

    /// <summary>Cancels an open that is waiting for OSDs. The open fails, and gives back what it has taken.</summary>
    public void CancelOpen()
    {
        if (_pool is not null && !_isClosing && !_opened.IsSet) { _opened.Set(Errno.Canceled); }
    }

    /// <summary>Waits for the I/O in flight, closes the sessions and gives the ownership back, each within a time
    /// limit. Then drops the connections. Later I/O ends with ShutDown.</summary>
    public async ReactorTask CloseAsync()
    {
        if (_pool is null || _isClosing) { return; }
        _isClosing = true;
        long patience = Reactor.NowNanos + Options.CloseTimeoutNanos;
        while (_isChangingRole && Reactor.NowNanos < patience)
        {
            if (!_opened.IsSet) { _opened.Set(Errno.Canceled); }
            await Reactor.Delay(LookNanos);
        }
        Reactor.Arm(_deadlineTimer, Reactor.NowNanos + Options.CloseTimeoutNanos);
        if (_openIos > 0) { _ = await _drained; }
        if (Generation != 0 && _fault == Errno.None && !_hasJoined)
        {
            _opened.Reset();
            Reactor.Arm(_deadlineTimer, Reactor.NowNanos + Options.CloseTimeoutNanos);
            if (SendToAll(DataOp.CloseSession)) { _ = await _opened; }
        }
        Reactor.Disarm(_deadlineTimer);
        Reactor.Disarm(_renewTimer);
        bool release = Generation != 0 && _fault == Errno.None && !_hasJoined;
        FaultListener = null;
        Fence(Errno.ShutDown, "closed");
        if (release)
        {
            _ = await _authority.ReleaseAsync(ImageId, Generation, Reactor.NowNanos + Options.CloseTimeoutNanos);
        }
        // Not worth a longer wait: the monitors forget a reader after its time to live.
        if (IsReadOnly && !_hasJoined)
        {
            _ = await _authority.AnnounceReaderAsync(ImageId, _description, isOpen: false,
                _meter!.Take(Reactor.NowNanos), Reactor.NowNanos + Options.ReaderCloseNanos);
        }
        TearDown();
    }

    private async ReactorTask<ImageOpenResult> OpenSessionsAsync(PoolInfo pool, ImageOpenMode mode, long deadline)
    {
        UseKey(_key);
        UsePool(pool, MakeWindows(pool.PgCount), areOpen: IsReadOnly);
        Errno outcome = _fault;
        if (!IsReadOnly && outcome == Errno.None && SendToAll(DataOp.OpenSession))
        {
            Reactor.Arm(_deadlineTimer, deadline);
            outcome = await _opened;
            Reactor.Disarm(_deadlineTimer);
        }
        if (outcome == Errno.None) { return new ImageOpenResult(Errno.None, ""); }
        string text = _faultText.Length > 0 ? _faultText : WaitingText();
        _isClosing = true;
        Reactor.Disarm(_renewTimer);
        ulong generation = _fault == Errno.None && mode != ImageOpenMode.Fence ? Generation : 0;
        Fence(Errno.ShutDown, text);
        if (generation != 0)
        {
            _ = await _authority.ReleaseAsync(ImageId, generation, Reactor.NowNanos + Options.CloseTimeoutNanos);
        }
        TearDown();
        return new ImageOpenResult(outcome, text);
    }

    /// <returns>False if there was no PG to send to, or the client failed on the way.</returns>
    private bool SendToAll(DataOp op)
    {
        (_sessionsPending, _sessionOp) = (_pgs.Length, op);
        foreach (PgRequests pg in _pgs) { _unsentSessions.PushBack(pg); }
        SendSessions();
        return _fault == Errno.None && _sessionsPending > 0;
    }

    /// <summary>Sends session requests as far as the table has room. The others follow as requests end.</summary>
    private void SendSessions()
    {
        while (!_unsentSessions.IsEmpty && Requests.TryTake(out ObjectOp? op))
        {
            SubmitSession(_unsentSessions.PopFront(), op, _sessionOp);
        }
    }

    private static void SubmitSession(PgRequests pg, ObjectOp request, DataOp op)
    {
        request.Op = op;
        request.Pg = pg;
        request.ObjectIndex = 0;
        request.OffsetBytes = 0;
        request.LengthBytes = 0;
        pg.Submit(request);
    }

    private void OnSessionRequestDone(PgRequests pg, DataOp op, Errno status)
    {
        if (_fault != Errno.None || GrantedGeneration == 0) { return; }
        if (op == DataOp.OpenSession && status == Errno.None) { pg.IsOpen = pg.HasSession = true; }
        if (status != Errno.None)
        {
            string text = status is Errno.NoSpace
                ? $"PG {pg.Id} has no room for the records of one more image: remove images that are not needed, or "
                    + $"use larger devices or pools with fewer PGs"
                : $"PG {pg.Id} refused the session";
            if (!_isChangingRole) { Fence(status, text); }
            else if (!_opened.IsSet)
            {
                _refusalText = text;
                _opened.Set(status);
            }
            return;
        }
        bool isLast = --_sessionsPending == 0 || Sabotage.Is(SabotageKind.SessionsHalfOpen);
        if (isLast && !_opened.IsSet) { _opened.Set(Errno.None); }
    }

    private void OnDeadline()
    {
        if (_isClosing && _openIos > 0)
        {
            FailAll(Errno.ShutDown); // no fence: the sessions must still be closed, and the ownership given back
            return;
        }
        if (!_opened.IsSet) { _opened.Set(Errno.TimedOut); }
    }

    private void OnFenced(Errno status, string text)
    {
        _faultText = text;
        Reactor.Disarm(_renewTimer);
        FaultListener?.OnImageFault(status, text);
        if (!_opened.IsSet) { _opened.Set(status); }
    }

    private void ArmRenewal() =>
        Reactor.Arm(_renewTimer, Reactor.NowNanos + Math.Max(_ttlNanos / 3, Units.NanosPerMilli));

    /// <summary>Renews the ownership. Unreachable monitors do no harm: data I/O does not depend on them.</summary>
    private async ReactorTask RenewAsync()
    {
        if (_isRenewing || _fault != Errno.None) { return; }
        _isRenewing = true;
        IoLoad load = _meter!.Take(Reactor.NowNanos);
        if (GrantedGeneration == 0)
        {
            OwnershipGrant known = await _authority.AnnounceReaderAsync(ImageId, _description, isOpen: true, load,
                Reactor.NowNanos + _ttlNanos);
            _isRenewing = false;
            if (known.TtlNanos > 0) { _ttlNanos = known.TtlNanos; }
            if (_fault == Errno.None && !_isClosing) { ArmRenewal(); }
            return;
        }
        ulong claim = GrantedGeneration;
        if (!_signTimer.IsArmed) { Reactor.Arm(_signTimer, Reactor.NowNanos + (_ttlNanos / 10)); }
        Errno status = await _authority.RenewAsync(ImageId, claim, load, Reactor.NowNanos + _ttlNanos);
        _isRenewing = false;
        if (status == Errno.None) { Reactor.Disarm(_signTimer); }
        if (_fault != Errno.None || _isClosing) { return; }
        if (status == Errno.Stale && claim == GrantedGeneration)
        {
            OnStale($"another client owns the image now{OrNoRight()}");
        }
        if (_fault == Errno.None) { ArmRenewal(); }
    }

    /// <summary>Asks an OSD to tell the monitors that this owner lives, while they do not answer its renewals. Each
    /// sign goes to another object, since some PGs may not answer.</summary>
    private void SendSignOfLife()
    {
        const int MostUnderWay = 4;
        if (GrantedGeneration == 0 || _fault != Errno.None || _isClosing) { return; }
        Reactor.Arm(_signTimer, Reactor.NowNanos + Math.Max(_ttlNanos / 5, Units.NanosPerMilli));
        if (Generation == 0 || _pool is null || _signsUnderWay == MostUnderWay || !Requests.TryTake(out ObjectOp? op))
        {
            return;
        }
        _signsUnderWay++;
        (op.Op, op.Flags) = (DataOp.BlockMap, DataFlags.WithoutMonitors);
        op.ObjectIndex = (uint)(unchecked(_signs++) % Math.Max(1, SizeBytes / _pool.ObjectBytes));
        (op.OffsetBytes, op.LengthBytes) = (0, Units.SectorBytes);
        op.Pg = _pgs[Placement.PgNumber(new ObjectId(ImageId, op.ObjectIndex), _pool.PgCount)];
        op.Pg.Submit(op);
    }

    private void TearDown()
    {
        _authority.RemoveListener(this);
        _meter!.Leave(_counts);
        Reactor.Disarm(_keyTimer);
        Reactor.Disarm(_signTimer);
        foreach (PgRequests pg in _pgs) { Reactor.Disarm(pg); }
        foreach (OsdLink link in _links)
        {
            Reactor.Disarm(link.Watch);
            link.Close(Errno.ShutDown);
        }
        _scratch!.ZeroBlock.Release();
        Cipher?.Dispose();
    }

    /// <summary>Names one PG that has not opened the session, and the OSD that it was waiting for.</summary>
    private string WaitingText()
    {
        PgRequests? late = Array.Find(_pgs, pg => !pg.HasSession);
        return $"{_sessionsPending} of {_pgs.Length} PGs of the pool did not answer in time: {late?.Describe()}";
    }
}
