using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Gives each row of another replica's history a page here: the one that this replica has for the same
/// contents, or a fresh one with a copy.</summary>
/// <param name="rows">The other replica's rows, normalised.</param>
/// <param name="own">This replica's rows, normalised. Those of bad blocks are damaged rows.</param>
internal sealed class KeptBlockCopy(
    PgShard shard, PgReplica pg, ObjectId obj, HistoryPeers peers, List<HistoryRow> rows, List<HistoryRow> own)
{
    /// <summary>Number of questions under way.</summary>
    private const int AtOnce = 4;

    /// <summary>Maximum number of pauses for borrowed pages, or for the rebuild.</summary>
    private const int MostWaits = 700;

    private const long WaitNanos = 10 * Units.NanosPerMilli;

    // A row that still needs a page says where its contents come from.
    private const uint FromPeer = HistoryRow.Home;
    public const uint FromHere = HistoryRow.Beneath;

    private static readonly Comparer<HistoryRow> Order = Comparer<HistoryRow>.Create(
        static (a, b) => a.Stamp != b.Stamp ? a.Stamp.CompareTo(b.Stamp) : a.Block - b.Block);

    private int _next;
    private Errno _failure;

    public required HistoryInstall Install { get; init; }

    /// <summary>True if the copy does not wait for clients.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>Blocks whose kept contents here may be wrong although they have the right checksum.</summary>
    public BlockSet Outvoted { get; init; }

    /// <summary>The rows of <c>own</c> as they were listed. A bad block that no replica has keeps its page, since the
    /// device may give it back later.</summary>
    public required HistoryRow[] Listed { get; init; }

    /// <summary>None; BadMessage = no replica has a good copy of some block; NoData = none that has answered.</summary>
    public Errno Missing { get; private set; }

    /// <returns>None; NoSpace; anything else = not now.</returns>
    public async ReactorTask<Errno> RunAsync()
    {
        for (int i = 0, at = 0; i < rows.Count; i++)
        {
            while (at < own.Count && Order.Compare(own[at], rows[i]) < 0) { at++; }
            bool isHere = at < own.Count && Order.Compare(own[at], rows[i]) == 0 && own[at].HasData
                && (rows[i].IsDamaged || (rows[i].HasData && own[at].Crc == rows[i].Crc))
                && (rows[i].IsDamaged || !Outvoted.Has(rows[i].Block));
            if (isHere) { rows[i] = own[at].HasPage ? own[at] : own[at] with { Page = FromHere }; }
            else if (rows[i].IsDamaged) { rows[i] = rows[i] with { Page = FromPeer }; }
        }
        List<ReactorTask> tasks = [];
        while (tasks.Count < AtOnce) { tasks.Add(WorkAsync()); }
        foreach (ReactorTask task in tasks) { await task; }
        return _failure;
    }

    private async ReactorTask WorkAsync()
    {
        while (_failure == Errno.None && (_next = rows.FindIndex(_next, NeedsPage)) >= 0)
        {
            (int first, uint source) = (_next, rows[_next].Page);
            int count = HistoryList.RunAt(rows, first, RepairMessage.MaxBlocks, row => row.Page == source);
            _next += count;
            await shard.Recovery.PayAsync(count * Units.BlockBytes, IsUrgent);
            Errno status = source == FromHere ? await CopyOwnAsync(first, count) : Errno.BadMessage;
            if (status == Errno.BadMessage) { status = await FetchAsync(first, count); }
            if (_failure == Errno.None) { _failure = status; }
        }
        _next = rows.Count;
    }

    private static bool NeedsPage(HistoryRow row) => row.HasData && !row.HasPage;

    /// <summary>Copies the blocks of recent rows, whose pages the object may still own.</summary>
    /// <returns>BadMessage = they have to be fetched.</returns>
    private async ReactorTask<Errno> CopyOwnAsync(int first, int count)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(count);
        AwaitedRead read = new(shard.Objects);
        bool isGood =
            await read.RunAsync(pg.Id, obj, rows[first].Block, count, buffer,
                snapshot: rows[first].Stamp) == Errno.None;
        for (int i = 0; i < count; i++)
        {
            HistoryRow row = rows[first + i];
            // Without a row of its own, this replica may have a block of any age.
            isGood &= read.Crcs[i] == row.Crc && (row.Page == FromHere
                || BlockSum.Of(buffer.Span(i * Units.BlockBytes, Units.BlockBytes)) == row.Crc);
        }
        Errno status = isGood ? await WriteAsync(first, count, buffer) : Errno.BadMessage;
        buffer.Release();
        return status;
    }

    private async ReactorTask<Errno> FetchAsync(int first, int count)
    {
        if (!shard.TryGetPg(pg.Id, out PgReplica? now) || now != pg) { return Errno.Canceled; }
        (Errno status, RepairCall? call) = await peers.ReadAsync(rows[first].Stamp, rows[first].Block, count);
        if (call is not null)
        {
            for (int i = 0; i < count; i++)
            {
                rows[first + i] = rows[first + i] with { Crc = HistoryHead.ItemsOf<uint>(call.Items)[i] };
            }
            status = await WriteAsync(first, count, call.Payload!);
            call.Release();
            shard.Counters.RecoveredBytes += count * Units.BlockBytes;
            return status;
        }
        if (status == Errno.NotConnected) { return status; }
        if (count == 1) { return await SalvageAsync(first, status); }
        status = Errno.None;
        for (int i = 0; i < count && status == Errno.None; i++)
        {
            status = await FetchAsync(first + i, 1);
        }
        return status;
    }

    /// <summary>Looks for a block that no peer has in this replica's old version of the object, and then on other
    /// outdated replicas. One that has missed the write over it has no row for it, but may have the last good copy.
    /// </summary>
    private async ReactorTask<Errno> SalvageAsync(int index, Errno why)
    {
        int at = own.BinarySearch(rows[index], Order);
        if (at >= 0 && own[at].HasData && CrcPageFormat.IsUnknown(rows[index].Crc))
        {
            rows[index] = own[at] with { Page = FromHere };
        }
        bool mayBeHere = rows[index].Page == FromHere // its run may have failed for another block
            || (at < 0 && !Sabotage.Is(SabotageKind.LastKeptCopyReplaced));
        Errno status = mayBeHere ? await CopyOwnAsync(index, 1) : Errno.BadMessage;
        if (status != Errno.BadMessage) { return status; }
        if (await peers.ReadOutdatedAsync(rows[index]) is { } call)
        {
            rows[index] = rows[index] with { Crc = call.Crc };
            status = await WriteAsync(index, 1, call.Payload!);
            call.Release();
            return status;
        }
        if (peers.MustWait) { return Errno.NotConnected; }
        GoWithout(index, why);
        return Errno.None;
    }

    private void GoWithout(int index, Errno why)
    {
        Reached.Mark("osd: kept block without a good copy");
        int at = own.BinarySearch(rows[index], Order);
        rows[index] = at >= 0 && Listed[at].HasPage ? Listed[at] : rows[index].AsDamaged();
        if (Missing != Errno.NoData) { Missing = why; }
    }

    private async ReactorTask<Errno> WriteAsync(int first, int count, PooledBuffer blocks)
    {
        for (int waits = 0; waits < MostWaits; waits++)
        {
            Errno status = await Install.WriteAsync(rows, first, count, blocks);
            if (status != Errno.Again) { return status; }
            await shard.Reactor.Delay(WaitNanos);
        }
        return Errno.NoSpace;
    }
}
