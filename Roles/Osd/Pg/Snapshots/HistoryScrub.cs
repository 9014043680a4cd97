using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>The histories' part in a scrub. Each object of an image with snapshots gets a second line. Its version
/// stands for the list of live snapshots, and its digest covers the rows that these need. So it does not matter how far
/// a replica has trimmed.</summary>
internal sealed class HistoryScrub(PgShard shard, PgReplica pg)
{
    /// <summary>Digest of a history without rows.</summary>
    private const ulong Empty = 1;

    /// <summary>The digests of the objects that differed at the mark before; null = the difference is dealt with.
    /// </summary>
    private readonly Dictionary<ObjectId, ulong[]?> _suspects = [];

    /// <summary>Digest of the kept blocks with plain CRCs that the last <see cref="LookAsync"/> has read; 0 = none. See
    /// <see cref="KeptContentScrub"/>.</summary>
    public ulong KeptContents { get; private set; }

    /// <summary>Makes this replica's line for an object. Damage is noted for repair.</summary>
    /// <param name="goesOn">Null = kept blocks are not read. Otherwise false ends the reading.</param>
    /// <returns>Null if the image has no snapshots.</returns>
    public async ReactorTask<ScrubLine?> LookAsync(ObjectVersion noted, Func<bool>? goesOn)
    {
        KeptContents = 0;
        HistoryList list = new(shard.Objects, pg.Id, noted.Object);
        ScrubLine unknown = new(noted.Object, 0, 0, ScrubLine.OfHistory);
        if (shard.Snapshots.Find(noted.Object.Image) is not { } live)
        {
            return pg.Sessions.Find(noted.Object.Image)?.Stamp > 0 ? unknown : null;
        }
        bool isAtMark = shard.Objects.VersionOf(pg.Id, noted.Object) == noted.Version;
        Errno status = await list.ReadAsync();
        bool isLost = status == Errno.BadMessage || live.OwnerOf(list.LostUpTo) != 0;
        if (status == Errno.BadMessage) { shard.Repairs.AddHistory(pg.Id, noted.Object); }
        else if (isLost) { shard.Repairs.AddLostHistory(pg.Id, noted.Object); }
        if (status != Errno.None) { return unknown; }
        HistoryList.Normalise(list.Rows, live, list.LostUpTo);
        if (goesOn is not null && list.Rows.Count > 0) { await ReadAsync(list, goesOn); }
        if (list.HasReadFailed) { shard.Repairs.AddHistory(pg.Id, noted.Object); }
        ulong digest = Empty;
        foreach (HistoryRow row in list.Rows)
        {
            digest = Mix.Fold(Mix.Fold(digest, row.Stamp),
                ((ulong)row.Block << 32) | (row.HasData ? row.Crc : row.Page));
            isLost |= row.IsDamaged;
            if (row.IsDamaged) { shard.Repairs.AddLostHistory(pg.Id, noted.Object, row.Block); }
        }
        return isAtMark && !isLost ? unknown with { Version = live.Digest(), Digest = digest } : unknown;
    }

    /// <summary>Leader: takes the lines of histories out of the results of a mark, and compares them. Replicas that
    /// differ from the majority at two marks in a row are told to copy its history.</summary>
    /// <param name="undecided">Gets the objects whose replicas differ without a majority.</param>
    /// <returns>True if another mark has to confirm a difference.</returns>
    public async ReactorTask<bool> CompareAsync(
        SortedDictionary<uint, List<ScrubLine>> results, List<DamagedBlock> undecided, Log log)
    {
        List<uint> osds = [.. results.Keys];
        bool again = false;
        foreach ((DamagedBlock key, ScrubLine?[] lines) in TakeLines(results))
        {
            ulong[] digests = Array.ConvertAll(lines, static line => line?.Digest ?? Empty);
            if (!digests.AsSpan().ContainsAnyExcept(digests[0]) || !AreComparable(lines)) { continue; }
            if (_suspects.TryGetValue(key.Object, out ulong[]? before) && before is null) { continue; }
            bool isConfirmed = digests.AsSpan().SequenceEqual(before);
            _suspects[key.Object] = isConfirmed ? null : digests;
            again |= !isConfirmed;
            if (!isConfirmed || await MayBeTrimmedAsync(key.Object, osds, lines)) { continue; }
            Reached.Mark("osd: scrub found histories that differ");
            shard.Counters.ScrubDifferences++;
            int model = Array.FindIndex(digests, digest => digests.AsSpan().Count(digest) * 2 > digests.Length);
            string doubt = model < 0 ? ", and no majority has the same" : "";
            log.Error($"{key}: the replicas differ{doubt}: {TextOf(osds, digests)}");
            if (model < 0) { undecided.Add(key); }
            for (int i = 0; model >= 0 && i < digests.Length; i++)
            {
                if (digests[i] != digests[model]) { await AlignAsync(new OsdId(osds[i]), key.Object, osds[model]); }
            }
        }
        return again;
    }

    private static string TextOf(List<uint> osds, ulong[] digests) =>
        string.Join(", ", osds.ConvertAll(osd => $"osd.{osd} has {digests[osds.IndexOf(osd)]:x16}"));

    /// <summary>True if most replicas have the object, and all of these know the same snapshots. A replica forgets an
    /// object without data when it has trimmed the last row.</summary>
    private static bool AreComparable(ScrubLine?[] lines)
    {
        ScrubLine?[] present = Array.FindAll(lines, static line => line is not null);
        ulong version = present[0]!.Value.Version;
        return present.Length * 2 > lines.Length && version != 0
            && Array.TrueForAll(present, line => line!.Value.Version == version);
    }

    /// <summary>True if a replica without the object may have a newer list of snapshots than the others. It has no line
    /// that would say so.</summary>
    private async ReactorTask<bool> MayBeTrimmedAsync(ObjectId obj, List<uint> osds, ScrubLine?[] lines)
    {
        if (Array.TrueForAll(lines, static line => line is not null)) { return false; }
        for (int i = 0; i < lines.Length; i++)
        {
            if (lines[i] is not null || osds[i] == shard.Identity.Id.Value) { continue; }
            if (!pg.IsServing) { return true; }
            HistoryPeers.Listing? listing = await new HistoryPeers(shard, pg, obj).ListAsync(new OsdId(osds[i]));
            if (listing is null || listing.Head.Epoch > shard.Map.Epoch.Value) { return true; }
        }
        return shard.Snapshots.Find(obj.Image)?.Digest() != Array.Find(lines, static line => line is not null)?.Version;
    }

    private SortedDictionary<DamagedBlock, ScrubLine?[]> TakeLines(SortedDictionary<uint, List<ScrubLine>> results)
    {
        SortedDictionary<DamagedBlock, ScrubLine?[]> objects = [];
        int replica = 0;
        foreach (List<ScrubLine> lines in results.Values)
        {
            foreach (ScrubLine line in lines.FindAll(static line => line.IsOfHistory))
            {
                DamagedBlock key = new(pg.Id, line.Object, DamagedBlock.History);
                _ = objects.TryAdd(key, new ScrubLine?[results.Count]);
                objects[key][replica] = line;
            }
            _ = lines.RemoveAll(static line => line.IsOfHistory);
            replica++;
        }
        return objects;
    }

    /// <summary>Tells a replica to copy a history. If the word is lost, the next scrub finds the difference again.
    /// </summary>
    private async ReactorTask AlignAsync(OsdId osd, ObjectId obj, uint model)
    {
        if (osd == shard.Identity.Id)
        {
            shard.Repairs.AddHistory(pg.Id, obj, model: new OsdId(model));
            return;
        }
        _ = await shard.Repairs.AskAsync(
            pg, osd, new RepairMessage { Op = RepairOp.CopyHistory, Object = obj, Number = model });
    }

    private async ReactorTask ReadAsync(HistoryList list, Func<bool> goesOn)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(RepairMessage.MaxBlocks);
        _ = await list.VerifyAsync(list.Rows, buffer, _ => goesOn(), bytes =>
        {
            shard.Counters.ScrubbedBytes += bytes;
            return shard.Scrubs.PaceAsync(bytes);
        }, Note);
        buffer.Release();

        void Note(HistoryRow first, ObjectRead read)
        {
            if (Sabotage.Is(SabotageKind.ScrubTrustsKeptCrcs)) { return; }
            KeptContents = ContentScrub.Fold(KeptContents, read, first.Block, buffer, shard.Objects.ZeroBlockCrc);
        }
    }
}
