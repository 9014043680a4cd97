using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Shared.Client.Images;

/// <summary>An open image. Splits I/O at object boundaries and sends each part to the leader of its PG, over the
/// connection to its shard. Repeats each part until it is answered, then completes the I/O. I/Os have no order: a
/// caller that needs one waits for the first before it submits the second.
/// <para>One client per reactor and image. On several cores one client opens the image and the others join it
/// (<see cref="Share"/>). They have their own connections, and share only the numbers of their writes.</para></summary>
internal sealed partial class ImageClient : IImage, IRunnable, IRouteListener
{
    /// <summary>Time for which requests wait for a map that an OSD has asked for.</summary>
    private const long MapWaitNanos = Units.NanosPerSecond;

    private readonly IImageAuthority _authority;
    private readonly List<OsdLink> _links = [];
    private readonly Dictionary<(uint Osd, int Shard), OsdLink> _linkIndex = []; // looked up, never iterated
    private readonly RingQueue<ImageIo> _stalled = new(64);
    private readonly RingQueue<ImageIo> _over = new(64);
    private readonly RingQueue<PgRequests> _unsentSessions = new(2);
    private readonly IoCounts _counts = new();

    /// <summary>Sums of all cores, for the renewals; null until the image is opened or joined.</summary>
    private IoMeter? _meter;
    private string _faultText = "";
    private PgRequests[] _pgs = [];
    private PoolInfo? _pool;
    private RequestScratch? _scratch;
    private Errno _fault;
    private bool _isRunQueued;
    private long _awaitedSinceNanos;
    private ulong _sizeGeneration;
    private long _openIos;

    /// <param name="prng">Randomises the pauses.</param>
    public ImageClient(Reactor reactor, ITransport transport, IImageAuthority authority,
        ImageClientOptions options, Prng prng)
    {
        Reactor = reactor;
        Transport = transport;
        _authority = authority;
        Options = options;
        Prng = prng;
        Requests = new RequestTable(options.MaxRequests);
        _renewTimer = new CallbackTimer(_ => RenewAsync().Forget());
        _deadlineTimer = new CallbackTimer(_ => OnDeadline());
        _keyTimer = new CallbackTimer(_ => OnKeyTimer());
        _signTimer = new CallbackTimer(_ => SendSignOfLife());
    }

    public string Name { get; private set; } = "";
    public long SizeBytes { get; private set; }
    public bool IsReadOnly { get; private set; } = true;
    public ImageClientStats Stats { get; init; } = new();

    /// <summary>Called once, when the image can no longer be used.</summary>
    public IImageFaultListener? FaultListener { get; set; }

    /// <summary>I/Os submitted and not handed back.</summary>
    public long Outstanding => _openIos;

    internal Reactor Reactor { get; }
    internal ITransport Transport { get; }
    internal ImageClientOptions Options { get; }
    internal Prng Prng { get; }
    internal ClusterMap Map => _authority.Map;
    internal ImageId ImageId { get; private set; }

    /// <summary>The owner generation, or 0 for a reader.</summary>
    internal ulong Generation { get; private set; }

    /// <summary>Epoch that a PG waits for before it sends again.</summary>
    internal Epoch AwaitedEpoch { get; private set; }

    /// <summary>True if the awaited map has not come in time. Requests then go by the old one.</summary>
    internal bool IsMapOverdue => AwaitedEpoch != default && Reactor.NowNanos - _awaitedSinceNanos >= MapWaitNanos
        && !Sabotage.Is(SabotageKind.MapAwaitedForEver);

    /// <summary>Time of the last log line about a PG that no OSD serves.</summary>
    internal long WaitLoggedNanos { get; set; } = long.MinValue;

    internal RequestScratch Scratch => _scratch!;

    /// <summary>Every request of the image, whatever PG it is for.</summary>
    internal RequestTable Requests { get; }

    public void Submit(ImageIo io)
    {
        _openIos++;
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
        if (io.Op == ImageOp.BlockMap)
        {
            if (TrySeek(io)) { return; }
            LimitMap(io, isListed: MaySkipHoles(io) && MayTrustLists);
        }
        IssueParts(io);
    }

    /// <summary>Same as <see cref="ClientLocation.DistanceTo"/>.</summary>
    internal int DistanceTo(OsdId osd) =>
        Options.Place is { } place && Map.TryGetOsd(osd, out OsdInfo? info) ? place.DistanceTo(info)
            : ClientLocation.Elsewhere;

    /// <summary>Returns the connection to one shard of one OSD; made at the first call.</summary>
    internal OsdLink LinkOf(OsdId osd, int shard)
    {
        if (!_linkIndex.TryGetValue((osd.Value, shard), out OsdLink? link))
        {
            link = new OsdLink(this, osd, shard);
            _linkIndex.Add((osd.Value, shard), link);
            _links.Add(link);
        }
        return link;
    }

    /// <summary>Names an OSD in the next renewal as one that this client does not reach.</summary>
    internal void ReportCutOff(OsdId osd) => _meter!.OnCutOff(osd);

    internal void OnLinkUp(OsdLink link)
    {
        foreach (PgRequests pg in _pgs) { pg.OnLinkUp(link); }
    }

    internal void OnLinkDown(OsdLink link)
    {
        foreach (PgRequests pg in _pgs) { pg.OnLinkDown(link); }
    }

    /// <summary>Called when one part has its final outcome.</summary>
    internal void OnFinished(ObjectOp op, Errno status)
    {
        ImageIo? io = op.Io;
        PgRequests pg = op.Pg;
        DataOp kind = op.Op;
        uint next = op.ObjectIndex;
        if (status == Errno.None) { Account(op); }
        if (io is { IsZeroFill: true }) { OnZerosWritten(); }
        Requests.Free(op);
        if (!_unsentSessions.IsEmpty) { SendSessions(); }
        if (kind == DataOp.BlockMap && io is null)
        {
            _signsUnderWay--;
            ServeStalled();
            return;
        }
        if (kind == DataOp.ListObjects)
        {
            OnListed(pg, next, status);
            ServeStalled();
            return;
        }
        if (io is null)
        {
            OnSessionRequestDone(pg, kind, status);
            return;
        }
        io.Progress.PartsInFlight--;
        if (status == Errno.Differs && TryCompareAgain(io))
        {
            ServeStalled();
            return;
        }
        if (status != Errno.None) { io.Fail(status); }
        // A stalled I/O is cut by ServeStalled. It may have ended there and belong to its owner again.
        bool waits = io.Progress.IsStalled;
        ServeStalled();
        if (!waits) { IssueParts(io); }
    }

    /// <summary>Gives free requests to the I/Os that have waited longest.</summary>
    private void ServeStalled()
    {
        while (Requests.HasFree && _stalled.TryPopFront(out ImageIo? waiting))
        {
            waiting.Progress.IsStalled = false;
            IssueParts(waiting);
        }
        ResumeZeroFills();
    }

    /// <summary>Called when the rights of this client's key do not cover a request.</summary>
    internal void OnNotPermitted(bool isRead)
    {
        string who = Transport.Keys?.Own?.Certificate.Name ?? "a client without a key";
        string text = $"{who} may not {(isRead ? "read" : "write to")} {Name}: "
            + _authority.Advice(RightTo(isRead));
        // a client that may still read goes on with that
        if (!isRead && Options.ReadsAfterTakeover && _isOpened) { OnStale(text); }
        else { Fence(Errno.NotPermitted, text); }
    }

    /// <summary>Returns the option of 'auth rights' that allows I/O to this image.</summary>
    private string RightTo(bool isRead) => $"--{(isRead ? "read" : "write")} {Name}";

    /// <summary>Returns the other reason for a lost ownership: the monitors end it with the right to write.</summary>
    private string OrNoRight() => _authority.Unseen(RightTo(isRead: false), "write to it any more");

    /// <summary>Ends all I/O, now and later, with <paramref name="status"/>.</summary>
    internal void Fence(Errno status, string text)
    {
        if (_fault != Errno.None) { return; }
        _fault = status;
        _unsentSessions.Clear(); // they would take the requests that become free
        FailAll(status);
        OnFenced(status, text);
    }

    /// <summary>Ends all I/O. Stalled I/Os come first: they would take the requests that
    /// become free, and send more.</summary>
    private void FailAll(Errno status)
    {
        while (_stalled.TryPopFront(out ImageIo? io) || _stalledZeroFills.TryPopFront(out io))
        {
            io.Progress.IsStalled = false;
            io.Fail(status);
            IssueParts(io);
        }
        foreach (PgRequests pg in _pgs) { pg.FailAll(status); }
    }

    void IRouteListener.OnRoutesChanged(bool imagesOnly)
    {
        if (_pool is null || _fault != Errno.None) { return; }
        if (!Map.TryGetImage(ImageId, out ImageInfo? image) || image.State == ImageState.Purging)
        {
            Fence(Errno.NotFound, "the image was removed" + _authority.Unseen(RightTo(IsReadOnly)));
            return;
        }
        if (GrantedGeneration != 0 && image.OwnerGeneration > GrantedGeneration)
        {
            OnStale($"another client owns the image now: {image.OwnerDescription}{(image.Owned ? "" : OrNoRight())}");
            if (_fault != Errno.None) { return; }
        }
        TakeSize(image);
        // Every open of an image anywhere changes the map, and there may be many PGs.
        if (imagesOnly && (AwaitedEpoch == default || Map.Epoch < AwaitedEpoch)) { return; }
        AwaitedEpoch = default;
        foreach (OsdLink link in _links) { link.OnMapChanged(); }
        foreach (PgRequests pg in _pgs) { pg.OnRoutesChanged(); }
    }

    /// <summary>Notes that an OSD has asked for a newer map.</summary>
    internal void AwaitMap(Epoch epoch)
    {
        if (AwaitedEpoch == default) { _awaitedSinceNanos = Reactor.NowNanos; }
        AwaitedEpoch = epoch;
    }

    /// <summary>Takes the image's size from the map. A new monitor may be behind the previous one: within one
    /// generation the larger size is the newer one.</summary>
    private void TakeSize(ImageInfo image)
    {
        if (image.SizeGeneration < _sizeGeneration) { return; }
        SizeBytes = image.SizeGeneration > _sizeGeneration ? image.SizeBytes : Math.Max(SizeBytes, image.SizeBytes);
        _sizeGeneration = image.SizeGeneration;
    }

    /// <summary>Hands back the I/Os that ended before their Submit returned.</summary>
    void IRunnable.Run()
    {
        _isRunQueued = false;
        for (int i = _over.Count; i > 0; i--) { End(_over.PopFront()); }
    }

    private Errno Check(ImageIo io)
    {
        if (_fault != Errno.None) { return _fault; }
        if (_pool is null || _isClosing) { return Errno.ShutDown; }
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
                return io.OffsetBytes % Units.BlockBytes == 0 ? Errno.None : Errno.Invalid;
            default:
                return Errno.Invalid;
        }
    }

    /// <summary>Splits off parts of the I/O, as far as its share and the request table allow. Ends the I/O when all its
    /// parts have ended.</summary>
    private void IssueParts(ImageIo io)
    {
        ref ImageIoProgress progress = ref io.Progress;
        if (progress.IsIssuing) { return; } // a part ended while it was being submitted: the loop below continues
        progress.IsIssuing = true;
        while (io.Status == Errno.None && progress.IssuedBytes < io.LengthBytes
            && progress.PartsInFlight < Options.MaxRequestsPerIo)
        {
            if (_fault != Errno.None)
            {
                io.Fail(_fault);
                break;
            }
            if (MaySkipHoles(io))
            {
                SkipHoles(io, ref progress);
                if (progress.IssuedBytes == io.LengthBytes) { break; }
            }
            if (io.IsZeroFill && !MayFillMore)
            {
                progress.IsStalled = true;
                _stalledZeroFills.PushBack(io);
                break;
            }
            if (!Requests.TryTake(out ObjectOp? op))
            {
                progress.IsStalled = true;
                _stalled.PushBack(io);
                break;
            }
            if (io.IsZeroFill) { _zeroFills++; }
            PgRequests pg = FillNextPart(op, io, ref progress);
            pg.Submit(op);
        }
        ListIfDue();
        progress.IsIssuing = false;
        bool isIssued = progress.IssuedBytes == io.LengthBytes || io.Status != Errno.None;
        if (isIssued && progress.PartsInFlight == 0 && !progress.IsStalled) { End(io); }
    }

    private PgRequests FillNextPart(ObjectOp op, ImageIo io, ref ImageIoProgress progress)
    {
        long at = io.OffsetBytes + progress.IssuedBytes;
        int objectBytes = _pool!.ObjectBytes;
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
            ImageOp.CompareAndWrite => DataOp.CompareAndWrite,
            ImageOp.Discard => DataOp.Discard,
            ImageOp.WriteZeroes when io.NoHole && !Sabotage.Is(SabotageKind.KeptZerosFreed) => DataOp.Write,
            ImageOp.WriteZeroes => DataOp.WriteZeroes,
            _ => DataOp.BlockMap,
        };
        if (progress.OnlyAsks) { op.Op = DataOp.BlockMap; }
        else if (op.Op is DataOp.Write or DataOp.CompareAndWrite && !Sabotage.Is(SabotageKind.ObjectsUnnoted))
        {
            _stored.Add(index);
        }
        op.Flags = DataFlags.None;
        op.ObjectIndex = index;
        op.OffsetBytes = (uint)within;
        op.LengthBytes = (int)Math.Min(end - within, io.LengthBytes - progress.IssuedBytes);
        op.IoOffsetBytes = progress.IssuedBytes;
        op.PieceIndex = progress.PartsMade;
        op.Pg = _pgs[Placement.PgNumber(new ObjectId(ImageId, index), _pool.PgCount)];
        progress.IssuedBytes += op.LengthBytes;
        progress.PartsMade++;
        progress.PartsInFlight++;
        return op.Pg;
    }

    private void Account(ObjectOp op)
    {
        if (op.Op == DataOp.Read) { Stats.ReadBytes += op.LengthBytes; }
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
        _openIos--;
        if (io.IsChange) { _openChanges--; }
        if (io.IsChange || io.Op == ImageOp.Read) { Count(io); }
        if (io.Op == ImageOp.BlockMap && Generation == 0) { NoteMap(io); }
        io.Complete();
        if (_openIos == 0 && _isClosing && !_drained.IsSet) { _drained.Set(true); }
    }
}
