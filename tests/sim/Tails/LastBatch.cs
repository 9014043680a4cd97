using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log.Records;
using Fastblock.Tests.Sim.Disk;

namespace Fastblock.Tests.Sim.Tails;

/// <summary>The newest batch of a log on a disk without power.</summary>
internal sealed class LastBatch
{
    private readonly SimDisk _disk;
    private readonly ShardLayout _layout;
    private readonly long _part;
    private readonly BatchHeader _header;

    /// <param name="layout">Of the shard, from before the power cut.</param>
    public LastBatch(SimDisk disk, ShardLayout layout)
    {
        _disk = disk;
        _layout = layout;
        _part = layout.Label.PartOffset(layout.Shard);
        byte[] block = new byte[Units.BlockBytes];
        for (long at = 0; at < layout.LogBytes; at += Units.BlockBytes)
        {
            disk.Peek(_part + layout.LogOffset + at, block);
            if (!BatchHeader.TryRead(block, out BatchHeader header)) { continue; }
            bool isNewer = header.Generation == layout.Superblock.Generation && header.Sequence > _header.Sequence;
            if (isNewer) { _header = header; }
        }
    }

    /// <summary>Offset of the batch on the disk.</summary>
    public long Offset => _part + _layout.LogOffset + _header.OwnOffset;

    /// <summary>Flips one bit.</summary>
    /// <param name="bit">Any number; it is wrapped to the size of the part.</param>
    /// <returns>False if the batch has no such part.</returns>
    public bool TryCorrupt(TailPart part, int bit)
    {
        const int HeadBits = 8 * BatchHeader.SizeBytes, BlockBits = 8 * Units.BlockBytes;
        if (_header.Sequence == 0) { return false; }
        return part switch
        {
            TailPart.Head => _disk.TryRot(Offset, bit % HeadBits),
            TailPart.Records => _disk.TryRot(Offset, HeadBits + (bit % (BlockBits - HeadBits))),
            _ => Payloads() is [long first, ..] && _disk.TryRot(first, bit % BlockBits),
        };
    }

    /// <summary>Offsets of the payloads that were written with the batch.</summary>
    private List<long> Payloads()
    {
        byte[] blocks = new byte[_header.HeaderBlocks * Units.BlockBytes];
        _disk.Peek(Offset, blocks);
        List<long> payloads = [];
        if (!_header.RecordsMatch(blocks)) { return payloads; }
        ReadOnlySpan<byte> records = blocks.AsSpan(BatchHeader.SizeBytes, _header.RecordBytes);
        int limit = _header.HeaderBlocks + _header.PayloadBlocks;
        while (LogRecord.TryRead(records, _header.HeaderBlocks, limit, out LogRecord record, out int bytes))
        {
            long at = record.PayloadAt * Units.BlockBytes;
            if (record.PayloadKind is LogPayloadKind.Inline) { payloads.Add(Offset + at); }
            if (record.PayloadKind is LogPayloadKind.Hashed) { payloads.Add(_part + _layout.DataOffset + at); }
            records = records[bytes..];
        }
        return payloads;
    }
}
