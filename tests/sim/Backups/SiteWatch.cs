using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Follows the newest store of a cluster's monitors, at the moment of each commit.</summary>
internal sealed class SiteWatch(Site site)
{
    /// <summary>The base, a worker's, one that was asked for, and one that the upkeep has yet to remove.</summary>
    private const int MostHeld = 4;

    private readonly List<(ulong Revision, long At)> _commits = [(0, 0)];

    public MonStore Store { get; private set; } = new();

    public ulong Revision => _commits[^1].Revision;

    /// <summary>By the first name of the image or group.</summary>
    public SortedDictionary<string, SeriesRecord> Series { get; private set; } = [];

    /// <summary>The time of each held snapshot's round, by its image and its date; looked up only.</summary>
    public Dictionary<(string Image, long Millis), (long From, long To)> Rounds { get; } = [];

    /// <summary>True just after a commit.</summary>
    public bool IsFresh => site.World.Now - _commits[^1].At < 2 * Units.NanosPerMilli;

    /// <summary>Gets the old and the new record of each series that has changed.</summary>
    public Action<SeriesRecord, SeriesRecord>? OnChanged { get; set; }

    public long TimeOf(ulong revision) => _commits.Find(commit => commit.Revision >= revision).At;

    public void Rewind(ulong revision)
    {
        _commits.RemoveAll(commit => commit.Revision > revision);
        Series.Clear();
    }

    public void Look()
    {
        for (int i = 0; i < site.Mons.Count; i++)
        {
            if (site.Mons[i].Server?.Store is not { } store || store.Revision <= Revision) { continue; }
            Store = store;
            _commits.Add((store.Revision, site.World.Now));
            foreach (ImageInfo image in store.Map.Images) { LookAt(image); }
            LookAtSeries();
            site.Protection.Look();
            site.Workers.ForEach(worker => worker.MayFail());
        }
    }

    public List<SnapshotRecord> HeldOf(ImageInfo image) =>
        [.. Store.Map.Snapshots.Of(image.Id).Where(one => one.HeldBy != 0)];

    private void LookAt(ImageInfo image)
    {
        List<SnapshotRecord> held = HeldOf(image);
        if (held.Count > MostHeld) { throw new SimFailure($"{image.Name} has {held.Count} held snapshots"); }
        foreach (SnapshotRecord one in held)
        {
            Rounds.TryAdd((Contents.FirstName(image.Name), one.CreatedMs), (TimeOf(one.Id), site.World.Now));
        }
        if (image is { Owned: true, IsStandby: false }
            && site.Workers.Exists(worker => worker.Instances.Contains(image.OwnerInstance)))
        {
            throw new SimFailure($"a worker owns {image.Name}, which is no standby");
        }
    }

    private void LookAtSeries()
    {
        SortedDictionary<string, SeriesRecord> before = Series;
        Series = new(StringComparer.Ordinal);
        foreach (SeriesRecord series in Store.Backups.Series.Values)
        {
            string name = Contents.FirstName(SeriesTargets.NameOf(Store.Map, series).Split('/')[^1]);
            Series[name] = series;
            if (before.GetValueOrDefault(name) is not { } old || old.Equals(series)) { continue; }
            new TraceLog(site.Mons[0].Host).Write(
                $"{site.Name} {name}: {(site.World.Trace.IsVerbose ? series : series.Turn)}");
            OnChanged?.Invoke(old, series);
        }
    }
}
