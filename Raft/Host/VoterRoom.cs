using System;
using Fastblock.Native.Base;

namespace Fastblock.Raft.Host;

/// <summary>Leader: what the room of the other members allows a group. See docs/design/devices.md, "Full shards".
/// <para>A voter is <em>fit</em> unless it is slow, away, overbooked, or lacks an entry that its grant does not
/// cover: an old one, or one that it has missed or refused. If the fit voters are a majority, all other members are
/// <em>spare</em>. A spare member may refuse entries for which it has no room. It is not enough that the others are a
/// majority without one member: two slow followers would both be spare, and refuse the same entry for ever.
/// </para></summary>
internal sealed class VoterRoom(RaftHost host, RaftGroup group, RaftNode node)
{
    /// <summary>An entry counts as old after one to two of these. Grants cover it for longer.</summary>
    private const long StepNanos = RoomGrants.PatienceNanos / 2;

    /// <summary>The newest old entry; the one that is old after the next step; the newest of all.</summary>
    private LogIndex _old, _next, _newest;
    private long _steppedNanos, _appendedNanos;

    /// <summary>True if a voter that is up takes no new data. It would fall behind for good.</summary>
    public bool HasFullVoter
    {
        get
        {
            for (int i = 0; i < group.Peers.Length; i++)
            {
                if (IsFullVoter(i)) { return true; }
            }
            return false;
        }
    }

    /// <summary>True if a voter that the group cannot spare is overbooked.</summary>
    public bool NeedsOverbookedVoter
    {
        get
        {
            for (int i = 0; i < group.Peers.Length; i++)
            {
                if (IsFullVoter(i) && IsOverbooked(i) && !IsSpare(i)) { return true; }
            }
            return false;
        }
    }

    /// <summary>True if a full voter that the group cannot spare refuses its entries, or lacks its state.</summary>
    public bool NeedsRefusingVoter
    {
        get
        {
            for (int i = 0; i < group.Peers.Length; i++)
            {
                bool refuses = node.Peers[i].State == ProgressState.Snapshot || Refuses(i);
                if (refuses && IsFullVoter(i) && !node.CanCommitWithout(i, host.Reactor.NowNanos)) { return true; }
            }
            return false;
        }
    }

    /// <summary>True if every full voter that the group cannot spare still grants room for relief.</summary>
    public bool TakesRelief
    {
        get
        {
            for (int i = 0; i < group.Peers.Length; i++)
            {
                if (IsFullVoter(i) && !IsSpare(i) && group.Peers[i].Link.GrantBlocks <= 1) { return false; }
            }
            return true;
        }
    }

    /// <summary>True if overwrites will go on by themselves: the voters that are up and not overbooked are a majority,
    /// and the overbooked ones will be spare once those are fit.</summary>
    public bool HasMajorityWithRoom
    {
        get
        {
            Span<bool> counts = stackalloc bool[group.Peers.Length];
            for (int i = 0; i < counts.Length; i++)
            {
                counts[i] = group.Peers[i].IsReachable && !IsOverbooked(i);
            }
            return node.IsMajority(!IsSelfOverbooked, counts);
        }
    }

    private bool IsSelfOverbooked => host.IsStoreFull && !host.TakesOverwrites;

    /// <summary>Called when this node begins to lead. Committed entries are old.</summary>
    public void OnLeading()
    {
        (_old, _next, _newest) = (node.Commit, node.Log.LastIndex, node.Log.LastIndex);
        _steppedNanos = _appendedNanos = host.Reactor.NowNanos;
        foreach (GroupPeer peer in group.Peers) { peer.MissedUpTo = default; }
    }

    /// <summary>Lets the entries age. Called before entries are sent.</summary>
    public void Age(long now)
    {
        if (now - _steppedNanos >= StepNanos)
        {
            _old = now - _appendedNanos >= StepNanos ? _newest : _next;
            (_next, _steppedNanos) = (node.Log.LastIndex, now);
        }
        if (_newest == node.Log.LastIndex) { return; }
        (_newest, _appendedNanos) = (node.Log.LastIndex, now);
        for (int i = 0; i < group.Peers.Length; i++)
        {
            if (!node.Peers[i].IsVoter || !IsPresent(i)) { group.Peers[i].MissedUpTo = _newest; }
        }
    }

    /// <summary>True if the group commits without a member.</summary>
    public bool IsSpare(int at)
    {
        bool isVoter = node.Peers[at].IsVoter;
        if ((isVoter && IsFit(at)) || !host.HasSpares) { return false; }
        if (!isVoter || Sabotage.Is(SabotageKind.AllFollowersSpare)) { return true; }
        Span<bool> counts = stackalloc bool[group.Peers.Length];
        for (int i = 0; i < counts.Length; i++)
        {
            counts[i] = (IsFit(i) || IsAhead(i, at)) && node.IsPeerAlive(i, host.Reactor.NowNanos);
        }
        return node.IsMajority(!IsSelfOverbooked, counts);
    }

    private bool IsFit(int at) => node.Peers[at].Match >= LogIndex.Max(_old, group.Peers[at].MissedUpTo)
        && IsPresent(at) && !IsOverbooked(at) && !(group.Peers[at].Link.IsFull && Refuses(at));

    private bool Refuses(int at) => node.Peers[at].RefusesSince != long.MaxValue
        && node.Peers[at].RefusedAt > host.Reactor.NowNanos - host.ElectionTimeoutNanos;

    /// <summary>True for a voter that only counts as slow, and has more entries than another. Two voters are never
    /// ahead of each other, so one of them is needed.</summary>
    private bool IsAhead(int at, int other) => node.Peers[at].Match > node.Peers[other].Match
        && node.Peers[at].Match >= _old && node.Peers[at].State != ProgressState.Snapshot
        && group.Peers[at] is { IsReachable: true, Link.Condition.IsAway: false } && !IsOverbooked(at);

    private bool IsPresent(int at) => node.Peers[at].State != ProgressState.Snapshot
        && group.Peers[at] is { IsReachable: true, Link.Condition: { IsSlow: false, IsAway: false } };

    private bool IsFullVoter(int at) =>
        group.Peers[at] is { Link.IsFull: true, IsReachable: true } && node.Peers[at].IsVoter;

    private bool IsOverbooked(int at) => group.Peers[at].Link is { IsFull: true, TakesOverwrites: false };
}
