using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Corrects a checksum page from another replica. It describes the newest contents, but recent rows here take
/// the checksums of older contents from the page. Those are in the other replicas' histories.</summary>
internal sealed class KeptChecksums(PgShard shard, PgReplica pg, ObjectId obj)
{
    /// <summary>Time after which no further replica is asked. A move home may be waiting.</summary>
    private const long AskNanos = Units.NanosPerSecond;

    private readonly ObjectKey _key = new(pg.Id, obj);

    /// <summary>Changes with each move home, after which other rows may need the page.</summary>
    private (TablePage, ulong) Home => (shard.Objects.History.CrcsOf(_key), shard.Objects.HomeVersionOf(pg.Id, obj));

    /// <summary>Makes the entries that rows need unknown, for a replica whose own page is sound and fills them in.
    /// </summary>
    public void Clear(uint[] page, int except)
    {
        foreach (int block in ListWanted().Keys.Where(block => block != except))
        {
            page[block] = CrcPageFormat.Unconfirmed;
        }
    }

    /// <summary>Sets the entries that rows need. Those that no replica lists become unknown.</summary>
    /// <param name="first">The replica that has sent the page.</param>
    /// <param name="isPatient">True if its list is worth another attempt. Otherwise the page stays as it is without
    /// that list: the rows then fail their checks, and are repaired.</param>
    /// <returns>False = not now.</returns>
    public async ReactorTask<bool> TryCorrectAsync(uint[] page, OsdId first, bool isPatient)
    {
        Dictionary<int, ulong> wanted = ListWanted();
        if (wanted.Count == 0 || Sabotage.Is(SabotageKind.RowWithNewerChecksum)) { return true; }
        ((TablePage, ulong) before, ulong epoch) = (Home, shard.Map.Epoch.Value);
        long until = shard.Reactor.NowNanos + AskNanos;
        HistoryPeers peers = new(shard, pg, obj);
        foreach (OsdId osd in peers.StartingWith(first))
        {
            if (wanted.Count == 0 || shard.Reactor.NowNanos >= until) { break; }
            if (osd != first && !(shard.Map.TryGetOsd(osd, out OsdInfo? info) && info.Up)) { continue; }
            HistoryPeers.Listing? listing = await peers.ListAsync(osd, wanted.Values.Min());
            // A trim by a newer map may have given the rows lower stamps.
            if (listing?.Head.Epoch <= epoch) { Take(listing, wanted, page); }
            else if (osd == first) { return !isPatient; }
        }
        foreach (int block in wanted.Keys) { page[block] = CrcPageFormat.Unconfirmed; }
        return Home == before;
    }

    private static void Take(HistoryPeers.Listing listing, Dictionary<int, ulong> wanted, uint[] page)
    {
        BlockSet seen = default;
        foreach (HistoryRow row in listing.Rows)
        {
            if (!wanted.TryGetValue(row.Block, out ulong snapshot) || row.Stamp < snapshot || seen.Has(row.Block))
            {
                continue;
            }
            seen.Add(row.Block);
            // After a hole or a lost block, the row here is a second one, which does not count.
            bool hasContents = row.HasData || row.IsDamaged;
            if (snapshot <= listing.Head.LostUpTo || (hasContents && !row.KnowsCrc)) { continue; }
            Reached.Mark("osd: checksum of a kept block taken from another replica");
            if (hasContents) { page[row.Block] = row.Crc; }
            _ = wanted.Remove(row.Block);
        }
    }

    /// <returns>For each block whose entry a row needs, the newest snapshot that reads the row.</returns>
    private unsafe Dictionary<int, ulong> ListWanted()
    {
        Dictionary<int, ulong> wanted = [];
        Onode* onode = shard.Objects.History.Find(_key);
        if (onode is null) { return wanted; }
        LiveSnapshots live = shard.Snapshots.Find(obj.Image) ?? LiveSnapshots.Unknown;
        foreach (HistoryRow row in onode->History->Recent)
        {
            ulong snapshot = live.OwnerOf(row.Stamp);
            bool needsEntry = row.Page == HistoryRow.Beneath
                || (row.Page == HistoryRow.Home && onode->FindPatch(row.Block) is null);
            if (needsEntry && snapshot > onode->History->LostUpTo) { _ = wanted.TryAdd(row.Block, snapshot); }
        }
        return wanted;
    }
}
