using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Final places of the PGs of one pool, with the pool and the PGs that they were computed for. The plan stays
/// valid while it is carried out, in any order. It is made again only if something else has changed.
///
/// Invariant: each PG that the plan has seen has a goal, and has a move exactly while its target differs from a goal
/// that is not empty.</summary>
internal sealed class PoolPlan
{
    private readonly PoolInfo _pool;

    // By the number of the PG: its last record, its goal, and the same goal while it has to move.
    private readonly PgInfo?[] _seen;
    private readonly PgMember[][] _goals;
    private readonly PgMember[]?[] _moves;

    /// <param name="pgs">All PGs of the pool, in order. Empty if not all exist, which makes an empty plan.</param>
    /// <param name="goals">Final members of each PG; an empty list = it stays where it is.</param>
    public PoolPlan(PoolInfo pool, bool isCramped, IReadOnlyList<PgInfo> pgs, PgMember[][] goals)
    {
        Invariant.Require(goals.Length == pgs.Count);
        _pool = pool;
        IsCramped = isCramped;
        // The second half is for the children of the pool's next splits.
        _seen = new PgInfo[pgs.Count == 0 ? 0 : uint.Max(2 * (uint)pool.PgCount, pgs[^1].Id.Number + 1)];
        _goals = new PgMember[_seen.Length][];
        _moves = new PgMember[_seen.Length][];
        for (int i = 0; i < pgs.Count; i++) { Note(pgs[i], goals[i]); }
    }

    /// <summary>True if the pool has fewer failure domains than replicas.</summary>
    public bool IsCramped { get; }

    /// <summary>True if nothing of the pool has changed since its leaders were found to be spread.</summary>
    public bool AreLeadersSpread { get; set; }

    /// <summary>Applies the changes of the pool since the last call.</summary>
    /// <returns>False if the plan was not made for them.</returns>
    public bool TryFollow(PoolInfo pool, ReadOnlySpan<PgInfo?> pgs)
    {
        bool isSame = pool.Replicas == _pool.Replicas && pool.FailureDomain == _pool.FailureDomain
            && pool.PgCount == _pool.PgCount && pool.DeviceClass == _pool.DeviceClass;
        if (!isSame || _seen.Length == 0 || pgs.Length < pool.PgCount) { return false; }
        for (int n = 0; n < Math.Min(_seen.Length, pgs.Length); n++)
        {
            if (ReferenceEquals(pgs[n], _seen[n])) { continue; }
            // A new child shares the goal of its parent, so a split changes no share of an OSD.
            int from = _seen[n] is null ? n % pool.PgCount : n;
            if (pgs[n] is not { } pg || _seen[from] is not { } before) { return false; }
            if (!IsStep(before, pg, _goals[from])) { return false; }
            bool isPartOfSplit = pg.Depth > before.Depth || from != n || before.State is PgState.Forking;
            if (!isPartOfSplit) { AreLeadersSpread = false; }
            Note(pg, _goals[from]);
        }
        return true;
    }

    /// <summary>Returns the members to which a PG has to move; null if its target is right.</summary>
    public PgMember[]? MoveOf(uint pg) => pg < (uint)_moves.Length ? _moves[pg] : null;

    private void Note(PgInfo pg, PgMember[] goal)
    {
        uint n = pg.Id.Number;
        _seen[n] = pg;
        _goals[n] = goal;
        _moves[n] = goal.Length > 0 && !PgMembership.IsSameSet(goal, pg.Members) ? goal : null;
    }

    /// <summary>True if a change may be a step of the plan: it names only members that the plan wants, and those
    /// that hold the PG already.</summary>
    private static bool IsStep(PgInfo before, PgInfo now, PgMember[] goal)
    {
        if (now.Id == before.Id && now.Incarnation != before.Incarnation) { return false; }
        foreach (PgMember member in now.Members)
        {
            if (!PgMembership.Contains(goal, member) && !PgMembership.Contains(before.Holders, member))
            {
                return false;
            }
        }
        return true;
    }
}
