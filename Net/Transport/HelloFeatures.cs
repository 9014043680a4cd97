using System;
using static Fastblock.Net.Transport.HelloFeatures;

namespace Fastblock.Net.Transport;

/// <summary>The bits of <see cref="Hello.Features"/>. In a rolling upgrade old and new processes work together, so a
/// process uses no feature that a peer needs but has not announced. A bit is never used again for something else.
/// <see cref="AnnouncedFeatures"/> says which roles announce it. Each summary goes into the manual: one
/// line of at most 80 characters.</summary>
[Flags]
internal enum HelloFeatures : ulong
{
    None = 0,

    /// <summary>The connection is for a state transfer.</summary>
    StateTransferLink = 1UL << 0,

    /// <summary>The connection is for repairs.</summary>
    RepairLink = 1UL << 1,

    /// <summary>Knows entries that mark where a scrub compares replicas.</summary>
    ScrubMarks = 1UL << 2,

    /// <summary>Knows groups whose members change.</summary>
    MemberChanges = 1UL << 3,

    /// <summary>Knows entries that make the copies of a block equal.</summary>
    Rewrites = 1UL << 4,

    /// <summary>Takes blocks without a good copy in a state transfer.</summary>
    LostBlocks = 1UL << 5,

    /// <summary>Serves reads as a follower, and tells followers how far to apply first.</summary>
    ReplicaReads = 1UL << 6,

    /// <summary>Takes only the changed units of an object in a state transfer.</summary>
    ObjectChanges = 1UL << 7,

    /// <summary>Compares and writes.</summary>
    CompareAndWrite = 1UL << 8,

    /// <summary>Never writes plain text to an encrypted image, or hides it from such clients.</summary>
    EncryptedImages = 1UL << 11,

    /// <summary>Knows snapshots, clones, several writers, limits, quotas, labels, attachments.</summary>
    Snapshots = 1UL << 12,

    /// <summary>Lists objects.</summary>
    ObjectLists = 1UL << 14,

    /// <summary>Takes transactions that skip revisions, and does not drop all later ones.</summary>
    RaisedRevisions = 1UL << 16,

    /// <summary>Knows the records and requests of NVMe over Fabrics.</summary>
    FabricsRecords = 1UL << 17,

    /// <summary>Keeps the authority, keys and rights. Needs OpenSSL.</summary>
    KeyRecords = 1UL << 18,

    /// <summary>Serves its metrics without a token.</summary>
    OpenMetrics = 1UL << 19,

    /// <summary>Places pools by their device class, and lets them shrink safely.</summary>
    DeviceClasses = 1UL << 20,

    /// <summary>Sends and takes reports about versions and settings.</summary>
    Reports = 1UL << 24,

    /// <summary>Knows PGs that split, and OSDs with their own numbers of shards.</summary>
    Splits = 1UL << 25,

    /// <summary>Begins a connection with the positions of both logs.</summary>
    Positions = 1UL << 29,

    /// <summary>Exchanges vitals, forwards requests, and takes signs of life of owners.</summary>
    HalfFailures = 1UL << 32,

    /// <summary>Knows spare replicas, relief, and states without removed images.</summary>
    RoomLadder = 1UL << 33,

    /// <summary>Knows the sums of blocks, and scrubs that cover holes and lost ranges.</summary>
    BlockSums = 1UL << 34,

    /// <summary>Obeys the pause of a schedule.</summary>
    PausedSchedules = 1UL << 37,

    /// <summary>Sends labels to OSDs, for their copies of the map.</summary>
    LabelCopies = 1UL << 43,

    /// <summary>Serves no subsystems, so its reads need not know their withdrawals.</summary>
    NoGateway = 1UL << 44,

    /// <summary>Knows backups, the right of workers, and standbys.</summary>
    Sites = 1UL << 48,

    /// <summary>Finds the PGs of images that have a band.</summary>
    Bands = 1UL << 49,

    /// <summary>Sends a watcher only the images that it asks for.</summary>
    NarrowWatches = 1UL << 50,
}

/// <summary>The features that each role of this version announces. There is no default: a new bit does not compile
/// before it has its line.</summary>
internal static class AnnouncedFeatures
{
    /// <summary>Announced to OSDs and clients.</summary>
    public static HelloFeatures OfOsd { get; } = Of(PeerRole.Osd);

    /// <summary>Announced to all peers.</summary>
    public static HelloFeatures OfMon { get; } = Of(PeerRole.Mon);

    /// <summary>Announced to monitors.</summary>
    public static HelloFeatures OfClient { get; } = Of(PeerRole.Client);

#pragma warning disable CS8524 // sets of several bits
    /// <returns>The roles that always announce one bit. Empty if it depends on the connection or a setting.</returns>
    public static PeerRole[] RolesOf(HelloFeatures bit) => bit switch
    {
        None or StateTransferLink or RepairLink or OpenMetrics or NoGateway => [],
        ScrubMarks or MemberChanges or Rewrites or LostBlocks or ReplicaReads or ObjectChanges or CompareAndWrite
            or ObjectLists or Positions or HalfFailures or RoomLadder => [PeerRole.Osd],
        RaisedRevisions or FabricsRecords or KeyRecords or DeviceClasses or Reports => [PeerRole.Mon],
        BlockSums => [PeerRole.Mon, PeerRole.Osd],
        PausedSchedules => [PeerRole.Mon],
        LabelCopies or NarrowWatches => [PeerRole.Mon],
        EncryptedImages or Bands => [PeerRole.Mon, PeerRole.Client],
        Snapshots or Splits or Sites => [PeerRole.Mon, PeerRole.Osd, PeerRole.Client],
    };
#pragma warning restore CS8524

    private static HelloFeatures Of(PeerRole role)
    {
        HelloFeatures all = None;
        foreach (HelloFeatures bit in Enum.GetValues<HelloFeatures>())
        {
            if (Array.IndexOf(RolesOf(bit), role) >= 0) { all |= bit; }
        }
        return all;
    }
}
