using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Frees the space of images that were removed or cut. The leader logs what the map asks for, every replica
/// frees the space when it applies the entry, and the leader reports that. Long work is done in steps, one entry each,
/// from the end of the image. The first entry already applies the new size or the removal, so clients never notice the
/// later steps. No progress is kept outside the log: a new leader continues with what the map still lists, and a
/// repeated step does no harm.</summary>
internal sealed partial class PgImages
{
    /// <summary>Number of objects that one entry frees, on every replica in one go: a few hundred
    /// microseconds.</summary>
    public const int FreedAtOnce = 64;

    /// <summary>Maximum number of pending entries; the next image waits until one has ended.</summary>
    private const int MostFreeing = 16;

    /// <summary>Images whose removal was applied, in ascending order. The map still names them, except for those that
    /// its last change dropped.</summary>
    private readonly List<ulong> _purged = [];

    /// <summary>Images with a pending entry, of either kind: no image is removed and cut at the same time.</summary>
    private readonly List<ImageId> _freeing = [];

    /// <summary>Number of removals and cuts applied here. Every change of this number is reported.</summary>
    public int Freed { get; private set; }

    /// <summary>Leader: images without data beyond their last cut; the value is the size's generation.</summary>
    private readonly SortedDictionary<ulong, ulong> _cutDone = [];

    /// <summary>True if a step has ended and the next one may begin.</summary>
    private bool _freesOn;

    /// <summary>Proposes the removals and cuts that the map asks for and that this PG has not done yet. Called when the
    /// map changes and when this replica becomes leader. Also called with every report, for images that could not be
    /// proposed.</summary>
    public void ProposePurges()
    {
        if (_shard.UnfreedImages.Count == 0 && _pg.Info?.Recovery is null) { _cutDone.Clear(); }
        if (!_pg.IsServing) { return; }
        foreach (ImageInfo image in _shard.UnfreedImages)
        {
            if (_freeing.Count >= MostFreeing) { break; }
            if (!Meets(image) || _freeing.Contains(image.Id)) { continue; }
            if (_pg.Range.Depth > Band.Of(image.Id).Bits && Sabotage.Is(SabotageKind.FreeingSkipsChild)) { continue; }
            if (image.State == ImageState.Purging)
            {
                if (_purged.BinarySearch(image.Id.Value) < 0) { ProposePurge(image.Id); }
            }
            else if (!IsCut(image)) { ProposeCut(image); }
        }
        RepeatFreeing();
    }

    /// <summary>Returns the images that the map lists as removed, and of which something is left here; ascending.
    /// </summary>
    public List<ulong> Removed()
    {
        List<ulong> removed = [];
        foreach (ImageInfo image in _shard.UnfreedImages)
        {
            if (image.State == ImageState.Purging
                && (_pg.Sessions.Find(image.Id) is not null || _shard.Objects.Images.HasDataFrom(_pg.Id, image.Id, 0)))
            {
                removed.Add(image.Id.Value);
            }
        }
        return removed;
    }

    /// <summary>Adds the finished removals and cuts that the monitors wait for.</summary>
    public void AddFreed(PgStat stat)
    {
        foreach (ulong image in _purged)
        {
            if (!_pg.Splits.HasGiven(new ImageId(image))) { stat.PurgedImages.Add(image); }
        }
        foreach (ImageInfo image in _shard.UnfreedImages)
        {
            if (image.State == ImageState.Purging) { continue; }
            if (!(Meets(image) ? IsCut(image) : Sabotage.Is(SabotageKind.ForeignReportsCut))) { continue; }
            stat.CutImages.Add(new ImageCutStat { Image = image.Id.Value, SizeGeneration = image.SizeGeneration });
        }
    }

    /// <summary>Forgets images that all PGs have freed: the map no longer names them.
    /// Both lists are in order.</summary>
    public void ForgetPurged()
    {
        List<ImageInfo> unfreed = _shard.UnfreedImages;
        int kept = 0;
        for (int i = 0, at = 0; i < _purged.Count; i++)
        {
            while (at < unfreed.Count && unfreed[at].Id.Value < _purged[i]) { at++; }
            if (at < unfreed.Count && unfreed[at].Id.Value == _purged[i] && unfreed[at].State == ImageState.Purging)
            {
                _purged[kept++] = _purged[i];
            }
        }
        _purged.RemoveRange(kept, _purged.Count - kept);
    }

    /// <summary>True if the size is set and no data are left beyond it. No more data can get there.</summary>
    private bool IsCut(ImageInfo image) =>
        _pg.Sessions.Find(image.Id) is { } session && session.SizeGeneration >= image.SizeGeneration
            && !HasRestOfCut(session);

    /// <summary>True if data from before the cut are left beyond the size that was set.</summary>
    private bool HasRestOfCut(ImageSession session)
    {
        if (_cutDone.TryGetValue(session.Image.Value, out ulong generation) && generation == session.SizeGeneration)
        {
            return false;
        }
        if (_shard.Objects.Images.HasDataFrom(_pg.Id, session.Image, FirstBeyond(session.SizeBytes))) { return true; }
        _cutDone[session.Image.Value] = session.SizeGeneration;
        return false;
    }

    /// <summary>Returns the first object that lies entirely beyond a size.</summary>
    public uint FirstBeyond(ulong imageBytes)
    {
        ulong objectBytes = (ulong)_pg.BlocksPerObject * Units.BlockBytes;
        return (uint)((imageBytes + objectBytes - 1) / objectBytes);
    }

    private void ProposePurge(ImageId image)
    {
        PgOpHeader header = new()
        {
            Kind = PgOpKind.PurgeImage,
            Image = image.Value,
            Sequence = _shard.Map.Epoch.Value,
        };
        header.LowestUnfinished = _shard.Objects.Images.BeginOfStep(_pg.Id, image, 0, FreedAtOnce, withEmpty: true);
        if (header.LowestUnfinished > 0) { Reached.Mark("osd: image freed in steps"); }
        TryBegin(in header, 0, 0);
    }

    /// <summary>Proposes a cut. One entry sets the size, frees the objects beyond it, and clears the end of the object
    /// that contains the new end. A block that is cut in two is part of the entry, merged in log order like that of a
    /// write of zeros. A PG that continues from a replica that missed cuts goes down to the smallest of their sizes,
    /// even if the image has grown again: no data beyond that size are newer.</summary>
    private void ProposeCut(ImageInfo image)
    {
        ImageSession? session = _pg.Sessions.Find(image.Id);
        if (session is null && IsMapBeforePurge) { return; }
        // One cut after the other: the next one may be to a larger size.
        if (session is not null && (session.SizeGeneration >= image.SizeGeneration || HasRestOfCut(session)))
        {
            ProposeRestOfCut(session);
            return;
        }
        // Safe only while clients are kept out of the range beyond (IsCutRepeated): it could hold newer data otherwise.
        long sizeBytes = session is not null && _pg.IsFromOneReplica ? image.KeptSince(session.SizeGeneration)
            : image.SizeBytes;
        int objectBytes = _pg.BlocksPerObject * Units.BlockBytes;
        uint index = (uint)(sizeBytes / objectBytes);
        int within = (int)(sizeBytes % objectBytes);
        PgOpHeader header = new()
        {
            Kind = PgOpKind.CutImage,
            Flags = image.FlattenedAt != 0 ? PgOpHeader.Flat : (byte)0,
            Image = image.Id.Value,
            ImageBytes = (ulong)sizeBytes,
            SizeGeneration = image.SizeGeneration,
            LowestUnfinished = FirstOfStep(image.Id, (ulong)sizeBytes),
        };
        PgRange range =
            Sabotage.Is(SabotageKind.CutByPoolCount) && _shard.Map.TryGetPool(image.Pool, out PoolInfo? pool)
            ? _pg.Range with { Depth = PgRange.DepthOf(pool.PgCount) } : _pg.Range;
        if (within == 0 || !range.Covers(new ObjectId(image.Id, index)))
        {
            TryBegin(in header, 0, 0);
            return;
        }
        header.ObjectIndex = index;
        header.FirstBlock = within / Units.BlockBytes;
        header.Blocks = _pg.BlocksPerObject - header.FirstBlock;
        TryBegin(in header, within, objectBytes);
    }

    /// <summary>Proposes the next step of a cut whose size is already set, but which still has data beyond
    /// it.</summary>
    private void ProposeRestOfCut(ImageSession session)
    {
        Reached.Mark("osd: image freed in steps");
        PgOpHeader header = new()
        {
            Kind = PgOpKind.CutImage,
            Flags = PgOpHeader.Continues,
            Image = session.Image.Value,
            ImageBytes = session.SizeBytes,
            SizeGeneration = session.SizeGeneration,
            LowestUnfinished = FirstOfStep(session.Image, session.SizeBytes),
        };
        TryBegin(in header, 0, 0);
    }

    private uint FirstOfStep(ImageId image, ulong imageBytes) =>
        _shard.Objects.Images.BeginOfStep(_pg.Id, image, FirstBeyond(imageBytes), FreedAtOnce, withEmpty: false);

    private void TryBegin(in PgOpHeader header, int startBytes, int endBytes)
    {
        _freeing.Add(header.ImageId);
        // if no operation is free, the next report tries again
        if (!_pg.Writes.TryBegin(in header, startBytes, endBytes)) { _ = _freeing.Remove(header.ImageId); }
    }

    /// <summary>Leader: called when a step has ended. A refused step is proposed again with the next report.</summary>
    public void OnFreed(ImageId image, bool goesOn)
    {
        _ = _freeing.Remove(image);
        if (!goesOn) { return; }
        _freesOn = true;
        _shard.PumpLater(_pg);
    }

    /// <summary>Begins the next step if one has ended.</summary>
    public void OnIteration()
    {
        if (!_freesOn) { return; }
        _freesOn = false;
        ProposePurges();
    }

    /// <summary>Counts an applied cut on every replica.</summary>
    public void OnCut() => Freed++;

    /// <summary>Notes an applied removal on every replica: any of them may lead by the time of the report.</summary>
    public void OnImagePurged(ImageId image)
    {
        Freed++;
        int at = _purged.BinarySearch(image.Value);
        if (at < 0) { _purged.Insert(~at, image.Value); }
    }
}
