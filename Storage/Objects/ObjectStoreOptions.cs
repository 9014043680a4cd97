using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects.History;

namespace Fastblock.Storage.Objects;

/// <summary>Geometry and limits of an object store. Tests use tiny values.</summary>
internal sealed record ObjectStoreOptions
{
    /// <summary>Start and length of the data region on the shard's part, in bytes.</summary>
    public required long DataOffset { get; init; }

    /// <inheritdoc cref="DataOffset"/>
    public required long DataBytes { get; init; }

    /// <summary>Length of the log in bytes. It bounds the overlay.</summary>
    public required long LogBytes { get; init; }

    /// <summary>Segment size of the log in bytes. The overlay has a list for each range of this length.</summary>
    public required long SegmentBytes { get; init; }

    /// <summary>Bytes that an object's record and its patches may take in memory, on average. With the rest of an
    /// object that makes 350 MiB for each TiB. A record without patches is always shorter.</summary>
    public const long MeanRecordBytesMax = 480;

    /// <summary>Bytes that a history may add to that.</summary>
    public const long MeanHistoryBytesMax = 160;

    /// <summary>Number of rows of a full sheet. Sheets with any number can be read.</summary>
    public int SheetRows { get; init; } = HistoryPage.MostRows;

    /// <summary>Allocation unit: a power of two, 4 KiB to 64 KiB. Part of the on-disk format:
    /// never change it on a device.</summary>
    public int AuBytes { get; init; } = (int)(64 * Units.KiB);

    /// <summary>Largest object: a multiple of the unit, at most 4 MiB (its checksums fill one page then).</summary>
    public int ObjectBytes { get; init; } = (int)(4 * Units.MiB);

    /// <summary>Memory for checksum pages and place pages.</summary>
    public long CrcCacheBytes { get; init; } = 64 * Units.MiB;

    /// <summary>Units that writes never get, so that moves home, checksum pages and deletions work when
    /// everything else is full. 0 = what two batches of checksum pages need, or 1/200 of the region (at most
    /// 4096 units) if that is more.</summary>
    public uint ReserveAus { get; init; }

    /// <summary>Maximum objects whose new tables share one flush. A batch has 16 times as many that need
    /// none.</summary>
    public int MoveObjects { get; init; } = 64;

    /// <summary>Maximum blocks that a batch of moves copies. Its last object may go beyond that.</summary>
    public int MoveBlocks { get; init; } = 512;

    /// <summary>Blocks read and written at once while moving. This is enough for a disk's queue. It is
    /// also few enough that checking them (and copying them, on a device in memory) does not delay clients' requests
    /// much.</summary>
    public int MoveChunkBlocks { get; init; } = 64;

    /// <summary>Maximum number of requests of a move at the device at once, if room in the log is urgently needed. A
    /// client's request may have to wait behind this many.</summary>
    public int MoveRequestsMax { get; init; } = 32;

    /// <summary>Maximum number of blocks that a leader applies, because a majority has them, before its own log has
    /// them.</summary>
    public int EarlyBlocksMax { get; init; } = 1024;

    /// <summary>Time after which freed units that stay unused are discarded on the device.</summary>
    public long TrimPauseNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <summary>Number of such pauses for which a shard keeps freed units for overwrites.</summary>
    public int TrimSpareRounds { get; init; } = 60;

    /// <summary>Time without load after which scattered blocks are gathered.</summary>
    public long IdleNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <summary>Rate of reads and of written blocks that does not count as load. Scrubs stay below it.</summary>
    public int IdleRequestsPerSecond { get; init; } = 200;

    /// <summary>Returns the options for a shard's part.</summary>
    public static ObjectStoreOptions For(ShardLayout layout) => new()
    {
        DataOffset = layout.DataOffset,
        DataBytes = layout.DataBytes,
        LogBytes = layout.LogBytes,
        SegmentBytes = layout.SegmentBytes,
    };

    public int BlocksPerAu => AuBytes / Units.BlockBytes;
    public int BlocksPerObject => ObjectBytes / Units.BlockBytes;
    public int SlotsPerObject => ObjectBytes / AuBytes;

    /// <summary><see cref="ReserveAus"/> with 0 resolved.</summary>
    public uint EffectiveReserveAus
    {
        get
        {
            if (ReserveAus > 0) { return ReserveAus; }
            uint pages = (uint)(2 * MoveObjects / BlocksPerAu) + 2;
            long share = DataBytes / AuBytes / 200;
            return Math.Max(pages, (uint)Math.Min(share, 4096));
        }
    }
}
