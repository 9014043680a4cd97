using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The search for shortest paths, and their use.</summary>
internal sealed partial class RebalanceFlow
{
    /// <summary>Number of relaxations that take as long as one item of a step.</summary>
    private const int RelaxationsPerItem = 32;

    /// <returns>False if no node has an excess.</returns>
    private async ReactorTask<bool> FindDistancesAsync()
    {
        Array.Fill(_distance, Far);
        for (int node = 0; node <= _root; node++)
        {
            if (_excess[node] > 0) { Reach(node, 0); }
        }
        if (_queue.Count == 0) { return false; }
        while (_queue.TryDequeue(out int node))
        {
            _isQueued[node] = false;
            long before = Relaxations;
            Leave(node, _distance[node] + 1);
            if (_steps.IsDue(1 + (int)((Relaxations - before) / RelaxationsPerItem))) { await _steps.RestAsync(); }
        }
        return true;
    }

    private void Reach(int node, long distance)
    {
        Relaxations++;
        if (distance >= _distance[node]) { return; }
        _distance[node] = distance;
        if (_isQueued[node]) { return; }
        _isQueued[node] = true;
        _queue.Enqueue(node);
    }

    /// <param name="at">Distance of a node that is one free step away.</param>
    private void Leave(int node, long at)
    {
        if (node < _firstSlot) { LeavePg(node, at); }
        else if (node < _firstPlace) { LeaveSlot(node, at); }
        else if (node < _firstOsd)
        {
            int osd = (node - _firstPlace) / _shards;
            foreach (int slot in _slotsAt[node - _firstPlace])
            {
                Reach(_firstSlot + slot, at - Cost(slot / _replicas, osd));
            }
            LeaveUp(node, _firstOsd + osd, at);
        }
        else if (node < _firstDomain)
        {
            int osd = node - _firstOsd;
            LeaveUp(node, _firstDomain + _domainOf[osd], at);
            for (int s = 0; s < _shards; s++) { LeaveDown(Place(osd, s), at); }
        }
        else if (node < _root)
        {
            LeaveUp(node, _root, at);
            foreach (int osd in _osdsOfDomain[node - _firstDomain]) { LeaveDown(_firstOsd + osd, at); }
        }
        else
        {
            for (int d = _firstDomain; d < _root; d++) { LeaveDown(d, at); }
        }
    }

    private void LeavePg(int pg, long at)
    {
        for (int d = 0; d < _osdsOfDomain.Length; d++)
        {
            if (Uses(pg, d)) { continue; }
            foreach (int osd in _osdsOfDomain[d])
            {
                int place = PlaceOf(pg, osd);
                if (_distance[place] > at) { Reach(place, at + Cost(pg, osd)); }
            }
        }
    }

    private void LeaveSlot(int node, long at)
    {
        int slot = node - _firstSlot;
        int pg = slot / _replicas;
        int filled = _slots[slot];
        Reach(pg, at);
        foreach (int osd in _osdsOfDomain[_domainOf[filled]])
        {
            int place = PlaceOf(pg, osd);
            if (osd != filled && _distance[place] > at) { Reach(place, at + Cost(pg, osd)); }
        }
    }

    private void LeaveUp(int node, int above, long at)
    {
        if (_flow[node] < _bounds[node].High) { Reach(above, at); }
    }

    private void LeaveDown(int below, long at)
    {
        if (_flow[below] > _bounds[below].Low) { Reach(below, at); }
    }

    // ---- taking paths ----

    /// <summary>Follows edges on shortest paths from an excess to one of the nearest lacks,
    /// and moves one unit there.</summary>
    private bool TryTakePath(int source, long nearest)
    {
        _path.Clear();
        _path.Add(source);
        while (_path.Count > 0)
        {
            int node = _path[^1];
            if (_excess[node] < 0 && _distance[node] == nearest)
            {
                _excess[node]++;
                _excess[source]--;
                for (int i = 1; i < _path.Count; i++) { Take(_path[i - 1], _path[i]); }
                return true;
            }
            if (TryFindNext(node, out int next))
            {
                _path.Add(next);
                continue;
            }
            _path.RemoveAt(_path.Count - 1);
            if (_path.Count > 0) { _arc[_path[^1]]++; }
        }
        return false;
    }

    /// <summary>Finds an open edge on a shortest path, from the node's present edge onwards.</summary>
    private bool TryFindNext(int node, out int next)
    {
        for (; TryGetEdge(node, _arc[node], out next, out long cost); _arc[node]++)
        {
            if (next >= 0 && _distance[next] == _distance[node] + cost + 1) { return true; }
        }
        return false;
    }

    /// <param name="next">Node that the edge leads to; -1 = none at present.</param>
    /// <returns>False if the node has fewer edges.</returns>
    private bool TryGetEdge(int node, int edge, out int next, out long cost)
    {
        next = -1;
        cost = 0;
        if (node < _firstSlot)
        {
            if (edge >= _osds.Count) { return false; }
            if (!Uses(node, _domainOf[edge]))
            {
                next = PlaceOf(node, edge);
                cost = Cost(node, edge);
            }
            return true;
        }
        if (node < _firstPlace) { return TryGetSlotEdge(node - _firstSlot, edge, out next, out cost); }
        if (node < _firstOsd)
        {
            int osd = (node - _firstPlace) / _shards;
            List<int> slots = _slotsAt[node - _firstPlace];
            if (edge == 0) { next = Up(node, _firstOsd + osd); }
            else if (edge <= slots.Count)
            {
                // This edge takes a replica back, and so returns its cost.
                int slot = slots[edge - 1];
                next = _firstSlot + slot;
                cost = -Cost(slot / _replicas, osd);
            }
            return edge <= slots.Count;
        }
        if (node < _firstDomain)
        {
            int osd = node - _firstOsd;
            if (edge <= _shards)
            {
                next = edge == 0 ? Up(node, _firstDomain + _domainOf[osd]) : Down(Place(osd, edge - 1));
            }
            return edge <= _shards;
        }
        if (node < _root)
        {
            int[] osds = _osdsOfDomain[node - _firstDomain];
            if (edge <= osds.Length) { next = edge == 0 ? Up(node, _root) : Down(_firstOsd + osds[edge - 1]); }
            return edge <= osds.Length;
        }
        if (_firstDomain + edge < _root) { next = Down(_firstDomain + edge); }
        return _firstDomain + edge < _root;
    }

    private bool TryGetSlotEdge(int slot, int edge, out int next, out long cost)
    {
        next = -1;
        cost = 0;
        int filled = _slots[slot];
        if (filled < 0) { return false; }
        int pg = slot / _replicas;
        int[] osds = _osdsOfDomain[_domainOf[filled]];
        if (edge == 0) { next = pg; }
        else if (edge <= osds.Length && osds[edge - 1] != filled)
        {
            next = PlaceOf(pg, osds[edge - 1]);
            cost = Cost(pg, osds[edge - 1]);
        }
        return edge <= osds.Length;
    }

    private int Up(int node, int above) => _flow[node] < _bounds[node].High ? above : -1;

    private int Down(int below) => _flow[below] > _bounds[below].Low ? below : -1;

    /// <summary>Moves one unit along an edge of a path.</summary>
    private void Take(int from, int to)
    {
        if (from < _firstSlot)
        {
            int slot = FreeSlot(from);
            Fill(slot, (to - _firstPlace) / _shards);
            // the slot stands for another domain now, and is on no path until distances are computed again
            _distance[_firstSlot + slot] = Far;
        }
        else if (from < _firstPlace && to < _firstSlot)
        {
            // From a slot back to its PG: the slot becomes free.
            Fill(from - _firstSlot, osd: -1);
            _distance[from] = Far;
        }
        else if (from < _firstPlace) { Fill(from - _firstSlot, (to - _firstPlace) / _shards); }
        else if (to < _firstPlace) { } // the step from the slot onwards takes it away from the place
        else if (from < to) { _flow[from]++; }
        else { _flow[to]--; }
    }

    private int FreeSlot(int pg)
    {
        int slot = Array.IndexOf(_slots, -1, pg * _replicas, _replicas);
        Invariant.Require(slot >= 0);
        return slot;
    }
}
