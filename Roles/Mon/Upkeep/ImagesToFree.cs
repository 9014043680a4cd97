using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Images that were removed or cut. PG leaders log the change, and report it. When all have done so, a removed
/// image's record is deleted, and a cut image may grow again. A PG without a leader can make many images wait for a
/// long time. So each search continues where it stopped, and a tick checks a limited number of PGs.</summary>
internal sealed class ImagesToFree(MonFacts facts)
{
    /// <summary>Place of the PG that was pending at the last check, by image.</summary>
    private readonly Dictionary<ulong, int> _pendingAt = []; // looked up only

    /// <summary>The image with which the next tick continues.</summary>
    private ulong _nextImage;

    /// <summary>Number of images that wait to be freed: those of the last tick, and those added since. A recovery
    /// adds many between two ticks.</summary>
    public int Count { get => int.Max(field, Map.Freeing.Count); private set; }

    /// <summary>Number of PGs checked so far for images to free: for tests.</summary>
    public long Looks { get; private set; }

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>Counts an image that is about to be removed or cut.</summary>
    /// <returns>False if too many wait already.</returns>
    public bool TryAdd()
    {
        if (Count >= MonLimits.ImagesFreeing) { return false; }
        Count++;
        return true;
    }

    public async ReactorTask FinishAsync(MonChanges changes)
    {
        long end = Looks + MonLimits.FreeingLooks;
        int left = MonLimits.ImagesPerTransaction;
        Count = Map.Freeing.Count;
        foreach (ImageInfo image in Map.Freeing)
        {
            if (image.Id.Value < _nextImage) { continue; }
            if (left == 0 || Looks >= end)
            {
                _nextImage = image.Id.Value;
                return;
            }
            if (!await IsFreedEverywhereAsync(image)) { continue; }
            if (image.State is ImageState.Purging) { changes.Delete(MapKeys.Image(image.Id)); }
            else { changes.Put(image with { IsShrinking = false }); }
            left--;
        }
        _nextImage = 0;
        if (_pendingAt.Count > Map.ImageCount) { _pendingAt.Clear(); } // entries of images that went with their pool
    }

    /// <summary>Counts the PGs whose leader has not reported the image as freed.</summary>
    public int CountPending(ImageInfo image)
    {
        int pending = 0;
        for (int place = CountPlaces(image) - 1; place >= 0; place--)
        {
            if (PgAt(image, place) is { } pg && IsPending(pg, image)) { pending++; }
        }
        return pending;
    }

    /// <returns>The number of PGs that the pool has completed; 0 unless the image lies in fewer.</returns>
    private int PgsBeyondBand(ImageInfo image) =>
        Map.TryGetPool(image.Pool, out PoolInfo? pool) && pool.PgCount > Band.Of(image.Id).Strands ? pool.PgCount : 0;

    /// <summary>Counts the PGs that may meet an image: those of its strands and their children, or else all.</summary>
    private int CountPlaces(ImageInfo image) => PgsBeyondBand(image) is > 0 and int pgs
        ? (Map.PgsOf(image.Pool).Length + pgs - 1) / pgs * Band.Of(image.Id).Strands : Map.PgsOf(image.Pool).Length;

    private PgInfo? PgAt(ImageInfo image, int place)
    {
        (uint number, Band band) = ((uint)place, Band.Of(image.Id));
        if (PgsBeyondBand(image) is > 0 and int pgs)
        {
            number = (uint)((place / band.Strands * pgs) + (band.HashOfStrand(image.Id, number) % pgs));
        }
        return Map.TryGetPg(new PgId(image.Pool, number), out PgInfo? pg) ? pg : null;
    }

    private bool IsPending(PgInfo pg, ImageInfo image) =>
        Placement.Meets(Map, pg, image.Id) && !IsFreed(image, facts.LeaderStat(pg));

    /// <summary>True if the PG's leader has reported the image as freed.</summary>
    public static bool IsFreed(ImageInfo image, PgStat? leader)
    {
        if (leader is null) { return false; }
        if (image.State is ImageState.Purging) { return leader.PurgedImages.Contains(image.Id.Value); }
        for (int i = 0; i < leader.CutImages.Count; i++)
        {
            ImageCutStat cut = leader.CutImages[i];
            if (cut.Image == image.Id.Value && cut.SizeGeneration >= image.SizeGeneration) { return true; }
        }
        return false;
    }

    /// <summary>True if all PGs have freed the image. Begins with the PG that was last pending. Those before it have
    /// already reported, but one of them may have been made again meanwhile.</summary>
    private async ReactorTask<bool> IsFreedEverywhereAsync(ImageInfo image)
    {
        int count = CountPlaces(image);
        int first = _pendingAt.GetValueOrDefault(image.Id.Value);
        for (int i = 0; i < count; i++)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            int at = (first + i) % count;
            Looks++;
            if (PgAt(image, at) is not { } pg || !IsPending(pg, image)) { continue; }
            _pendingAt[image.Id.Value] = at;
            return false;
        }
        _ = _pendingAt.Remove(image.Id.Value);
        return true;
    }
}
