using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Makes the answers to another replica's questions about the history of one object.</summary>
internal sealed class HistoryAnswers(PgShard shard, PgReplica pg, RepairMessage question)
{
    /// <summary>Maximum number of rows in one answer.</summary>
    private const int MostRows = 2 * CrcPageFormat.MaxBlocks;

    private ObjectHistory History => shard.Objects.History.Of(new ObjectKey(pg.Id, question.Object));

    /// <summary>Lists rows from the question's stamp on. An unreadable history counts as lost.</summary>
    public async ReactorTask<(Errno Status, byte[] Items)> ListAsync()
    {
        (HistoryHead head, ulong newest) = (Head(), History.Newest);
        HistoryList list = new(shard.Objects, pg.Id, question.Object);
        Errno status = await list.ReadAsync(question.Stamp, MostRows);
        if (status == Errno.BadMessage)
        {
            shard.Repairs.AddHistory(pg.Id, question.Object);
            return (Errno.None, (head with { LostUpTo = newest }).With<HistoryRow>([]));
        }
        if (status != Errno.None) { return (Errno.Again, []); }
        Span<HistoryRow> rows = CollectionsMarshal.AsSpan(list.Rows);
        foreach (ref HistoryRow row in rows)
        {
            if (row.HasData) { row = row with { Page = HistoryRow.Home }; }
        }
        return (Errno.None, (head with { Next = list.Next }).With<HistoryRow>(rows));
    }

    /// <summary>Reads blocks as a snapshot has them.</summary>
    public async ReactorTask<(Errno Status, byte[] Items)> ReadAsync(PooledBuffer buffer)
    {
        AwaitedRead read = new(shard.Objects);
        Errno status = await read.RunAsync(
            pg.Id, question.Object, question.Block, (int)question.Number, buffer, snapshot: question.Stamp);
        if (status is Errno.BadMessage or Errno.Io && read.Blocks == 1)
        {
            status = shard.Repairs.OnPeerReadFailed(read, status);
        }
        if (status != Errno.None) { return (status, []); }
        bool isWhole = shard.TryGetPg(pg.Id, out PgReplica? now) && now == pg && !pg.Group!.IsRecovering;
        return isWhole ? (Errno.None, Head().With(read.Crcs)) : (Errno.Again, []);
    }

    private HistoryHead Head()
    {
        ImageId image = question.Object.Image;
        bool isLive = shard.Snapshots.IsLive(image, question.Stamp) && pg.Sessions.Find(image) is not null;
        return new HistoryHead(History.Edition, shard.Objects.History.Catalog.Epoch, pg.Group!.Applied.Value,
            pg.Group.IsLeader ? pg.Group.Term.Value : 0, History.LostUpTo, Next: 0,
            (pg.IsServing ? HistoryHead.Serving : 0) | (isLive ? HistoryHead.Live : 0));
    }
}
