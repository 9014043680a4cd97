using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Snapshots;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>One request for the snapshots of a series. It is judged again at each step of its round, and the last step
/// hands the snapshots to the series.</summary>
internal sealed class SeriesHold(MonFacts facts, SeriesTargets targets, ControlRequest command, Rights rights)
    : ISeriesHold
{
    private readonly SnapshotCreateRequest _request = command.SeriesSnapshot;
    private ulong[] _images = [];
    private SnapshotName[] _parts = [];

    public ulong SeriesId => _request.Series;

    public bool IsAsked => _request.Turn == 0;

    private SeriesRecord? Series => facts.Store.Backups.Series.GetValueOrDefault(SeriesId);

    /// <summary>Makes a job, or finds that of an earlier copy of the request.</summary>
    public async ReactorTask<MonVerdict> DecideAsync(SnapshotCommands snapshots, string keyName, LeaderTime now) =>
        snapshots.FindJob(command, keyName, now.Nanos)
        ?? Begin(now)
        ?? await snapshots.HoldAsync(command, this, _parts, keyName, now.Nanos);

    /// <summary>Chooses the snapshots to take.</summary>
    /// <returns>Null if a round is needed, otherwise the answer.</returns>
    private MonVerdict? Begin(LeaderTime now)
    {
        if ((IsAsked ? WhyNotAsked(now) : JobTurns.WhyLost(facts, Series, _request.Turn, now.Nanos) ?? OfRepeated())
            is { } answer)
        {
            return answer;
        }
        SeriesRecord series = Series!;
        bool isOfAdmin = IsAsked && rights.IsAdmin;
        if (!isOfAdmin && targets.WhyNoRoom(series) is { } full) { return WrongState(full); }
        _images = series.Role is SeriesRole.Standby ? [.. _request.Snapshots.Select(one => one.Image).Order()]
            : [.. targets.ImagesOf(series)];
        // While no snapshot can be removed, each backup would leave one more.
        foreach (ulong image in _images.Where(id => facts.Map.Snapshots.Of(id, 0)
            .Any(one => one.HeldBy == series.Id && !SeriesWriter.Names(series, one))))
        {
            if (RestoredStore.WhyKeepsAll(facts.Store) is { } doubt) { return WrongState(doubt); }
            if (LockWitnesses.WhyNotRemove(facts, new ImageId(image)) is { } blocked) { return Answer(blocked); }
        }
        string name = string.Create(CultureInfo.InvariantCulture, $"backup-{Retention.DayOf(now.WallMillis):yyyyMMdd}-"
            + $"{TimeSpan.FromMilliseconds(now.WallMillis):hhmmss}-{facts.Store.Revision + 1}");
        _parts = Array.ConvertAll(_images, id => new SnapshotName { Image = id, Name = name });
        return WhyNot() is { } why ? WrongState(why) : null;
    }

    public string? WhyNot()
    {
        if (Series is not { } series) { return "the series was removed"; }
        if (IsAsked && series.Role is not SeriesRole.Primary) { return "it has become a standby"; }
        if (IsAsked && series.Waiting.Any(held => held.Asked))
        {
            return "an earlier 'backup now' still waits for a worker, or is running: let it end first";
        }
        if (!IsAsked && (series.Turn != _request.Turn || series.Worker.IsEmpty)
            && !Sabotage.Is(SabotageKind.LateJobAccepted))
        {
            return "the job has lost its turn";
        }
        if (series.Role is not SeriesRole.Standby)
        {
            return targets.WhyIdle(series)
                ?? (_images.SequenceEqual(targets.ImagesOf(series)) ? null : "the group has changed");
        }
        return _images.All(id => targets.FindImage(id) is { Owned: true } image && image.StandbyOf == series.Id
            && UuidBytes.ToBytes(image.OwnerInstance) == series.Worker) ? null : "the worker does not own the standbys";
    }

    public void Add(MonChanges changes, ulong id, long wallMillis)
    {
        SeriesRecord series = Series!.Clone();
        HeldSnapshots? old = IsAsked ? null : series.Waiting.FirstOrDefault(held => !held.Asked);
        if (old is not null) { _ = series.Waiting.Remove(old); }
        // What the series has let go is removed here at the latest, so it cannot pile up before the upkeep comes.
        // Former members are left to the upkeep: their own rounds may write their records in this transaction.
        foreach (ulong image in _images)
        {
            // After 'mon recover' a standby's record may not name its true base. Its next base frees the others.
            bool isStandby = targets.FindImage(image) is { IsStandby: true };
            new SeriesWriter(facts, changes).Release(image, one => one.HeldBy == series.Id
                && (isStandby ? one.Id == old?.Id : !SeriesWriter.Names(series, one)));
        }
        HeldSnapshots held = new() { Id = id, Images = { _images }, Asked = IsAsked };
        if (!IsAsked)
        {
            held.Turn = _request.Turn;
            held.Sequence = command.ClientSequence;
        }
        else if (!rights.IsAdmin) { series.AskedMs = wallMillis; }
        series.Waiting.Add(held);
        changes.Put(series);
    }

    private MonVerdict? WhyNotAsked(LeaderTime now) => Series is { } series && targets.Exists(series)
        ? SeriesCommands.WhyNotNow(targets, series, rights, now.WallMillis) : SeriesCommands.NoSuchSeries();

    private MonVerdict? OfRepeated() => Series!.Waiting.FirstOrDefault(held => held.Turn == _request.Turn) switch
    {
        { } held when held.Sequence == command.ClientSequence =>
            Answer(new ControlReply { SnapshotListResult = new() { Id = held.Id } }),
        { } held when held.Sequence > command.ClientSequence => WrongState("the job has taken newer snapshots"),
        _ => null,
    };
}
