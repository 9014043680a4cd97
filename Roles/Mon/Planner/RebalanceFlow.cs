using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>
/// The flow behind <see cref="Rebalancer"/>, computed by successive shortest paths. It starts from a flow that may
/// violate all bounds but costs nothing.
/// <para>Nodes: PGs; the slots of each PG (a slot that is taken stands for "this PG in this failure domain"); places
/// (OSD, shard); OSDs; domains; a root that wants everything. A surplus or deficit at a node is its excess: a PG that
/// lacks a replica, a place over its bound (excess there, a lack at its OSD), and so on. Each path takes one unit from
/// an excess to the nearest lack; distances are computed by Bellman-Ford with a queue, since taking a replica back has
/// a negative cost.</para>
/// <para>A distance counts the cost first and then the steps, so the edges on shortest paths form no cycle. All paths
/// that do not cross can therefore be used before distances are computed again. Each time, the nearest lack is further
/// away than before.</para>
/// <para>Invariant: each filled slot is listed once at its place, at the position that its rank gives.</para>
/// </summary>
internal sealed partial class RebalanceFlow
{
    private const long Far = long.MaxValue / 2;

    /// <summary>Distance of one unit of cost: no path has as many steps.</summary>
    private const long CostUnit = 1L << 32;

    /// <summary>Upper limit on the work for a plan of 4,096 PGs on 100 OSDs, after any change: about a tenth of a
    /// second.</summary>
    public const long MostRelaxations = 10_000_000;

    private readonly IReadOnlyList<PlacementOsd> _osds;
    private readonly IReadOnlyList<RebalancePg> _pgs;
    private readonly int _replicas;
    private readonly int _shards;
    private readonly PoolShards _shardOf;
    private readonly WorkSteps _steps;
    private readonly int[] _domainOf;
    private readonly int[][] _osdsOfDomain;
    private readonly int[][] _kept;           // by PG: OSDs where a replica costs nothing, by index
    private readonly int[][] _cheap;          // by PG: OSDs that have some of its data
    private readonly int[] _slots;            // by PG and slot: index of the OSD, -1 = free
    private readonly List<int>[] _slotsAt;    // by place: the slots that are filled from there
    private readonly int[] _rank;             // by slot: its position in that list
    private readonly ShareBounds[] _bounds;   // by node, of the flow that leaves places, OSDs and domains upwards
    private readonly int[] _flow;             // the same
    private readonly int[] _excess;
    private readonly long[] _distance;
    private readonly int[] _arc;              // by node: the current edge; edges before it lead nowhere
    private readonly List<int> _path = [];
    private readonly bool[] _isQueued;
    private readonly Queue<int> _queue = new();
    private readonly int _firstSlot, _firstPlace, _firstOsd, _firstDomain, _root;

    public RebalanceFlow(IReadOnlyList<PlacementOsd> osds, PlacementTargets targets, IReadOnlyList<RebalancePg> pgs,
        int replicas, PoolShards shards, WorkSteps steps)
    {
        _osds = osds;
        _pgs = pgs;
        _replicas = replicas;
        _shardOf = shards;
        _shards = shards.Most;
        _steps = steps;
        _domainOf = targets.DomainOf.ToArray();
        _osdsOfDomain = GroupByDomain(_domainOf, targets.DomainCount);
        _firstSlot = pgs.Count;
        _firstPlace = _firstSlot + (pgs.Count * replicas);
        _firstOsd = _firstPlace + (osds.Count * _shards);
        _firstDomain = _firstOsd + osds.Count;
        _root = _firstDomain + targets.DomainCount;
        int nodes = _root + 1;
        _excess = new int[nodes];
        _distance = new long[nodes];
        _arc = new int[nodes];
        _flow = new int[nodes];
        _bounds = new ShareBounds[nodes];
        _isQueued = new bool[nodes];
        _slots = new int[pgs.Count * replicas];
        _rank = new int[pgs.Count * replicas];
        _slotsAt = new List<int>[osds.Count * _shards];
        for (int i = 0; i < _slotsAt.Length; i++) { _slotsAt[i] = []; }
        _kept = new int[pgs.Count][];
        _cheap = new int[pgs.Count][];
        SetBounds(targets);
    }

    /// <summary>Number of edges examined to compute distances: the measure of a plan's work.</summary>
    public long Relaxations { get; private set; }

    /// <summary>Repairs all bounds.</summary>
    public async ReactorTask RunAsync()
    {
        await BeginAsync();
        while (await FindDistancesAsync())
        {
            long nearest = Far;
            for (int node = 0; node <= _root; node++)
            {
                if (_excess[node] < 0) { nearest = Math.Min(nearest, _distance[node]); }
            }
            Invariant.Require(nearest < Far); // a flow exists
            Array.Clear(_arc);
            int taken = 0;
            for (int node = 0; node <= _root; node++)
            {
                // a node that another excess reaches at a negative cost is on that one's path
                if (_distance[node] != 0) { continue; }
                while (_excess[node] > 0 && TryTakePath(node, nearest))
                {
                    taken++;
                    if (_steps.IsDue(_path.Count)) { await _steps.RestAsync(); }
                }
            }
            Invariant.Require(taken > 0);
        }
    }

    public List<OsdId> MembersOf(int pg)
    {
        List<OsdId> members = [];
        for (int k = 0; k < _replicas; k++) { members.Add(_osds[_slots[(pg * _replicas) + k]].Id); }
        return members;
    }

    private static int[][] GroupByDomain(int[] domainOf, int domains)
    {
        List<int>[] groups = new List<int>[domains];
        for (int d = 0; d < domains; d++) { groups[d] = []; }
        for (int o = 0; o < domainOf.Length; o++) { groups[domainOf[o]].Add(o); }
        return Array.ConvertAll(groups, group => group.ToArray());
    }

    private void SetBounds(PlacementTargets targets)
    {
        Dictionary<int[], int[]> counted = []; // by row, looked up only
        Dictionary<int, ShareBounds[]> shares = []; // by number of PGs, looked up only
        for (int o = 0; o < _osds.Count; o++)
        {
            if (!counted.TryGetValue(_shardOf.On(o), out int[]? perShard))
            {
                perShard = new int[_shards];
                counted.Add(_shardOf.On(o), perShard);
                foreach (int shard in _shardOf.On(o)) { perShard[shard]++; }
            }
            for (int s = 0; s < _shards; s++)
            {
                if (!shares.TryGetValue(perShard[s], out ShareBounds[]? osds))
                {
                    osds = targets.Bounds(perShard[s], _replicas).Osds;
                    shares.Add(perShard[s], osds);
                }
                _bounds[Place(o, s)] = osds[o];
            }
        }
        (ShareBounds[] whole, ShareBounds[] domains) = targets.Bounds(_pgs.Count, _replicas);
        whole.CopyTo(_bounds, _firstOsd);
        domains.CopyTo(_bounds, _firstDomain);
    }

    /// <summary>Begins with the present replicas, one per failure domain.</summary>
    private async ReactorTask BeginAsync()
    {
        Dictionary<uint, int> index = []; // looked up only
        for (int o = 0; o < _osds.Count; o++) { index.Add(_osds[o].Id.Value, o); }
        Array.Fill(_slots, -1);
        for (int p = 0; p < _pgs.Count; p++)
        {
            if (_steps.IsDue()) { await _steps.RestAsync(); }
            _kept[p] = Indexes(_pgs[p].Target, index);
            _cheap[p] = Indexes(_pgs[p].Holding, index);
            int taken = 0;
            foreach (int o in _kept[p])
            {
                // Two OSDs may be in one domain after a move. Swapping them costs nothing, so it does
                // not matter which is taken.
                if (taken == _replicas || Uses(p, _domainOf[o])) { continue; }
                Fill((p * _replicas) + taken, o);
                taken++;
            }
            _excess[p] = _replicas - taken;
        }
        for (int place = 0; place < _slotsAt.Length; place++)
        {
            Enter(_firstPlace + place, _slotsAt[place].Count, _firstOsd + (place / _shards));
        }
        for (int o = 0; o < _osds.Count; o++) { Enter(_firstOsd + o, 0, _firstDomain + _domainOf[o]); }
        for (int d = _firstDomain; d < _root; d++) { Enter(d, 0, _root); }
        _excess[_root] -= _pgs.Count * _replicas;
    }

    /// <summary>Passes on the incoming flow, as far as the bounds allow; the rest is excess or lack.</summary>
    private void Enter(int node, int own, int above)
    {
        _excess[node] += own;
        _flow[node] = _bounds[node].Clamp(_excess[node]);
        _excess[node] -= _flow[node];
        _excess[above] += _flow[node];
    }

    private static int[] Indexes(IReadOnlyList<OsdId> ids, Dictionary<uint, int> index)
    {
        List<int> found = [];
        foreach (OsdId id in ids)
        {
            if (index.TryGetValue(id.Value, out int o) && !found.Contains(o)) { found.Add(o); }
        }
        return [.. found];
    }

    private int Place(int osd, int shard) => _firstPlace + (osd * _shards) + shard;

    private int PlaceOf(int pg, int osd) => Place(osd, _shardOf.On(osd)[pg]);

    /// <param name="osd">-1 = the slot becomes free.</param>
    private void Fill(int slot, int osd)
    {
        int pg = slot / _replicas;
        if (_slots[slot] >= 0)
        {
            List<int> left = _slotsAt[PlaceOf(pg, _slots[slot]) - _firstPlace];
            int rank = _rank[slot];
            Invariant.Require(left[rank] == slot);
            // The last slot of the list fills the gap.
            int last = left[^1];
            left[rank] = last;
            _rank[last] = rank;
            left.RemoveAt(left.Count - 1);
        }
        _slots[slot] = osd;
        if (osd < 0) { return; }
        List<int> entered = _slotsAt[PlaceOf(pg, osd) - _firstPlace];
        _rank[slot] = entered.Count;
        entered.Add(slot);
    }

    private bool Uses(int pg, int domain)
    {
        for (int k = pg * _replicas; k < (pg + 1) * _replicas; k++)
        {
            if (_slots[k] >= 0 && _domainOf[_slots[k]] == domain) { return true; }
        }
        return false;
    }

    private long Cost(int pg, int osd)
    {
        if (Array.IndexOf(_kept[pg], osd) >= 0) { return 0; }
        return Array.IndexOf(_cheap[pg], osd) >= 0 ? CostUnit : 2 * CostUnit;
    }
}
