using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// The room that copies of PGs may take: on each shard of each OSD, and on each file system that OSDs share. Copies
/// under way count with all their bytes. A copy begins only if it ends below "nearly full", and is given up halfway
/// between that and "full". The rest belongs to clients, but a missing replica may fill either as far as its peers
/// are filled (docs/design/failures.md, "Free space for backfill").
/// <para>An instance serves one step of the planner, or one report. It counts an OSD when it is first asked about
/// it.</para>
/// </summary>
internal sealed class CopyRoom
{
    /// <summary>Shares of the usable bytes up to which copies begin, and go on. They decide on small and on sparse
    /// devices, whose reserves are large.</summary>
    private const int BeginPercent = 90, GoOnPercent = 95;

    /// <summary>Number of OSDs that are compared for one replica, if one of them has room.</summary>
    private const int Compared = 16;

    /// <summary>Bound of sums, so that no report makes them overflow.</summary>
    private const long MostBytes = 1L << 60;

    /// <summary>A shard, or a shared file system.</summary>
    /// <param name="beginBytes">A copy begins only if it ends within this usage.</param>
    /// <param name="goOnBytes">A copy is given up if it would end above this usage.</param>
    /// <param name="brimBytes">Usage at which an OSD stops a state transfer.</param>
    private sealed class Space(long sizeBytes, long beginBytes, long goOnBytes, long brimBytes)
    {
        /// <summary>Bytes of the PGs that vote here. Each counts with the size that its leader reports, so that shards
        /// with the same PGs have exactly the same figure.</summary>
        public long Voting;

        /// <summary>The same, together with the PGs that are being copied here.</summary>
        public long Planned;

        /// <summary>Bytes of the replicas that are to stay, once they are complete.</summary>
        public long Kept;

        /// <summary>Other used bytes: replicas that leave, checksums, and data newer than the reports of PGs.</summary>
        public long Others;

        /// <summary>Bytes for which copies may still begin.</summary>
        public long Left => beginBytes - Kept - Others;

        public bool IsOverbooked => Kept > goOnBytes;

        public bool MayGrowBy(long bytes) => bytes <= goOnBytes - Kept - Others;

        /// <summary>Returns the bytes that may begin to come until this shard is as full as another one.</summary>
        public long LeftLike(Space peer) => Math.Min(LevelOf(peer) - Planned, brimBytes - Kept - Others);

        /// <summary>True if copies that were allowed by <see cref="LeftLike"/> may go on. They get the same margin as
        /// others, which keeps an aborted copy from beginning again at once.</summary>
        public bool MayGoOnLike(Space peer) => Planned <= LevelOf(peer) + goOnBytes - beginBytes && Kept <= brimBytes;

        private long SizeBytes => sizeBytes;

        /// <summary>Returns the bytes with which this space is as full as the peer; negative = none fit.</summary>
        private long LevelOf(Space peer)
        {
            // A peer without PGs, or one that its PGs have outgrown, is no measure.
            if (peer.Voting == 0 || peer.Voting > peer.SizeBytes) { return -sizeBytes; }
            return (long)((Int128)peer.Voting * sizeBytes / peer.SizeBytes);
        }
    }

    /// <param name="Source">The file system that the OSD shares with others; null = none.</param>
    private sealed record OsdSpaces(OsdId Id, Space[] Shards, Space? Source);

    private readonly MonFacts _facts;
    private readonly Dictionary<uint, OsdSpaces?> _osds = [];
    private readonly Dictionary<ulong, Space?> _sources = [];
    private readonly Dictionary<uint, List<(OsdInfo Osd, string Domain)>> _places = [];
    private readonly List<string> _takenDomains = [];
    private readonly List<Space> _peers = [];
    private Predicate<PgInfo>? _lacksReplica;
    private SharedRoom? _shared;
    private int _work;

    private CopyRoom(MonFacts facts) => _facts = facts;

    /// <summary>OSDs whose loss a forecast assumes; null = none. Every copy then replaces a missing replica.</summary>
    public Predicate<OsdInfo>? Lost { get; set; }

    private ClusterMap Map => _facts.Map;

    /// <summary>Returns the present room, with the copies under way booked.</summary>
    /// <param name="lacksReplica">Says which PGs may fill an OSD as far as its peers; null = none.</param>
    public static async ReactorTask<CopyRoom> CountAsync(MonFacts facts, Predicate<PgInfo>? lacksReplica = null)
    {
        CopyRoom room = new(facts) { _lacksReplica = lacksReplica };
        foreach (PgInfo pg in facts.Map.Pgs)
        {
            if (facts.Steps.IsDue(room.TakeWork())) { await facts.Steps.RestAsync(); }
            if (pg.IsSettled) { continue; }
            foreach (PgMember member in pg.Members)
            {
                if (PgMembership.Contains(pg.Voters, member)) { continue; }
                room.Book(pg, member.Osd, facts.BytesTo(pg, member));
            }
        }
        return room;
    }

    /// <summary>Returns the items of work since the last call, for <see cref="WorkSteps"/>: at least one.</summary>
    public int TakeWork()
    {
        int work = _work + 1;
        _work = 0;
        return work;
    }

    /// <summary>True if the OSD has reported its replicas. Any other one seems to have room for everything.</summary>
    public bool Knows(OsdId osd) => _facts.TryGetReport(osd, out OsdReport? report) && report!.HasStats;

    /// <summary>Notes that the OSD gets <paramref name="bytes"/> more of the PG; negative = fewer.</summary>
    public void Book(PgInfo pg, OsdId osd, long bytes)
    {
        if (SpacesOf(osd) is not { } spaces) { return; }
        Space shard = ShardOf(spaces, pg);
        shard.Kept = Add(shard.Kept, bytes);
        shard.Planned = Add(shard.Planned, bytes);
        if (spaces.Source is not { } source) { return; }
        source.Kept = Add(source.Kept, bytes);
        source.Planned = Add(source.Planned, bytes);
    }

    /// <summary>True if the member has no vote, and no room to begin its copy or to go on with it.</summary>
    /// <param name="beside">Other members of the PG's next target.</param>
    public bool Lacks(PgInfo pg, PgMember member, List<PgMember> beside)
    {
        if (PgMembership.Contains(pg.Voters, member) || !Map.TryGetOsd(member.Osd, out OsdInfo? osd)) { return false; }
        // It counts as a voter that was away. The limits for newcomers would leave a full pool with one copy.
        if (pg.IsLeftBehind(member)) { return false; }
        if (!pg.IsTarget(member)) { return LeftOn(osd, pg, _facts.BytesOf(pg), beside) < _facts.BytesTo(pg, member); }
        return CannotGoOn(pg, member, osd);
    }

    /// <summary>True if the member has no room for the rest of a copy that has begun.</summary>
    public bool CannotGoOn(PgInfo pg, PgMember member, OsdInfo osd)
    {
        if (SpacesOf(osd.Id) is not { } spaces) { return osd.Full; }
        bool isCopying = _facts.BytesTo(pg, member) > 0;
        // Beyond the limit, only a newcomer may go on, and only until it is as full as one of its peers.
        bool votes = PgMembership.Contains(pg.Voters, member);
        if (isCopying && spaces.Source is { IsOverbooked: true } source)
        {
            if (votes || !PeersOf(pg, osd, source).Exists(source.MayGoOnLike)) { return true; }
        }
        Space shard = ShardOf(spaces, pg);
        bool isBeyondLimit = osd.Full || (isCopying && shard.IsOverbooked);
        if (!isBeyondLimit) { return false; }
        return votes || !PeersOf(pg, osd).Exists(shard.MayGoOnLike);
    }

    /// <summary>True if a replica that is no member has room for the bytes that it lacks.</summary>
    public bool CanCatchUp(PgInfo pg, PgMember member)
    {
        long bytes = _facts.BytesTo(pg, member);
        if (bytes == 0) { return true; }
        if (SpacesOf(member.Osd) is not { } spaces) { return false; }
        return ShardOf(spaces, pg).MayGrowBy(bytes) && (spaces.Source is null || spaces.Source.MayGrowBy(bytes));
    }

    /// <summary>Looks for an OSD with room for one more replica of the PG, and prefers one with much room.</summary>
    /// <param name="beside">Other members of the PG. Their failure domains are taken.</param>
    /// <param name="may">Says which of the pool's OSDs may be chosen.</param>
    /// <param name="hasPlaces">False if there is no such OSD in a free failure domain, with or without room.</param>
    public PgMember? Choose(PgInfo pg, List<PgMember> beside, Predicate<OsdInfo> may, out bool hasPlaces)
    {
        hasPlaces = false;
        if (!Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool)) { return null; }
        List<(OsdInfo Osd, string Domain)> places = PlacesOf(pool);
        _takenDomains.Clear();
        foreach (PgMember member in beside)
        {
            if (!Map.TryGetOsd(member.Osd, out OsdInfo? osd)) { continue; }
            _takenDomains.Add(PlannerInput.DomainOf(osd, pool.FailureDomain));
        }
        OsdInfo? best = null;
        long bytes = _facts.BytesOf(pg);
        long mostLeft = bytes - 1; // the PG must fit
        int seen = 0;
        // Each PG begins at its own place in the list, so that the PGs of a pool compare different OSDs.
        long first = (long)pg.Id.Number * Compared;
        for (int i = 0; i < places.Count; i++)
        {
            if (best is not null && seen >= Compared) { break; }
            _work++;
            (OsdInfo osd, string domain) = places[(int)((first + i) % places.Count)];
            if (_takenDomains.Contains(domain) || !may(osd)) { continue; }
            seen++;
            long left = LeftOn(osd, pg, bytes, beside);
            if (left > mostLeft)
            {
                best = osd;
                mostLeft = left;
            }
        }
        hasPlaces = seen > 0;
        return best is null ? null : new PgMember(best.Id, best.Device);
    }

    /// <summary>Returns the bytes of the PG that may begin to move to the OSD; negative = not even an empty
    /// PG.</summary>
    private long LeftOn(OsdInfo osd, PgInfo pg, long pgBytes, List<PgMember> beside)
    {
        long left = RoomOn(osd, pg, pgBytes, beside);
        if (!_facts.LacksMargins(osd.Id)) { return left; }
        // A cluster may have no other disks, so such an OSD is the last choice for a replica that needs a place.
        return OnlyRebalances(pg) ? -1 : Math.Min(left, pgBytes);
    }

    /// <summary>True if the PG has all its replicas, and each could stay where it is.</summary>
    private bool OnlyRebalances(PgInfo pg)
    {
        // Forecasts ask about replicas that will have to move.
        if (_lacksReplica is null || _lacksReplica(pg)) { return false; }
        if (!Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool)) { return false; }
        HashSet<string> domains = new(StringComparer.Ordinal); // only counted
        foreach (PgMember voter in pg.Voters)
        {
            if (!Map.TryGetOsd(voter.Osd, out OsdInfo? osd)) { return false; }
            if (!PlannerInput.IsPlaceable(osd) || !pool.Admits(osd) || osd.Full || osd.NearFull) { return false; }
            _ = domains.Add(PlannerInput.DomainOf(osd, pool.FailureDomain));
        }
        return domains.Count >= pool.Replicas;
    }

    /// <inheritdoc cref="LeftOn"/>
    private long RoomOn(OsdInfo osd, PgInfo pg, long pgBytes, List<PgMember> beside)
    {
        bool isMarked = osd.Full || osd.NearFull;
        if (SpacesOf(osd.Id) is not { } spaces) { return isMarked ? -1 : MostBytes; }
        Space shard = ShardOf(spaces, pg);
        long left = isMarked ? -1 : shard.Left;
        if (left < pgBytes)
        {
            // A missing replica may still fill the shard as far as the fullest of its peers.
            foreach (Space peer in PeersOf(pg, osd)) { left = Math.Max(left, shard.LeftLike(peer)); }
            left = Math.Min(left, pgBytes); // ranks below each OSD that stays below "nearly full"
        }
        if (spaces.Source is not { } source) { return left; }

        // The same rules apply to a shared file system.
        long unbooked = 0;
        foreach (PgMember other in beside)
        {
            // Newcomers that begin together are not booked yet.
            if (!pg.Has(other.Osd) && SpacesOf(other.Osd)?.Source == source) { unbooked += pgBytes; }
        }
        long shared = source.Left - unbooked;
        if (shared < pgBytes)
        {
            foreach (Space peer in PeersOf(pg, osd, source))
            {
                shared = Math.Clamp(source.LeftLike(peer) - unbooked, shared, pgBytes);
            }
        }
        return Math.Min(left, shared);
    }

    /// <summary>Returns the shards that a copy to the OSD may be as full as: none unless the PG lacks a replica. All
    /// shards of a peer count, since each OSD deals its PGs out by itself. So does its file system. Only a
    /// full peer justifies a full OSD.</summary>
    /// <param name="filled">A file system whose level is asked for. The peers on it are no measure.</param>
    private List<Space> PeersOf(PgInfo pg, OsdInfo to, Space? filled = null)
    {
        _peers.Clear();
        bool lacksReplica = Lost is not null || _lacksReplica?.Invoke(pg) is true;
        if (!lacksReplica || Sabotage.Is(SabotageKind.MissingReplicaWaits)) { return _peers; }
        foreach (PgMember voter in pg.Voters)
        {
            if (voter.Osd == to.Id || !Map.TryGetOsd(voter.Osd, out OsdInfo? peer) || !peer.Up) { continue; }
            if (to.Full && !peer.Full) { continue; }
            if (Lost?.Invoke(peer) is true) { continue; }
            if (SpacesOf(peer.Id) is not { } spaces) { continue; }
            if (filled is not null && spaces.Source == filled) { continue; }
            _peers.AddRange(spaces.Shards);
            if (spaces.Source is { } source) { _peers.Add(source); }
        }
        _work += _peers.Count / 8;
        return _peers;
    }

    private List<(OsdInfo Osd, string Domain)> PlacesOf(PoolInfo pool)
    {
        if (_places.TryGetValue(pool.Id.Value, out List<(OsdInfo Osd, string Domain)>? places)) { return places; }
        places = [];
        _places.Add(pool.Id.Value, places);
        foreach (PlacementOsd place in PlannerInput.PlaceableOsds(Map, pool))
        {
            if (Map.TryGetOsd(place.Id, out OsdInfo? osd)) { places.Add((osd, place.Domain)); }
        }
        _work += places.Count;
        return places;
    }

    /// <returns>Null if the OSD has not reported its space.</returns>
    private OsdSpaces? SpacesOf(OsdId id)
    {
        if (_osds.TryGetValue(id.Value, out OsdSpaces? spaces)) { return spaces; }
        if (_facts.TryGetReport(id, out OsdReport? report) && report is { HasStats: true, SizeBytes: > 0 }
            && Map.TryGetOsd(id, out OsdInfo? osd))
        {
            spaces = new OsdSpaces(id, CountShards(osd, report), SourceOf(report.Room.Source));
        }
        _osds.Add(id.Value, spaces);
        return spaces;
    }

    private Space[] CountShards(OsdInfo osd, OsdReport report)
    {
        PgMember self = new(osd.Id, osd.Device);
        Space[] shards = new Space[Math.Max(1, osd.Shards)];
        DeviceSpace device = DeviceSpace.Of(report);
        for (int s = 0; s < shards.Length; s++) { shards[s] = SpaceOf(device, shards.Length, shards.Length); }
        long counted = 0;
        foreach (PgStat stat in report.Pgs.Values)
        {
            if (!Map.TryGetPg(new PgId(stat.Pg), out PgInfo? pg)) { continue; }
            Space shard = shards[Map.ShardOf(pg, osd.Id) % shards.Length];
            counted = Add(counted, stat.UsedBytes);
            if (!pg.IsTarget(self)) { shard.Others = Add(shard.Others, stat.UsedBytes); }
            else if (PgMembership.Contains(pg.Voters, self))
            {
                long whole = _facts.BytesOf(pg);
                // A voter that was away gets what it lacks, without the planner's consent.
                shard.Kept = Add(shard.Kept, stat.UsedBytes + _facts.BytesTo(pg, self));
                shard.Planned = Add(shard.Planned, whole);
                shard.Voting = Add(shard.Voting, whole);
            }
            else
            {
                // This is the part of a copy that has arrived. CountAsync books the rest.
                shard.Kept = Add(shard.Kept, stat.UsedBytes);
                shard.Planned = Add(shard.Planned, Math.Min(_facts.BytesOf(pg), stat.UsedBytes));
            }
        }
        // Used bytes that belong to no PG are spread over the shards.
        foreach (Space shard in shards) { shard.Others += Math.Max(0, report.UsedBytes - counted) / shards.Length; }
        _work += report.Pgs.Count;
        return shards;
    }

    private Space? SourceOf(ulong id)
    {
        if (_sources.TryGetValue(id, out Space? source)) { return source; }
        _shared ??= SharedRoom.OfLiving(_facts);
        if (_shared.LastingSpaceOf(id) is { } device)
        {
            source = SpaceOf(device, Map.Cluster!.Shards, parts: 1, isShared: true);
            source.Kept = Math.Min(device.UsedBytes, MostBytes);
            foreach (OsdReport report in _shared.OsdsOn(id))
            {
                if (!Map.TryGetOsd(report.Id, out OsdInfo? osd)) { continue; }
                foreach (Space shard in CountShards(osd, report))
                {
                    source.Voting = Add(source.Voting, shard.Voting);
                    source.Planned = Add(source.Planned, shard.Planned);
                }
            }
        }
        _sources.Add(id, source);
        return source;
    }

    /// <summary>Returns the bytes that copies may put on an empty device.</summary>
    public static long OfEmpty(MonFacts facts, DeviceSpace device, int shards) =>
        new CopyRoom(facts).SpaceOf(device, shards, parts: 1).Left;

    /// <summary>Makes an empty space with the limits of one of a device's equal parts.</summary>
    /// <param name="isShared">True for a file system. It keeps its whole reserve: without room, logs stand still.
    /// </param>
    private Space SpaceOf(DeviceSpace device, int shards, int parts, bool isShared = false)
    {
        long size = Math.Min(device.SizeBytes, MostBytes) / parts;
        if (Sabotage.Is(SabotageKind.RecoveryFillsUp)) { return new Space(size, size, size, size); }
        long usable = device.UsableBytes(shards) / parts;
        int near = _facts.Options.NearFullPercent;
        int full = _facts.Options.FullPercent;
        long beginBytes = Math.Min(size / 100 * near, usable / 100 * BeginPercent);
        long goOnBytes = Math.Min(size / 200 * (near + full), usable / 100 * GoOnPercent); // halfway to "full"
        long brimBytes = isShared ? usable : device.BrimBytes(shards) / parts;
        return new Space(size, beginBytes, goOnBytes, brimBytes);
    }

    private Space ShardOf(OsdSpaces spaces, PgInfo pg) =>
        spaces.Shards[Map.ShardOf(pg, spaces.Id) % spaces.Shards.Length];

    private static long Add(long sum, long bytes) => Math.Clamp(sum + bytes, 0, MostBytes);
}
