using Fastblock.Native.Base;

namespace Fastblock.Raft;

/// <summary>State that a leader keeps for one other member. Created with the membership, and reused in every term that
/// this node leads.</summary>
internal sealed class Progress
{
    private readonly RingQueue<(LogIndex Last, int Bytes)> _inflight;
    private readonly int _maxWindowEntries;
    private readonly int _windowBytes;

    /// <summary>Entries that may be in flight. A member without room drops whatever is on its way. So the window then
    /// begins again at one, and grows by each entry that is acknowledged, like TCP's slow start.</summary>
    private int _windowEntries;

    public Progress(NodeId id, bool isVoter, RaftConfig config)
    {
        Id = id;
        IsVoter = isVoter;
        _windowEntries = _maxWindowEntries = config.WindowEntries;
        _windowBytes = config.WindowBytes;
        _inflight = new(8, RaftLimits.MaxInflightMessages);
    }

    public NodeId Id { get; }

    /// <summary>True if the member votes in the configuration in force, in either set of a joint one.</summary>
    public bool IsVoter { get; set; }

    /// <summary>The member's answer in this node's last campaign.</summary>
    public Ballot Vote { get; set; }

    /// <summary>Its answer in the current round of pre-votes.</summary>
    public Ballot PreVote { get; set; }

    public ProgressState State { get; private set; }

    /// <summary>Highest index known to be durable on the member and equal to this node's log.</summary>
    public LogIndex Match { get; set; }

    /// <summary>The next entry to send.</summary>
    public LogIndex Next { get; private set; }

    /// <summary>Newest stamp that came back: the time at which this leader sent a message that the member
    /// received.</summary>
    public long AckStamp { get; private set; }

    /// <summary>Newest stamp from merged heartbeats that no longer stand for the group. Those acknowledgements remain
    /// valid.</summary>
    public long BeatStamp { get; set; }

    /// <summary>Time at which anything was last sent to the member, or long.MinValue.</summary>
    public long LastSent { get; private set; }

    /// <summary>Minimum stamp of an answer that counts. Older ones are from an earlier
    /// member under this number.</summary>
    public long Since { get; set; }

    /// <summary>Time at which Match last moved, or at which sending began with nothing in flight. With messages in
    /// flight, it shows how long ago one may have been lost.</summary>
    public long LastAdvance { get; set; }

    /// <summary>Time at which Match last moved, or long.MinValue.</summary>
    public long MovedAt { get; private set; }

    /// <summary>Commit index of the last message to the member.</summary>
    public LogIndex SentCommit { get; private set; }

    /// <summary>Stamp of the first message that carried <see cref="SentCommit"/>. Until that stamp comes
    /// back, the message may be lost.</summary>
    public long CommitStamp { get; private set; }

    /// <summary>True if a message with a new stamp is due, with or without entries.</summary>
    public bool NeedsRound { get; set; }

    /// <summary>Probe: true while a message is out. The next one is sent at <see cref="RetryAt"/> or after its
    /// answer.</summary>
    public bool ProbeOut { get; private set; }

    public long RetryAt { get; private set; }

    /// <summary>True if the member reported that it has no room. It is tried again at <see cref="RetryAt"/>.</summary>
    public bool HasNoRoom { get; private set; }

    /// <summary>Time at which the member last reported that it has no room, or long.MinValue.</summary>
    public long RefusedAt { get; private set; }

    /// <summary>Time of the first such report since Match last moved, or long.MaxValue.</summary>
    public long RefusesSince { get; private set; }

    /// <summary>True if the member reported that its state is incomplete. It can neither
    /// lead nor be fed from the log.</summary>
    public bool NeedsState { get; set; }

    /// <summary>Last index up to which the logs can be equal, as the member reported
    /// when it last refused entries.</summary>
    public LogIndex AgreesAtMost { get; set; }

    /// <summary>Time at which the role was last asked to transfer the state.</summary>
    public long SnapshotAskedAt { get; set; }

    /// <summary>Time at which the member last got its turn because the state transfer to another one had
    /// ended.</summary>
    public long StateTransferTurnAt { get; set; }

    public int InflightMessages => _inflight.Count;

    /// <summary>Bytes of the entries in flight.</summary>
    public long InflightBytes { get; private set; }

    public void Reset(LogIndex next, long now)
    {
        State = ProgressState.Probe;
        Match = default;
        Next = next;
        AckStamp = long.MinValue;
        BeatStamp = long.MinValue;
        LastSent = long.MinValue;
        Since = long.MinValue;
        LastAdvance = now;
        MovedAt = long.MinValue;
        SentCommit = default;
        CommitStamp = long.MinValue;
        NeedsRound = true; // a new leader makes itself known to every member
        ProbeOut = false;
        RetryAt = now;
        HasNoRoom = false;
        RefusedAt = long.MinValue;
        RefusesSince = long.MaxValue;
        NeedsState = false;
        AgreesAtMost = default;
        SnapshotAskedAt = long.MinValue;
        StateTransferTurnAt = long.MinValue;
        _windowEntries = _maxWindowEntries;
        ClearInflight();
    }

    /// <summary>Returns how many of <paramref name="available"/> entries may be sent now.</summary>
    public int Window(ulong available, long now)
    {
        switch (State)
        {
            case ProgressState.Probe:
                return ProbeOut && now < RetryAt ? 0 : (int)ulong.Min(available, 1);
            case ProgressState.Replicate:
                ulong entries = Next - Match - 1;
                if (_inflight.Count >= RaftLimits.MaxInflightMessages || InflightBytes >= _windowBytes ||
                    entries >= (ulong)_windowEntries)
                {
                    return 0;
                }
                ulong room = ulong.Min((ulong)_windowEntries - entries, RaftLimits.MaxEntriesPerMessage);
                return (int)ulong.Min(room, available);
            default:
                return 0;
        }
    }

    /// <summary>Notes that a message was sent, with entries of <paramref name="bytes"/> in total.</summary>
    public void OnSent(in RaftMessage message, int bytes, long now, long retryNanos)
    {
        LastSent = now;
        if (message.Commit > SentCommit || AckStamp < CommitStamp)
        {
            SentCommit = LogIndex.Max(SentCommit, message.Commit);
            CommitStamp = message.Stamp;
        }
        NeedsRound = false;
        if (State == ProgressState.Probe)
        {
            ProbeOut = true;
            RetryAt = now + retryNanos;
        }
        if (State == ProgressState.Replicate && message.EntryCount > 0)
        {
            if (_inflight.IsEmpty) { LastAdvance = now; }
            Next += (ulong)message.EntryCount;
            _inflight.PushBack((Next.Previous, bytes));
            InflightBytes += bytes;
        }
    }

    public void OnStamp(long stamp)
    {
        if (stamp > AckStamp) { AckStamp = stamp; }
    }

    /// <summary>Notes that everything up to <paramref name="match"/> is durable on the member and
    /// equal to this node's log.</summary>
    /// <returns>True if Match moved.</returns>
    public bool OnMatch(LogIndex match, long now)
    {
        bool moved = match > Match;
        if (moved)
        {
            _windowEntries += (int)ulong.Min(match - Match, (ulong)(_maxWindowEntries - _windowEntries));
            Match = match;
            LastAdvance = now;
            MovedAt = now;
            RefusesSince = long.MaxValue;
        }
        while (!_inflight.IsEmpty && _inflight[0].Last <= Match) { InflightBytes -= _inflight.PopFront().Bytes; }
        if (Next <= Match) { Next = Match.Next; }
        // An acknowledgement of less than the probe covered says only that the member is alive. The point up to which
        // the logs agree is still to be found.
        bool found = State == ProgressState.Probe && match >= Next.Previous;
        if (found || (State == ProgressState.Snapshot && moved)) { BecomeReplicate(now); }
        HasNoRoom = false;
        NeedsState = false;
        return moved;
    }

    /// <summary>Searches again for the point up to which the logs agree, starting at <paramref name="next"/>.</summary>
    public void BecomeProbe(LogIndex next, long now)
    {
        State = ProgressState.Probe;
        Next = LogIndex.Max(next, Match.Next);
        ProbeOut = false;
        RetryAt = now;
        LastAdvance = now;
        ClearInflight();
    }

    /// <summary>Notes that the member has no room. It is probed again after <paramref name="retryNanos"/>.</summary>
    public void OnNoRoom(long now, long retryNanos)
    {
        BecomeProbe(Match.Next, now);
        _windowEntries = 1;
        HasNoRoom = true;
        RefusedAt = now;
        RefusesSince = long.Min(RefusesSince, now);
        ProbeOut = true;
        RetryAt = now + retryNanos;
    }

    public void BecomeSnapshot()
    {
        State = ProgressState.Snapshot;
        ClearInflight();
    }

    private void BecomeReplicate(long now)
    {
        State = ProgressState.Replicate;
        Next = Match.Next;
        ProbeOut = false;
        LastAdvance = now;
        ClearInflight();
    }

    private void ClearInflight()
    {
        while (!_inflight.IsEmpty) { _ = _inflight.PopFront(); }
        InflightBytes = 0;
    }
}
