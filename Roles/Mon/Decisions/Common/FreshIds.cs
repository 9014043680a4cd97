using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Common;

/// <summary>Gives out numbers that no other copy of the store has given out. A restored store may be older than its
/// cluster, and not know it yet. So numbers that PGs remember are taken with random gaps.</summary>
internal sealed class FreshIds(MonFacts facts, Prng prng)
{
    /// <summary>End of the last gap in each counter. Never iterated.</summary>
    private readonly Dictionary<string, ulong> _gapEnds = [];

    /// <summary>Leaves a random gap in the ids, unless all OSDs have shown that they know no newer map. This store may
    /// be an old copy, and its cluster may have given out the next ids. PGs know images and pools by their ids. One gap
    /// is enough for this process, once it is stored.</summary>
    public void SkipUnheard(MonChanges changes, string counter, int most)
    {
        if (_gapEnds.TryGetValue(counter, out ulong end) && facts.Store.Counter(counter) >= end) { return; }
        // The OSDs may have gone back with the store, and two images with one id would share their data.
        bool doubtsOsds = facts.MayBeCopy && counter == StoreKeys.NextImage;
        bool mayKnowMore =
            facts.Map.Osds.Exists(osd => osd.Boots > 0 && (doubtsOsds || !facts.OsdReports.HasHeard(osd.Id)));
        if (!mayKnowMore || Sabotage.Is(SabotageKind.IdsRepeat)) { return; }
        Reached.Mark("mon: ids passed by before an OSD is heard");
        ulong count = (ulong)prng.Between(most / 10, most);
        _gapEnds[counter] = changes.Take(counter, first: 1, count) + count;
    }

    /// <summary>Takes the id of a new image. The first one with a band makes the counter jump, by a random distance: a
    /// copy of the store from before the jump must not give out the same ids.</summary>
    public ImageId NextImage(MonChanges changes, Band band)
    {
        SkipUnheard(changes, StoreKeys.NextImage, most: 1_000_000);
        ulong serial = changes.Take(StoreKeys.NextImage, first: 1);
        if (serial >= Band.FirstSerial || band.IsWide) { return band.IdOf(serial); }
        ulong distance = Sabotage.Is(SabotageKind.JumpNotRandom) ? 0 : prng.Next() % (Band.FirstSerial / 4);
        return band.IdOf(changes.Take(StoreKeys.NextImage, first: Band.FirstSerial + distance));
    }

    /// <summary>Returns a generation that exceeds all that this store has given out for the image, by a random step. A
    /// store that is older than the cluster, and does not know it yet, must not repeat the generation of another owner.
    /// PGs would mistake the new owner's writes for repetitions of the other's.</summary>
    public ulong NextGeneration(ImageInfo image)
    {
        ulong step = Sabotage.Is(SabotageKind.GenerationsRepeat) ? 1 : 1 + (prng.Next() >> 32);
        return Math.Max(image.OwnerGeneration, facts.Store.Counter(StoreKeys.LeastGeneration)) + step;
    }
}
