using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Decides whether the blocks of a shard get a <see cref="BlockSum"/>. An older version would take each such
/// block for damaged, so the superblock refuses those before the first sum is stored. There is no way back: the shard
/// goes on with sums without a map, and under monitors that were restored from before the switch.</summary>
internal sealed class ShardSums(PgShard shard)
{
    /// <summary>True if new entries get sums. A map without this OSD is that of new monitors, which
    /// <c>mon recover</c> is yet to replace.</summary>
    public bool AreWanted => shard.Layout.HasSums
        || (shard.Map.Cluster?.Has(ClusterFlag.Sums) is true
            && shard.Map.TryGetOsd(shard.Identity.Id, out OsdInfo? self) && self.Device == shard.Identity.Device);

    public void OnMapChanged()
    {
        if (AreWanted) { _ = shard.Format.TryKeepSums(); }
    }

    /// <summary>Leader: turns the CRCs of an entry into sums, once, before it is proposed.</summary>
    public void Seal(WriteOp op)
    {
        if (op.Header.PayloadBlocks == 0 || op.Header.CarriesSums || !AreWanted) { return; }
        op.Header.Flags |= PgOpHeader.HasSums;
        // A rewrite has chosen its checksum, of either kind.
        if (op.Rewrite is not null || Sabotage.Is(SabotageKind.PlainSums)) { return; }
        Span<uint> crcs = op.PayloadCrcs;
        for (int i = 0; i < crcs.Length; i++) { crcs[i] = BlockSum.Of(BlockOf(op.Payload!, i), crcs[i]); }
    }

    /// <summary>Waits until the shard may store these blocks of a state transfer.</summary>
    /// <returns>None, or the device's error.</returns>
    public async ReactorTask<Errno> AdmitAsync(PooledBuffer blocks, uint[] checksums)
    {
        if (shard.Format.KeepsSums || !HasSum(blocks, checksums)) { return Errno.None; }
        while (!shard.Format.TryKeepSums() && shard.Format.SumsFailure is Errno.None)
        {
            await shard.Reactor.Delay(Units.NanosPerMilli);
        }
        return shard.Format.SumsFailure;
    }

    private static bool HasSum(PooledBuffer blocks, uint[] checksums)
    {
        for (int i = 0; i < checksums.Length; i++)
        {
            if (BlockSum.Matches(BlockOf(blocks, i), checksums[i], out uint crc) && crc != checksums[i])
            {
                return true;
            }
        }
        return false;
    }

    private static Span<byte> BlockOf(PooledBuffer blocks, int i) =>
        blocks.Span(i * Units.BlockBytes, Units.BlockBytes);
}
