using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The damage scenario with objects that small writes have scattered. The damage aims at place pages, and at
/// the pages that they name. In the end one more such page rots. In odd seeds a client's reads must get it repaired,
/// and in even seeds a scrub.</summary>
internal sealed class PlacesScenario : DamageScenario
{
    public PlacesScenario(SimWorld world) : base(world, Shape, aimsAtPlaces: true) { }

    public override long ScrubIntervalNanos => IsForScrub ? base.ScrubIntervalNanos : 0;

    private bool IsForScrub => World.Seed % 2 == 0;

    /// <summary>The cache hides a damaged place page from reads. A scrub must find it either way.</summary>
    private bool StaysCached => World.Seed % 4 == 2;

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

    protected override void OnRepaired()
    {
        if (TryRotAndRepair(hasBlocksInLog: true)) { return; }
        foreach (OsdNode osd in Osds) { BringHome(osd); }
        _ = TryRotAndRepair(hasBlocksInLog: false);
    }

    /// <returns>False if a move home replaced the rotten page from the cache, and left nothing to repair.</returns>
    private bool TryRotAndRepair(bool hasBlocksInLog)
    {
        World.RunFor(5 * Units.NanosPerSecond); // tidying ends, and leaders are where the map wants them
        foreach (OsdNode osd in Osds)
        {
            List<ScatteredBlock> blocks = ScatteredBlock.Of(osd).FindAll(one => IsForScrub || one.Pg.Group!.IsLeader);
            if (blocks.Count == 0) { continue; }
            return TryRotAndRepair(osd, blocks[World.Prng.Below(blocks.Count)], hasBlocksInLog);
        }
        return true;
    }

    private bool TryRotAndRepair(OsdNode osd, ScatteredBlock block, bool hasBlocksInLog)
    {
        bool isPlacePage = !block.TryFind(osd, out long offset) || World.Prng.Below(2) == 0;
        if (!osd.Disk.TryRot(isPlacePage ? block.PlacesOffset : offset, World.Prng.Below(8 * Units.BlockBytes)))
        {
            return true;
        }
        osd.IsDamaged = true;
        if (!StaysCached) { block.Shard.Objects.CrcPages.Forget(block.Places); }
        long before = block.Shard.Counters.RepairedBlocks;
        if (IsForScrub) { ScrubAll(); } else { ReadAllBack(); }
        bool isReplaced = hasBlocksInLog && StaysCached && isPlacePage && block.HasNewPlacePage
            && block.Shard.Counters.RepairedBlocks == before && block.Shard.Repairs.Known == 0;
        if (!isReplaced)
        {
            Await("the rot is repaired",
                () => block.Shard.Counters.RepairedBlocks > before && block.Shard.Repairs.Known == 0,
                60 * Units.NanosPerSecond, State);
            string page = isPlacePage ? "place page" : "scattered page";
            Reached.Mark($"sim: {page} repaired by a {(IsForScrub ? "scrub" : "read")}");
        }
        osd.IsDamaged = false;
        AwaitEqualReplicas();
        return !isReplaced;
    }
}
