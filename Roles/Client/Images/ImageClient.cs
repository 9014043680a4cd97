using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Images.Clones;
using Fastblock.Roles.Client.Images.Gates;
using Fastblock.Roles.Client.Images.Limits;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Client.Images;

/// <summary>An open image. Splits I/O at object boundaries and sends each part to the leader of its PG, over the
/// connection to its shard. Repeats each part until it is answered, then completes the I/O. I/Os have no order: a
/// caller that needs one waits for the first before it submits the second.
/// <para>Its parts are <see cref="ImageRouter"/>, <see cref="ImageOwnership"/> and <see cref="HoleFinder"/>.</para>
/// <para>One client per reactor and image. On several cores one client opens the image and the others join it
/// (<see cref="Share"/>). They use the links of their cores, and share only the numbers of their
/// writes.</para></summary>
internal sealed partial class ImageClient : IImage, IRunnable, IRouteListener, IRequestListener, IOwnershipListener
{
    private readonly IImageAuthority _authority;
    private readonly ImageClientOptions _options;
    private readonly OpenImage _image = new();
    private readonly ImageRouter _router;
    private readonly HoleFinder _holes;
    private readonly ImageOwnership _ownership;
    private readonly OwnerRounds _rounds;
    private readonly StrayFence _strays;
    private readonly HeldChanges _held;
    private readonly ThrottledIos _throttled;
    private readonly RingQueue<ImageIo> _stalled = new(64);

    /// <summary>Stalled I/Os that are no changes, once a request is parked. They must not wait behind those.</summary>
    private readonly RingQueue<ImageIo> _passing = new(4);
    private readonly RingQueue<ImageIo> _over = new(64);
    private readonly IoCounts _counts = new();
    private bool _isRunQueued;
    private long _openIos;
    private int _openChanges;
    private CallbackTimer? _crowdTimer;
    private long _nextFullLineNanos;

    /// <summary>Makes a client with links of its own.</summary>
    public ImageClient(Reactor reactor, ITransport transport, IImageAuthority authority,
        ImageClientOptions options, Prng prng)
        : this(new OsdLinks(reactor, transport, authority, options), options, prng) { }

    /// <param name="links">Shared with the other images of their reactor.</param>
    /// <param name="prng">Randomises the pauses.</param>
    public ImageClient(OsdLinks links, ImageClientOptions options, Prng prng)
    {
        (Reactor, _authority, _options) = (links.Reactor, links.Authority, options);
        _router = new ImageRouter(links, options, prng, _image, listener: this);
        _holes = new HoleFinder(_router, resume: IssueParts);
        _ownership = new ImageOwnership(_authority, _router, _holes, listener: this);
        _rounds = new OwnerRounds(Reactor, _image, _authority);
        _strays = new StrayFence(_router);
        _held = new HeldChanges(Reactor, _image, resume: IssueParts);
        _throttled = new ThrottledIos(Reactor, _image, _counts, resume: Start);
    }

    public Reactor Reactor { get; }
    public string Name => _image.Name;
    public ImageInfo Info => _image.Info;
    public ImageId ImageId => _image.Id;
    public long SizeBytes => _image.SizeBytes;
    public bool IsReadOnly => _image.IsReadOnly;
    public ImageClientStats Stats { get => _image.Stats; init => _image.Stats = value; }

    /// <summary>False after a fault, and once the client closes.</summary>
    public bool IsUsable => _image.IsUsable;

    /// <summary>Id of the snapshot that is open; 0 = the live image.</summary>
    public ulong Snapshot => _image.Snapshot?.Id ?? 0;

    /// <summary>The owner generation, or 0 for a reader.</summary>
    public ulong Generation => _image.Generation;

    /// <summary>Called once, when the image can no longer be used.</summary>
    public IImageFaultListener? FaultListener { get; set; }

    /// <summary>I/Os submitted and not handed back.</summary>
    public long Outstanding => _openIos;

    /// <summary>Lists them, from the moment at which it is set; null = they are only counted.</summary>
    public OpenIos? Listed { get; set; }

    /// <summary>Size up to which a write is atomic, in bytes: all of it is applied or nothing, whatever fails, and a
    /// read sees all of it or nothing. Neither may cross a multiple of this size.</summary>
    public long AtomicBytes => _router.Pool is { } pool ? AtomicBytesOf(pool) : 0;

    public int ObjectBytes => _router.Pool?.ObjectBytes ?? 0;

    int IOwnershipListener.OpenChanges => _openChanges;

    /// <summary>Shared by all cores of the image.</summary>
    public IoLimiter Limiter { get => _image.Limiter; init => _image.Limiter = value; }

    /// <summary>Null unless the image inherited when it was opened.</summary>
    public ParentImage? Parent { get; private set; }

    /// <summary>The ancestors whose blocks this client gets under another key than the image's own, the parent first.
    /// One that is not encrypted stands for all older ones, too.</summary>
    public AncestorRecord[] ForeignAncestors
    {
        get
        {
            if (!_options.KeepsCiphertext || Info.Encryption is null) { return []; }
            int plain = Array.FindIndex(_image.Ancestors, one => one.WrappedKey.IsEmpty);
            return plain < 0 ? _image.Ancestors : _image.Ancestors[..(plain + 1)];
        }
    }

    internal ClusterMap Map => _authority.Map;

    /// <summary>The newest map by which an OSD has denied this image or one of its ancestors.</summary>
    internal Epoch DeniedAt => new(Math.Max(_image.DeniedAt.Value, Parent?.Client.DeniedAt.Value ?? 0));

    /// <summary>Returns <see cref="AtomicBytes"/> of a pool's images.</summary>
    public static long AtomicBytesOf(PoolInfo pool) => Math.Min(pool.ObjectBytes, NetLimits.MaxPayloadBytes);

    public void Submit(ImageIo io)
    {
        _openIos++;
        Listed?.Add(io);
        if (io.IsChange) { _openChanges++; }
        if (io.IsChange || io.Op == ImageOp.Read) { _counts.Begun++; }
        io.SubmittedNanos = Reactor.NowNanos;
        Errno refused = Check(io);
        if (refused != Errno.None || io.Op == ImageOp.Flush)
        {
            // Flush: acknowledged writes are already durable on a majority, so there is nothing to wait for.
            if (refused != Errno.None) { io.Fail(refused); }
            EndLater(io);
            return;
        }
        if (!_image.Limiter.IsActive || io.Op is ImageOp.BlockMap or ImageOp.Fill || _throttled.TryPass(io))
        {
            Start(io);
        }
    }

    /// <summary>The part of <see cref="Outstanding"/> that waits for a limit.</summary>
    public long Throttled => _counts.Waiting;

    public bool MayDelayWrites => Limiter.IsActive || _options.WaitsWhenFull?.Invoke() is true;

    public void Hurry() => _throttled.Release(Errno.None);

    public void Withdraw() => _throttled.Withdraw();

    public void EndWaits() => Limiter.Lift();

    private void Start(ImageIo io)
    {
        if (io.Status != Errno.None
            || (io.IsChange ? _held.TryPass(io) : io.Op != ImageOp.BlockMap || _holes.TryPrepareMap(io)))
        {
            IssueParts(io);
        }
    }

    void IRequestListener.OnInherited(ObjectOp op, ReadOnlySpan<byte> blocks) => Parent?.Complete(op, blocks);

    void IRequestListener.OnParked(ObjectOp op)
    {
        for (int i = _router.Requests.Parked == 1 ? _stalled.Count : 0; i > 0; i--) { Stall(_stalled.PopFront()); }
        if (op.WaitsForRoom && Limiter.IsLifted) { op.Pg.Unpark(op, Errno.ShutDown); }
        else if (op.WaitsForRoom)
        {
            Stats.WaitsForRoom++;
            if (BeginsToLackRoom())
            {
                _options.Log?.Warn($"{Name}: writes wait for free space, since the pool is full: see 'fastblock df'");
            }
        }
        else if (Parent is null) { op.Pg.Unpark(op, Errno.Io); }
        else { Parent.FillEdgesAsync(op).Start(); }
        ServeStalled();
    }

    /// <summary>Notes a change without room. True for the first one after a pause, which gets a log line.</summary>
    private bool BeginsToLackRoom()
    {
        bool isFirst = Reactor.NowNanos >= _nextFullLineNanos;
        _nextFullLineNanos = Reactor.NowNanos + (60 * _options.FullRetryNanos);
        return isFirst;
    }

    void IRequestListener.OnFinished(ObjectOp op, Errno status)
    {
        ImageIo? io = op.Io;
        PgRequests pg = op.Pg;
        DataOp kind = op.Op;
        uint next = op.ObjectIndex;
        if (status == Errno.None) { Account(op); }
        if (io is { IsZeroFill: true }) { OnZerosWritten(); }
        _router.Requests.Free(op);
        _ownership.Sessions.SendMore();
        if (kind == DataOp.BlockMap && io is null)
        {
            _ownership.OnSignOfLifeDone();
            ServeStalled();
            return;
        }
        if (kind == DataOp.ListObjects)
        {
            _holes.OnListed(pg, next, status);
            ServeStalled();
            return;
        }
        if (io is null)
        {
            _ownership.OnSessionRequestDone(pg, kind, status);
            ServeStalled();
            return;
        }
        io.Progress.PartsInFlight--;
        if (status == Errno.Differs && kind == DataOp.CompareAndWrite && TryCompareAgain(io))
        {
            ServeStalled();
            return;
        }
        if (status == Errno.NoSpace && kind is DataOp.Discard or DataOp.WriteZeroes or DataOp.Mask)
        {
            io.Progress.LackedRoom = true;
        }
        else if (status != Errno.None) { io.Fail(status); }
        if (status == Errno.NoSpace && _options.LogsNoSpace && BeginsToLackRoom())
        {
            _options.Log?.Warn($"{Name}: writes fail with ENOSPC, since the pool is full: see 'fastblock df'");
        }
        // A stalled I/O is continued by ServeStalled. It may have ended there and belong to its owner again.
        bool waits = io.Progress.IsStalled;

        // Any other must outlast the call, in which a failing fill may end its last parked part.
        if (!waits) { io.Progress.PartsInFlight++; }
        ServeStalled();
        if (waits) { return; }
        io.Progress.PartsInFlight--;
        if (!io.Progress.IsStalled) { IssueParts(io); }
    }

    private void Stall(ImageIo io) => (_router.Requests.Parked > 0 && !io.IsChange ? _passing : _stalled).PushBack(io);

    /// <summary>Gives free requests to the I/Os that have waited longest.</summary>
    private void ServeStalled()
    {
        while ((_router.Requests.HasFree || _router.Requests.HasSpare) && _passing.TryPopFront(out ImageIo? io))
        {
            io.Progress.IsStalled = false;
            IssueParts(io);
        }
        while (_router.Requests.HasFree && _stalled.TryPopFront(out ImageIo? waiting)) { ResumeStalled(waiting); }
        ResumeZeroFills();
        WatchCrowd();
    }

    /// <summary>No event tells when other images have left the table. Waiting I/O must not depend on this image's own
    /// requests, whose PG may stall.</summary>
    private void WatchCrowd()
    {
        int waiting = _stalled.Count + _passing.Count + _stalledZeroFills.Count;
        if (waiting == 0 || !_router.Requests.IsCrowdedOut) { return; }
        _crowdTimer ??= new CallbackTimer(_ => ServeStalled());
        if (!_crowdTimer.IsArmed) { Reactor.Arm(_crowdTimer, Reactor.NowNanos + _options.BackOffMaxNanos); }
    }

    private void ResumeStalled(ImageIo io)
    {
        if (MayDelayWrites && io.IsTooLate(Reactor.NowNanos)) { io.Fail(Errno.Canceled); }
        io.Progress.IsStalled = false;
        IssueParts(io);
    }

    void IRequestListener.OnNotPermitted(bool isRead)
    {
        string who = _router.Transport.Keys?.Own?.Certificate.Name ?? "a client without a key";
        string text = $"{who} may not {(isRead ? "read" : "write to")} {Name}: "
            + _authority.Advice(_image.RightTo(isRead));
        if (isRead) { Fence(Errno.NotPermitted, text); } else { _ownership.OnWriteNotPermitted(text); }
    }

    void IRequestListener.OnStale(string text) => _ownership.OnStale(text);

    void IRequestListener.OnRemoved() => Fence(Errno.NotFound, "the image was removed");

    void IOwnershipListener.OnTakenOver(string text) => FaultListener?.OnImageFault(Errno.Stale, text);

    void IOwnershipListener.Fence(Errno status, string text) => Fence(status, text);

    void IOwnershipListener.EndChanges(Errno status)
    {
        LogOpenChanges();
        _throttled.Release(status, withReads: false);
        _held.FailAll(status);
        while (_passing.TryPopFront(out ImageIo? io)) { _stalled.PushBack(io); }
        for (int i = _stalled.Count; i > 0 && _stalled.TryPopFront(out ImageIo? io); i--)
        {
            if (io.Op == ImageOp.Read) { _stalled.PushBack(io); } else { EndStalled(io, status); }
        }
        while (_stalledZeroFills.TryPopFront(out ImageIo? io)) { EndStalled(io, status); }
        foreach (PgRequests pg in _router.Pgs) { pg.EndAllButReads(status); }
    }

    void IRouteListener.OnRoutesChanged(IReadOnlyList<PgId>? pgs) => FollowMap(pgs);

    private void FollowMap(IReadOnlyList<PgId>? pgs)
    {
        if (_router.Pool is null || _image.Fault != Errno.None) { return; }
        if (_image.Heir != default)
        {
            _router.OnMapChanged(pgs); // the clone's record has all the rest
            return;
        }
        if (!Map.TryGetImage(ImageId, out ImageInfo? image) || image.State == ImageState.Purging || image.IsRetired)
        {
            Fence(Errno.NotFound, "the image was removed" + _authority.Unseen(_image.RightTo(IsReadOnly)));
            return;
        }
        if (Snapshot != 0 && Snapshot <= image.Snapshots.Taken && !image.Snapshots.IsReadable(Snapshot))
        {
            Fence(Errno.NotFound, "the snapshot was removed");
            return;
        }
        if (image.Attachments.HasEnded(_options.Attachment) && !Sabotage.Is(SabotageKind.EndedAttachmentReturns))
        {
            Fence(Errno.Stale, ImageAttachments.EndedText);
            return;
        }
        if (_image.GrantedGeneration != 0 && image.OwnerGeneration > _image.GrantedGeneration
            && image.Writers.IndexOf(_image.GrantedGeneration) < 0)
        {
            _ownership.OnStale(!image.Owned ? ImageOwnership.FencedText + _ownership.OrNoRight
                : $"another client owns the image now: {image.OwnerDescription}");
            if (_image.Fault != Errno.None) { return; }
        }
        if ((image.IsEmptied || image.IsStandby) && Snapshot == 0 && IsReadOnly) // also an owner that was just replaced
        {
            Fence(Errno.NotFound, image.IsStandby ? $"it {ImageInfo.StandbyText}" : ImageInfo.EmptiedText);
            return;
        }
        bool areLimitsOld = pgs is null || image.Limits != Info.Limits;
        _image.Follow(image);
        if (areLimitsOld && !_image.HasJoined && !_options.IgnoresLimits) { Limiter.OfMap = IoLimits.Of(Map, Info); }
        _rounds.Follow();
        _strays.Follow();
        if (Parent is { IsClosed: false } && _image.Ancestors.Length == 0)
        {
            _holes.OnFlattened();
            Parent.Close();
        }
        _router.OnMapChanged(pgs);
        _held.Resume();
    }

    /// <summary>Hands back the I/Os that ended before their Submit returned.</summary>
    void IRunnable.Run()
    {
        _isRunQueued = false;
        for (int i = _over.Count; i > 0; i--) { End(_over.PopFront()); }
    }

    private Errno Check(ImageIo io)
    {
        if (_image.Fault != Errno.None) { return _image.Fault; }
        if (io.Op == ImageOp.Fill || io.Progress.OnlyAsks) { return _isDrained ? Errno.ShutDown : Errno.None; }
        if (_router.Pool is null || _image.IsClosing) { return Errno.ShutDown; }
        if (io.Op == ImageOp.Flush) { return Errno.None; }
        if (io.OffsetBytes < 0 || io.LengthBytes <= 0 || io.OffsetBytes > SizeBytes
            || io.LengthBytes > SizeBytes - io.OffsetBytes
            || (io.OffsetBytes | io.LengthBytes) % Units.SectorBytes != 0)
        {
            return Errno.Invalid;
        }
        switch (io.Op)
        {
            case ImageOp.Read:
                return io.LengthBytes <= ImageIo.MaxDataBytes ? Errno.None : Errno.Invalid;
            case ImageOp.Write:
                long given = 0;
                foreach (ref readonly PayloadPart part in io.Data) { given += part.Length; }
                if (given != io.LengthBytes || given > ImageIo.MaxDataBytes) { return Errno.Invalid; }
                return IsReadOnly ? Errno.ReadOnly : Errno.None;
            case ImageOp.CompareAndWrite:
                long both = 0;
                foreach (ref readonly PayloadPart part in io.Data) { both += part.Length; }
                bool isInBlock = (io.OffsetBytes % Units.BlockBytes) + io.LengthBytes <= Units.BlockBytes;
                return !isInBlock || both != 2 * io.LengthBytes ? Errno.Invalid
                    : IsReadOnly ? Errno.ReadOnly : Errno.None;
            case ImageOp.Discard or ImageOp.WriteZeroes:
                return IsReadOnly ? Errno.ReadOnly : Errno.None;
            case ImageOp.BlockMap:
                bool isInOrder = Snapshot == 0 || io.ChangedSince <= Snapshot;
                return io.OffsetBytes % Units.BlockBytes == 0 && isInOrder ? Errno.None : Errno.Invalid;
            default:
                return Errno.Invalid;
        }
    }

    /// <summary>Splits off parts of the I/O, as far as its share and the request table allow. Ends the I/O when all its
    /// parts have ended.</summary>
    internal void IssueParts(ImageIo io)
    {
        ref ImageIoProgress progress = ref io.Progress;
        if (progress.IsIssuing) { return; } // a part ended while it was being submitted: the loop below continues
        progress.IsIssuing = true;
        while (io.Status == Errno.None && progress.IssuedBytes < io.LengthBytes
            && progress.PartsInFlight < _options.MaxRequestsPerIo)
        {
            if (_image.Fault != Errno.None)
            {
                io.Fail(_image.Fault);
                break;
            }
            if (_holes.MaySkipHoles(io) && !progress.OnlyAsks)
            {
                _holes.SkipHoles(io, ref progress);
                if (progress.IssuedBytes == io.LengthBytes) { break; }
            }
            if (io.IsZeroFill && !MayFillMore)
            {
                progress.IsStalled = true;
                _stalledZeroFills.PushBack(io);
                break;
            }
            if (!_router.Requests.TryTake(out ObjectOp? op, passesParked: !io.IsChange))
            {
                progress.IsStalled = true;
                Stall(io);
                WatchCrowd();
                break;
            }
            if (io.IsZeroFill) { _zeroFills++; }
            PgRequests pg = FillNextPart(op, io, ref progress);
            if (!_image.Info.WasCloned || !TryInherit(op, io)) { pg.Submit(op); }
        }
        _holes.ListIfDue();
        progress.IsIssuing = false;
        bool isIssued = progress.IssuedBytes == io.LengthBytes || io.Status != Errno.None;
        if (!isIssued || progress.PartsInFlight > 0 || progress.IsStalled) { return; }
        if (progress.LackedRoom) { io.Fail(Errno.NoSpace); }
        End(io);
    }

    private PgRequests FillNextPart(ObjectOp op, ImageIo io, ref ImageIoProgress progress)
    {
        long at = io.OffsetBytes + progress.IssuedBytes;
        int objectBytes = _router.Pool!.ObjectBytes;
        uint index = (uint)(at / objectBytes);
        int within = (int)(at % objectBytes);
        long end = objectBytes;
        if (io.Op is ImageOp.Read or ImageOp.Write || io.IsZeroFill)
        {
            // Cuts lie at multiples of the largest payload, so that a part never touches more blocks than fit into one
            // payload. Nor are there more cuts than that: AtomicBytes promises it.
            int most = Sabotage.Is(SabotageKind.AtomicWriteSplit) ? Units.BlockBytes : NetLimits.MaxPayloadBytes;
            end = Math.Min(end, (within / most + 1L) * most);
        }
        op.Io = io;
        op.Op = io.Op switch
        {
            ImageOp.Read => DataOp.Read,
            ImageOp.Write => DataOp.Write,
            ImageOp.Fill => DataOp.Fill,
            ImageOp.CompareAndWrite => DataOp.CompareAndWrite,
            ImageOp.Discard => DataOp.Discard,
            ImageOp.WriteZeroes when io.NoHole && !Sabotage.Is(SabotageKind.KeptZerosFreed) => DataOp.Write,
            ImageOp.WriteZeroes => DataOp.WriteZeroes,
            _ => DataOp.BlockMap,
        };
        if (progress.OnlyAsks) { op.Op = DataOp.BlockMap; }
        else if (op.Op is DataOp.Write or DataOp.CompareAndWrite && !Sabotage.Is(SabotageKind.ObjectsUnnoted))
        {
            _image.Stored.Add(index);
        }
        op.Flags = io.Purpose == FillPurpose.Data ? DataFlags.None : DataFlags.ForTrim;
        op.ObjectIndex = index;
        op.OffsetBytes = (uint)within;
        op.LengthBytes = (int)Math.Min(end - within, io.LengthBytes - progress.IssuedBytes);
        op.IoOffsetBytes = progress.IssuedBytes;
        op.PieceIndex = progress.PartsMade;
        op.Pg = _router.PgOf(index);
        progress.IssuedBytes += op.LengthBytes;
        progress.PartsMade++;
        progress.PartsInFlight++;
        return op.Pg;
    }

    /// <summary>Adapts a request to a clone. A discard of whole blocks masks them first.</summary>
    /// <returns>True if the parent serves it alone; it has ended then.</returns>
    private bool TryInherit(ObjectOp op, ImageIo io)
    {
        if (io.Progress.OnlyAsks) { return false; }
        if (io.IsChange) { _image.Stored.Add(op.ObjectIndex); }
        long at = io.OffsetBytes + op.IoOffsetBytes, end = at + op.LengthBytes;
        if (io.ChangedSince == 0 && (_holes.OfParent?.FindData(at, end) ?? end) == end) { return false; }
        op.Flags |= DataFlags.Inherits;
        if (op.Op is DataOp.Discard or DataOp.WriteZeroes && Units.BlocksRoundedUp(at) < end / Units.BlockBytes)
        {
            op.Op = DataOp.Mask;
        }
        // A live clone's PG is asked in any case, for the proof that no other writer has come.
        bool mustAsk = _router.Options.AsksCloneFirst && _image.Snapshot is not null && _image.Heir == default;
        if (mustAsk && !Sabotage.Is(SabotageKind.WithdrawnCloneInherits)) { return false; }
        if (op.Op != DataOp.Read || _image.IsFlatAtOsds || !_holes.IsUntouched(op.ObjectIndex)) { return false; }
        Parent!.ReadInstead(op);
        Account(op);
        _router.Requests.Free(op);
        io.Progress.PartsInFlight--;
        return true;
    }

    private void Account(ObjectOp op)
    {
        if (op.Op == DataOp.Read && _image.Heir == default) { Stats.ReadBytes += op.LengthBytes; }
        if (op.Op is DataOp.Write or DataOp.CompareAndWrite) { Stats.WrittenBytes += op.LengthBytes; }
    }

    /// <summary>Counts a read or a change that has ended. Discards and zeros count as writes without bytes.</summary>
    private void Count(ImageIo io)
    {
        _counts.Ended++;
        if (io.Status != Errno.None) { return; }
        long nanos = Reactor.NowNanos - io.SubmittedNanos;
        if (io.Op == ImageOp.Read) { _counts.OnRead(io.LengthBytes, nanos); }
        else { _counts.OnWrite(io.Op is ImageOp.Discard or ImageOp.WriteZeroes ? 0 : io.LengthBytes, nanos); }
    }

    private void EndLater(ImageIo io)
    {
        _over.PushBack(io);
        if (_isRunQueued) { return; }
        _isRunQueued = true;
        Reactor.Enqueue(this);
    }

    private void End(ImageIo io)
    {
        if (io.Status == Errno.Again && Parent is not null)
        {
            Parent.Repeat(io);
            if (_isDrained) { Parent.FailAll(Errno.ShutDown); }
            return;
        }
        _openIos--;
        Listed?.Remove(io);
        if (io.IsChange) { _openChanges--; }
        if (io.IsChange || io.Op == ImageOp.Read) { Count(io); }
        if (io.Op == ImageOp.BlockMap) { _holes.NoteMap(io); }
        io.Complete();
        if (_openIos == 0 && _image.IsClosing && !_drained.IsSet) { _drained.Set(true); }
    }

    // Zeros that keep their space are written like data, from one shared block:
    // docs/design/object-store.md, "Holes and zeros". A request of a few bytes can ask for gigabytes of zeros. All such
    // requests together therefore have only a few parts in flight, and take turns.

    private readonly RingQueue<ImageIo> _stalledZeroFills = new(4);
    private int _zeroFills;

    private bool MayFillMore => _zeroFills < _options.MaxZeroFills;

    private void OnZerosWritten() => _zeroFills--;

    /// <summary>Gives the free slot to the I/O that has waited longest.</summary>
    private void ResumeZeroFills()
    {
        while (MayFillMore && _router.Requests.HasFree && _stalledZeroFills.TryPopFront(out ImageIo? waiting))
        {
            ResumeStalled(waiting);
        }
    }
}
