using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Asks the other replicas about the history of one object. Each must have applied as much as this replica,
/// and as every one that has answered before.</summary>
internal sealed class HistoryPeers(PgShard shard, PgReplica pg, ObjectId obj)
{
    /// <summary>Maximum number of rows of one history. It leaves room for those of removed snapshots.</summary>
    private const int MostRows = 4 * ClusterLimits.MaxImageSnapshots * CrcPageFormat.MaxBlocks;

    /// <summary>Time for which a replica may put a question off.</summary>
    private const long BusyNanos = Units.NanosPerSecond;

    /// <summary>The history of one replica. Rows with data have <see cref="HistoryRow.Home"/>.</summary>
    internal sealed record Listing(OsdId Osd, HistoryHead Head, List<HistoryRow> Rows);

    /// <summary>A replica that receives its state may have applied entries that no longer count.</summary>
    private ulong _applied = pg.Group!.IsRecovering ? 1 : pg.Group.Applied.Value;

    private readonly OutdatedCopies _outdated = new(shard, pg, obj);
    private bool _lacksVotersAnswer;

    /// <summary>True if this replica must not go without any data yet. A voter that has not answered may have them, and
    /// may lose its replica when this one gets its vote. A voter that catches up replaces nobody, and does not wait.
    /// </summary>
    public bool MustWait =>
        pg.Group!.IsRecovering && (pg.Info is null || (_lacksVotersAnswer && !IsVoter(shard.Identity.Id)));

    /// <summary>The list that is copied. Its replica is asked first for blocks.</summary>
    public Listing? Source { get; set; }

    /// <param name="lowest">Lowest stamp.</param>
    /// <returns>Null if the replica cannot say now.</returns>
    public async ReactorTask<Listing?> ListAsync(OsdId osd, ulong lowest = 1)
    {
        List<HistoryRow> rows = [];
        for ((ulong from, ulong edition) = (lowest, 0); rows.Count < MostRows;)
        {
            (Errno status, RepairCall call) = await AskAsync(osd, RepairOp.Rows, from, 0, 0);
            if (status != Errno.None) { return null; }
            HistoryHead head = HistoryHead.Of(call.Items);
            if ((from > lowest && head.Edition != edition) || !TryTakeRows(call.Items, from, rows)) { return null; }
            _applied = Math.Max(_applied, head.Applied);
            if (head.Next == 0) { return new Listing(osd, head, rows); }
            if (rows.Count == 0 || rows[^1].Stamp < from || head.Next <= rows[^1].Stamp) { return null; }
            (from, edition) = (head.Next, head.Edition);
        }
        return null;
    }

    /// <summary>Gets blocks as a snapshot has them. The caller releases the call, whose items have the checksums.
    /// </summary>
    /// <returns>None; BadMessage = the copy of every other replica is damaged; NoData = the source has no good one
    /// now, and some replica cannot say yet; NotConnected.</returns>
    public async ReactorTask<(Errno Status, RepairCall? Call)> ReadAsync(ulong snapshot, int firstBlock, int blocks)
    {
        (bool areAllDamaged, bool isSourceDamaged) = (pg.Info is not null, false);
        foreach (OsdId osd in StartingWith(Source?.Osd))
        {
            (Errno status, RepairCall call) = await AskAsync(osd, RepairOp.KeptBlocks, snapshot, firstBlock, blocks);
            if (status == Errno.None && IsGood(osd, call, blocks)) { return (Errno.None, call); }
            call.Release();
            _lacksVotersAnswer |= status == Errno.None && IsVoter(osd); // its map may lack the snapshot
            bool isDamaged = status is Errno.BadMessage or Errno.Io;
            areAllDamaged &= isDamaged;
            isSourceDamaged |= (isDamaged || status == Errno.Busy) && osd == Source?.Osd;
        }
        return (areAllDamaged ? Errno.BadMessage : isSourceDamaged ? Errno.NoData : Errno.NotConnected, null);
    }

    /// <summary>Gets one replica's copy of the block of a row whose snapshot is live.</summary>
    /// <returns>None and the call, which the caller releases; BadMessage or Io = the copy is damaged; anything else =
    /// the replica cannot say now.</returns>
    public async ReactorTask<(Errno Status, RepairCall? Call)> ReadFromAsync(OsdId osd, HistoryRow row)
    {
        (Errno status, RepairCall call) = await AskAsync(osd, RepairOp.KeptBlocks, row.Stamp, row.Block, blocks: 1);
        if (status == Errno.None && IsGood(osd, call, blocks: 1)) { return (Errno.None, call); }
        call.Release();
        return (status == Errno.None ? Errno.Again : status, null);
    }

    /// <summary>Looks for the block of a row on outdated replicas, after <see cref="ReadAsync"/> has failed.</summary>
    /// <returns>Null if none has it. The caller releases the call.</returns>
    public async ReactorTask<RepairCall?> ReadOutdatedAsync(HistoryRow row)
    {
        if (!row.KnowsCrc) { return null; }
        (Errno status, RepairCall? call) = await _outdated.FindAsync(row.Stamp, row.Block, row.Crc);
        _lacksVotersAnswer |= status == Errno.NotConnected;
        return call;
    }

    /// <summary>Returns the other replicas.</summary>
    public List<OsdId> StartingWith(OsdId? first)
    {
        List<OsdId> peers = shard.Repairs.PeersOf(pg);
        if (first is not { } osd) { return peers; }
        _ = peers.Remove(osd);
        peers.Insert(0, osd);
        return peers;
    }

    /// <summary>Asks, and asks again if the replica is busy with other questions.</summary>
    private async ReactorTask<(Errno Status, RepairCall Call)> AskAsync(
        OsdId osd, RepairOp op, ulong stamp, int block, int blocks)
    {
        RepairMessage question = new() { Op = op, Object = obj, Stamp = stamp, Block = block, Number = (uint)blocks };
        for (long until = shard.Reactor.NowNanos + BusyNanos; ; await shard.Reactor.Delay(Units.NanosPerMilli))
        {
            (Errno status, RepairCall call) =
                await shard.Repairs.AskAsync(pg, osd, question with { Applied = _applied });
            if (status == Errno.Again && shard.Reactor.NowNanos < until) { continue; }
            if (status == Errno.NoData) { _outdated.Add(osd); }
            bool isAnswer = status is Errno.None or Errno.BadMessage or Errno.Io or Errno.NoData;
            _lacksVotersAnswer |= !isAnswer && IsVoter(osd) && !Sabotage.Is(SabotageKind.SilentVoterNotAwaited);
            return (status, call);
        }
    }

    private bool IsVoter(OsdId osd) => pg.Info?.MayVote(osd) is true;

    private bool TryTakeRows(byte[] answer, ulong from, List<HistoryRow> into)
    {
        foreach (HistoryRow row in HistoryHead.ItemsOf<HistoryRow>(answer))
        {
            bool isSound = row.Page is HistoryRow.Home or HistoryRow.Hole or HistoryRow.Lost;
            if (!isSound || row.Stamp < from || row.Block >= pg.BlocksPerObject) { return false; }
            into.Add(row);
            from = row.Stamp;
        }
        return true;
    }

    /// <summary>A snapshot that is not live may be trimmed in part. Then only an unchanged history vouches for the
    /// blocks.</summary>
    private bool IsGood(OsdId osd, RepairCall call, int blocks)
    {
        HistoryHead head = HistoryHead.Of(call.Items);
        ReadOnlySpan<uint> crcs = HistoryHead.ItemsOf<uint>(call.Items);
        for (int i = 0; i < crcs.Length; i++)
        {
            ReadOnlySpan<byte> block = call.Payload!.Span(i * Units.BlockBytes, Units.BlockBytes);
            if (!BlockSum.Matches(block, crcs[i])) { return false; }
        }
        return crcs.Length == blocks
            && ((head.Flags & HistoryHead.Live) != 0 || (osd == Source?.Osd && head.Edition == Source.Head.Edition));
    }
}
