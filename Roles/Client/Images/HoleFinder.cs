using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images.Routing;

namespace Fastblock.Roles.Client.Images;

/// <summary>Skips objects that certainly hold no data. The cost of trims, write zeroes and block maps then depends on
/// the data in their range, not on its size. docs/design/object-store.md, "Holes and zeros" says why that is
/// safe.</summary>
/// <param name="resume">Continues a block map that has waited for lists.</param>
internal sealed class HoleFinder(ImageRouter router, Action<ImageIo> resume)
{
    /// <summary>Pause after a list that was refused or not answered.</summary>
    private const long ListAgainNanos = 10 * Units.NanosPerSecond;

    /// <summary>Size of one answer: some 4,000 objects.</summary>
    private const int ListBytes = 4 * Units.BlockBytes;

    private const int MaxLists = 64;

    private readonly OpenImage _image = router.Image;
    private int _askedForNothing; // parts sent since the last lists that complete lists might have avoided
    private int _mappedForNothing; // the same for maps that seek
    private int _nextList;
    private int _listsUnderWay;
    private int _listEra;
    private bool _isListing;
    private bool _isSendingLists;
    private bool _hasListFailed;
    private long _listAgainNanos;
    private uint _listFrom;
    private ImageIo? _seeking; // the map that waits for the lists

    // The lists of a snapshot stay true: those of its data, and of its changes since another one.
    private StoredObjects? _ofSnapshot;
    private (ulong Since, StoredObjects? Objects) _ofChanges;

    // Those of a closed clone stay true until its next writer, or a recovery.
    private (ulong Generation, int Era, StoredObjects? Objects) _ofClosed;

    /// <summary>That of a clone's parent; null = nothing is inherited.</summary>
    public HoleFinder? OfParent { get; set; }

    /// <summary>True if objects that are not listed hold nothing. An old map does not show that a PG has been recovered
    /// from a replica with more objects.</summary>
    private bool MayTrustLists => _image.Stored.IsComplete && !router.IsMapOverdue;

    /// <summary>True if the I/O has no effect and no result where nothing is stored, and
    /// this client owns the image, or has the lists of its snapshot.</summary>
    public bool MaySkipHoles(ImageIo io) => io.Op is ImageOp.Discard or ImageOp.WriteZeroes or ImageOp.BlockMap
        && (_image.IsSoleWriter ? !io.IsZeroFill && io.ChangedSince == 0 : ListsFor(io) is not null);

    /// <returns>Null unless the objects that are not listed hold nothing for the I/O.</returns>
    private StoredObjects? ListsFor(ImageIo io) =>
        io.ChangedSince == 0 ? DataLists : io.ChangedSince == _ofChanges.Since ? _ofChanges.Objects : null;

    private StoredObjects? DataLists => _image.IsSoleWriter ? (MayTrustLists ? _image.Stored : null) : _ofSnapshot;

    private StoredObjects? ClosedLists => _ofClosed.Objects is { IsComplete: true } objects && _image.ReadsClosedImage
        && (_ofClosed.Generation, _ofClosed.Era) == (_image.Info.OwnerGeneration, _image.Stored.Era)
        && !router.IsMapOverdue ? objects : null;

    /// <summary>True if a clone has neither data nor a mask for the object. The client of a live image still has to
    /// prove that no other writer has come.</summary>
    public bool IsUntouched(uint index)
    {
        if ((DataLists ?? ClosedLists) is { } listed) { return listed.FindFrom(index, index + 1L) > index; }
        if (!router.IsMapOverdue) { _askedForNothing = Math.Min(_askedForNothing + 1, router.Pgs.Length); }
        return false;
    }

    /// <summary>Returns the first byte in a range at which this ancestor, or one of its own, may have data;
    /// <paramref name="end"/> = there is none.</summary>
    public long FindData(long at, long end)
    {
        if (at >= Math.Min(end, _image.SizeBytes)) { return end; }
        if (_ofSnapshot is not null) { return NextBytes(_ofSnapshot, at, end, withInherited: true); }
        _askedForNothing++;
        ListIfDue();
        return at;
    }

    /// <summary>Begins with what a new owner knows. Lists that are under way do not count for it.</summary>
    public void StartOver(StoredObjects stored) =>
        (_image.Stored, _hasListFailed, _askedForNothing) = (stored, true, 0);

    /// <summary>Called when a clone has become flat. Lists from before lack the objects that were filled
    /// since.</summary>
    public void OnFlattened()
    {
        (OfParent, _hasListFailed) = (null, true);
        _image.Stored.Invalidate();
    }

    /// <summary>Prepares a block map before its parts are issued.</summary>
    /// <returns>False if it has to wait for lists, and is resumed then.</returns>
    public bool TryPrepareMap(ImageIo io)
    {
        if (TrySeek(io)) { return false; }
        LimitMap(io, MaySkipHoles(io) ? ListsFor(io) : null);
        return true;
    }

    /// <summary>Limits a block map to one range: up to the next object that may hold data, or as much as a bitmap
    /// covers.</summary>
    /// <param name="listed">Null unless all PGs have listed their objects.</param>
    private void LimitMap(ImageIo io, StoredObjects? listed)
    {
        if (io.LengthBytes <= ImageIo.MaxMapRangeBytes) { return; }
        long end = io.OffsetBytes + io.LengthBytes;
        long unstored = listed is null ? 0
            : NextBytes(listed, io.OffsetBytes, end, io.ChangedSince == 0) - io.OffsetBytes;
        io.LimitMap(Math.Max(unstored, ImageIo.MaxMapRangeBytes), isHole: unstored > ImageIo.MaxMapRangeBytes);
    }

    /// <summary>Skips what is not stored. Each I/O still makes one request: the answer proves that this client owned
    /// the image after the I/O had begun.</summary>
    public void SkipHoles(ImageIo io, ref ImageIoProgress progress)
    {
        if (ListsFor(io) is not { } listed)
        {
            _askedForNothing++;
            return;
        }
        long at = io.OffsetBytes + progress.IssuedBytes, end = io.OffsetBytes + io.LengthBytes;
        long to = NextBytes(listed, at, end,
            withInherited: io.ChangedSince == 0 && !(io.IsChange && Sabotage.Is(SabotageKind.CloneDiscardSkipped)));
        if (to == end && progress.PartsMade == 0)
        {
            to = Math.Max(at, (end - 1) / router.Pool!.ObjectBytes * router.Pool.ObjectBytes);
            progress.OnlyAsks = true;
        }
        if (to > at) { Reached.Mark("client: objects without data left out"); }
        progress.IssuedBytes += to - at;
    }

    /// <summary>Returns the start of the first object at or after <paramref name="at"/> that may hold data.</summary>
    private long NextBytes(StoredObjects objects, long at, long end, bool withInherited)
    {
        if (withInherited && OfParent is not null && (end = OfParent.FindData(at, end)) == at) { return at; }
        long objectBytes = router.Pool!.ObjectBytes;
        long index = objects.FindFrom(at / objectBytes, ((end - 1) / objectBytes) + 1);
        return Math.Clamp(index * objectBytes, at, end);
    }

    /// <summary>True if the number of requests that found nothing has reached the cost of new lists.</summary>
    private bool AreListsDue(int inVain) =>
        inVain >= router.Pgs.Length && !_isListing && _image.IsUsable
            && router.Reactor.NowNanos >= _listAgainNanos;

    /// <summary>Starts new lists if they are due. The owner's I/O does not wait for them.</summary>
    public void ListIfDue()
    {
        if (!AreListsDue(_askedForNothing)) { return; }
        bool isClosed = OfParent is not null && _image.ReadsClosedImage && ClosedLists is null;
        if (!_image.IsSoleWriter && !isClosed && (_image.Snapshot is null || _ofSnapshot is not null)) { return; }
        _askedForNothing = 0;
        StoredObjects into = _image.IsSoleWriter ? _image.Stored : new StoredObjects();
        if (isClosed) { _ofClosed = (_image.Info.OwnerGeneration, _image.Stored.Era, into); }
        List(into, from: 0, since: 0);
    }

    private void List(StoredObjects into, uint from, ulong since)
    {
        (_isListing, _hasListFailed, _nextList) = (true, false, 0);
        (_image.Listed, _image.ListedSince, _listFrom, _listEra) = (into, since, from, into.Era);
        SendLists();
    }

    /// <summary>Asks each PG for its next object, for this one map, after maps that showed no data. A read-only client
    /// does not hear of new objects, so its lists are good only for I/O that began before them. Nor does an owner
    /// know what has changed since a snapshot. The client of a snapshot lists all objects, once.</summary>
    private bool TrySeek(ImageIo io)
    {
        if (io.LengthBytes <= ImageIo.MaxMapRangeBytes) { return false; }
        if (MaySkipHoles(io) || !AreListsDue(_mappedForNothing)) { return false; }
        Reached.Mark("client: reader looks for the next object");
        (_seeking, _mappedForNothing) = (io, 0);
        uint from = _image.Snapshot is not null ? 0 : (uint)(io.OffsetBytes / router.Pool!.ObjectBytes);
        List(new StoredObjects(), from, io.ChangedSince);
        return true;
    }

    private void EndSeek(ImageIo io, bool isListed)
    {
        LimitMap(io, isListed ? _image.Listed : null);
        if (io.IsMapHole) { io.Progress.IssuedBytes = io.LengthBytes; } // no other part is needed
        resume(io);
    }

    /// <summary>Counts requests in a row that found nothing, for maps that may seek.</summary>
    public void NoteMap(ImageIo io)
    {
        if (io.Status != Errno.None || MaySkipHoles(io)) { return; }
        bool isHole = io.FindRunEnd(io.OffsetBytes, out bool hasData) == io.OffsetBytes + io.LengthBytes && !hasData;
        _mappedForNothing = isHole ? _mappedForNothing + io.Progress.PartsMade : 0;
    }

    private void SendLists()
    {
        if (_isSendingLists) { return; } // a list ended while it was being submitted: the loop below continues
        _isSendingLists = true;
        while (_listsUnderWay < MaxLists && _nextList < router.Pgs.Length && _image.IsUsable
            && router.Requests.TryTake(out ObjectOp? op))
        {
            SendList(op, router.Pgs[_nextList++], _listFrom);
        }
        _isSendingLists = false;
        if (_listsUnderWay > 0) { return; } // this method runs again when the next list ends
        _isListing = false;
        bool isListed = _nextList == router.Pgs.Length && !_hasListFailed;
        if (isListed) { _image.Listed!.Complete(_listEra); }
        else { _listAgainNanos = router.Reactor.NowNanos + ListAgainNanos; }
        if (isListed && _image.Snapshot is not null)
        {
            if (_image.ListedSince == 0) { _ofSnapshot = _image.Listed; }
            else { _ofChanges = (_image.ListedSince, _image.Listed); }
        }
        if (_seeking is not { } io) { return; }
        _seeking = null;
        EndSeek(io, isListed);
    }

    private void SendList(ObjectOp op, PgRequests pg, uint from)
    {
        _listsUnderWay++;
        op.Op = DataOp.ListObjects;
        op.Pg = pg;
        op.ObjectIndex = from;
        op.OffsetBytes = 0;
        op.LengthBytes = ListBytes;
        pg.Submit(op);
    }

    /// <param name="next">Index from which the PG continues; 0 = it has no more objects.</param>
    public void OnListed(PgRequests pg, uint next, Errno status)
    {
        _listsUnderWay--;
        if (_seeking is not null && _image.Snapshot is null && !_image.Info.WasCloned) // masks come last
        {
            // A list may end before it has found anything. Nothing is known from there on.
            if (next != 0) { _image.Listed!.Add(next); }
            next = 0; // the first object of each PG is enough
        }
        if (status is not (Errno.None or Errno.NotSupported)) { _seeking?.Fail(status); } // like any part of an I/O
        if (status == Errno.None && next != 0 && !_image.IsClosing && router.Requests.TryTake(out ObjectOp? op))
        {
            SendList(op, pg, next);
            return;
        }
        _hasListFailed |= status != Errno.None || next != 0;
        SendLists();
    }
}
