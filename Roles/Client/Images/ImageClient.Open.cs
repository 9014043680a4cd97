using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images.Clones;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Client.Images;

/// <summary>Opening, joining, changing roles and closing. When an open for writing ends, no PG accepts requests of an
/// earlier owner any more.</summary>
internal sealed partial class ImageClient
{
    private readonly ReactorSignal<bool> _drained = new();

    /// <summary>True once a closing client starts no more work for the I/O that it has.</summary>
    private bool _isDrained;

    private static ImageOpenResult NoBuffer => new(Errno.NoBuffers, "no buffer is free");

    private static ImageOpenResult NoRecord => new(Errno.TimedOut, "the monitors did not send their map in time");

    private static ImageOpenResult SnapshotIsReadOnly => new(Errno.ReadOnly, "a snapshot can only be read");

    /// <summary>True if this client holds an ownership that it has to give back.</summary>
    private bool HoldsOwnership => Generation != 0 && _image.Fault == Errno.None && !_image.HasJoined;

    /// <summary>Opens an image; once per client. A failed open leaves nothing behind (but see
    /// <see cref="ImageOpenMode.Fence"/>), and the client cannot be used again.</summary>
    /// <param name="image">IMAGE, or IMAGE@SNAPSHOT for reading only.</param>
    /// <param name="description">Names this client to other clients that are refused because of it.</param>
    /// <param name="known">The image that the name must still mean; default = any.</param>
    public async ReactorTask<ImageOpenResult> OpenAsync(
        string pool, string image, ImageOpenMode mode, string description, long timeoutNanos, ImageId known = default)
    {
        Invariant.Require(_router.Pool is null);
        _image.Name = $"{pool}/{image}";
        string? snapshot = null;
        if (image.Split('@', 2) is [string live, string name]) { (image, snapshot) = (live, name); }
        if (snapshot is not null && mode != ImageOpenMode.ReadOnly) { return SnapshotIsReadOnly; }
        long deadline = Reactor.NowNanos + timeoutNanos;
        ImageOpenResult ready = await WaitForMapAsync(deadline);
        if (!ready.IsOk) { return ready; }
        if (!await _authority.WatchImageAsync(pool, image, deadline)) { return NoRecord; }
        string unseen = _authority.Unseen(_image.RightTo(mode == ImageOpenMode.ReadOnly));
        if (!Map.TryGetPool(pool, out PoolInfo? poolInfo))
        {
            return new ImageOpenResult(Errno.NotFound, $"there is no pool '{pool}'{unseen}")
            { Code = _authority.CodeOfMissing(pool) };
        }
        if (!Map.TryGetImage(poolInfo.Id, image, out ImageInfo? info))
        {
            return new ImageOpenResult(Errno.NotFound, $"there is no image '{image}' in pool '{pool}'{unseen}")
            { Code = _authority.CodeOfMissing(pool) };
        }
        if (known != default && info.Id != known) { return ImageOpenResult.Replaced; }
        if (snapshot is not null)
        {
            (Errno status, SnapshotRecord? found, string text) =
                await _authority.FindSnapshotAsync(info.Id, snapshot, deadline);
            if (status == Errno.NotFound) { return new ImageOpenResult(status, text) { Code = ErrorCode.NoSnapshot }; }
            if (found is null) { return new ImageOpenResult(status, text); }
            _image.Snapshot = found;
        }
        else if (info.IsStandby && mode == ImageOpenMode.ReadOnly)
        {
            return new ImageOpenResult(Errno.Busy, $"it {ImageInfo.StandbyText}");
        }
        else if (info.Unfinished is not null && mode == ImageOpenMode.ReadOnly && !_options.Finishes)
        {
            return new ImageOpenResult(Errno.Invalid,
                $"it is unfinished: 'fastblock image info {Name}' names the command that has to end first");
        }
        bool isFence = mode is ImageOpenMode.Fence or ImageOpenMode.FenceSome; // reads and writes nothing
        if (!isFence && !_options.KeepsCiphertext)
        {
            long began = Reactor.NowNanos;
            ImageOpenResult unlocked = await FindKeyAsync(info, deadline);
            if (!unlocked.IsOk) { return unlocked; }
            deadline += Reactor.NowNanos - began; // a slow key must not use up the time of the monitors
            if (Map.TryGetImage(info.Id, out ImageInfo? now)) { info = now; } // it may have been resized meanwhile
        }
        if (!_router.TryStart()) { return NoBuffer; }
        _image.Follow(info);
        if (!isFence && OpenParent() is { IsOk: false } orphan) { return orphan; }
        _image.IsReadOnly = mode == ImageOpenMode.ReadOnly;
        _image.Meter = new IoMeter(_counts, Reactor.Clock.NowNanos);
        _ownership.Description = description;
        if (IsReadOnly) { _ownership.AnnounceReader(); }
        ImageOpenResult granted = IsReadOnly ? ready : await _ownership.AcquireAsync(mode, Guid.Empty, deadline);
        if (!granted.IsOk)
        {
            Parent?.Close();
            _router.Stop();
            return granted;
        }
        _image.Generation = _image.GrantedGeneration;
        UsePool(poolInfo, areOpen: IsReadOnly);
        ImageOpenResult opened = IsReadOnly ? new ImageOpenResult(_image.Fault, _image.FaultText)
            : await _ownership.OpenSessionsAsync(deadline);
        if (opened.IsOk)
        {
            _image.State = ClientState.Open;
            _rounds.Follow();
            _strays.Follow();
            return granted;
        }
        _image.IsClosing = true;
        await LetGoAsync(opened.Text, releases: HoldsOwnership && mode != ImageOpenMode.Fence);
        TearDown();
        return opened;
    }

    /// <summary>Cancels an open that is waiting for OSDs. The open fails, and gives back what it has taken.</summary>
    public void CancelOpen()
    {
        if (_router.Pool is not null && !_image.IsClosing) { _ownership.Sessions.End(Errno.Canceled); }
    }

    /// <summary>Makes this client the owner. When the call ends well, no write of an earlier owner can land any more,
    /// nor an earlier write of this client: those end with Stale. Reads go on meanwhile. Needs
    /// <see cref="ImageClientOptions.ReadsAfterTakeover"/>.</summary>
    /// <param name="mode">Write or TakeOver.</param>
    /// <param name="onlyFrom">Process that must own the image now; Guid.Empty = any, or none.</param>
    /// <returns>After a failure, the client is a reader. So it is after a success, if another client has taken the
    /// image meanwhile. Busy = another client owns the image.</returns>
    public async ReactorTask<ImageOpenResult> OwnAsync(ImageOpenMode mode, Guid onlyFrom, long timeoutNanos)
    {
        if (Snapshot != 0) { return SnapshotIsReadOnly; }
        ImageOpenResult result = await _ownership.OwnAsync(mode, onlyFrom, timeoutNanos);
        if (result.IsOk) { FollowMap(pgs: []); } // a newer owner may have come with the grant
        _rounds.Follow();
        _strays.Follow();
        return result;
    }

    /// <summary>Gives the ownership back, and goes on as a reader. New writes end with ReadOnly; those in flight have a
    /// limited time to end.</summary>
    public ReactorTask StepDownAsync()
    {
        Hurry();
        return _ownership.StepDownAsync();
    }

    /// <summary>Returns the image for clients on other reactors. Call it only after a successful open with
    /// <see cref="ImageClientOptions.IsShared"/>. Those clients must be closed before this one.</summary>
    public SharedImage Share()
    {
        Invariant.Require(_router.Pool is not null && _options.IsShared);
        return new SharedImage(Name, ImageId, Generation, _router.Windows, _image.Stored, _key, _image.Meter!,
            _image.Gate, _image.Snapshot, Limiter, _image.Fellows);
    }

    /// <summary>Joins an image that another client of this process has open; once per client, instead of opening it.
    /// Ownership and sessions remain with that client. When they are lost, this client notices by itself.</summary>
    public async ReactorTask<ImageOpenResult> JoinAsync(SharedImage open, long timeoutNanos)
    {
        Invariant.Require(_router.Pool is null);
        (_image.Name, _image.Snapshot, _image.HasJoined) = (open.Name, open.Snapshot, true);
        if (!Sabotage.Is(SabotageKind.StampPerCore)) { _image.Gate = open.Gate; }
        long deadline = Reactor.NowNanos + timeoutNanos;
        ImageOpenResult ready = await WaitForMapAsync(deadline);
        if (!ready.IsOk) { return ready; }
        if (!await _authority.WatchImageAsync(open.Id, deadline)) { return NoRecord; }
        if (!Map.TryGetImage(open.Id, out ImageInfo? image) || !Map.TryGetPool(image.Pool, out PoolInfo? pool))
        {
            return new ImageOpenResult(Errno.NotFound, "the image was removed");
        }
        if (!_router.TryStart()) { return NoBuffer; }
        _image.Follow(image);
        (_image.Generation, _image.GrantedGeneration) = (open.Generation, open.Generation);
        (_image.IsReadOnly, _image.Stored, _image.Meter, _key) =
            (open.Generation == 0, open.Stored, open.Meter, open.Key);
        (_image.Limiter, _image.Fellows) = (open.Limiter, open.Fellows);
        if (OpenParent() is { IsOk: false } orphan) { return orphan; }
        if (image.FlattenedAt != 0) { open.Stored.Invalidate(); } // the other cores may not know that yet
        open.Meter.Join(_counts);
        UsePool(pool, areOpen: true, open.Windows);
        if (_image.Fault == Errno.None) { _image.State = ClientState.Open; }
        else
        {
            _image.IsClosing = true;
            TearDown();
        }
        return new ImageOpenResult(_image.Fault, _image.FaultText);
    }

    /// <summary>Takes over the role of the client that this one has joined, after that has changed.</summary>
    public void Follow(SharedImage open)
    {
        if (!_ownership.Follow(open)) { return; }
        if (Info.FlattenedAt != 0) { open.Stored.Invalidate(); } // as in a join
        FollowMap(pgs: []); // this core may know of a newer owner
    }

    /// <summary>Waits for the I/O in flight, closes the sessions and gives the ownership back, each within a time
    /// limit. Then leaves the links. Later I/O ends with ShutDown.</summary>
    public async ReactorTask CloseAsync()
    {
        if (_router.Pool is null || _image.IsClosing) { return; }
        _image.IsClosing = true;
        await _ownership.CancelChangeAsync();
        await _strays.StopAsync();
        long patience = await DrainAsync() ? _options.CloseTimeoutNanos : _options.StuckCloseNanos;
        if (HoldsOwnership) { await _ownership.CloseSessionsAsync(Reactor.NowNanos + patience); }
        FaultListener = null;
        await LetGoAsync("closed", releases: HoldsOwnership);
        if (_ownership.WasReader) { await _ownership.WithdrawReaderAsync(); }
        TearDown();
    }

    /// <summary>Waits for the I/O in flight, and ends it after a time limit. The image is not fenced: the sessions must
    /// still be closed, and the ownership given back.</summary>
    /// <returns>False if I/O was given up.</returns>
    private async ReactorTask<bool> DrainAsync()
    {
        Hurry();
        _isDrained = _openIos == 0;
        if (_isDrained) { return true; }
        CallbackTimer limit = new(_ => _drained.Set(false));
        Reactor.Arm(limit, Reactor.NowNanos + _options.CloseTimeoutNanos);
        bool isInTime = await _drained;
        Reactor.Disarm(limit);
        _isDrained = true;
        if (isInTime) { return true; }
        // The close must not go on from within FailAll, which would end the requests to close the sessions, too.
        FailAll(Errno.ShutDown);
        _drained.Reset();
        if (_openIos > 0) { _ = await _drained; } // refused I/Os, which are handed back later
        return false;
    }

    private async ReactorTask<ImageOpenResult> WaitForMapAsync(long deadline) =>
        await _authority.WaitForMapAsync(deadline) switch
        {
            Errno.None => new ImageOpenResult(Errno.None, ""),
            Errno.NotPermitted => new ImageOpenResult(Errno.NotPermitted,
                WhyNoMonitor("the monitors refuse to talk to us (another version?)")),
            Errno.Stale => new ImageOpenResult(Errno.Stale, _authority.WhyNoMap),
            Errno status => new ImageOpenResult(status,
                WhyNoMonitor("no monitor answered in time: is the cluster running?")),
        };

    private string WhyNoMonitor(string unknown) => _authority.Refusal is { Length: > 0 } words ? words : unknown;

    /// <summary>Opens the ancestors, as the clone's record describes them. That asks no server. After a failure the
    /// client has left the links.</summary>
    private ImageOpenResult OpenParent()
    {
        if (_image.Ancestors is not [{ } first, .. { } older]) { return new(Errno.None, ""); }
        DataKey? key = _key is null ? null : ParentKey.Unwrap(first.WrappedKey.Span, _key);
        ImageClient parent = new(_router.Links, _options with { IsShared = false }, _router.Prng)
        {
            _key = key,
            Stats = Stats,
        };
        ImageOpenResult result = WhyNotInherit(first, key) ?? parent.OpenAncestor(_image, first, older);
        if (!result.IsOk) { _router.Stop(); }
        else { (Parent, _holes.OfParent) = (new ParentImage(this, _image, parent, _options.Log), parent._holes); }
        return result;
    }

    /// <param name="key">The parent's; null = this client has none.</param>
    private ImageOpenResult? WhyNotInherit(AncestorRecord parent, DataKey? key)
    {
        if (_options is { KeepsCiphertext: true, MixesKeys: true }) { return null; }
        if (_options.KeepsCiphertext && Info.Encryption is not null)
        {
            return new(Errno.NotSupported, "a clone and its parent have different keys: flatten it first");
        }
        bool lacksKey = key is null && !parent.WrappedKey.IsEmpty;
        return lacksKey ? new(Errno.NotPermitted, "its key does not open its parent") : null;
    }

    private ImageOpenResult OpenAncestor(OpenImage child, AncestorRecord record, AncestorRecord[] older)
    {
        if (!Map.TryGetPool(new PoolId(record.Pool), out PoolInfo? pool))
        {
            return new ImageOpenResult(Errno.NotFound, "the pool of its parent is missing");
        }
        if (!_router.TryStart()) { return NoBuffer; }
        (_image.Name, _image.Heir) = (child.Name, child.Heir == default ? child.Id : child.Heir);
        _image.Snapshot = new() { Id = record.Snapshot, SizeBytes = Units.RoundUp(record.SizeBytes, Units.BlockBytes) };
        _image.Follow(new ImageInfo { Id = new ImageId(record.Image), Pool = pool.Id, Ancestors = older });
        _image.Meter = new IoMeter(_counts, Reactor.NowNanos);
        ImageOpenResult result = OpenParent();
        if (result.IsOk) { UsePool(pool, areOpen: true); }
        return result;
    }

    /// <summary>Closes the client of an ancestor at once. It has no session, and its reads may be given up.</summary>
    internal void CloseAncestor()
    {
        Fence(Errno.ShutDown, "closed");
        TearDown();
    }

    private void UsePool(PoolInfo pool, bool areOpen, SequenceWindow[]? windows = null)
    {
        _image.Cipher = _key is null ? null : new ImageCipher(_key);
        _router.UsePool(pool, areOpen, windows);
        _authority.AddListener(this, ImageId);
        FollowMap(pgs: null); // the map may have changed during the wait, and the size with it
    }

    /// <summary>Ends all I/O, and gives the ownership back if it is asked to.</summary>
    private ReactorTask LetGoAsync(string text, bool releases)
    {
        Fence(Errno.ShutDown, text);
        return _ownership.ReleaseAsync(releases ? Generation : 0);
    }

    private void TearDown()
    {
        Parent?.Close();
        _authority.RemoveListener(this);
        _image.Meter!.Leave(_counts);
        _ownership.StopRenewals();
        _ownership.StopSignsOfLife();
        Reactor.Disarm(_rounds);
        _router.Stop();
        _image.Cipher?.Dispose();
    }
}
