using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The damage scenario with objects that small writes have scattered. The damage aims at place pages, and at
/// the pages that they name. In the end one more such page rots. In odd seeds a client's reads must get it repaired,
/// and in even seeds a scrub.</summary>
internal sealed class PlacesScenario : DamageScenario
{
    private bool _isRotRepaired;

    public PlacesScenario(SimWorld world) : base(world, Shape, aimsAtPlaces: true) =>
        Victim.WriteOnce = WriteOnceMode.New;

    public override long ScrubIntervalNanos => IsForScrub ? base.ScrubIntervalNanos : 0;

    private bool IsForScrub => World.Seed % 2 == 0;

    public override long HotSpot(ImageHistory image, int spot) => World.Prng.Between(0, image.SectorCount - 1);

    private static ClusterDraw Shape(ClusterDraw draw) => draw with
    {
        Osds = 3,
        Images = 1,
        ObjectBytes = 512u << 10,
        ImageBytes = 2 * Units.MiB,
        LogBytes = 2 * Units.MiB,
        MaxSectors = 24,
        ReadPercent = 25,
        ZeroPercent = Math.Min(draw.ZeroPercent, 5),
        Depth = 4 + draw.Depth,
        OperationsPerSecond = 200,
        TroubleNanos = Math.Min(draw.TroubleNanos, 6 * Units.NanosPerSecond),
    };

    protected override void OnRepaired() =>
        Require(TryRotOne() || (TryRotOne() && _isRotRepaired), "no scrub has repaired a second rotten page");

    /// <returns>False if the rotten page was replaced before anything read it.</returns>
    private bool TryRotOne()
    {
        World.RunFor(5 * Units.NanosPerSecond); // tidying ends, and leaders are where the map wants them
        foreach (OsdNode osd in Osds)
        {
            List<ScatteredBlock> blocks = ScatteredBlock.Of(osd).FindAll(one => IsForScrub || one.Pg.Group!.IsLeader);
            if (blocks.Count == 0) { continue; }
            return TryRotAndRepair(osd, blocks[World.Prng.Below(blocks.Count)]);
        }
        return true;
    }

    private bool TryRotAndRepair(OsdNode osd, ScatteredBlock block)
    {
        bool isPlacePage = !block.TryFind(osd, out long offset) || World.Prng.Below(2) == 0;
        if (!osd.Disk.TryRot(isPlacePage ? block.PlacesOffset : offset, World.Prng.Below(8 * Units.BlockBytes)))
        {
            return true;
        }
        osd.IsDamaged = true;
        // The cache hides a damaged place page from reads. A scrub must find it either way.
        bool staysCached = IsForScrub && World.Seed % 4 != 0;
        if (!staysCached) { block.Shard.Objects.CrcPages.Forget(block.Places); }
        long before = block.Shard.Counters.RepairedBlocks;
        if (IsForScrub) { ScrubAll(); } else { ReadAllBack(); }
        // A fold writes a new place page from the cache, and frees the rotten one.
        if (isPlacePage && staysCached && block.Shard.Counters.RepairedBlocks == before
            && block.Shard.Repairs.Known == 0 && block.IsPlacePageReplaced)
        {
            osd.IsDamaged = false;
            return false;
        }
        Await("the rot is repaired",
            () => block.Shard.Counters.RepairedBlocks > before && block.Shard.Repairs.Known == 0,
            60 * Units.NanosPerSecond, State);
        string page = isPlacePage ? "place page" : "scattered page";
        Reached.Mark($"sim: {page} repaired by a {(IsForScrub ? "scrub" : "read")}");
        osd.IsDamaged = false;
        AwaitEqualReplicas();
        _isRotRepaired = true;
        return true;
    }
}
