using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Limits of a cluster: commands beyond them are refused, records beyond them are not read.</summary>
internal static class ClusterLimits
{
    /// <summary>Maximum shards of one OSD: far more cores than a machine has for one device.</summary>
    public const int MaxShards = 64;

    /// <summary>Connections to one shard, of which each tenant has its part.</summary>
    public const int ShardClients = 60_000;

    /// <summary>Shortest election time, and the usual one. No lease lasts longer.</summary>
    public const int MinElectionMillis = 500;

    /// <summary>Longest election time. After a leader dies, clients cannot write for this long.</summary>
    public const int MaxElectionMillis = 60_000;

    public const int MaxOsds = 4096;
    public const int MaxPools = 1024;

    /// <summary>End of the ids of OSDs and pools. Ids are never used again, so there are far more of them than
    /// OSDs or pools at any time.</summary>
    public const uint IdsEnd = 1 << 24;

    /// <summary>Age up to which an OSD's report counts when another server wants to stop: three heartbeats.</summary>
    public const long FreshReportNanos = 1500 * Units.NanosPerMilli;

    /// <summary>Maximum PGs of one pool: more would make heartbeats and the map unwieldy.</summary>
    public const int MaxPgsPerPool = 16384;

    /// <summary>Fewest PGs to which an image is limited. Fewer would make it slow, and its OSDs uneven.</summary>
    public const int MinStrands = 64;

    public const int MaxReplicas = 5;

    /// <summary>Maximum weight of an OSD: an exabyte in MiB. Products of weights and PG
    /// counts stay within 128 bits.</summary>
    public const ulong MaxWeight = 1UL << 40;

    /// <summary>Maximum size of an OSD's device. The sum over all OSDs fits 63 bits.</summary>
    public const long MaxDeviceBytes = 1024 * Units.TiB;

    /// <summary>Maximum images with their names in the map, including those being purged.</summary>
    public const int MaxImages = 250_000;

    /// <summary>Maximum images of one request that renews them.</summary>
    public const int MaxRenewals = 1024;

    /// <summary>Maximum images of a narrow watch. A client that needs more takes the whole map.</summary>
    public const int MaxWatchedImages = 4096;

    /// <summary>Maximum number of cuts of one image that the map remembers. A cut is forgotten after a later one to a
    /// smaller size.</summary>
    public const int MaxImageCuts = 16;

    /// <summary>Longest time for which a fence may keep a client away from an image: 30 days.</summary>
    public const long MaxBanMillis = 30L * 86_400_000;

    /// <summary>Maximum snapshots of one image. Its record lists their ids.</summary>
    public const int MaxImageSnapshots = 1000;

    /// <summary>Maximum snapshots of all images.</summary>
    public const int MaxSnapshots = 250_000;

    /// <summary>Maximum images of a group, or of snapshots that share one moment.</summary>
    public const int MaxGroupImages = 256;

    /// <summary>Longest text by which an unfinished image names its source.</summary>
    public const int MaxSourceChars = 256;

    public const int MaxGroups = 10_000;

    public const int MaxSchedules = 1024;

    /// <summary>Maximum schedules of one image, group or pool.</summary>
    public const int MaxSchedulesOfTarget = 32;

    /// <summary>Images in one question for their room, and in an OSD's list of its largest ones.</summary>
    public const int MaxImagesAsked = 1024, MaxLargestImages = 32;

    /// <summary>Longest time for which a gate holds changes back in one attempt at a snapshot.</summary>
    public const int MaxHoldMillis = 3200;

    /// <summary>Longest lock, grace time or period of a schedule: 100 years.</summary>
    public const long MaxKeepMillis = 36_500L * 86_400_000;

    /// <summary>Maximum snapshots from which one clone inherits. A read may ask each of them.</summary>
    public const int MaxAncestors = 8;

    /// <summary>Maximum writers of one image.</summary>
    public const int MaxWriters = 16;

    /// <summary>Maximum hosts and clients that fences keep away from an image with several writers.</summary>
    public const int MaxBans = 32;

    /// <summary>Maximum hosts that attach one image for reading. Up to <see cref="MaxWriters"/> more write.</summary>
    public const int MaxReadingHosts = 64;

    public const int MaxNameChars = 64;

    /// <summary>Longest text that a peer can have stored: hosts, racks, descriptions.</summary>
    public const int MaxTextChars = 128;

    public const int MaxSubsystems = 2048;

    /// <summary>Maximum volumes of a subsystem, and the highest number of one.</summary>
    public const int MaxNamespaces = 1024;

    /// <summary>Maximum size of a subsystem's record: a value of the monitors' store has 32 KiB. Room for 1,024
    /// volumes and 200 hosts with NQNs of the usual length.</summary>
    public const int MaxSubsystemBytes = 32_000;

    /// <summary>Maximum length of an NQN, as the NVMe specification sets it.</summary>
    public const int MaxNqnChars = 223;

    /// <summary>Highest number of a gateway. A controller's id has the number in its upper 6 bits, where 63 would
    /// reach ids that NVMe reserves.</summary>
    public const int MaxGateways = 62;

    /// <summary>Maximum addresses of a gateway.</summary>
    public const int MaxGatewayAddresses = 16;

    /// <summary>Maximum hosts that are registered for the reservation of one volume.</summary>
    public const int MaxRegistrants = 256;

    /// <summary>Maximum clients with keys of their own.</summary>
    public const int MaxClients = 10_000;

    /// <summary>Maximum keys of a client: the old one, the new one, and one that was made by mistake.</summary>
    public const int MaxClientKeys = 3;

    /// <summary>Longest time after which a client's key may end: 100 years.</summary>
    public const long MaxKeyMillis = 36_500L * 86_400_000;

    /// <summary>Maximum grants of a client.</summary>
    public const int MaxGrants = 256;

    public const long MaxImageBytes = 64 * Units.TiB;
    public const int DefaultObjectBytes = (int)(4 * Units.MiB);
    public const int MinObjectBytes = (int)(64 * Units.KiB);

    /// <summary>Largest object: one checksum block of 4 KiB covers exactly its 1,024 blocks.</summary>
    public const int MaxObjectBytes = (int)(4 * Units.MiB);

    /// <summary>Most keys that open one encrypted image.</summary>
    public const int MaxImageKeys = 8;

    /// <summary>Largest wrapped data key, in bytes. A program may answer with more than the key itself.</summary>
    public const int MaxWrappedKeyBytes = 2048;

    /// <summary>Most peers that one OSD names because RDMA is required and does not work.</summary>
    public const int MaxPeersWithoutRdma = 8;

    /// <summary>Owners without monitors that one shard names in one report.</summary>
    public const int MaxOwnerSigns = 4096;
}
