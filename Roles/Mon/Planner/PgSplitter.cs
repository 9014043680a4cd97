using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Begins the splits of pools that are to have more PGs. A pool doubles in rounds: each PG splits once, and
/// then the pool's count doubles. The map has all progress, so any monitor can continue.</summary>
internal sealed class PgSplitter(MonFacts facts)
{
    /// <summary>Number of small PGs that fork on one shard at a time. Forks prolong each other's pauses.</summary>
    public const int PlacesOfShard = 8;

    /// <summary>A PG takes one more place for each of these, so a large one forks alone.</summary>
    public const long BytesOfPlace = 256 * Units.MiB;

    /// <summary>Pause between the splits of a pool whose images are being freed. That ends only when all PGs have
    /// reported it, and a stream of new PGs would hold it up.</summary>
    public const long FreeingNanos = 2 * Units.NanosPerSecond;

    /// <summary>Time without a new split after which a pool counts as waiting.</summary>
    public const long WaitingNanos = 30 * Units.NanosPerSecond;

    private readonly Dictionary<(OsdId Osd, int Shard), int> _taken = []; // looked up only

    /// <summary>The parents of the splits that are under way, in all pools.</summary>
    private readonly List<PgInfo> _forking = [];

    private SortedDictionary<uint, Progress> _pools = [];

    private ClusterMap Map => facts.Map;

    private WorkSteps Steps => facts.Steps;

    /// <summary>True if the PG's leader reaches all voters, and each has all data.</summary>
    public static bool HasAllVoters(MonFacts facts, PgInfo pg)
    {
        if (facts.LeaderStat(pg) is not { } leader) { return false; }
        return pg.Voters.All(voter =>
            facts.IsUp(voter) && leader.MembersSeen.Contains(voter.Osd.Value) && IsComplete(facts.StatOf(pg, voter)));
    }

    public static bool IsComplete(PgStat? replica) =>
        replica is { Durable: true, Role: not (PgRole.Lost or PgRole.CatchingUp) };

    /// <summary>Describes the pools whose splits make no progress.</summary>
    public List<string> ListWaiting(long nowNanos)
    {
        List<string> lines = [];
        foreach ((uint id, Progress progress) in _pools)
        {
            if (nowNanos - Math.Max(progress.BegunNanos, facts.SinceNanos) < WaitingNanos) { continue; }
            if (progress.Obstacle is { } why && Map.TryGetPool(new PoolId(id), out PoolInfo? pool))
            {
                lines.Add($"pool {pool.Name} has {Map.CountPgs(pool.Id)} of {pool.WantedPgCount} PGs: {why}");
            }
        }
        return lines;
    }

    /// <param name="changes">Must have no record of a PG or a pool yet.</param>
    public async ReactorTask SplitAsync(MonChanges changes, long nowNanos)
    {
        SortedDictionary<uint, Progress> before = _pools;
        _pools = [];
        _taken.Clear();
        _forking.Clear();
        foreach (PoolInfo pool in Map.Pools.Where(pool => pool.IsSplitting))
        {
            Progress progress = before.GetValueOrDefault(pool.Id.Value) ?? new Progress { BegunNanos = nowNanos };
            _pools[pool.Id.Value] = progress;
            await SurveyAsync(pool, progress, nowNanos);
        }
        // Pools share the shards, so the running splits of all are counted before a new one begins.
        foreach (PoolInfo pool in Map.Pools.Where(pool => pool.IsSplitting))
        {
            Progress progress = _pools[pool.Id.Value];
            if (Map.CountPgs(pool.Id) == 2 * pool.PgCount)
            {
                changes.Put(pool with { PgCount = 2 * pool.PgCount, FirstPgCount = pool.FirstPgCount });
            }
            else if (!MustYield(pool, progress, nowNanos))
            {
                await BeginAsync(changes, pool, progress, nowNanos);
            }
        }
    }

    /// <summary>Lists the PGs that have yet to split in this round, and counts those that are splitting.</summary>
    private async ReactorTask SurveyAsync(PoolInfo pool, Progress progress, long nowNanos)
    {
        progress.Unsplit.Clear();
        progress.Obstacle = null;
        foreach (PgInfo pg in PlannerInput.PgsOf(Map, pool))
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            bool hasSplit = pool.RangeOf(pg).Depth > PgRange.DepthOf(pool.PgCount);
            if (hasSplit) { continue; }
            if (Map.ForkingChildOf(pg) is not null)
            {
                Take(pg);
                progress.ForkingNanos = nowNanos;
                progress.Obstacle ??= $"pg {pg.Id} has not finished its split";
            }
            else { progress.Unsplit.Add(pg); }
        }
    }

    /// <summary>True if the PG is clean enough to split. It may be waiting for a move: its halves may fit where it does
    /// not.</summary>
    private bool IsReady(PoolInfo pool, PgInfo pg)
    {
        if (pg is not { State: PgState.Active, IsSettled: true, Recovery: not { IsPending: true } }) { return false; }
        int needed = pool.GrowsFrom > 0 ? pool.GrowsFrom : pool.Replicas;
        if (pg.Voters.Count < needed) { return false; }
        if (pg.Diverged.Count > 0 && pg.Undecided(Map).Count > 0) { return false; }
        return facts.LeaderStat(pg) is { RepeatsFreeing: false } && HasAllVoters(facts, pg);
    }

    /// <summary>True if the leader's shard is too full to empty its log. It would never log the split, and a PG that
    /// waits for its split cannot move away to make room.</summary>
    private bool IsLeaderClogged(PgInfo pg) => facts.LeaderStat(pg, out OsdId leader) is not null
        && facts.OsdReports.Of(leader).Records.ElementAtOrDefault(Map.ShardOf(pg, leader)) is { Clogged: true };

    /// <summary>True if the pool's splits pause for other work: a snapshot, or the freeing of images.</summary>
    private bool MustYield(PoolInfo pool, Progress progress, long nowNanos)
    {
        if (facts.GatedPools.Has(pool.Id, nowNanos)) { return true; }
        bool hasJustSplit = nowNanos - progress.ForkingNanos < FreeingNanos;
        return hasJustSplit && Map.Freeing.Any(image => image.Pool == pool.Id);
    }

    private async ReactorTask BeginAsync(MonChanges changes, PoolInfo pool, Progress progress, long nowNanos)
    {
        if (SplitRoom.WhyNotStore(facts) is { } full)
        {
            progress.Obstacle ??= full;
            return;
        }
        SplitRoom? room = null;
        foreach (PgInfo pg in progress.Unsplit)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (changes.Entries.Count >= MonLimits.PgsPerTransaction) { return; }
            // Nearly all PGs of a large pool wait for a place, so their reports are not looked up.
            if (!HasPlaces(pg, 1) || !HasPlaces(pg, PlacesOf(pg))) { continue; }
            if (!IsReady(pool, pg))
            {
                progress.Obstacle ??= $"pg {pg.Id} is not clean";
                continue;
            }
            if (IsLeaderClogged(pg))
            {
                progress.Obstacle ??= $"the leader of pg {pg.Id} is too full to empty its log";
                continue;
            }
            if (room is null)
            {
                room = await SplitRoom.CountAsync(facts);
                // The splits that are under way take their room first, up to the whole log.
                foreach (PgInfo parent in _forking) { _ = room.Book(parent, 1, logBytes => logBytes); }
            }
            if (room.Book(pg, 1, RecordBudget.ForImages) is { } cramped)
            {
                progress.Obstacle ??= SplitRoom.Describe(cramped);
                continue;
            }
            if (HasUnlisted(pool, pg)) { continue; }
            Take(pg);
            PgForks.Begin(changes, pool, pg, changes.Take(StoreKeys.NextIncarnation, first: 1));
            progress.BegunNanos = nowNanos;
            progress.ForkingNanos = nowNanos; // the split may end before the next survey sees it
        }
    }

    /// <summary>True if a member has the child already. Its report may have come during this tick.</summary>
    private bool HasUnlisted(PoolInfo pool, PgInfo pg) => pg.Members.Any(member =>
        facts.OsdReports.Of(member.Osd).Unlisted.ContainsKey(new PgId(pool.Id, pool.RangeOf(pg).Child.Number)));

    private int PlacesOf(PgInfo pg) => (int)Math.Min(PlacesOfShard, 1 + (facts.BytesOf(pg) / BytesOfPlace));

    private (OsdId, int) ShardOf(PgInfo pg, PgMember member) => (member.Osd, Map.ShardOf(pg, member.Osd));

    private bool HasPlaces(PgInfo pg, int places)
    {
        for (int i = 0; i < pg.Members.Count; i++)
        {
            if (_taken.GetValueOrDefault(ShardOf(pg, pg.Members[i])) + places > PlacesOfShard) { return false; }
        }
        return true;
    }

    /// <summary>Counts a split as under way, on the shards of all its members.</summary>
    private void Take(PgInfo pg)
    {
        _forking.Add(pg);
        foreach (PgMember member in pg.Members)
        {
            _taken[ShardOf(pg, member)] = _taken.GetValueOrDefault(ShardOf(pg, member)) + PlacesOf(pg);
        }
    }

    /// <summary>One pool's round, as of the last tick.</summary>
    private sealed class Progress
    {
        /// <summary>The PGs whose split has not begun.</summary>
        public List<PgInfo> Unsplit { get; } = [];

        public string? Obstacle { get; set; }

        /// <summary>Time at which the last split began.</summary>
        public long BegunNanos { get; set; }

        /// <summary>Last time at which a split was under way.</summary>
        public long ForkingNanos { get; set; }
    }
}
