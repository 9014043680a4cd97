using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Osd.Settings;

/// <summary>Counters of a shard: plain numbers, written by its reactor only. Other threads may see
/// values that are a moment old.</summary>
internal sealed class OsdCounters
{
    public long Reads;
    public long ReadBytes;
    public long Writes;
    public long WriteBytes;

    /// <summary>Bytes that clients discarded or zeroed; included in <see cref="WriteBytes"/>.</summary>
    public long ZeroedBytes;

    /// <summary>Client writes and discards that cover a block only in part, so that existing data was read first;
    /// included in all writes.</summary>
    public long PartialWrites;

    /// <summary>Time from arrival to answer, of operations that succeeded.</summary>
    public readonly LatencyHistogram ReadLatency = new();
    public readonly LatencyHistogram WriteLatency = new();

    /// <summary>The stages of <see cref="WriteLatency"/>: see <see cref="Net.Codec.ServerTimes"/>.</summary>
    public readonly LatencyHistogram WriteWait = new();
    public readonly LatencyHistogram WriteStorage = new();
    public readonly LatencyHistogram WriteMajority = new();

    /// <summary>Time that requests have waited for their image's turn; not part of the latencies above.</summary>
    public readonly LatencyHistogram ShareWait = new();

    /// <summary>Requests sent back because too many of their image were waiting.</summary>
    public long ShareRefusals;

    /// <summary>Writes whose data did not match the client's checksum on arrival.</summary>
    public long ChecksumMismatches;

    /// <summary>Blocks that could not be read undamaged from the device.</summary>
    public long ReadErrors;

    /// <summary>Blocks, and checksum pages, that were damaged here and have been written again.</summary>
    public long RepairedBlocks;

    /// <summary>Reads answered with the help of another replica.</summary>
    public long ReadsFromPeers;

    /// <summary>Reads that this OSD served as a follower; included in all reads.</summary>
    public long ReadsByFollower;

    /// <summary>Requests passed on to a leader that their client does not reach.</summary>
    public long Forwarded;

    /// <summary>Time from the entry of a split until this shard, its leader, serves the child.</summary>
    public readonly LatencyHistogram SplitPause = new();

    /// <summary>Data read and checked here for scrubs.</summary>
    public long ScrubbedBytes;

    /// <summary>Objects of PGs led here that scrubs compared.</summary>
    public long ScrubbedObjects;

    /// <summary>Objects whose replicas differ according to a scrub, although each matches its own checksums.</summary>
    public long ScrubDifferences;

    /// <summary>Differences whose replicas were made equal.</summary>
    public long RepairedDifferences;

    /// <summary>Objects taken over from another replica because the log did not reach back far enough.</summary>
    public long RecoveredObjects;

    /// <summary>Data of those objects, including state transfers that were cut off.</summary>
    public long RecoveredBytes;

    /// <summary>Objects handed over to other replicas by PGs led here, and their data.</summary>
    public long HandedOverObjects;
    public long HandedOverBytes;
}
