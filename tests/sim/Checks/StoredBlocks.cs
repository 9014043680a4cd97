using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>The blocks that one opening of an image knows to be stored. A write to them needs no room.</summary>
internal sealed class StoredBlocks
{
    private const int BlockSectors = Units.BlockBytes / Units.SectorBytes;

    /// <summary>Time of each block's first answered write; long.MaxValue = the block may be a hole again.</summary>
    private readonly Dictionary<long, long> _since = [];

    public void OnWritten(long firstSector, int sectors, long nowNanos)
    {
        foreach (long block in BlocksOf(firstSector, sectors)) { _ = _since.TryAdd(block, nowNanos); }
    }

    /// <summary>Called when a discard or a write of zeros begins.</summary>
    public void OnZeroing(long firstSector, int sectors)
    {
        foreach (long block in BlocksOf(firstSector, sectors)) { _since[block] = long.MaxValue; }
    }

    /// <summary>True if all blocks have been stored since before that time.</summary>
    public bool HasAll(long firstSector, int sectors, long beforeNanos)
    {
        foreach (long block in BlocksOf(firstSector, sectors))
        {
            if (_since.GetValueOrDefault(block, long.MaxValue) >= beforeNanos) { return false; }
        }
        return true;
    }

    private static IEnumerable<long> BlocksOf(long firstSector, int sectors)
    {
        for (long block = firstSector / BlockSectors; block * BlockSectors < firstSector + sectors; block++)
        {
            yield return block;
        }
    }
}
