using System;
using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Recent reports of one OSD to the leading monitor. They are not replicated:
/// a new leader starts empty.</summary>
internal sealed class OsdReport
{
    private const long ImpostorNanos = 60 * Units.NanosPerSecond;
    private const long LearningNanos = 3 * Units.NanosPerSecond;

    private uint[] _heard = [];

    public OsdId Id { get; init; }

    /// <summary>Time at which the OSD was last heard, or at which the leader's term
    /// began, whichever is later.</summary>
    public long HeardNanos { get; set; }

    /// <summary>Time of the last boot at this monitor; far in the past if that was before this monitor led.</summary>
    public long BootedNanos { get; private set; } = long.MinValue / 2;

    /// <summary>Time of the last statistics, which no grace period moves. Far in the past if there are none, or if
    /// the OSD has closed a connection since.</summary>
    public long StatsNanos { get; set; } = long.MinValue / 2;

    /// <summary>Time of the last heartbeat, even of one without statistics. No grace period moves it.</summary>
    public long BeatNanos { get; set; } = long.MinValue / 2;

    /// <summary>True if a full heartbeat has arrived since this monitor began to lead and since the OSD
    /// booted.</summary>
    public bool HasStats { get; private set; }

    /// <summary>True if the OSD has booted since this monitor began to lead, but has not reported its replicas yet.
    /// Others may not have noticed that it was away.</summary>
    public bool IsBack { get; private set; }

    /// <summary>OSDs that answer this one, and those that have not answered for a while, according to this
    /// OSD.</summary>
    public IReadOnlyList<uint> HeardPeers => _heard;

    /// <inheritdoc cref="HeardPeers"/>
    public IReadOnlyList<uint> SilentPeers { get; private set; } = [];

    /// <summary>OSDs that count as down, but tell this one that they take no new data.</summary>
    public IReadOnlyList<uint> FullPeers { get; set; } = [];

    /// <summary>True if the OSD reports on its peers. One that has none would not notice when the others reach it
    /// again.</summary>
    public bool TellsOfPeers => HeardPeers.Count + SilentPeers.Count > 0;

    /// <summary>Time from which most of its peers could not reach the OSD; long.MaxValue if they can.</summary>
    public long UnreachedSinceNanos { get; set; } = long.MaxValue;

    public long SizeBytes { get; set; }
    public long UsedBytes { get; set; }
    public long UsedPercent => SizeBytes <= 0 ? 0 : UsedBytes * 100 / SizeBytes;

    /// <summary>Room of a sparse device: the file system below it, the bytes that the device may still allocate there,
    /// and the bytes that are free there for all users. Source 0 = all storage of the device is allocated.</summary>
    public (ulong Source, long WantedBytes, long FreeBytes) Room { get; set; }

    /// <summary>Room that the records take, by shard; empty = not heard yet.</summary>
    public IReadOnlyList<ShardRecords> Records { get; set; } = [];

    /// <summary>The images that take the most room in the PGs that the OSD leads.</summary>
    public IReadOnlyList<ImageBytes> LargestImages { get; set; } = [];

    /// <summary>Most memory that the OSD can use, and whether that is its machine's limit; 0 = not told.</summary>
    public (long Bytes, bool IsOfMachine) Memory { get; set; }

    /// <summary>Epoch of the map whose keys and rights are in force at the OSD.</summary>
    public ulong Epoch { get; set; }

    /// <summary>Version of fastblock that the OSD runs; empty = it was not heard since its boot.</summary>
    public string Version { get; set; } = "";

    public uint Corruptions { get; set; }

    /// <summary>Room that was added to the device, and is not in use.</summary>
    public long SpareBytes { get; set; }

    /// <summary>Level that the OSD has told this leader last.</summary>
    public uint Level { get; set; }

    /// <summary>True if everybody who reaches the OSD can read its metrics.</summary>
    public bool HasOpenMetrics { get; set; }

    /// <summary>True if data of clients lie where other programs look for their signatures.</summary>
    public bool LacksMargins { get; set; }

    /// <summary>Place of the OSD's metrics; null = it serves none.</summary>
    public MetricsTarget? Metrics { get; set; }

    /// <summary>Recent I/O of clients; null = not heard yet.</summary>
    public IoLoad? Load { get; set; }

    /// <summary>Faults that the OSD works around. Its list of owners is not kept.</summary>
    public OsdCondition Condition { get; private set; } = new();

    /// <summary>True if the OSD's device is slow. The device then keeps the buffers for the frames of peers, and sound
    /// links to the OSD stand still.</summary>
    public bool HasSlowDevice => Condition.Trouble is OsdTrouble.Slow;

    /// <summary>Peer and cause where RDMA is required and does not work.</summary>
    public List<string> WithoutRdma { get; } = [];

    /// <summary>True if the OSD itself reports that it takes no new data.</summary>
    public bool HasNoRoom { get; set; }

    /// <summary>Age of the OSD's last refusal for lack of space; null = there was none lately.</summary>
    public uint? RefusedSecondsAgo { get; set; }

    /// <summary>Time until which the OSD counts as full, even if it reports room again.</summary>
    public long NoRoomUntilNanos { get; set; }

    /// <summary>Time until which an OSD that has returned is not marked as full.</summary>
    public long CatchesUpUntilNanos { get; set; } = long.MinValue;

    /// <summary>Newest statistics of the OSD's replicas, by PG. Only <see cref="OsdReports"/> changes them.
    /// </summary>
    public OrderedTable<ulong, PgStat> Pgs { get; set; } = new();

    /// <summary>Replicas that the map does not name, but that may not be deleted: the PG, and the index of the newest
    /// configuration in the replica's log. That configuration is newer than any that was reported, so the group may
    /// just be adding the replica. Restored replicas that wait to be replaced count, too.</summary>
    public SortedDictionary<ulong, ulong> Strangers { get; } = [];

    /// <summary>Statistics of the <see cref="Strangers"/> that know a newer committed configuration.</summary>
    public SortedDictionary<ulong, PgStat> Moved { get; } = [];

    /// <summary>Incarnations of the replicas whose pool the map has, but not their PG. At most
    /// <see cref="ClusterLimits.MaxPgsPerPool"/>.</summary>
    public SortedDictionary<PgId, ulong> Unlisted { get; } = [];

    /// <summary>Another device that claimed this OSD's id; Guid.Empty = none.</summary>
    public Guid Impostor { get; private set; }

    private long _impostorSinceNanos;

    /// <summary>Notes that another device claims this OSD's id.</summary>
    public void OnImpostor(Guid device) => (Impostor, _impostorSinceNanos) = (device, 0);

    /// <summary>Forgets the other device if it has not returned for a while.</summary>
    public void ForgetImpostor(long nowNanos)
    {
        if (Impostor == Guid.Empty) { return; }
        if (_impostorSinceNanos == 0) { _impostorSinceNanos = nowNanos; }
        if (nowNanos - _impostorSinceNanos >= ImpostorNanos) { Impostor = Guid.Empty; }
    }

    /// <summary>Called when the OSD has booted: what it led and held before no longer counts.</summary>
    public void OnBooted(long nowNanos)
    {
        HeardNanos = BootedNanos = nowNanos;
        UnreachedSinceNanos = long.MaxValue;
        (_heard, SilentPeers) = ([], []);
        Impostor = Guid.Empty;
        Pgs = new OrderedTable<ulong, PgStat>();
        Strangers.Clear();
        Moved.Clear();
        Unlisted.Clear();
        Version = "";
        HasStats = false;
        IsBack = true;
    }

    /// <summary>Called when a connection of the OSD has ended: its process may have ended, too.</summary>
    public void OnDisconnected() => StatsNanos = long.MinValue / 2;

    /// <summary>Stores the OSD's view of its peers. A list with more entries than there can be OSDs is
    /// ignored.</summary>
    public void OnPeers(IReadOnlyCollection<uint> heard, IReadOnlyCollection<uint> silent)
    {
        if (heard.Count + silent.Count > ClusterLimits.MaxOsds) { return; }
        (_heard, SilentPeers) = ([.. heard], [.. silent]);
    }

    public bool Hears(uint peer) => _heard.AsSpan().Contains(peer);

    /// <summary>Stores the OSD's condition, within limits. A restarted OSD first has to hear from its peers that it
    /// flaps.</summary>
    public void OnCondition(OsdCondition? told, long nowNanos)
    {
        bool isLearning = Condition.Trouble is OsdTrouble.Flapping && nowNanos - BootedNanos < LearningNanos;
        if (told is null && isLearning) { return; }
        told ??= new OsdCondition();
        Condition = new OsdCondition
        {
            Trouble = told.Trouble,
            Finding = PeerText.Printable(Encoding.UTF8.GetBytes(told.Finding[..Math.Min(told.Finding.Length, 200)])),
            LargePacketsLost = { System.Linq.Enumerable.Take(told.LargePacketsLost, ClusterLimits.MaxOsds) },
        };
    }

    /// <summary>Notes a heartbeat with everything, or with what has changed since.</summary>
    public void OnStats() => (HasStats, IsBack) = (true, false);
}
