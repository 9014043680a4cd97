using System;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>An OSD at rest: every operation is over, nothing waits in a queue, and the space that is in use is
/// the space that somebody has.</summary>
internal static class RestChecker
{
    public const string HalfMovedMark = "osd: half-moved block handed over";

    /// <summary>What is left in an OSD that nobody asks for anything; empty = nothing.</summary>
    public static string LeftOver(OsdNode osd)
    {
        if (!osd.IsStarted) { return ""; }
        string left = "";
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            string where = $" {osd.Host.Name}/{shard.Index}";
            if (shard.WriteOps.InUse > 0) { left += $"{where} has {shard.WriteOps.InUse} writes"; }
            if (shard.ReadOps.InUse > 0) { left += $"{where} has {shard.ReadOps.InUse} reads"; }
            if (shard.Copies.IsRemoved) { continue; } // its replicas stay as they are
            foreach (PgReplica pg in shard.Pgs)
            {
                if (pg.Sessions.Images.Find(one => !pg.Range.Meets(one.Image)) is not { } foreign) { continue; }
                left += $"{where} has a foreign session in pg {pg.Id}, of image {foreign.Image.Value}";
            }
            if (shard.Host.UnappliedBytes > 0) { left += $"{where} has {shard.Host.UnappliedBytes} bytes not applied"; }
        }
        foreach (SimSeat seat in osd.Host.Process!.Seats)
        {
            foreach (SimConnection connection in seat.Transport.Connections)
            {
                if (connection.QueuedBytes > 0)
                {
                    left += $" {osd.Host.Name}/{seat.Index} has {connection.QueuedBytes} bytes to send";
                }
            }
        }
        return left;
    }

    /// <summary>A device that keeps what is written to it never makes its OSD believe otherwise: what looks like damage
    /// there was done by the OSD itself, and repairs would hide it.</summary>
    public static void RequireNoDamage(OsdNode osd)
    {
        if (!osd.IsStarted || osd.IsDamaged) { return; }
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            // Only a half-moved block may arrive as lost, and then its entry must replace it.
            long damaged = shard.Counters.ReadErrors + shard.Repairs.StoredLosses
                + Math.Max(0, shard.Repairs.LostBlocksMet - osd.Host.World.HalfMovedBlocksSent);
            if (shard.Corruptions == 0 && damaged == 0) { continue; }
            throw new SimFailure(
                $"{osd.Host.Name} shard {shard.Index}: {shard.Corruptions} corruptions and "
                    + $"{damaged} damaged blocks on a device that is in order");
        }
    }

    /// <summary>No page of the device is lost, or belongs to two, and every running sum is right.</summary>
    public static void RequireSpaceAddsUp(OsdNode osd)
    {
        if (!osd.IsStarted) { return; }
        foreach (OsdShard shard in osd.Server!.Shards)
        {
            long leaked = shard.Objects.LeakedPages;
            if (leaked != 0)
            {
                throw new SimFailure($"{osd.Host.Name} shard {shard.Index}: {leaked} pages in use have no owner");
            }
            shard.Objects.CheckInvariants();
            (long logged, long told) = (shard.SharedLog.CountPlacedBytes(), shard.Objects.CountLoggedBytes());
            if (logged != told)
            {
                throw new SimFailure(
                    $"{osd.Host.Name} shard {shard.Index}: the log's entries have {logged} bytes outside of it, and "
                        + $"{told} are kept for them");
            }
        }
    }
}
