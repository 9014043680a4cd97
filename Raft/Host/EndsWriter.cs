using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft.Host.Records;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;

namespace Fastblock.Raft.Host;

/// <summary>Logs the ends of all groups, in rounds, so that they can vote after damage to older batches
/// (docs/design/log.md, "Voting after a gap"). A round begins only if other records were logged since the last one
/// began.</summary>
internal sealed class EndsWriter(DiskLog log, KvStore kv)
{
    /// <summary>Pause after a round, and its growth with each group. Rounds so take at most 70 KB of the log a second.
    /// </summary>
    private const long PauseNanos = Units.NanosPerSecond, GroupPauseNanos = 5 * Units.NanosPerMilli;

    private const int RecordsAtOnce = 8;

    /// <summary>Room for one more end, its commit index, and the last item of a record.</summary>
    private const int SpareBytes = 128;

    private readonly KvBatch _batch = new();

    /// <summary>Value of <see cref="Logged"/> if nothing but ends were logged since the last round began.</summary>
    private long _covered = -1;

    /// <summary>Place of the round's next group. A group that comes or goes shifts the others, but also causes another
    /// round.</summary>
    private int _next = int.MaxValue;

    private long _dueNanos;

    private long Logged => log.Statistics.Entries + log.Statistics.KvRecords;

    /// <summary>Begins or continues a round. Called with each heartbeat.</summary>
    public void Tend(List<RaftGroup> groups, long nowNanos)
    {
        if (_next >= groups.Count)
        {
            if (nowNanos < _dueNanos || _covered == Logged) { return; }
            (_next, _covered) = (0, Logged);
        }
        Write(groups, RecordsAtOnce);
        _dueNanos = nowNanos + PauseNanos + (groups.Count * GroupPauseNanos);
    }

    /// <summary>Writes a whole round, as far as the log has room.</summary>
    public void WriteAll(List<RaftGroup> groups)
    {
        _next = 0;
        Write(groups, int.MaxValue);
    }

    private void Write(List<RaftGroup> groups, int records)
    {
        for (; records > 0 && _next < groups.Count; records--)
        {
            if (!log.HasRoomForEntries) { return; }
            _batch.Clear();
            int end = _next;
            while (end < groups.Count && _batch.Bytes + SpareBytes <= LogEchoes.MaxKvBytes) { Add(groups[end++]); }
            // An end says something only at its place in the log. So it must not stay, or the cleaner would copy it.
            Invariant.Require(_batch.TryDelete(EndRecord.Key));
            if (kv.Commit(_batch, listener: null, out _) != Errno.None) { return; }
            _covered++;
            for (; _next < end; _next++)
            {
                if (NeedsCommitMark(groups[_next])) { groups[_next].MarkedCommit = groups[_next].KnownCommit; }
            }
        }
        if (_next >= groups.Count) { _next = int.MaxValue; }
    }

    private void Add(RaftGroup group)
    {
        if (!group.KnowsEnd || group.IsSuspended) { return; }
        Span<byte> value = stackalloc byte[EndRecord.SizeBytes];
        LogEnd end = LogEnd.Max(group.VoteEnd, new LogEnd(group.LastTerm, group.LastIndex));
        new EndRecord(group.Id, group.Config.Incarnation, end).Write(value);
        // A gap could take the record of a doubt, and leave an end that does not cover it.
        bool fits = group.IsInDoubt || _batch.TryPut(EndRecord.Key, value);
        if (NeedsCommitMark(group))
        {
            GroupRecords.EncodeCommit(value, group.Config.Incarnation, group.KnownCommit);
            fits &= _batch.TryPut(group.CommitKey, value[..GroupRecords.CommitBytes]);
        }
        Invariant.Require(fits);
    }

    /// <summary>A restarted leader that has only a damaged follower commits nothing. It can hand over only the state
    /// that it knows to be committed.</summary>
    private static bool NeedsCommitMark(RaftGroup group) =>
        !group.IsRecovering && !group.IsSuspended && group.KnownCommit != group.MarkedCommit;
}
