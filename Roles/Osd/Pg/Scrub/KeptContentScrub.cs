using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>Leader: compares the contents of an object's blocks that have a plain CRC, and that only snapshots have.
/// No entry can write such a block. So a replica that differs from the majority is told to copy it.</summary>
internal sealed class KeptContentScrub(PgShard shard, PgReplica pg, ObjectId obj, List<OsdId> voters)
{
    /// <summary>Maximum number of orders to copy, with a pause after each.</summary>
    private const int MaxOrders = 10;

    private const long PauseNanos = Units.NanosPerSecond;

    private readonly DamagedBlock _key = new(pg.Id, obj, DamagedBlock.History);

    /// <param name="Wrong">The replicas whose copy no majority has.</param>
    private sealed record Difference(HistoryRow Row, BlockCopies Copies, List<OsdId> Wrong);

    /// <param name="undecided">Gets the history if it still differs.</param>
    /// <returns>False if a replica could not be asked: the range has to be scrubbed again.</returns>
    public async ReactorTask<bool> TryAlignAsync(List<DamagedBlock> undecided, Log log)
    {
        HistoryList list = new(shard.Objects, pg.Id, obj);
        // A damaged list is replaced by another replica's, which is compared in the next pass.
        if (await list.ReadAsync() is not Errno.None) { return true; }
        if (shard.Snapshots.Find(obj.Image) is not { } live) { return true; }
        HistoryList.Normalise(list.Rows, live, list.LostUpTo);
        if (await FindAsync(list.Rows.FindAll(static row => row.HasData)) is not { } found) { return false; }
        if (found.Count == 0) { return true; }

        // The copy replaces a block in all snapshots, so its source must be right in all of them.
        List<OsdId> models = voters.FindAll(osd => !found.Exists(one => one.Wrong.Contains(osd)));
        bool isClear = models.Count > 0 && found.TrueForAll(one => one.Copies.MajorityAmong(voters.Count).Count > 0);
        shard.Counters.ScrubDifferences++;
        log.Error($"{_key}: the replicas differ{(isClear ? "" : ", and no majority has the same")}: "
            + $"in block {found[0].Row.Block}, {found[0].Copies}");
        for (int orders = 0; isClear && found.Count > 0 && orders < MaxOrders; orders++)
        {
            foreach (Difference difference in found) { await OrderAsync(difference, models[0]); }
            await shard.Reactor.Delay(PauseNanos);
            if (await FindAsync(found.ConvertAll(static one => one.Row)) is not { } left) { return false; }
            found = left;
        }
        if (found.Count > 0) { undecided.Add(_key); }
        return true;
    }

    /// <returns>Null if a replica cannot say.</returns>
    private async ReactorTask<List<Difference>?> FindAsync(List<HistoryRow> rows)
    {
        List<Difference> found = [];
        foreach (HistoryRow row in rows)
        {
            await shard.Scrubs.PaceAsync(Units.BlockBytes);
            BlockCopies copies = new();
            // The own copy comes first. If it has a sum, no other replica needs to be asked.
            foreach (OsdId osd in voters.OrderBy(osd => osd != shard.Identity.Id).ToList())
            {
                if (!shard.Scrubs.IsLed(pg)) { return null; }
                Errno status = osd == shard.Identity.Id ? await AddOwnAsync(row, copies)
                    : await AddOtherAsync(osd, row, copies);
                if (status is Errno.BadMessage or Errno.Io) { continue; } // that replica repairs it from the others
                if (status is not Errno.None) { return null; }
                if (!copies.HaveOneChecksum) { break; }
            }
            if (!copies.Differ) { continue; }
            found.Add(new Difference(row, copies, [.. copies.Holders.Except(copies.MajorityAmong(voters.Count))]));
        }
        return found;
    }

    private async ReactorTask<Errno> AddOwnAsync(HistoryRow row, BlockCopies copies)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        AwaitedRead read = new(shard.Objects);
        Errno status = await read.RunAsync(pg.Id, obj, row.Block, 1, buffer, snapshot: row.Stamp);
        // A snapshot that was removed meanwhile may be trimmed in part.
        if (!shard.Snapshots.IsLive(obj.Image, row.Stamp)) { status = Errno.Again; }
        if (status is Errno.None)
        {
            _ = copies.TryAdd(shard.Identity.Id, read.Crcs[0], buffer.Span(0, Units.BlockBytes));
        }
        buffer.Release();
        return status;
    }

    private async ReactorTask<Errno> AddOtherAsync(OsdId osd, HistoryRow row, BlockCopies copies)
    {
        (Errno status, RepairCall? call) = await new HistoryPeers(shard, pg, obj).ReadFromAsync(osd, row);
        if (call is null) { return status; }
        _ = copies.TryAdd(osd, HistoryHead.ItemsOf<uint>(call.Items)[0], call.Payload!.Span(0, Units.BlockBytes));
        call.Release();
        return Errno.None;
    }

    private async ReactorTask OrderAsync(Difference difference, OsdId model)
    {
        HistoryRow row = difference.Row;
        foreach (OsdId osd in difference.Wrong)
        {
            if (!shard.Scrubs.IsLed(pg)) { return; }
            if (osd == shard.Identity.Id)
            {
                shard.Repairs.AddHistory(pg.Id, obj, row.Block, model);
                continue;
            }
            _ = await shard.Repairs.AskAsync(pg, osd, new RepairMessage
            {
                Op = RepairOp.CopyHistory,
                Object = obj,
                Number = model.Value,
                Stamp = row.Stamp,
                Block = row.Block,
            });
        }
    }
}
