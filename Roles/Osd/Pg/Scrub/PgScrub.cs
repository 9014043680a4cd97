using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Scrub;

// A scrub compares the replicas of a PG at one index of its log. The leader proposes a mark. Each replica that applies
// it notes the versions of the range's objects at that moment. It then collects the checksums of each object at a low
// rate. They count only if the object still has the noted version. An object that has changed since is left to the next
// mark. Every block is also read and checked. The leader collects the results of all replicas (ScrubDriver.cs).

/// <summary>One replica's part in the scrubs of its PG, and their progress. Both follow from the marks, so every
/// replica knows them, and a new leader continues where the last one stopped.</summary>
internal sealed class PgScrub(PgShard shard, PgReplica pg)
{
    /// <summary>Length of the stored form: flags, image, index, objects, wall clock of the last end.</summary>
    private const int StoredBytes = 32;

    private const int UnderWayFlag = 1, PositionFlag = 2, CheckingOldBlocksFlag = 4, CheckedOldBlocksFlag = 8;

    /// <summary>Maximum number of objects of one mark; the leader asks for fewer.</summary>
    private const int MaxObjects = 1000;

    /// <summary>Maximum number of objects of a mark whose contents are compared. More lines might not fit a
    /// frame.</summary>
    private const int MaxContentObjects = MaxObjects / 2;

    /// <summary>Number of blocks per read.</summary>
    private const int PieceBlocks = 32;

    private readonly List<ObjectVersion> _noted = [];
    private readonly List<ScrubLine> _lines = [];
    private readonly KvBatch _batch = new();
    private ulong _mark;
    private bool _isDone;

    /// <summary>The object after which the next range begins.</summary>
    public ObjectId? Position { get; private set; }

    /// <summary>Number of objects compared in the running pass.</summary>
    public ulong Objects { get; private set; }

    /// <summary>True if a pass has begun and not ended.</summary>
    public bool IsUnderWay { get; private set; }

    /// <summary>End of the last complete pass, by its leader's wall clock; 0 = never.</summary>
    public long FinishedMillis { get; private set; }

    /// <summary>True if all marks of the running pass had <see cref="ScrubMark.ChecksOldBlocks"/>.</summary>
    public bool IsCheckingOldBlocks { get; private set; }

    /// <summary>True if such a pass has ended.</summary>
    public bool HasCheckedOldBlocks { get; private set; }

    /// <summary>Called when a mark is applied.</summary>
    public void OnMark(ulong index, in PgOpHeader op)
    {
        ScrubMark mark = ScrubMark.Of(in op);
        (Position, Objects, IsUnderWay) = (mark.After, mark.Objects, !mark.IsEnd);
        if (mark.IsEnd) { (Position, Objects, FinishedMillis) = (null, 0, mark.WallMillis); }
        NoteOldBlocks(mark);
        Store();
        shard.Scrubs.OnMark(pg, mark);
        _noted.Clear();
        _lines.Clear();
        (_mark, _isDone) = (index, true);
        if (mark.IsEnd || pg.Group is null) { return; }
        if (mark.After is null && !mark.IsRepetition) { shard.Repairs.RetryHopeless(pg.Id); }
        Note(in mark);
        if (mark.CoversHoles) { new LostRangeScrub(shard, pg).Look(mark, _noted, _noted.Count < MaxObjects, _lines); }
        _isDone = false;
        FindAsync(index, !mark.IsRepetition, mark.CoversHoles, mark.ChecksOldBlocks).Start();
    }

    private void NoteOldBlocks(ScrubMark mark)
    {
        bool beginsPass = mark is { After: null, IsEnd: false, IsRepetition: false };
        bool isUnbroken = mark.ChecksOldBlocks && (beginsPass || IsCheckingOldBlocks);
        HasCheckedOldBlocks |= isUnbroken && mark.IsEnd;
        IsCheckingOldBlocks = isUnbroken && !mark.IsEnd;
    }

    /// <returns>None and the lines; Busy = not yet; NotFound = the mark is not known.</returns>
    public Errno TryGetResult(ulong mark, out byte[] lines)
    {
        lines = [];
        if (_mark != mark) { return _mark < mark && pg.Group!.Applied.Value < mark ? Errno.Busy : Errno.NotFound; }
        if (!_isDone) { return Errno.Busy; }
        lines = new byte[_lines.Count * ScrubLine.SizeBytes];
        WireWriter writer = new(lines);
        foreach (ScrubLine line in _lines) { line.Write(ref writer); }
        return Errno.None;
    }

    /// <summary>Reads the stored progress when the PG's replica is opened.</summary>
    public void Load(KvStore kv)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Scrub(pg.Id, key);
        if (!kv.TryGet(key, out ReadOnlySpan<byte> stored) || stored.Length != StoredBytes) { return; }
        IsUnderWay = (stored[0] & UnderWayFlag) != 0;
        IsCheckingOldBlocks = (stored[0] & CheckingOldBlocksFlag) != 0;
        HasCheckedOldBlocks = (stored[0] & CheckedOldBlocksFlag) != 0;
        ulong image = BinaryPrimitives.ReadUInt64LittleEndian(stored[8..]);
        Position = (stored[0] & PositionFlag) != 0
            ? new ObjectId(new ImageId(image), BinaryPrimitives.ReadUInt32LittleEndian(stored[4..])) : null;
        Objects = BinaryPrimitives.ReadUInt64LittleEndian(stored[16..]);
        FinishedMillis = BinaryPrimitives.ReadInt64LittleEndian(stored[24..]);
    }

    /// <summary>Stores the progress. Without it the pass would begin again after a restart. Nothing waits for the
    /// record, and a full log may refuse it.</summary>
    private void Store()
    {
        _batch.Clear();
        AddTo(_batch, pg.Id);
        _ = shard.Kv.Commit(_batch, null, out _);
    }

    /// <summary>Adds the progress to a batch, as that of this PG or of its child.</summary>
    public void AddTo(KvBatch batch, PgId id)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Scrub(id, key);
        Span<byte> value = stackalloc byte[StoredBytes];
        value.Clear();
        if (IsUnderWay) { value[0] |= UnderWayFlag; }
        if (Position is not null) { value[0] |= PositionFlag; }
        if (IsCheckingOldBlocks) { value[0] |= CheckingOldBlocksFlag; }
        if (HasCheckedOldBlocks) { value[0] |= CheckedOldBlocksFlag; }
        BinaryPrimitives.WriteUInt32LittleEndian(value[4..], Position?.Index ?? 0);
        BinaryPrimitives.WriteUInt64LittleEndian(value[8..], Position?.Image.Value ?? 0);
        BinaryPrimitives.WriteUInt64LittleEndian(value[16..], Objects);
        BinaryPrimitives.WriteInt64LittleEndian(value[24..], FinishedMillis);
        _ = batch.TryPut(key, value);
    }

    private void Note(in ScrubMark mark)
    {
        Span<ObjectVersion> page = stackalloc ObjectVersion[64];
        ObjectId? after = mark.After;
        int count;
        do
        {
            count = shard.Objects.List(pg.Id, after, page);
            for (int i = 0; i < count; i++)
            {
                after = page[i].Object;
                if (_noted.Count == MaxObjects || (mark.UpTo is { } last && ScrubMark.IsBehind(page[i].Object, last)))
                {
                    return;
                }
                _noted.Add(page[i]);
            }
        }
        while (count == page.Length);
    }

    private async ReactorTask FindAsync(ulong mark, bool reads, bool coversHoles, bool checksOldBlocks)
    {
        List<ObjectVersion> noted = [.. _noted];
        List<ScrubLine> lines = [];
        HistoryScrub histories = new(shard, pg);
        await shard.Scrubs.EnterAsync();
        foreach (ObjectVersion obj in noted)
        {
            if (!IsWanted(mark)) { break; }
            (ScrubLine own, ulong contents) = await LookAsync(mark, obj, reads, coversHoles);
            lines.Add(own);
            bool hasRoom = noted.Count <= MaxContentObjects;
            bool isAtMark = shard.Objects.VersionOf(pg.Id, obj.Object) == obj.Version;
            if (contents != 0 && coversHoles && hasRoom && (isAtMark || checksOldBlocks))
            {
                lines.Add(new ScrubLine(obj.Object, isAtMark ? obj.Version : 0, contents, ScrubLine.OfContents));
            }
            if (await histories.LookAsync(obj, reads ? () => IsWanted(mark) : null) is { } line) { lines.Add(line); }
            if (histories.KeptContents != 0 && checksOldBlocks && hasRoom)
            {
                lines.Add(new ScrubLine(obj.Object, 0, histories.KeptContents, ScrubLine.OfKeptContents));
            }
        }
        shard.Scrubs.Leave();
        if (!IsWanted(mark)) { return; }
        _lines.AddRange(lines);
        _isDone = true;
    }

    /// <summary>False if another mark has come, or if the replica has gone.</summary>
    private bool IsWanted(ulong mark) => _mark == mark && shard.TryGetPg(pg.Id, out PgReplica? now) && now == pg;

    /// <returns>The object's line, and its digest for <see cref="ContentScrub"/>; 0 = there is none.</returns>
    private async ReactorTask<(ScrubLine Line, ulong Contents)> LookAsync(ulong mark, ObjectVersion noted, bool reads,
        bool coversHoles)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(PieceBlocks);
        if (reads && !Sabotage.Is(SabotageKind.ScrubTrustsCache))
        {
            await shard.Repairs.Tables.CheckAsync(pg.Id, noted.Object, buffer);
        }
        (Errno status, ulong version) =
            await shard.Repairs.CopyChecksumsAsync(pg.Id, noted.Object, buffer, marksZeros: coversHoles);
        ulong digest = status is Errno.None
            ? ScrubLine.DigestOf(MemoryMarshal.Cast<byte, uint>(buffer.Span(0, pg.BlocksPerObject * sizeof(uint)))) : 0;
        if (version != noted.Version && !Sabotage.Is(SabotageKind.ScrubAtDifferentIndexes)) { version = 0; }
        uint bad = status is Errno.None ? 0U : 1U;
        ulong contents = 0;
        if (reads && bad == 0) { (bad, _, contents) = await ReadAsync(noted.Object, buffer, () => IsWanted(mark)); }
        buffer.Release();
        if (Sabotage.Is(SabotageKind.ScrubTrustsPlainCrcs)) { contents = 0; }
        return (new ScrubLine(noted.Object, version, digest, bad), contents);
    }

    /// <summary>Reads every block of an object that holds data, at the allowed rate. Damaged
    /// blocks are noted for repair.</summary>
    /// <returns>False if the checksum or the place of a block is unknown.</returns>
    public async ReactorTask<bool> ReadAsync(ObjectId obj)
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(PieceBlocks);
        (_, bool hasTables, _) =
            await ReadAsync(obj, buffer, () => shard.TryGetPg(pg.Id, out PgReplica? now) && now == pg);
        buffer.Release();
        return hasTables;
    }

    /// <param name="isWanted">Checked repeatedly; false ends the read.</param>
    /// <returns>Number of blocks that were damaged, whether the tables were readable, and the digest of
    /// <see cref="ContentScrub.Fold"/> over the other blocks.</returns>
    private async ReactorTask<(uint Bad, bool HasTables, ulong Contents)> ReadAsync(
        ObjectId obj, PooledBuffer buffer, Func<bool> isWanted)
    {
        ulong[] map = new ulong[(pg.BlocksPerObject + 63) / 64];
        _ = shard.Objects.GetBlockMap(pg.Id, obj, map, withLost: false);
        AwaitedRead read = new(shard.Objects);
        uint zeroCrc = shard.Objects.ZeroBlockCrc;
        (uint bad, bool hasTables, ulong contents) = (0, true, 0);
        for (int at = 0; at < pg.BlocksPerObject && isWanted();)
        {
            if ((map[at / 64] >> (at % 64) & 1) == 0)
            {
                at++;
                continue;
            }
            int count = 1;
            while (count < PieceBlocks && at + count < pg.BlocksPerObject
                && (map[(at + count) / 64] >> ((at + count) % 64) & 1) != 0)
            {
                count++;
            }
            Errno status = await read.RunAsync(pg.Id, obj, at, count, buffer);
            if (status is Errno.None) { contents = ContentScrub.Fold(contents, read, at, buffer, zeroCrc); }
            for (int i = 0; status is not Errno.None && i < count; i++)
            {
                if (await read.RunAsync(pg.Id, obj, at + i, 1, buffer) is Errno.None)
                {
                    contents = ContentScrub.Fold(contents, read, at + i, buffer, zeroCrc);
                    continue;
                }
                shard.Repairs.OnReadFailed(read);
                hasTables &= read.KnowsCrcs && read.KnowsPlaces;
                bad++;
            }
            shard.Counters.ScrubbedBytes += (long)count * Units.BlockBytes;
            at += count;
            await shard.Scrubs.PaceAsync(count * Units.BlockBytes);
        }
        return (bad, hasTables, contents);
    }
}
