using System;
using System.Buffers.Binary;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Label;

/// <summary>The superblock of a shard's part; docs/internals/on-disk-format.md "Shard superblock" and
/// LabelTests pin the offsets. Four places in the first 64 KiB of the part; an update with sequence n writes
/// the two of pair n % 2, so that the other pair always holds the state before it.</summary>
internal readonly record struct ShardSuperblock
{
    /// <summary>The bytes "FSTBSHRD".</summary>
    public const ulong Magic = 0x44524853_42545346;

    public const ushort Version = 1;
    public const int Places = 4;
    /// <summary>Refuse feature: entries of the log may have their payload in the data region.</summary>
    public const ulong PlacedPayloads = 1;

    /// <summary>Refuse feature: the data region continues in the extensions of the label.</summary>
    public const ulong Extended = 1 << 29;

    /// <summary>Refuse feature: there are records of lost blocks.</summary>
    public const ulong LostBlocks = 2;

    /// <summary>Refuse feature: there are records of lost ranges.</summary>
    public const ulong LostRanges = 1UL << 27;

    /// <summary>Refuse feature: small writes go to single pages. Objects may have patches and place pages, and entries
    /// may have hashed payloads.</summary>
    public const ulong WriteOnce = 4;

    /// <summary>Refuse feature: entries and sessions may have stamps, and objects may have histories.</summary>
    public const ulong Snapshots = 8;

    /// <summary>Refuse feature: PGs may have split.</summary>
    public const ulong Depths = 1UL << 25;

    /// <summary>Refuse feature: the checksum of a block may be its sum instead of its plain CRC.</summary>
    public const ulong Sums = 16;

    /// <summary>Refuse feature: entries and sessions may have the epoch of a withdrawal.</summary>
    public const ulong Withdrawals = 1UL << 14;

    /// <summary>Refuse features that every shard of an OSD has before its log is opened.</summary>
    public const ulong OsdFeatures = PlacedPayloads | LostBlocks | WriteOnce | Snapshots | Depths | LostRanges | Sums;

    public const ulong KnownRefuse = OsdFeatures | Extended | Withdrawals;
    public const ulong KnownReadOnly = 0;

    internal const int DeviceAt = 16;
    internal const int ShardAt = 32;
    internal const int ShardsAt = 36;
    internal const int SequenceAt = 40;
    internal const int OwnOffsetAt = 48;
    internal const int GenerationAt = 56;
    internal const int PartBytesAt = 64;
    internal const int LogOffsetAt = 72;
    internal const int SegmentBytesAt = 80;
    internal const int SegmentCountAt = 84;
    internal const int DataOffsetAt = 88;
    internal const int DataBytesAt = 96;
    internal const int RefuseAt = 104;
    internal const int ReadOnlyAt = 112;
    internal const int IgnoreAt = 120;
    internal const int StartSegmentAt = 128;
    internal const int StartBatchAt = 136;
    internal const int StartChainAt = 144;
    internal const int FlagsAt = 148;
    internal const int DurableBatchAt = 152;
    internal const int GenerationFirstBatchAt = 160;
    internal const int TermCeilingAt = 296;
    internal const int SealBatchAt = 304;
    internal const int RunsAt = 312;

    /// <summary>Term ceiling of a new part. It spares the first elections a write.</summary>
    public const ulong FirstTermCeiling = 64;

    public Guid Device { get; init; }
    public int Shard { get; init; }
    public int Shards { get; init; }

    /// <summary>Grows with every write of the superblock.</summary>
    public ulong Sequence { get; init; }

    /// <summary>Grows with every opening of the log for writing; 0 = never opened.</summary>
    public ulong Generation { get; init; }

    public long PartBytes { get; init; }
    public long LogOffset { get; init; }
    public int SegmentBytes { get; init; }
    public int SegmentCount { get; init; }
    public long DataOffset { get; init; }
    public long DataBytes { get; init; }
    public ulong RefuseFeatures { get; init; }
    public ulong ReadOnlyFeatures { get; init; }
    public ulong IgnoreFeatures { get; init; }

    /// <summary>Oldest live segment of the log, the sequence of its first batch, and the
    /// chain value before that batch.</summary>
    public ulong StartSegment { get; init; }

    public ulong StartBatch { get; init; }
    public uint StartChain { get; init; }

    public SuperblockFlags Flags { get; init; }

    /// <summary>Newest batch that was durable when this was written. An unreadable batch up to here
    /// means damage, not a torn tail.</summary>
    public ulong DurableBatch { get; init; }

    /// <summary>First batch of <see cref="Generation"/>: a batch from here on with an older
    /// generation is a stale tail.</summary>
    public ulong GenerationFirstBatch { get; init; }

    /// <summary>Highest term that a replica of this shard may have been in, or have voted in.</summary>
    public ulong TermCeiling { get; init; }

    /// <summary>Last batch of a cleanly closed log, if it has no records: nothing is lost
    /// with it. 0 = there is none.</summary>
    public ulong SealBatch { get; init; }

    /// <summary>Newest openings of an OSD's log; null = none is recorded.</summary>
    public ShardRuns? Runs { get; init; }

    /// <summary>Returns the offset of place <paramref name="place"/> (0 to 3) in the part.
    /// Places 0 and 1 are pair 0.</summary>
    public static long PlaceOffset(int place) =>
        (place / 2 * HeaderBlock.SecondCopyOffset) + (place % 2 * HeaderBlock.BlockBytes);

    public void Write(Span<byte> block, long ownOffset)
    {
        block[..HeaderBlock.BlockBytes].Clear();
        HeaderBlock.WriteGuid(block[DeviceAt..], Device);
        BinaryPrimitives.WriteInt32LittleEndian(block[ShardAt..], Shard);
        BinaryPrimitives.WriteInt32LittleEndian(block[ShardsAt..], Shards);
        BinaryPrimitives.WriteUInt64LittleEndian(block[SequenceAt..], Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(block[OwnOffsetAt..], ownOffset);
        BinaryPrimitives.WriteUInt64LittleEndian(block[GenerationAt..], Generation);
        BinaryPrimitives.WriteInt64LittleEndian(block[PartBytesAt..], PartBytes);
        BinaryPrimitives.WriteInt64LittleEndian(block[LogOffsetAt..], LogOffset);
        BinaryPrimitives.WriteInt32LittleEndian(block[SegmentBytesAt..], SegmentBytes);
        BinaryPrimitives.WriteInt32LittleEndian(block[SegmentCountAt..], SegmentCount);
        BinaryPrimitives.WriteInt64LittleEndian(block[DataOffsetAt..], DataOffset);
        BinaryPrimitives.WriteInt64LittleEndian(block[DataBytesAt..], DataBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(block[RefuseAt..], RefuseFeatures);
        BinaryPrimitives.WriteUInt64LittleEndian(block[ReadOnlyAt..], ReadOnlyFeatures);
        BinaryPrimitives.WriteUInt64LittleEndian(block[IgnoreAt..], IgnoreFeatures);
        BinaryPrimitives.WriteUInt64LittleEndian(block[StartSegmentAt..], StartSegment);
        BinaryPrimitives.WriteUInt64LittleEndian(block[StartBatchAt..], StartBatch);
        BinaryPrimitives.WriteUInt32LittleEndian(block[StartChainAt..], StartChain);
        BinaryPrimitives.WriteUInt32LittleEndian(block[FlagsAt..], (uint)Flags);
        BinaryPrimitives.WriteUInt64LittleEndian(block[DurableBatchAt..], DurableBatch);
        BinaryPrimitives.WriteUInt64LittleEndian(block[GenerationFirstBatchAt..], GenerationFirstBatch);
        BinaryPrimitives.WriteUInt64LittleEndian(block[TermCeilingAt..], TermCeiling);
        BinaryPrimitives.WriteUInt64LittleEndian(block[SealBatchAt..], SealBatch);
        Runs?.Write(block[RunsAt..]);
        HeaderBlock.Seal(block, Magic, Version);
    }

    /// <summary>Reads a superblock. A Valid block of another version must not be interpreted, as in
    /// <see cref="LabelFormat.TryRead"/>.</summary>
    public static BlockState TryRead(ReadOnlySpan<byte> block, long ownOffset, out ushort version,
        out ShardSuperblock superblock)
    {
        superblock = default;
        BlockState state = HeaderBlock.Check(block, Magic, out version);
        if (state is not BlockState.Valid || version != Version) { return state; }
        if (BinaryPrimitives.ReadInt64LittleEndian(block[OwnOffsetAt..]) != ownOffset)
        {
            return BlockState.Misdirected;
        }
        ShardSuperblock read = new()
        {
            Device = HeaderBlock.ReadGuid(block[DeviceAt..]),
            Shard = BinaryPrimitives.ReadInt32LittleEndian(block[ShardAt..]),
            Shards = BinaryPrimitives.ReadInt32LittleEndian(block[ShardsAt..]),
            Sequence = BinaryPrimitives.ReadUInt64LittleEndian(block[SequenceAt..]),
            Generation = BinaryPrimitives.ReadUInt64LittleEndian(block[GenerationAt..]),
            PartBytes = BinaryPrimitives.ReadInt64LittleEndian(block[PartBytesAt..]),
            LogOffset = BinaryPrimitives.ReadInt64LittleEndian(block[LogOffsetAt..]),
            SegmentBytes = BinaryPrimitives.ReadInt32LittleEndian(block[SegmentBytesAt..]),
            SegmentCount = BinaryPrimitives.ReadInt32LittleEndian(block[SegmentCountAt..]),
            DataOffset = BinaryPrimitives.ReadInt64LittleEndian(block[DataOffsetAt..]),
            DataBytes = BinaryPrimitives.ReadInt64LittleEndian(block[DataBytesAt..]),
            RefuseFeatures = BinaryPrimitives.ReadUInt64LittleEndian(block[RefuseAt..]),
            ReadOnlyFeatures = BinaryPrimitives.ReadUInt64LittleEndian(block[ReadOnlyAt..]),
            IgnoreFeatures = BinaryPrimitives.ReadUInt64LittleEndian(block[IgnoreAt..]),
            StartSegment = BinaryPrimitives.ReadUInt64LittleEndian(block[StartSegmentAt..]),
            StartBatch = BinaryPrimitives.ReadUInt64LittleEndian(block[StartBatchAt..]),
            StartChain = BinaryPrimitives.ReadUInt32LittleEndian(block[StartChainAt..]),
            Flags = (SuperblockFlags)BinaryPrimitives.ReadUInt32LittleEndian(block[FlagsAt..]),
            DurableBatch = BinaryPrimitives.ReadUInt64LittleEndian(block[DurableBatchAt..]),
            GenerationFirstBatch = BinaryPrimitives.ReadUInt64LittleEndian(block[GenerationFirstBatchAt..]),
            TermCeiling = BinaryPrimitives.ReadUInt64LittleEndian(block[TermCeilingAt..]),
            SealBatch = BinaryPrimitives.ReadUInt64LittleEndian(block[SealBatchAt..]),
            Runs = ShardRuns.Read(block[RunsAt..]),
        };
        if (!read.IsSound()) { return BlockState.Damaged; }
        superblock = read;
        return BlockState.Valid;
    }

    private bool IsSound()
    {
        bool shape = SegmentBytes is >= DeviceGeometry.MinSegmentBytes and <= DeviceGeometry.MaxSegmentBytes
            && SegmentBytes % HeaderBlock.AreaBytes == 0
            && SegmentCount is >= LogLimits.MinSegments and <= (1 << 24)
            && Shards is >= 1 and <= DeviceGeometry.MaxShards && Shard >= 0 && Shard < Shards
            && StartBatch is > 0 and < (1UL << 62) && StartSegment < (1UL << 62) && Generation < (1UL << 62)
            && Sequence < (1UL << 62) && TermCeiling <= (1UL << 62);
        if (!shape || LogOffset < HeaderBlock.AreaBytes || LogOffset > PartBytes || DataOffset < 0 || DataBytes < 0)
        {
            return false;
        }
        long logBytes = (long)SegmentBytes * SegmentCount;
        return logBytes <= PartBytes - LogOffset && DataOffset >= LogOffset + logBytes && DataOffset <= PartBytes
            && DataBytes <= PartBytes - DataOffset
            && DataOffset % HeaderBlock.AreaBytes == 0 && DataBytes % HeaderBlock.AreaBytes == 0
            && LogOffset % HeaderBlock.AreaBytes == 0;
    }
}
