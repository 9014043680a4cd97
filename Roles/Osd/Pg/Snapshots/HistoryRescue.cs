using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Saves the snapshots of an object that all other replicas have lost, before a state transfer replaces the
/// last copy. docs/design/snapshots.md, "Backfill and repair".</summary>
internal sealed class HistoryRescue(PgShard shard, PgReplica pg, ObjectId obj)
{
    /// <summary>True if this replica could serve the snapshot when the transfer began, and no earlier attempt has
    /// removed the object's blocks.</summary>
    public bool Has(ulong snapshot) => pg.WasWhole && !pg.Group!.IsCorrupted
        && (HasApplied(snapshot) || Sabotage.Is(SabotageKind.MissedSnapshotRescued))
        && (shard.Objects.VersionOf(pg.Id, obj) > HistoryChange.VersionWithoutBlocks
            || Sabotage.Is(SabotageKind.RemovedObjectRescued));

    /// <summary>Lists the rows that come before those that the others still have.</summary>
    /// <param name="snapshot">The newest one that they have lost.</param>
    /// <param name="own">This replica's rows, normalised.</param>
    /// <param name="source">Their history, normalised.</param>
    public async ReactorTask<List<HistoryRow>> ListAsync(
        ulong snapshot, List<HistoryRow> own, HistoryPeers.Listing source)
    {
        Reached.Mark("osd: last history saved from a state transfer");
        shard.Log.Info($"pg {pg.Id} image {obj.Image.Value} object {obj.Index}: the other replicas have lost its "
            + $"snapshots up to the id {snapshot}, so this one tries to save its copy");
        ulong next = source.Rows.Count > 0 ? source.Rows[0].Stamp : ulong.MaxValue;
        // Changes under the stamp of a removed snapshot belong to the one before, and may be among the lost rows.
        bool isLive = shard.Map.Epoch.Value >= source.Head.Epoch && shard.Snapshots.IsLive(obj.Image, next);
        if ((isLive && HasApplied(next)) || Sabotage.Is(SabotageKind.MissedChangesNotKept))
        {
            return own.FindAll(row => row.Stamp < next);
        }
        // A block that looks unchanged needs a row, too. It may have changed twice, and a repair relies on the rows.
        List<HistoryRow> rows = own.FindAll(row => row.Stamp < snapshot);
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        AwaitedRead read = new(shard.Objects);
        for (int block = 0, at = rows.Count; block < pg.BlocksPerObject; block++)
        {
            // Own rows are reused, so that a retry after the leader's timeout need not read everything again.
            bool hasRow = at < own.Count && own[at].Stamp == snapshot && own[at].Block == block;
            if (hasRow && own[at++] is { IsDamaged: false } row)
            {
                rows.Add(row);
                continue;
            }
            Errno status = await read.RunAsync(pg.Id, obj, block, 1, buffer, snapshot: snapshot);
            HistoryRow hole = new(snapshot, HistoryRow.Hole, 0, (ushort)block);
            rows.Add(status != Errno.None ? hole.AsDamaged()
                : read.IsStored(0) ? hole with { Page = KeptBlockCopy.FromHere, Crc = read.Crcs[0] } : hole);
        }
        buffer.Release();
        return rows;
    }

    private bool HasApplied(ulong stamp) =>
        pg.Sessions.Find(obj.Image)?.HasApplied(stamp, pg.Group!.Applied.Value) is true;
}
