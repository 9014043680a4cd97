using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft.Host.Records;
using Fastblock.Raft.Host.Wire;
using Fastblock.Storage.Log;

namespace Fastblock.Raft.Host;

// The groups' own records in the shard's log and key-value store.
internal sealed partial class RaftHost
{
    private readonly List<RaftGroup> _unsavedLosses = [];
    private long _unmarkedBytes;
    private bool _raisesTerms;

    /// <returns>False if the log has no room, or the shard's ceiling of terms must be raised first.</returns>
    internal bool TrySaveHardState(RaftGroup group, Term term, NodeId vote, ulong version)
    {
        if (term.Value > DiskLog.TermCeiling)
        {
            RaiseTerms(term.Value);
            return false;
        }
        Span<byte> value = stackalloc byte[GroupRecords.HardStateBytes];
        GroupRecords.EncodeHardState(value, group.Config.Incarnation, term, vote);
        _batch.Clear();
        bool fits = _batch.TryPut(group.HardStateKey, value);
        Invariant.Require(fits);
        Errno status = Kv.Commit(_batch, this, out ulong sequence);
        if (status != Errno.None) { return status is not (Errno.NoSpace or Errno.Again); }
        AddNote(new LogNote { Sequence = sequence, Group = group, Kind = LogNoteKind.HardState, Number = version });
        return true;
    }

    // The ceiling of terms. Damage to the log can lose a durable term and vote. With them it loses the promises of that
    // term: to vote only once in it, and to acknowledge nothing of an older leader. The ceiling lies outside of the
    // log, and no replica of the shard is ever in a term above it. A term is reported as durable, and answered in, only
    // after the ceiling has reached it. So a damaged replica made all forgotten promises at or below the ceiling. It
    // restarts in the term of the ceiling, with its vote given to itself, and never campaigns in that term:
    // - It votes only above the ceiling, so in no term in which it may have voted.
    // - It acknowledges to no leader older than one that it may have voted for. An older leader hears of the ceiling
    //   and steps down. The next leader is elected above the ceiling by a majority without this replica, which votes
    //   again only after a state transfer. That majority shares enough voters with every earlier one for its leader
    //   to have all committed entries, including those that this replica has lost.
    // - A replica that knows where its log ended does vote, but only for a log that reaches that end.
    // The two other members of a group of three are enough for that election. So one damaged replica stops the group
    // for no longer than an election takes.

    private void RaiseTerms(ulong term)
    {
        if (_raisesTerms || Failure != Errno.None) { return; }
        _raisesTerms = true;
        RaiseTermsAsync(term).Start();
    }

    private async ReactorTask RaiseTermsAsync(ulong term)
    {
        Reached.Mark("replication: ceiling of terms raised");
        Errno status = await DiskLog.RaiseTermCeilingAsync(CeilingFor(term));
        _raisesTerms = false;
        if (status != Errno.None) { OnLogFailed(status); } else { RetryHardStates(); }
    }

    private static ulong CeilingFor(ulong term) =>
        Math.Max(term, Math.Min(term + ReplicationLimits.TermStep, RaftLimits.MaxNumber));

    /// <summary>Returns the highest term in the group's records.</summary>
    private ulong KnownTerm(PgId id, ulong incarnation)
    {
        ulong known = 0;
        if (DiskLog.TryGetGroup(id, out LogGroupInfo info)) { _ = DiskLog.TryGetTerm(id, info.LastIndex, out known); }
        bool hasState = Kv.TryGet(GroupRecords.HardStateKey(id), out ReadOnlySpan<byte> hard)
            & GroupRecords.TryDecodeHardState(hard, incarnation, out Term term, out _);
        return hasState ? Math.Max(known, term.Value) : known;
    }

    /// <summary>Counts applied bytes since the commit indexes were last written, and writes them now and then. A
    /// restarted node then knows at once what it may apply, and so what may leave the log.</summary>
    internal void OnApplied(long bytes)
    {
        _unmarkedBytes += bytes;
        if (_unmarkedBytes < DiskLog.TotalBytes / 16) { return; }
        _unmarkedBytes = 0;
        _batch.Clear();
        Span<byte> value = stackalloc byte[GroupRecords.CommitBytes];
        foreach (RaftGroup group in _groups.Values)
        {
            if (group.IsRecovering || group.KnownCommit == group.MarkedCommit) { continue; }
            GroupRecords.EncodeCommit(value, group.Config.Incarnation, group.KnownCommit);
            if (!_batch.TryPut(group.CommitKey, value)) { break; }
        }
        int left = _batch.Count;
        // Groups that did not fit, or found no room in the log, are marked next time.
        if (left == 0 || Kv.Commit(_batch, listener: null, out _) != Errno.None) { return; }
        foreach (RaftGroup group in _groups.Values)
        {
            if (left == 0) { return; }
            if (group.IsRecovering || group.KnownCommit == group.MarkedCommit) { continue; }
            group.MarkedCommit = group.KnownCommit;
            left--;
        }
    }

    /// <summary>Marks the group's state as incomplete.</summary>
    /// <param name="lost">True if acknowledged entries are gone.</param>
    /// <param name="cleaning">True if the log's cleaner waits for the mark, which may then use
    /// the room kept for cleaning.</param>
    internal Errno SaveRecovery(RaftGroup group, bool lost, IProposalWaiter? done, bool cleaning = false)
    {
        // The log may be gone before the state is complete. From now on the replica votes as if its
        // log ended where it ends now.
        Span<byte> value = stackalloc byte[GroupRecords.RecoveryBytes];
        GroupRecords.EncodeRecovery(value, group.Config.Incarnation,
            new GroupRecovery(IsIncomplete: true, lost, group.VoteEnd, group.KnowsEnd));
        _batch.Clear();
        bool fits = _batch.TryPut(GroupRecords.RecoveryKey(group.Id), value);
        Invariant.Require(fits);
        Errno status = Kv.Commit(_batch, this, out ulong sequence, cleaning);
        if (status != Errno.None) { return status == Errno.NoSpace ? Errno.Again : status; }
        AddNote(new LogNote { Sequence = sequence, Kind = LogNoteKind.Waiter, Waiter = done });
        return Errno.None;
    }

    /// <summary>Notes that the group has lost entries. The log's cleaner, which found the loss, frees nothing before
    /// the record of it is durable.</summary>
    internal void NoteLoss(RaftGroup group)
    {
        _unsavedLosses.Add(group);
        _ = SaveLosses();
    }

    public Errno SaveLosses()
    {
        while (_unsavedLosses.Count > 0)
        {
            RaftGroup group = _unsavedLosses[^1];
            // A replica that was removed, or has received the whole state since, no longer has a loss.
            if (FindGroup(group.Id) == group && group.IsCorrupted)
            {
                Errno status = SaveRecovery(group, lost: true, done: null, cleaning: true);
                if (status != Errno.None) { return status; }
            }
            _unsavedLosses.RemoveAt(_unsavedLosses.Count - 1);
        }
        return Errno.None;
    }

    /// <summary>Marks every group that lost entries, as found by the log's replay, and only then acknowledges the
    /// damage in the log. From the next start on, only groups that were not repaired count as damaged. A crash in
    /// between only repeats the step. Stores the doubts about a cut tail in the same way. Call it before groups are
    /// opened or created.</summary>
    /// <returns>None, or the log's failure.</returns>
    public async ReactorTask<Errno> SettleDamageAsync()
    {
        Errno doubted = await SettleCutTailAsync();
        if (doubted != Errno.None) { return doubted; }
        ulong highest = 0;
        foreach (StoredGroup stored in _stored)
        {
            highest = Math.Max(highest, KnownTerm(stored.Id, stored.Config.Incarnation));
        }
        if (highest > DiskLog.TermCeiling)
        {
            // The log is older than the ceiling, or an entry became durable before its term.
            Errno raised = await DiskLog.RaiseTermCeilingAsync(CeilingFor(highest));
            if (raised != Errno.None) { return raised; }
        }
        for (int i = 0; i < _stored.Count; i++)
        {
            if (!_stored[i].LostLog) { continue; }
            StoredGroup stored = WithKnownEnd(_stored[i]);
            Errno marked;
            while ((marked = MarkLost(stored)) == Errno.Again) { await Reactor.Delay(Units.NanosPerMilli); }
            if (marked == Errno.NoSpace) { return NotSettled("the log has no free space for the marks"); }
            if (marked != Errno.None) { return marked; }
            _stored[i] = stored; // only now: votes need the term that comes with the mark
        }
        if (!DiskLog.IsDamaged) { return Errno.None; }
        Errno status = await DiskLog.WaitDurableAsync(DiskLog.LastSequence);
        if (status == Errno.None) { status = await DiskLog.AcknowledgeDamageAsync(); }
        return status == Errno.NoSpace ? NotSettled("the log has no free space for what is known") : status;
    }

    /// <summary>Lets a damaged replica vote if its records prove where its log ended.</summary>
    private StoredGroup WithKnownEnd(StoredGroup stored)
    {
        _ = Kv.TryGet(GroupRecords.RecoveryKey(stored.Id), out ReadOnlySpan<byte> value);
        _ = GroupRecords.TryDecodeRecovery(value, stored.Config.Incarnation, out GroupRecovery mark);
        if (mark is { LostLog: true, KnowsEnd: false }) { return stored; }
        if (!DiskLog.IsDamaged) { return stored with { KnowsEnd = mark.KnowsEnd }; }
        return _replay.Ends.Find(DiskLog, stored.Id, stored.Config.Incarnation) is { } end
            ? stored with { KnowsEnd = true, VoteFloor = LogEnd.Max(stored.VoteFloor, end) } : stored;
    }

    /// <summary>Logs the ends of all groups, before the log is closed.</summary>
    public void LogEnds() => _ends?.WriteAll(_groups.Values);

    /// <summary>Marks groups whose log is sound but whose data the role has lost. Each needs another replica's state,
    /// and votes meanwhile. Call it before groups are opened or created.</summary>
    /// <returns>None, or the log's answer. NoSpace = some marks are not durable, but all of them
    /// count until the next start.</returns>
    public async ReactorTask<Errno> MarkIncompleteAsync(Predicate<PgId> isIncomplete)
    {
        Errno status = Errno.None;
        for (int i = 0; i < _stored.Count; i++)
        {
            if (_stored[i].Recovering || !isIncomplete(_stored[i].Id)) { continue; }
            Errno marked;
            while ((marked = MarkIncomplete(_stored[i])) == Errno.Again) { await Reactor.Delay(Units.NanosPerMilli); }
            if (marked is not (Errno.None or Errno.NoSpace)) { return marked; }
            if (marked != Errno.None) { status = marked; }
            _stored[i] = _stored[i] with { Recovering = true };
        }
        return status;
    }

    private Errno MarkIncomplete(StoredGroup stored)
    {
        // Same as at the start of a state transfer: the log may be gone before the state is complete.
        _ = DiskLog.TryGetGroup(stored.Id, out LogGroupInfo info);
        _ = DiskLog.TryGetTerm(stored.Id, info.LastIndex, out ulong term);
        LogEnd end = LogEnd.Max(stored.VoteFloor, new LogEnd(new Term(term), new LogIndex(info.LastIndex)));
        Span<byte> value = stackalloc byte[GroupRecords.RecoveryBytes];
        GroupRecords.EncodeRecovery(value, stored.Config.Incarnation,
            new GroupRecovery(IsIncomplete: true, LostLog: false, end));
        _batch.Clear();
        bool fits = _batch.TryPut(GroupRecords.RecoveryKey(stored.Id), value);
        Invariant.Require(fits);
        return Kv.Commit(_batch, listener: null, out _, cleaning: true);
    }

    private Errno NotSettled(string why)
    {
        Log.Warn($"the damage in the log is not settled ({why}): the next start takes all groups for damaged again");
        return Errno.None;
    }

    /// <summary>Writes the mark, together with a term and a vote that replace the lost ones (see above). These count
    /// for as long as the replica exists, not only until it has received the whole state.</summary>
    private Errno MarkLost(StoredGroup stored)
    {
        byte[] key = GroupRecords.RecoveryKey(stored.Id);
        ulong incarnation = stored.Config.Incarnation;
        bool isMarked = Kv.TryGet(key, out ReadOnlySpan<byte> mark)
            & GroupRecords.TryDecodeRecovery(mark, incarnation, out GroupRecovery recovery) & recovery.LostLog;
        // Damage that was not acknowledged yet may be newer than the mark.
        bool isNew = DiskLog.IsDamaged || (DiskLog.TryGetGroup(stored.Id, out LogGroupInfo info) && info.Damaged);
        if (isMarked && !isNew) { return Errno.None; }
        Span<byte> value = stackalloc byte[GroupRecords.RecoveryBytes];
        GroupRecords.EncodeRecovery(value, incarnation,
            new GroupRecovery(IsIncomplete: true, LostLog: true, stored.VoteFloor, stored.KnowsEnd));
        Span<byte> hard = stackalloc byte[GroupRecords.HardStateBytes];
        GroupRecords.EncodeHardState(hard, incarnation, new Term(DiskLog.TermCeiling), Options.Self);
        _batch.Clear();
        bool fits = _batch.TryPut(key, value) && _batch.TryPut(GroupRecords.HardStateKey(stored.Id), hard);
        Invariant.Require(fits);
        return Kv.Commit(_batch, listener: null, out _, cleaning: true);
    }

    /// <summary>Restarts the group's log behind a base, with a complete state.</summary>
    /// <param name="start">The base, with its members.</param>
    /// <param name="voteFloor">End of a log by which the replica votes; default = the end of its own log.</param>
    internal Errno SaveBase(RaftGroup group, RaftSnapshotMetadata start, LogEnd voteFloor, IProposalWaiter? done)
    {
        ulong incarnation = group.Config.Incarnation;
        Errno status = DiskLog.TryAppendReset(group.Id, incarnation, start.Index.Value, start.Term.Value,
            this, out ulong sequence);
        if (status == Errno.None)
        {
            // In this order: when the mark is gone, the base must exist.
            _batch.Clear();
            Span<byte> value = stackalloc byte[GroupRecords.RecoveryBytes];
            GroupRecords.EncodeRecovery(value, incarnation, new GroupRecovery(false, false, voteFloor));
            bool fits = voteFloor != default
                ? _batch.TryPut(GroupRecords.RecoveryKey(group.Id), value)
                : _batch.TryDelete(GroupRecords.RecoveryKey(group.Id));
            fits &= _batch.TryPut(GroupRecords.ConfigKey(group.Id),
                GroupRecords.EncodeConfig(incarnation, start.Members!, start.MembersSince));
            Invariant.Require(fits);
            status = Kv.Commit(_batch, this, out sequence);
        }
        if (status != Errno.None) { return status == Errno.NoSpace ? Errno.Again : status; }
        AddNote(new LogNote { Sequence = sequence, Kind = LogNoteKind.Waiter, Waiter = done });
        return Errno.None;
    }
}
