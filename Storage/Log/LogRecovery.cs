using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

/// <summary>Replays a log. Follows the chain from the oldest segment to its end. The end is where the next batch of
/// the chain is missing or incomplete. That is the torn tail of a power cut, unless there is proof that the batch had
/// been durable: a later batch or the superblock says so, or the device reports a read error. Then it is damage,
/// which is reported, and the replay continues with the next batch that belongs to the log. A tail may have been
/// durable without any proof, so its traces are reported, too (<see cref="CutTail"/>).
/// <para>Nothing is written before the end is found. Then everything that was read is made durable: if only the process
/// died, it may still be in a volatile cache. The superblock starts a new generation that begins at that end. Older
/// batches from there on are a stale tail, and are never taken for the log again.</para></summary>
internal sealed class LogRecovery : IDisposable
{
    private readonly DiskLog _log;
    private readonly ShardLayout _layout;
    private readonly ShardSuperblock _superblock;
    private readonly IReplaySink _sink;
    private readonly SegmentLoader _loader;
    private readonly ReplayGroups _groups;
    private readonly TailCheck _tail;
    private readonly int _segmentBytes;
    private readonly List<(ulong First, ulong Last, long DeviceOffset)> _gaps = [];
    private readonly SettledGaps _settled;
    private readonly List<(ulong First, ulong Last)> _news = [];

    /// <summary>For each generation, the first batch that <see cref="FindLaterAsync"/> has passed over.</summary>
    private readonly Dictionary<ulong, Later> _unproven = [];

    private ulong _segment;
    private int _offset;
    private ulong _expected;
    private uint _chain;
    private ulong _generation;
    private bool _lost;

    /// <summary>Newest batch that the superblock or a batch of the chain calls durable.</summary>
    private ulong _proven;

    /// <summary>True if the current batch has a hashed payload that cannot be read.</summary>
    private bool _isTailUnreadable;

    /// <summary>What the last search has seen from the current place on; null = the replay has moved since.</summary>
    private CutTail? _cut;

    /// <summary>A later batch that belongs to the log.</summary>
    private readonly record struct Later(bool Found, ulong Segment, int Offset, BatchHeader Header);

    public LogRecovery(DiskLog log, IReplaySink sink)
    {
        _log = log;
        _layout = log.Layout;
        _superblock = _layout.Superblock;
        _sink = sink;
        _loader = new SegmentLoader(_layout.Part, in _superblock);
        _settled = new SettledGaps(_layout, _loader);
        _groups = new ReplayGroups(log, sink);
        _tail = new TailCheck(_layout, log.Hash);
        _proven = _superblock.DurableBatch;
        _segmentBytes = _superblock.SegmentBytes;
        _segment = _superblock.StartSegment;
        _expected = _superblock.StartBatch;
        _chain = _superblock.StartChain;
    }

    private ulong EndSegment => _superblock.StartSegment + (ulong)_superblock.SegmentCount;

    /// <param name="readOnly">True = write nothing; for tools.</param>
    public async ReactorTask<Errno> RunAsync(bool readOnly)
    {
        _log.NoteSegment(_segment, _expected, _chain);
        while (await StepAsync()) { }
        await _loader.DrainAsync();
        JudgeGaps();
        if (_log.IsDamaged) { _log.LastLostBatch = ulong.MaxValue; }
        _groups.Finish(_lost || (_superblock.Flags & SuperblockFlags.LogDamaged) != 0);
        if (!_lost && (_superblock.Flags & SuperblockFlags.LogDamaged) != 0)
        {
            // Damage found by an earlier opening, and not acknowledged since.
            _sink.OnCorruption(new LogCorruption(LogCorruptionKind.LostBatches, null, 0, 0, 0, _superblock.LogOffset));
        }
        SuperblockFlags cut = ReportCutTail();
        if (readOnly)
        {
            _log.OnRecovered(_superblock.StartSegment, _segment, _offset, _expected, _chain, _superblock.Generation);
            return Errno.None;
        }
        await _loader.WriteRestoredAsync();
        Errno status = await _layout.Part.FlushAsync();
        if (status is not Errno.None) { return status; }
        (ulong first, bool lost) = (_expected, _lost);
        status = await _layout.UpdateAsync(old => old with
        {
            Generation = old.Generation + 1,
            GenerationFirstBatch = first,
            DurableBatch = first - 1,
            SealBatch = 0, // the next batch may have its number, and records
            Flags = (old.Flags & ~SuperblockFlags.CleanEnd) | cut
                | (lost ? SuperblockFlags.LogDamaged : SuperblockFlags.None),
        });
        // Writes both pairs: if the newer one is lost, the older one must not lead back to before this opening.
        if (status is Errno.None) { status = await _layout.UpdateAsync(static old => old); }
        if (status is Errno.None)
        {
            _log.OnRecovered(_superblock.StartSegment, _segment, _offset, _expected,
                _chain, _layout.Superblock.Generation);
            _log.NoteGaps(_news);
        }
        return status;
    }

    public void Dispose()
    {
        _loader.Dispose();
        _tail.Dispose();
    }

    /// <returns>The mark that has to be durable before the tail becomes stale.</returns>
    private SuperblockFlags ReportCutTail()
    {
        // The tail that an earlier opening has cut off is overwritten by now.
        _log.IsCutTailKnown = !_log.HasCutTail || Sabotage.Is(SabotageKind.InterruptedCutForgotten);
        if (_cut is null || _cut.IsEmpty) { return SuperblockFlags.None; }
        _log.IsCutTailKnown &= _cut.ShowTo(_sink);
        _log.LastCutBatch = _cut.LastBatch;
        return SuperblockFlags.TailCut;
    }

    /// <summary>Takes the next batch, or finds the way around damage.</summary>
    /// <returns>False at the end of the log.</returns>
    private async ReactorTask<bool> StepAsync()
    {
        SegmentImage image = await _loader.LoadAsync(_segment);
        for (ulong next = _segment + 1; next <= _segment + SegmentLoader.Ahead && next < EndSegment; next++)
        {
            _loader.ReadAhead(next);
        }
        if (TryReadNext(image, _offset, out BatchHeader header))
        {
            bool whole = PayloadsMatch(image, in header);
            if (!whole && Sabotage.Is(SabotageKind.RecoveryStopsAtFirstBadRecord)) { return false; }
            if (!await HasArrivedAsync(image, header, whole))
            {
                Reached.Mark("log: torn tail cut off");
                return false;
            }
            image = await _loader.LoadAsync(_segment); // the search for proof may have evicted it
            Deliver(image, in header, whole);
            return true;
        }
        if (_segment + 1 < EndSegment)
        {
            SegmentImage next = await _loader.LoadAsync(_segment + 1);
            if (TryReadNext(next, 0, out _))
            {
                _segment++;
                _offset = 0;
                _log.NoteSegment(_segment, _expected, _chain);
                return true;
            }
        }
        return await TrySkipDamageAsync();
    }

    /// <summary>True if the batch at the current place has reached the device with all its payloads, now or once.
    /// Otherwise it is the torn tail.</summary>
    /// <param name="whole">True if the payloads inside the batch match their checksums.</param>
    private async ReactorTask<bool> HasArrivedAsync(SegmentImage image, BatchHeader header, bool whole)
    {
        _isTailUnreadable = false;
        if (!whole) { return await IsProvenAsync(image, header.TotalBytes); }
        if (header.PayloadHash == PayloadHash.None || Sabotage.Is(SabotageKind.TailUnchecked)) { return true; }
        if (_proven < _expected) { await LookForProofsAsync(header); }
        if (_proven >= _expected) { return true; }
        image = await _loader.LoadAsync(_segment);
        Errno status = await _tail.RunAsync(image, _offset, header);
        if (status is Errno.None || await IsProvenAsync(image, header.TotalBytes)) { return true; }
        _isTailUnreadable = status is Errno.Io;
        return _isTailUnreadable;
    }

    /// <summary>Follows the chain from the current batch through this segment and the next, and notes what those
    /// batches call durable. Pages of a proven batch are not read, and may have other contents by now.</summary>
    private async ReactorTask LookForProofsAsync(BatchHeader header)
    {
        int offset = _offset + header.TotalBytes;
        for (ulong segment = _segment; segment <= _segment + 1 && segment < EndSegment; segment++, offset = 0)
        {
            SegmentImage image = await _loader.LoadAsync(segment);
            for (; Follows(image, offset, in header, out BatchHeader next); offset += header.TotalBytes)
            {
                header = next;
                _proven = Math.Max(_proven, header.DurableThrough);
            }
        }
    }

    /// <summary>Reads the next batch of the chain, if this is it.</summary>
    private bool TryReadNext(SegmentImage image, int offset, out BatchHeader header) =>
        image.TryReadBatch(offset, _layout.Label.Device, _layout.Shard, out header)
        && header.Sequence == _expected && header.Chain == _chain && IsOfGeneration(in header);

    private bool IsOfGeneration(in BatchHeader header) =>
        header.Generation >= _generation && header.Generation <= _superblock.Generation
        && (header.Sequence < _superblock.GenerationFirstBatch || header.Generation == _superblock.Generation);

    /// <summary>True if the batch at the current place was durable once. Checked if its payload does not
    /// match.</summary>
    private async ReactorTask<bool> IsProvenAsync(SegmentImage image, int bytes)
    {
        if (Sabotage.Is(SabotageKind.RecoveryStopsAtFirstBadRecord)) { return false; }
        if (_superblock.DurableBatch >= _expected || image.IsUnreadable(_offset, bytes)) { return true; }
        Later later = await FindLaterAsync();
        return later.Found;
    }

    private async ReactorTask<bool> TrySkipDamageAsync()
    {
        if (Sabotage.Is(SabotageKind.RecoveryStopsAtFirstBadRecord)) { return false; }
        SegmentImage image = await _loader.LoadAsync(_segment);
        bool unreadable = image.IsUnreadable(_offset, Units.BlockBytes);
        long at = _superblock.LogOffset + image.RegionOffset + _offset;
        // After a clean shutdown nothing follows the batch that the superblock names.
        bool isWhole = (_superblock.Flags & SuperblockFlags.CleanEnd) != 0 && _superblock.DurableBatch < _expected;
        if (isWhole) { return false; }
        Later later = await FindLaterAsync();
        if (later.Found && !Sabotage.Is(SabotageKind.EchoesUnread) && await TryRestoreAsync(later)) { return true; }
        // Further damage may have cut a batch off from its proof. Only the end of a generation can be stale, so a later
        // batch of the same generation vouches for it.
        if (later.Found && _unproven.TryGetValue(later.Header.Generation, out Later between)
            && between.Header.Sequence < later.Header.Sequence && !Sabotage.Is(SabotageKind.BatchesBetweenGapsSkipped)
            && await _settled.TryTakeAsync(between.Header.Sequence, _segment, EndSegment))
        {
            later = between;
        }
        if (later.Found)
        {
            NoteGap(later.Header.Sequence - 1, at);
            for (ulong segment = _segment + 1; segment <= later.Segment; segment++)
            {
                _log.NoteSegment(segment, _expected, _chain);
            }
            (_segment, _offset, _expected, _chain) = (later.Segment, later.Offset, later.Header.Sequence,
                later.Header.Chain);
            if (_offset == 0) { _log.NoteSegment(_segment, _expected, _chain); }
            return true;
        }
        bool isOnlySeal = _superblock.SealBatch == _expected && _superblock.DurableBatch == _expected;
        if (isOnlySeal) { return false; }
        if (_superblock.DurableBatch >= _expected) { ReportLost(_expected, _superblock.DurableBatch, at); }
        else if (unreadable) { ReportLost(_expected, _expected, at); }
        return false;
    }

    /// <summary>Restores the next batch of the chain, which is damaged, from later ones that repeat it.</summary>
    /// <returns>True if the batch was restored.</returns>
    private async ReactorTask<bool> TryRestoreAsync(Later later)
    {
        (ulong segment, int offset, BatchHeader header) = (later.Segment, later.Offset, later.Header);
        await RecallEchoesAsync();
        while (header.Sequence <= _expected + LogEchoes.Depth)
        {
            SegmentImage image = await _loader.LoadAsync(segment);
            if (TryRebuild(image.Rest(offset, in header), out BatchHeader restored, out byte[]? blocks))
            {
                SegmentImage target = await _loader.LoadAsync(restored.Segment);
                _loader.Restore(target, (int)(restored.OwnOffset - target.RegionOffset), blocks);
                Reached.Mark("log: damaged batch restored from a later one");
                return true;
            }
            offset += header.TotalBytes;
            if (!Follows(image, offset, in header, out BatchHeader next))
            {
                if (++segment >= EndSegment) { return false; }
                offset = 0;
                if (!Follows(await _loader.LoadAsync(segment), offset, in header, out next)) { return false; }
            }
            header = next;
        }
        return false;
    }

    /// <summary>Reads the batches before the start of the log that its first batches repeat. Their segment is the last
    /// one to be overwritten, so they are nearly always intact. If one is missing, a rebuilt batch fails its
    /// checksum.</summary>
    private async ReactorTask RecallEchoesAsync()
    {
        if (_expected >= _superblock.StartBatch + LogEchoes.Depth || _superblock.StartSegment == 0) { return; }
        SegmentImage image = await _loader.LoadAsync(_superblock.StartSegment - 1);
        for (int offset = 0; offset < _segmentBytes;)
        {
            bool isBatch = image.TryReadBatch(offset, _layout.Label.Device, _layout.Shard, out BatchHeader header);
            bool isRepeated = isBatch && header.Sequence < _superblock.StartBatch
                && header.Sequence + LogEchoes.Depth >= _expected;
            if (isRepeated)
            {
                _log.Echoes.Keep(header.Sequence, image.Span(offset, BatchHeader.SizeBytes + header.RecordBytes));
            }
            // After a damaged batch the next one may begin at any block.
            offset += isBatch ? header.TotalBytes : Units.BlockBytes;
        }
    }

    private bool TryRebuild(ReadOnlySpan<byte> rest, out BatchHeader header, [NotNullWhen(true)] out byte[]? blocks)
    {
        blocks = null;
        if (!LogEchoes.TryFind(rest, _expected, out header, out ReadOnlySpan<byte> content)) { return false; }
        long here = (long)(_segment % (ulong)_superblock.SegmentCount) * _segmentBytes;
        bool isNext = header.Segment == _segment ? header.OwnOffset == here + _offset
            : header.Segment == _segment + 1
                && header.OwnOffset == (long)(header.Segment % (ulong)_superblock.SegmentCount) * _segmentBytes;
        if (!isNext || header.Chain != _chain || !IsOfGeneration(in header)) { return false; }
        blocks = new byte[header.HeaderBlocks * Units.BlockBytes];
        content.CopyTo(blocks);
        _log.Echoes.Fill(blocks.AsSpan(content.Length), _expected);
        if (header.RecordsMatch(blocks)) { return true; }
        blocks.AsSpan(content.Length).Clear(); // from a version that repeated nothing
        return header.RecordsMatch(blocks);
    }

    /// <summary>Notes lost batches after which the log continues. The next replay will meet the same gap.</summary>
    private void NoteGap(ulong last, long deviceOffset) => _gaps.Add((_expected, last, deviceOffset));

    /// <summary>Reports the gaps that no later record acknowledges. Such a record may itself lie in a later gap. Both
    /// gaps are then reported.</summary>
    private void JudgeGaps()
    {
        foreach ((ulong first, ulong last, long deviceOffset) in _gaps)
        {
            if (_settled.Has(first, last))
            {
                Reached.Mark("log: a known gap met again");
                continue;
            }
            _news.Add((first, last));
            ReportLost(first, last, deviceOffset);
        }
    }

    private void ReportLost(ulong first, ulong last, long deviceOffset)
    {
        Reached.Mark("log: lost batches reported");
        _lost = true;
        _log.LastLostBatch = Math.Max(_log.LastLostBatch, last);
        _sink.OnCorruption(new LogCorruption(LogCorruptionKind.LostBatches, null, first, last, 0, deviceOffset));
    }

    /// <summary>Finds the first later batch whose chain leads to a batch that says that the
    /// expected one was durable. A batch without such a chain may belong to a stale tail, which cannot know of a batch
    /// of this generation.</summary>
    private async ReactorTask<Later> FindLaterAsync()
    {
        _unproven.Clear();
        _cut = new CutTail(_layout, _expected, _chain);
        Func<BatchHeader, bool> isOfGeneration = batch => IsOfGeneration(in batch);
        // Writes that were in flight together with a durable batch may not know of it. The next one does.
        long reach = (2L * _log.Options.MaxWritesInFlight * _log.Options.MaxWriteBytes) + (2L * _segmentBytes);
        ulong end = Math.Min(EndSegment, _segment + (ulong)(reach / _segmentBytes) + 1);
        for (ulong segment = _segment; segment < end; segment++)
        {
            SegmentImage image = await _loader.LoadAsync(segment);
            int start = segment == _segment ? _offset : 0;
            for (int offset = start; offset < _segmentBytes; offset += Units.BlockBytes)
            {
                _cut.Look(image, offset, isOfGeneration, mayBeFirst: offset == start && segment <= _segment + 1);
                if (segment == _segment && offset == _offset) { continue; }
                bool candidate = image.TryReadBatch(offset, _layout.Label.Device, _layout.Shard, out BatchHeader header)
                    && header.Sequence > _expected && IsOfGeneration(in header);
                if (!candidate) { continue; }
                Later later = new(true, segment, offset, header);
                if (await ChainProvesAsync(segment, offset, header)) { return later; }
                _ = _unproven.TryAdd(header.Generation, later);
                image = await _loader.LoadAsync(segment);
            }
        }
        // The damage may be longer than that. The log then continues at the start of some segment at the latest.
        for (ulong segment = end; segment < EndSegment; segment++)
        {
            BatchHeader? first = await _loader.PeekAsync(segment, _layout.Label.Device, _layout.Shard);
            if (first is not { } header || header.Sequence <= _expected || !IsOfGeneration(in header)) { continue; }
            Later later = new(true, segment, 0, header);
            if (await ChainProvesAsync(segment, 0, header)) { return later; }
            _ = _unproven.TryAdd(header.Generation, later);
        }
        return default;
    }

    /// <summary>True if the superblock says that the batch was durable and is not stale.</summary>
    private bool IsKnownDurable(in BatchHeader header) => header.Generation == _superblock.Generation
        && header.Sequence >= _superblock.GenerationFirstBatch && header.Sequence <= _superblock.DurableBatch;

    private async ReactorTask<bool> ChainProvesAsync(ulong segment, int offset, BatchHeader header)
    {
        while (header.DurableThrough < _expected && !IsKnownDurable(in header))
        {
            SegmentImage image = await _loader.LoadAsync(segment);
            offset += header.TotalBytes;
            if (Follows(image, offset, in header, out BatchHeader next))
            {
                header = next;
                continue;
            }
            if (++segment >= EndSegment) { return false; }
            offset = 0;
            if (!Follows(await _loader.LoadAsync(segment), offset, in header, out next)) { return false; }
            header = next;
        }
        return true;
    }

    private bool Follows(SegmentImage image, int offset, in BatchHeader header, out BatchHeader next) =>
        image.TryReadBatch(offset, _layout.Label.Device, _layout.Shard, out next)
        && next.Sequence == header.Sequence + 1 && next.Chain == header.Checksum
        && next.Generation >= header.Generation;

    private bool PayloadsMatch(SegmentImage image, in BatchHeader header)
    {
        ReadOnlySpan<byte> records = image.Records(_offset, in header);
        for (int i = 0; i < header.RecordCount; i++)
        {
            // Deliver reports the bad record
            if (!TryReadRecord(records, in header, out LogRecord record, out int bytes)) { return true; }
            if (MustMatch(in record) && !image.PayloadMatches(_offset, in record)) { return false; }
            records = records[bytes..];
        }
        return true;
    }

    /// <summary>True if the payload must match its checksums. The place of a payload outside the log
    /// may have newer contents by now.</summary>
    private static bool MustMatch(in LogRecord record) =>
        record.PayloadKind is LogPayloadKind.Inline && (record.Flags & LogRecordFlags.BadPayload) == 0;

    private static bool TryReadRecord(ReadOnlySpan<byte> records, in BatchHeader header, out LogRecord record,
        out int bytes) =>
        LogRecord.TryRead(records, header.HeaderBlocks, header.HeaderBlocks + header.PayloadBlocks,
            out record, out bytes);

    /// <summary>Delivers the batch's records and moves past the batch.</summary>
    /// <param name="whole">True if the payload of every entry matches its checksums.</param>
    private void Deliver(SegmentImage image, in BatchHeader header, bool whole)
    {
        ReadOnlySpan<byte> records = image.Records(_offset, in header);
        long at = _superblock.LogOffset + image.RegionOffset + _offset;
        for (int i = 0; i < header.RecordCount; i++)
        {
            if (!TryReadRecord(records, in header, out LogRecord record, out int bytes)
                || !DeliverRecord(image, in header, in record, header.RecordBytes - records.Length, whole))
            {
                // The checksums are right, so the record is intact, but this version does not understand it. Do not
                // guess.
                NoteGap(_expected, at);
                break;
            }
            records = records[bytes..];
        }
        _log.Echoes.Keep(header.Sequence, image.Span(_offset, BatchHeader.SizeBytes + header.RecordBytes));
        _cut = null;
        _expected++;
        _chain = header.Checksum;
        _generation = header.Generation;
        _offset += header.TotalBytes;
    }

    private bool DeliverRecord(SegmentImage image, in BatchHeader header, in LogRecord record, int recordAt, bool whole)
    {
        switch (record.Kind)
        {
            case LogRecordKind.Kv:
                _sink.OnKv(record.Body, header.Sequence);
                return _log.KvClient.OnReplayKv(record.Body, _segment);
            case LogRecordKind.Entry:
                bool isInline = record.PayloadKind is LogPayloadKind.Inline;
                bool bad = (record.Flags & LogRecordFlags.BadPayload) != 0
                    || (!whole && isInline && !image.PayloadMatches(_offset, in record))
                    || (_isTailUnreadable && _tail.IsUnreadable(in record));
                uint batchBlock = (uint)(header.OwnOffset / Units.BlockBytes);
                uint payloadBlock = isInline ? batchBlock + (uint)record.PayloadAt : 0;
                if (record.IsPlaced && !_log.TryFindPlace(in record, out payloadBlock))
                {
                    return false;
                }
                IndexEntry entry = new()
                {
                    Term = record.Term,
                    BatchBlock = batchBlock,
                    PayloadBlock = payloadBlock,
                    RecordUnits = (ushort)((BatchHeader.SizeBytes + recordAt) / 8),
                    HeaderBytes = (ushort)record.EntryHeader.Length,
                    PayloadBlocks = (ushort)record.PayloadBlocks,
                    Kind = record.EntryKind,
                    HeaderBlocksAndDamage = (byte)(header.HeaderBlocks | (bad ? IndexEntry.DamageBit : 0)),
                };
                _log.NoteRecordSize(header.HeaderBlocks + (isInline ? record.PayloadBlocks : 0));
                _groups.OnEntry(in record, in entry, _segment, _log.LocationOfBlock(entry.PayloadBlock));
                if (bad)
                {
                    long at = _log.LocationOfBlock(entry.PayloadBlock).DeviceOffset;
                    _sink.OnCorruption(new LogCorruption(
                        LogCorruptionKind.BadPayload, record.Group, _expected, _expected, record.Index, at));
                }
                return true;
            case LogRecordKind.LostBatches:
                _settled.OnRecord(in record);
                return true;
            default:
                _groups.OnGroupRecord(in record, _segment);
                return true;
        }
    }
}
