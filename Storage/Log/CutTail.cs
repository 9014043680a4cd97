using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Log;

/// <summary>The traces of batches behind the end of a replay. A power cut may have torn them, or they were durable and
/// the device has corrupted one. The device cannot tell which (docs/design/log.md, "Doubts").</summary>
/// <param name="first">Sequence of the first batch that the replay could not take.</param>
/// <param name="chain">Checksum of the head before that batch.</param>
internal sealed class CutTail(ShardLayout layout, ulong first, uint chain)
{
    /// <summary>The batches whose records are intact, by sequence.</summary>
    private readonly SortedDictionary<ulong, (BatchHeader Header, byte[] Records)> _readable = [];

    private ulong _lastNamed = first - 1;

    /// <summary>True if a batch was found whose head tells nothing for certain.</summary>
    private bool _hasNameless;

    /// <summary>Sequence of the last batch that has left a trace; the one before the tail if none has.</summary>
    public ulong LastBatch => _hasNameless ? _lastNamed + 1 : _lastNamed;

    /// <summary>True if all records up to <see cref="LastBatch"/> can be read.</summary>
    public bool IsReadable => (ulong)_readable.Count == LastBatch + 1 - first;

    /// <summary>True if nothing was cut off but batches without records.</summary>
    public bool IsEmpty => IsReadable && _readable.Values.All(static batch => batch.Header.RecordCount == 0);

    /// <summary>Looks at one block behind the end.</summary>
    /// <param name="isOfGeneration">Tells a batch of the last opening from the tail of an earlier one.</param>
    /// <param name="mayBeFirst">True at the places where the first batch of the tail may begin.</param>
    public void Look(SegmentImage image, int offset, Func<BatchHeader, bool> isOfGeneration, bool mayBeFirst)
    {
        ReadOnlySpan<byte> block = image.Span(offset, Units.BlockBytes);
        if (!BatchHeader.TryRead(block, out BatchHeader header))
        {
            BatchHeader wanted = new()
            {
                Store = layout.Label.Device,
                Sequence = first,
                Segment = image.Segment,
                OwnOffset = image.RegionOffset + offset,
            };
            _hasNameless |= wanted.Resembles(block) || (mayBeFirst && RepeatsLastBatch(block));
            return;
        }
        bool isOwn = header.Store == layout.Label.Device && header.Shard == layout.Shard;
        bool isInPlace = header.Segment == image.Segment && header.OwnOffset == image.RegionOffset + offset;
        if (!isOwn || !isInPlace || header.Sequence < first || !isOfGeneration(header)) { return; }
        _lastNamed = Math.Max(_lastNamed, header.Sequence);
        if (header.RecordCount == 0) { _readable[header.Sequence] = (header, []); }
        if (!image.TryReadBatch(offset, layout.Label.Device, layout.Shard, out _)) { return; }
        _readable[header.Sequence] = (header, image.Records(offset, in header).ToArray());
        TakeEchoes(image.Rest(offset, in header), header.Sequence);
    }

    /// <summary>Shows the records that can be read, in the order of the log.</summary>
    /// <returns>False if the tail may have held others.</returns>
    public bool ShowTo(IReplaySink sink)
    {
        foreach ((BatchHeader header, byte[] bytes) in _readable.Values)
        {
            ReadOnlySpan<byte> records = bytes;
            for (int i = 0; i < header.RecordCount; i++)
            {
                int blocks = header.HeaderBlocks + header.PayloadBlocks;
                if (!LogRecord.TryRead(records, header.HeaderBlocks, blocks, out LogRecord record, out int size))
                {
                    return false;
                }
                sink.OnCutRecord(in record);
                records = records[size..];
            }
        }
        return IsReadable;
    }

    private void TakeEchoes(ReadOnlySpan<byte> rest, ulong sequence)
    {
        for (ulong back = 1; back <= LogEchoes.Depth && sequence >= first + back; back++)
        {
            if (LogEchoes.TryFind(rest, sequence - back, out BatchHeader header, out ReadOnlySpan<byte> content))
            {
                _readable[header.Sequence] = (header, content[BatchHeader.SizeBytes..].ToArray());
            }
        }
    }

    /// <summary>True if the block has an echo of the log's last batch. Only a later batch can have put it there.
    /// </summary>
    private bool RepeatsLastBatch(ReadOnlySpan<byte> block)
    {
        for (int at = BatchHeader.SizeBytes; at < block.Length; at += sizeof(ulong))
        {
            if (BatchHeader.TryRead(block[at..], out BatchHeader echo) && echo.Checksum == chain) { return true; }
        }
        return false;
    }
}
