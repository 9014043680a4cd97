using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Client.Images;

/// <summary>Changes between reading and owning, for clients with <see cref="ImageClientOptions.ReadsAfterTakeover"/>.
/// Connections to OSDs and reads in flight stay.
/// <code>
/// reader --OwnAsync: the monitors grant it, every PG opens the session--> owner
///   ^                                                                      |
///   +---------- StepDownAsync, or another client takes the image ----------+
/// </code></summary>
internal sealed partial class ImageClient
{
    /// <summary>Pause between looks at what has to end first.</summary>
    private const long LookNanos = Units.NanosPerMilli;

    private bool _isOpened;
    private bool _isChangingRole;
    private int _openChanges;
    private string _refusalText = "";
    private long _heardNanos;

    /// <summary>Owner generation that the monitors have granted, or 0. Session requests carry it; all others carry
    /// <see cref="Generation"/>, which follows once every PG has the session.</summary>
    internal ulong GrantedGeneration { get; private set; }

    /// <summary>Size up to which a write is atomic, in bytes: all of it is applied or nothing, whatever fails, and a
    /// read sees all of it or nothing. Neither may cross a multiple of this size.</summary>
    public long AtomicBytes => _pool is null ? 0 : AtomicBytesOf(_pool);

    /// <summary>Returns <see cref="AtomicBytes"/> of a pool's images.</summary>
    public static long AtomicBytesOf(PoolInfo pool) => Math.Min(pool.ObjectBytes, NetLimits.MaxPayloadBytes);

    /// <summary>Time at which an OSD was last heard.</summary>
    public long HeardNanos
    {
        get
        {
            foreach (OsdLink link in _links) { _heardNanos = Math.Max(_heardNanos, link.HeardNanos); }
            return _heardNanos;
        }
    }

    /// <summary>Makes this client the owner. When the call ends well, no write of an earlier owner can land any more,
    /// nor an earlier write of this client: those end with Stale. Reads go on meanwhile.</summary>
    /// <param name="mode">Write or TakeOver.</param>
    /// <param name="onlyFrom">Process that must own the image now; Guid.Empty = any, or none.</param>
    /// <returns>After a failure, the client is a reader. Busy = another client owns the image.</returns>
    public async ReactorTask<ImageOpenResult> OwnAsync(ImageOpenMode mode, Guid onlyFrom, long timeoutNanos)
    {
        Invariant.Require(_isOpened && !_hasJoined && Options.ReadsAfterTakeover);
        Invariant.Require(mode is ImageOpenMode.Write or ImageOpenMode.TakeOver);
        if (_fault != Errno.None || _isClosing)
        {
            return new ImageOpenResult(_fault == Errno.None ? Errno.ShutDown : _fault, _faultText);
        }
        if (_isChangingRole) { return new ImageOpenResult(Errno.Again, "the image is changing hands already"); }
        _isChangingRole = true;
        if (GrantedGeneration != 0) { BecomeReader(Errno.Stale); }
        ImageOpenResult result = await ClaimAsync(mode, onlyFrom, Reactor.NowNanos + timeoutNanos);
        _isChangingRole = false;
        return result;
    }

    /// <summary>Gives the ownership back, and goes on as a reader. New writes end with ReadOnly; those in flight have a
    /// limited time to end.</summary>
    public async ReactorTask StepDownAsync()
    {
        Invariant.Require(_isOpened && !_hasJoined && Options.ReadsAfterTakeover);
        if (GrantedGeneration == 0 || _isChangingRole || _isClosing) { return; }
        _isChangingRole = true;
        IsReadOnly = true;
        long deadline = Reactor.NowNanos + Options.CloseTimeoutNanos;
        while (_openChanges > 0 && Reactor.NowNanos < deadline) { await Reactor.Delay(LookNanos); }
        Generation = 0;
        EndChanges(Errno.Stale);
        if (GrantedGeneration != 0)
        {
            _ = await AskAllAsync(DataOp.CloseSession, Reactor.NowNanos + Options.CloseTimeoutNanos);
        }
        ulong claim = GrantedGeneration; // 0 if another client has taken the image meanwhile
        if (claim != 0)
        {
            BecomeReader(Errno.Stale);
            _ = await _authority.ReleaseAsync(ImageId, claim, Reactor.NowNanos + Options.CloseTimeoutNanos);
        }
        _isChangingRole = false;
    }

    /// <summary>Takes over the role of the client that this one has joined, after that has changed.</summary>
    public void Follow(SharedImage open)
    {
        Invariant.Require(_isOpened && _hasJoined && Options.ReadsAfterTakeover && open.Id == ImageId);
        if (_fault != Errno.None || _isClosing || open.Generation == Generation) { return; }
        if (GrantedGeneration != 0) { BecomeReader(Errno.Stale); }
        if (open.Generation == 0) { return; }
        for (int i = 0; i < _pgs.Length; i++) { _pgs[i].Window = open.Windows[i]; }
        GrantedGeneration = open.Generation;
        BecomeOwner(open.Stored);
        ((IRouteListener)this).OnRoutesChanged(imagesOnly: true); // this core may know of a newer owner
    }

    /// <summary>Called when another client owns the image.</summary>
    internal void OnStale(string text)
    {
        if (!Options.ReadsAfterTakeover || !_isOpened)
        {
            Fence(Errno.Stale, text);
            return;
        }
        if (GrantedGeneration == 0) { return; }
        Reached.Mark("client: goes on as a reader");
        BecomeReader(Errno.Stale);
        _refusalText = text;
        if (!_isChangingRole) { FaultListener?.OnImageFault(Errno.Stale, text); }
        else if (!_opened.IsSet) { _opened.Set(Errno.Stale); }
    }

    private async ReactorTask<ImageOpenResult> ClaimAsync(ImageOpenMode mode, Guid onlyFrom, long deadline)
    {
        OwnershipGrant grant = await _authority.AcquireAsync(ImageId, _description, mode == ImageOpenMode.TakeOver,
            onlyFrom, deadline);
        if (grant.Status != Errno.None) { return new ImageOpenResult(grant.Status, grant.Text); }
        (GrantedGeneration, _ttlNanos, _refusalText) = (grant.Generation, grant.TtlNanos, "");
        Errno outcome = _isClosing ? Errno.ShutDown : _fault;
        if (outcome == Errno.None)
        {
            ArmRenewal();
            SequenceWindow[] windows = MakeWindows(_pgs.Length);
            for (int i = 0; i < _pgs.Length; i++)
            {
                (_pgs[i].Window, _pgs[i].HasSession) = (windows[i], false);
                _pgs[i].IsOpen = !Sabotage.Is(SabotageKind.SessionsHalfOpen); // for the reads that go on
            }
            outcome = await AskAllAsync(DataOp.OpenSession, deadline);
        }
        if (outcome == Errno.None)
        {
            BecomeOwner(new StoredObjects());
            return new ImageOpenResult(Errno.None, grant.Text);
        }
        string text = _fault != Errno.None ? _faultText : _refusalText.Length > 0 ? _refusalText : WaitingText();
        ulong claim = GrantedGeneration;
        BecomeReader(Errno.Stale);
        if (claim != 0)
        {
            _ = await _authority.ReleaseAsync(ImageId, claim, Reactor.NowNanos + Options.CloseTimeoutNanos);
        }
        return new ImageOpenResult(outcome, text);
    }

    /// <summary>Sends a session request to every PG, and waits for all answers.</summary>
    private async ReactorTask<Errno> AskAllAsync(DataOp op, long deadline)
    {
        _opened.Reset();
        if (!SendToAll(op)) { return _fault; }
        Reactor.Arm(_deadlineTimer, deadline);
        Errno outcome = await _opened;
        Reactor.Disarm(_deadlineTimer);
        return outcome;
    }

    private SequenceWindow[] MakeWindows(int count)
    {
        SequenceWindow[] windows = new SequenceWindow[count];
        for (int i = 0; i < count; i++)
        {
            windows[i] = Options.IsShared ? new SharedSequenceWindow() : new SequenceWindow();
        }
        return windows;
    }

    /// <param name="stored">Objects that may hold data. What a reader has listed does not count: the earlier owner may
    /// have written since.</param>
    private void BecomeOwner(StoredObjects stored)
    {
        (_stored, _hasListFailed, _askedForNothing) = (stored, true, 0);
        (Generation, IsReadOnly) = (GrantedGeneration, false);
    }

    private void BecomeReader(Errno status)
    {
        (Generation, GrantedGeneration, IsReadOnly) = (0, 0, true);
        EndChanges(status);
        if (!_hasJoined && !_isClosing && _fault == Errno.None) { Reactor.Arm(_renewTimer, Reactor.NowNanos); }
    }

    /// <summary>Ends everything but reads. Also block maps: they may rest on what the owner knew.</summary>
    private void EndChanges(Errno status)
    {
        _unsentSessions.Clear(); // they would take the requests that become free
        for (int i = _stalled.Count; i > 0 && _stalled.TryPopFront(out ImageIo? io); i--)
        {
            if (io.Op == ImageOp.Read) { _stalled.PushBack(io); } else { EndStalled(io, status); }
        }
        while (_stalledZeroFills.TryPopFront(out ImageIo? io)) { EndStalled(io, status); }
        foreach (PgRequests pg in _pgs) { pg.EndAllButReads(status); }
    }

    private void EndStalled(ImageIo io, Errno status)
    {
        io.Progress.IsStalled = false;
        io.Fail(status);
        IssueParts(io);
    }

    // One image on several cores: the client that opened the image holds the ownership and the sessions. Clients that
    // join it send their own I/O from their own reactors, over their own connections.

    private bool _hasJoined;

    /// <summary>True if several clients take the numbers of their writes from one window.</summary>
    internal bool IsShared => Options.IsShared || _hasJoined;

    /// <summary>Returns the image for clients on other reactors. Call it only after a successful open with
    /// <see cref="ImageClientOptions.IsShared"/>. Those clients must be closed before this one.</summary>
    public SharedImage Share()
    {
        Invariant.Require(_pool is not null && Options.IsShared);
        SequenceWindow[] windows = new SequenceWindow[_pgs.Length];
        for (int i = 0; i < windows.Length; i++) { windows[i] = _pgs[i].Window; }
        return new SharedImage(Name, ImageId, Generation, windows, _stored, _key, _meter!);
    }

    /// <summary>Joins an image that another client of this process has open; once per client, instead of opening it.
    /// The ownership remains with that client. When it is lost, this client notices by itself.</summary>
    public async ReactorTask<ImageOpenResult> JoinAsync(SharedImage open, long timeoutNanos)
    {
        Invariant.Require(_pool is null);
        Name = open.Name;
        _hasJoined = true;
        ImageOpenResult ready = await WaitForMapAsync(Reactor.NowNanos + timeoutNanos);
        if (!ready.IsOk) { return ready; }
        if (!Map.TryGetImage(open.Id, out ImageInfo? image) || !Map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            return new ImageOpenResult(Errno.NotFound, "the image was removed");
        }
        PooledBuffer? zeros = Reactor.Buffers.TryRent(Units.BlockBytes);
        if (zeros is null) { return new ImageOpenResult(Errno.NoBuffers, "no buffer is free"); }
        _scratch = new RequestScratch(zeros);
        (ImageId, Generation, GrantedGeneration, IsReadOnly) =
            (open.Id, open.Generation, open.Generation, open.Generation == 0);
        _stored = open.Stored;
        _meter = open.Meter;
        _meter.Join(_counts);
        UseKey(open.Key);
        TakeSize(image);
        UsePool(pool, open.Windows, areOpen: true);
        if (_fault != Errno.None)
        {
            _isClosing = true;
            TearDown();
        }
        _isOpened = _fault == Errno.None;
        return new ImageOpenResult(_fault, _faultText);
    }

    private void UsePool(PoolInfo pool, SequenceWindow[] windows, bool areOpen)
    {
        _pool = pool;
        _pgs = new PgRequests[windows.Length];
        for (int i = 0; i < _pgs.Length; i++)
        {
            _pgs[i] = new PgRequests(this, new PgId(pool.Id, (uint)i), windows[i]) { IsOpen = areOpen };
        }
        _authority.AddListener(this);
        ((IRouteListener)this).OnRoutesChanged(imagesOnly: false); // the map may have changed during the wait
        WatchKey();
    }
}
