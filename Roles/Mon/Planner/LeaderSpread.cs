using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// Chooses a preferred leader from each PG's members, so that every OSD leads its share. The share is the number of
/// replicas that the OSD holds, divided by the pool's replica count, rounded down or up, on each shard and over the
/// whole pool. Present leaders stay where the shares allow it.
/// <para>Such a choice always exists: giving each member 1/replicas of a PG meets all shares exactly, and a flow with
/// integer bounds has an integer solution. It is found by passing leaderships along paths. The path begins at an OSD
/// that leads too many PGs. One of them goes to another member, which passes on a PG that it leads, and so on, to an
/// OSD that may lead more. Within one shard, a path through an OSD leaves that OSD's counts alone. From one shard to
/// another it passes through the OSD's *hub*, and both shards must have room for it.</para>
/// </summary>
internal sealed class LeaderSpread
{
    private readonly int[][] _members;
    private readonly PoolShards _shardOf;
    private readonly int _osds;
    private readonly int _shards;
    private readonly WorkSteps _steps;
    private readonly int[] _leaders;
    private readonly List<int>[] _pgsOf;        // by place (OSD, shard): PGs with a replica there
    private readonly int[] _load, _low, _high;  // by place
    private readonly int[] _total, _totalLow, _totalHigh; // by OSD

    /// <summary>A number divisible by every number of members up to 2 * MaxReplicas.</summary>
    private const int Whole = 2520;

    /// <summary>In the first choice, a leadership that a shard lacks counts like this many that its OSD lacks.
    /// </summary>
    private const int ShardWeight = 1024;

    private LeaderSpread(int[][] members, PoolShards shardOf, int osds, WorkSteps steps)
    {
        _steps = steps;
        _members = members;
        _shardOf = shardOf;
        _osds = osds;
        _shards = shardOf.Most;
        _leaders = new int[members.Length];
        int places = osds * _shards;
        _pgsOf = new List<int>[places];
        for (int p = 0; p < places; p++) { _pgsOf[p] = []; }
        _load = new int[places];
        _low = new int[places];
        _high = new int[places];
        _total = new int[osds];
        _totalLow = new int[osds];
        _totalHigh = new int[osds];
    }

    /// <param name="present">By PG: the OSD that should lead it so far, -1 = none; null =
    /// there is none for any PG.</param>
    /// <returns>By PG: the index of the OSD that should lead it.</returns>
    public static async ReactorTask<int[]> ChooseAsync(int[][] members, PoolShards shardOf, int osds,
        int[]? present, WorkSteps steps)
    {
        LeaderSpread spread = new(members, shardOf, osds, steps);
        await spread.SetBoundsAsync();
        await spread.BeginAsync(present);
        await spread.RepairAsync(wholePool: false);
        await spread.RepairAsync(wholePool: true);
        return spread._leaders;
    }

    private int Place(int osd, int shard) => (osd * _shards) + shard;

    private int PlaceOf(int pg, int osd) => Place(osd, _shardOf.On(osd)[pg]);

    private async ReactorTask SetBoundsAsync()
    {
        int[] share = new int[_osds * _shards]; // of the replicas held there, in units of 1/Whole
        for (int pg = 0; pg < _members.Length; pg++)
        {
            if (_steps.IsDue()) { await _steps.RestAsync(); }
            foreach (int osd in _members[pg])
            {
                _pgsOf[PlaceOf(pg, osd)].Add(pg);
                share[PlaceOf(pg, osd)] += Whole / _members[pg].Length;
            }
        }
        for (int osd = 0; osd < _osds; osd++)
        {
            int all = 0;
            for (int shard = 0; shard < _shards; shard++)
            {
                int place = Place(osd, shard);
                all += share[place];
                _low[place] = share[place] / Whole;
                _high[place] = (share[place] + Whole - 1) / Whole;
            }
            _totalLow[osd] = all / Whole;
            _totalHigh[osd] = (all + Whole - 1) / Whole;
        }
    }

    /// <summary>Makes a good first choice, so that little is left to repair: the member that is furthest below its
    /// share.</summary>
    private async ReactorTask BeginAsync(int[]? present)
    {
        for (int pg = 0; pg < _members.Length; pg++)
        {
            _leaders[pg] = -1;
            if (present is not null && Array.IndexOf(_members[pg], present[pg]) >= 0) { Lead(pg, present[pg]); }
        }
        for (int pg = 0; pg < _members.Length; pg++)
        {
            if (_leaders[pg] >= 0) { continue; }
            if (_steps.IsDue()) { await _steps.RestAsync(); }
            int best = _members[pg][0];
            foreach (int osd in _members[pg])
            {
                if (Need(osd, pg) > Need(best, pg)) { best = osd; }
            }
            Lead(pg, best);
        }
    }

    private void Lead(int pg, int osd)
    {
        _leaders[pg] = osd;
        _load[PlaceOf(pg, osd)]++;
        _total[osd]++;
    }

    /// <summary>Rates how far the OSD is below its share: mainly on the PG's shard, and then over the whole pool.
    /// </summary>
    private int Need(int osd, int pg)
    {
        int place = PlaceOf(pg, osd);
        int onShard = _high[place] - _load[place];
        int inPool = _totalHigh[osd] - _total[osd];
        return (onShard * ShardWeight) + inPool;
    }

    /// <summary>Number of PGs that a path search covers in the time of one item of a step.</summary>
    private const int PgsPerItem = 64;

    /// <summary>Moves leaderships until all are within their bounds, or (which the flow
    /// argument excludes) none can move.</summary>
    private async ReactorTask RepairAsync(bool wholePool)
    {
        int limit = _members.Length * 2;
        for (int step = 0; step < limit; step++)
        {
            if (!TryStep(wholePool, upper: true) && !TryStep(wholePool, upper: false)) { return; }
            // The search for a path goes over all PGs.
            if (_steps.IsDue(1 + (_members.Length / PgsPerItem))) { await _steps.RestAsync(); }
        }
    }

    /// <summary>Moves one leadership from a place above its upper bound to any place below its own, or to a place below
    /// its lower bound from any place above its own.</summary>
    private bool TryStep(bool wholePool, bool upper)
    {
        int count = wholePool ? _osds : _osds * _shards;
        int[] load = wholePool ? _total : _load;
        int[] low = wholePool ? _totalLow : _low;
        int[] high = wholePool ? _totalHigh : _high;
        for (int i = 0; i < count; i++)
        {
            if (upper)
            {
                if (load[i] > high[i] && TryPass(i, j => load[j] < high[j], wholePool)) { return true; }
                continue;
            }
            if (load[i] >= low[i]) { continue; }
            for (int from = 0; from < count; from++)
            {
                if (load[from] > low[from] && TryPass(from, j => j == i, wholePool)) { return true; }
            }
        }
        return false;
    }

    /// <summary>Searches breadth-first from a place (or an OSD's hub) to the nearest acceptable one, and
    /// passes one leadership along.</summary>
    private bool TryPass(int from, Func<int, bool> accept, bool wholePool)
    {
        int places = _osds * _shards;
        int nodes = places + _osds; // hubs come after the places
        int[] parent = new int[nodes];
        int[] by = new int[nodes]; // PG through which a place was reached, -1 = through the hub
        Array.Fill(parent, -1);
        Queue<int> queue = new();
        int start = wholePool ? places + from : from;
        parent[start] = start;
        queue.Enqueue(start);
        while (queue.Count > 0)
        {
            int node = queue.Dequeue();
            // A search over the whole pool ends only at the hub of an OSD. For a place, this index is negative.
            int found = wholePool ? node - places : node;
            if (found >= 0 && node != start && accept(found))
            {
                Pass(start, node, parent, by, places);
                return true;
            }
            if (node >= places) { LeaveHub(node - places, node, parent, by, queue); }
            else { LeavePlace(node, parent, by, queue, wholePool ? places : -1); }
        }
        return false;
    }

    private void LeaveHub(int osd, int node, int[] parent, int[] by, Queue<int> queue)
    {
        for (int shard = 0; shard < _shards; shard++)
        {
            int place = Place(osd, shard);
            if (parent[place] < 0 && _load[place] > _low[place]) { Reach(place, node, -1, parent, by, queue); }
        }
    }

    private void LeavePlace(int place, int[] parent, int[] by, Queue<int> queue, int firstHub)
    {
        int osd = place / _shards;
        foreach (int pg in _pgsOf[place])
        {
            if (_leaders[pg] != osd) { continue; }
            foreach (int other in _members[pg])
            {
                int next = PlaceOf(pg, other);
                if (parent[next] < 0) { Reach(next, place, pg, parent, by, queue); }
            }
        }
        // A path enters the hub only if this place may lead one more.
        if (firstHub >= 0 && parent[firstHub + osd] < 0 && _load[place] < _high[place])
        {
            Reach(firstHub + osd, place, -1, parent, by, queue);
        }
    }

    private static void Reach(int node, int from, int pg, int[] parent, int[] by, Queue<int> queue)
    {
        parent[node] = from;
        by[node] = pg;
        queue.Enqueue(node);
    }

    private void Pass(int start, int end, int[] parent, int[] by, int places)
    {
        for (int node = end; node != start; node = parent[node])
        {
            if (by[node] < 0) { continue; }
            int pg = by[node];
            int loser = _leaders[pg];
            int winner = node / _shards;
            Invariant.Require(node < places);
            _leaders[pg] = winner;
            _load[PlaceOf(pg, loser)]--;
            _total[loser]--;
            _load[node]++;
            _total[winner]++;
        }
    }
}
