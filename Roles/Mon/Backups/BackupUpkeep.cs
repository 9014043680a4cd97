using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>The leader's own work on backups, in small transactions. It makes the series of plans, ends those of
/// removed targets, revokes the jobs of silent workers, and removes the snapshots that no series names. It looks at
/// what has changed, and now and then at everything: that is a sweep.</summary>
internal sealed class BackupUpkeep(MonFacts facts)
{
    /// <summary>The images that the present sweep has yet to look at.</summary>
    private readonly Queue<ulong> _sweptImages = new();

    /// <summary>The series that are still to be looked at.</summary>
    private readonly SortedSet<ulong> _series = [];

    /// <summary>The leadership and the setup at the last sweep. A change of either makes the next one due.</summary>
    private ((ulong, long) Began, ulong Setup) _sweptAsOf;

    private long _nextSweepNanos;

    public SeriesTargets Targets { get; } = new(facts);

    public JobQueue Queue => field ??= new JobQueue(facts, Targets);

    /// <summary>True if the next step should follow at once.</summary>
    public bool HasMore =>
        _sweptImages.Count + _series.Count + Table.TouchedImages.Count + Table.TouchedSeries.Count > 0;

    private BackupTable Table => facts.Store.Backups;

    /// <summary>Called each second, after its own changes, and while it <see cref="HasMore"/>.</summary>
    /// <returns>The changes to commit; null = none.</returns>
    public async ReactorTask<MonChanges?> StepAsync(LeaderTime now)
    {
        MonChanges changes = new(facts.Store);
        if (facts.Store.TryGet(BackupKeys.Rewound, out _)) { return await StartOverAsync(changes); }
        facts.Workers.ForgetSilent(now.Nanos);
        bool isSweepDue = _sweptAsOf != (facts.Began, Table.SetupVersion) || now.Nanos >= _nextSweepNanos;
        bool isIdle = _sweptImages.Count == 0 && _series.Count == 0;
        if (isSweepDue && isIdle)
        {
            await BeginSweepAsync(now.Nanos);
            CleanCertificates(changes);
        }
        // The jobs of silent workers are revoked without waiting for a sweep.
        _series.UnionWith(Table.Granted.Where(one => !facts.Workers.HasTurn(one, one.Turn, now.Nanos))
            .Select(one => one.Id));
        SeriesCare care = new(facts, Targets, changes, now);
        foreach (PlanRecord plan in Table.Plans.Values.TakeWhile(_ => HasRoom(changes)))
        {
            care.Tend(plan);
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
        }
        for (int i = 0; i < BackupLimits.Looks && HasRoom(changes); i++)
        {
            if (!TendNext(care, now)) { break; }
            if (facts.Steps.IsDue(8)) { await facts.Steps.RestAsync(); }
        }
        await Queue.FollowAsync(now);
        return changes.IsEmpty ? null : changes;
    }

    private static bool HasRoom(MonChanges changes) => changes.Entries.Count < BackupLimits.UpkeepRecords;

    /// <summary>Release 0.4.0 stores the whole file of --ca, which may have a private key.</summary>
    private void CleanCertificates(MonChanges changes)
    {
        foreach (ulong repo in Table.Repos.Keys)
        {
            string key = BackupKeys.Access(repo);
            if (!facts.Store.TryGet(key, out StoreValue stored)) { continue; }
            if (!ProtoReader.TryParse(RepoAccess.Parser, stored.Bytes, out RepoAccess access)) { continue; }
            string clean = CertificateText.Clean(access.Ca);
            if (clean != access.Ca) { changes.Put(key, new RepoAccess(access) { Ca = clean }.ToByteArray()); }
        }
    }

    /// <summary>Looks at one image or series. Images come first, since each adds its series to those that wait.
    /// </summary>
    /// <returns>False if nothing waits.</returns>
    private bool TendNext(SeriesCare care, LeaderTime now)
    {
        ulong image = Table.TouchedImages.Min;
        if (Table.TouchedImages.Remove(image) || _sweptImages.TryDequeue(out image))
        {
            care.TendImage(image, _series);
            return true;
        }
        if (_series.Count == 0) { return false; }
        ulong id = TakeSeries();
        if (Table.Series.TryGetValue(id, out SeriesRecord? series)) { care.Tend(series); }
        Queue.Update(id, now);
        return true;
    }

    private ulong TakeSeries()
    {
        ulong id = _series.Min;
        bool wasWaiting = _series.Remove(id);
        Invariant.Require(wasWaiting);
        return id;
    }

    private async ReactorTask BeginSweepAsync(long nowNanos)
    {
        foreach (ImageInfo image in facts.Map.Images)
        {
            _sweptImages.Enqueue(image.Id.Value);
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
        }
        foreach (ulong id in Table.Series.Keys.Concat(Queue.Series))
        {
            _ = _series.Add(id);
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
        }
        await facts.JobPauses.PruneAsync();
        _sweptAsOf = (facts.Began, Table.SetupVersion);
        _nextSweepNanos = nowNanos + facts.Options.Backups.SweepNanos;
    }

    /// <summary>A store that has gone back in time repeats turns and the ids of snapshots. No job runs until all series
    /// have left their folders.</summary>
    private async ReactorTask<MonChanges> StartOverAsync(MonChanges changes)
    {
        ulong marked = RevisionOf(BackupKeys.Rewound);
        if (_series.Count == 0 && !Sabotage.Is(SabotageKind.SeriesSurvivesRestore))
        {
            foreach (ulong id in Table.Series.Keys)
            {
                // A record that is newer than the mark has started over already.
                if (RevisionOf(BackupKeys.Series(id)) <= marked) { _ = _series.Add(id); }
                if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            }
        }
        if (_series.Count == 0) { changes.Delete(BackupKeys.Rewound); }
        while (HasRoom(changes) && _series.Count > 0)
        {
            if (Table.Series.GetValueOrDefault(TakeSeries())?.Clone() is not { } series) { continue; }
            SeriesReset.StartOver(series);
            changes.Put(series);
        }
        _nextSweepNanos = 0;
        return changes;
    }

    private ulong RevisionOf(string key) => facts.Store.TryGet(key, out StoreValue value) ? value.Revision : 0;
}
