using System;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg.Idle;

/// <summary>One replica's count of the bytes that were not written for a day and for a week.</summary>
internal sealed class PgAges(PgReplica pg, PgShard shard)
{
    private const long RecountSeconds = 60;

    private long? _sampledAt;
    private long _countedAt;
    private LogIndex _toldMembers;
    private AgeCount? _count;
    private bool _countsWeek;
    private (long? Day, long? Week) _idleBytes;

    /// <summary>Gives the samples to new members. That cannot wait for a report: this replica may be the last of the
    /// old ones, and be gone by then.</summary>
    public void FollowMembers(long now)
    {
        if (pg.Group is null || pg.Group.CommittedMembersIndex == _toldMembers) { return; }
        _toldMembers = pg.Group.CommittedMembersIndex;
        shard.Census.Tell(pg, now);
    }

    /// <summary>Takes a sample and counts, if these are due.</summary>
    /// <param name="work">The work that is left for this report, in objects.</param>
    /// <returns>False if the count has to go on.</returns>
    public bool Tend(long now, ref int work)
    {
        // After a start, the objects lack the entries that are not applied again yet.
        if (!pg.IsWhole || (pg.Group!.Applied < pg.LastIndexAtStart && pg.Group.Applied < pg.Group.LastIndex)
            || pg.Splits.IsForking)
        {
            Forget();
            return true;
        }
        _sampledAt ??= shard.Census.Load(pg.Id).Newest ?? now;
        if (Math.Abs(now - _sampledAt.Value) >= IndexTimes.Step)
        {
            (_sampledAt, work) = (now, work - IdleCensus.WorkOfSample);
            shard.Census.Sample(pg, now, told: default);
            shard.Census.Tell(pg, now);
        }
        if (_count is null && Math.Abs(now - _countedAt) >= RecountSeconds)
        {
            (_countedAt, work) = (now, work - IdleCensus.WorkOfCount);
            BeginCount(now);
        }
        if (_count is null) { return true; }
        if (!_count.Continue(ref work)) { return false; }
        _idleBytes = (_count.OldBytes, _countsWeek ? _count.OlderBytes : null);
        _count = null;
        return true;
    }

    private void BeginCount(long now)
    {
        IndexTimes times = shard.Census.Load(pg.Id);
        (ulong? day, ulong? week) = (times.IndexAt(now - IndexTimes.Day), times.IndexAt(now - IndexTimes.Week));
        if (day is null) { _idleBytes = default; }
        else { (_count, _countsWeek) = (new AgeCount(shard.Objects, pg.Id, day.Value, week ?? 0), week is not null); }
    }

    /// <summary>Counts again at the next turn, since the samples have changed.</summary>
    public void CountSoon() => _countedAt = 0;

    /// <summary>Drops the count, since the replica has other objects now.</summary>
    public void Forget() => (_count, _idleBytes, _countedAt) = (null, default, 0);

    public void AddTo(PgStat stat)
    {
        if (_idleBytes.Day is { } day) { stat.IdleDayBytes = day; }
        if (_idleBytes.Week is { } week) { stat.IdleWeekBytes = week; }
    }
}
