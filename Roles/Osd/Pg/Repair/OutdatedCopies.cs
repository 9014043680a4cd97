using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>The last resort for a block that is bad on all current replicas: those whose backfill has not ended, and
/// the one that a pair has left behind. They may be about to be removed. Their versions say nothing, so contents count
/// only if they have the sum that the block should have. A plain CRC may be that of all its versions.</summary>
internal sealed class OutdatedCopies(PgShard shard, PgReplica pg, ObjectId obj)
{
    /// <summary>Longest wait for silent replicas, for all blocks of a PG together. It lacks a copy meanwhile.</summary>
    private const long WaitNanos = 120 * Units.NanosPerSecond;

    /// <summary>Time without a missing answer after which the next one begins a new wait.</summary>
    private const long GapNanos = 300 * Units.NanosPerSecond;

    private readonly List<OsdId> _incomplete = [];

    /// <summary>Notes a replica that has answered that it is being filled.</summary>
    public void Add(OsdId osd)
    {
        if (!_incomplete.Contains(osd)) { _incomplete.Add(osd); }
    }

    /// <summary>Looks for a block. The caller releases the call, whose payload has the contents.</summary>
    /// <param name="snapshot">0 = the image.</param>
    /// <returns>None; BadMessage = none has it; NotConnected = one that is worth waiting for has not answered.
    /// </returns>
    public async ReactorTask<(Errno Status, RepairCall? Call)> FindAsync(ulong snapshot, int block, uint crc)
    {
        Errno result = Errno.BadMessage;
        if (CrcPageFormat.IsUnknown(crc)) { return (result, null); }
        RepairMessage question =
            new() { Op = RepairOp.Block, Object = obj, Block = block, Stamp = snapshot, Number = 1 };
        foreach (OsdId osd in Candidates())
        {
            (Errno status, RepairCall call) = await shard.Repairs.AskAsync(pg, osd, question);
            if (status is Errno.None && Sabotage.Is(SabotageKind.OutdatedCopyTrusted)) { return (status, call); }
            if (status is Errno.None && BlockSum.Of(call.Payload!.Span(0, Units.BlockBytes)) == crc)
            {
                Reached.Mark("osd: block taken from an outdated replica");
                call.Crc = crc;
                return (status, call);
            }
            call.Release();
            // The map of a pair's older copy may not name this replica yet.
            bool isSilent = status is Errno.Again or Errno.TimedOut or Errno.NotConnected
                || (status is Errno.NotFound && pg.Info?.SecondCopy?.Osd == osd);
            if (isSilent && IsAwaited(osd)) { result = Errno.NotConnected; }
        }
        return (result, null);
    }

    /// <summary>True if a silent replica is worth waiting for. The target of a running backfill is not, since it looks
    /// for the block itself.</summary>
    private bool IsAwaited(OsdId osd)
    {
        if (pg.Info is not { } info || pg.Followers.IsFilling(new NodeId(osd.Value))) { return false; }
        if (!info.MayVote(osd) && info.SecondCopy?.Osd != osd) { return false; }
        long now = shard.Reactor.NowNanos;
        long first = pg.OutdatedSilence is { } spell && now - spell.LastNanos < GapNanos ? spell.FirstNanos : now;
        pg.OutdatedSilence = (first, now);
        return now - first < WaitNanos;
    }

    private List<OsdId> Candidates()
    {
        if (Sabotage.Is(SabotageKind.OutdatedCopyNotAsked)) { return []; }
        List<OsdId> osds = [.. _incomplete];
        if (pg.Info?.SecondCopy is { } left && left.Osd != shard.Identity.Id && !osds.Contains(left.Osd)
            && shard.Map.TryGetOsd(left.Osd, out OsdInfo? osd) && osd.Up && osd.Device == left.Device)
        {
            osds.Add(left.Osd);
        }
        return osds;
    }
}
