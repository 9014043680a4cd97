using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>Takes snapshots, on the leading monitor (docs/design/snapshots.md, "Rounds"). One transaction moves many
/// jobs by one step. An image is in one round at a time.
/// <code>
///   waiting ──► holding ──► raising ──► taken        a single owner begins with raising;
///      ▲           │           │                     without gates a job is taken at once
///      └───────────┴───────────┘  the id dies
/// </code></summary>
internal sealed class SnapshotRounds(MonFacts facts)
{
    /// <summary>Time between two looks at a job that waits for a PG or for a cut.</summary>
    private const long LookNanos = 100 * Units.NanosPerMilli;

    /// <summary>About the most that the record of a snapshot takes, with its key.</summary>
    private const int SnapshotBytes = 256;

    private readonly List<SnapshotJob> _jobs = [];
    private readonly SortedDictionary<uint, int> _images = []; // by tenant
    private readonly Dictionary<ulong, (SnapshotRound Round, ImageGates Gates)> _running = []; // looked up only

    /// <summary>Images that an older job waits for, so that single snapshots cannot starve a group.</summary>
    private readonly HashSet<ulong> _claimed = []; // looked up only

    /// <summary>The leadership to which the jobs belong.</summary>
    private (ulong, long) _leadership;
    private bool _hasOrphans;

    /// <summary>Called when <see cref="AdvanceAsync"/> has work before <see cref="DueNanos"/>.</summary>
    public Action? OnNews { get; set; }

    /// <summary>Time at which <see cref="AdvanceAsync"/> has work, if its last call changed nothing.</summary>
    public long DueNanos { get; private set; } = long.MaxValue;

    /// <summary>Number of images in all jobs.</summary>
    public int Images => _images.Values.Sum();

    /// <summary>True if clients wait for the next step.</summary>
    public bool IsUrgent => _jobs.Exists(job => job.Round is { IsHolding: true });

    /// <summary>Counters for the metrics.</summary>
    public long Taken { get; private set; }

    /// <inheritdoc cref="Taken"/>
    public long Failed { get; private set; }

    /// <summary>The jobs of this leadership, the oldest first; not to be changed.</summary>
    public List<SnapshotJob> Jobs
    {
        get
        {
            if (_leadership == facts.Began) { return _jobs; }
            _jobs.Clear();
            _running.Clear();
            _images.Clear();
            (_leadership, _hasOrphans) = (facts.Began, true);
            return _jobs;
        }
    }

    private ClusterMap Map => facts.Map;

    /// <returns>False if too many wait.</returns>
    public bool TryAdd(SnapshotJob job)
    {
        List<SnapshotJob> jobs = Jobs;
        TenantPart part = TenantPart.OfImage(Map, job.Parts[0].Image);
        if (!HasRoom(part, job.Parts.Count)) { return false; }
        job.Tenant = part.Pool;
        jobs.Add(job);
        _images[job.Tenant.Value] = ImagesOf(part) + job.Parts.Count;
        OnNews?.Invoke();
        return true;
    }

    /// <summary>True if a job of so many images may be added. A group that is larger than the part runs alone.
    /// </summary>
    public bool HasRoom(TenantPart part, int images) =>
        ImagesOf(part) == 0 || ImagesOf(part) + images <= part.Of(MonLimits.ImagesInRounds);

    /// <summary>Returns the number of images in the jobs of a tenant, or of the rest.</summary>
    public int ImagesOf(TenantPart part) => Jobs.Count == 0 ? 0 : _images.GetValueOrDefault(part.Pool.Value);

    /// <summary>Judges a new job by the parts of tenants, as if the waiting ones were done.</summary>
    /// <returns>Null, or the refusal.</returns>
    public ControlReply? WhyOverPart(SnapshotJob job)
    {
        long bytes = SnapshotBytes + new LabelRecord { Labels = { job.Labels } }.CalculateSize();
        return job.Parts.CountBy(one => TenantPart.OfImage(Map, one.Image))
            .Select(of => new TenantTables(facts, of.Key)
                .WhyNotAdd(new PoolUse { Snapshots = ImagesOf(of.Key) + of.Value, Bytes = of.Value * bytes }))
            .FirstOrDefault(refusal => refusal is not null);
    }

    /// <summary>Takes the answers of gates. Only the owner, or an OSD of the PG, speaks for a gate.</summary>
    public void Note(GatesRequest request, Caller caller, Rights rights)
    {
        bool isNews = false;
        foreach (GateReport report in request.Reports)
        {
            if (!_running.TryGetValue(report.Image, out (SnapshotRound Round, ImageGates Gates) at)) { continue; }
            ImageInfo image = at.Gates.Image;
            bool isGate = at.Gates.AreLeaders
                ? caller.Role is PeerRole.Osd && Map.TryGetPg(new PgId(report.Pg), out PgInfo? pg)
                    && pg.Id.Pool == image.Pool && DataHolders.Contain(pg, new OsdId(caller.NodeId))
                : caller.Role is PeerRole.Client && rights.MayWrite(image)
                    && image.FindWriter(report.Generation)?.Instance == request.Instance;
            if (!isGate || report.Id != at.Round.Id) { continue; }
            at.Gates.Note(report, at.Round.IsHolding);
            isNews |= at.Gates.IsBroken || at.Round.HasAnswered(at.Gates);
        }
        if (isNews) { OnNews?.Invoke(); }
    }

    /// <summary>Moves the jobs on. Call it again when its changes are committed.</summary>
    /// <returns>Null if all jobs wait.</returns>
    public async ReactorTask<MonChanges?> AdvanceAsync(LeaderTime now)
    {
        MonChanges changes = new(facts.Store);
        SnapshotJob[] jobs = [.. Jobs];
        if (_hasOrphans) { await EndOrphansAsync(changes); }
        SnapshotResults results = new(facts, changes, now);
        DueNanos = long.MaxValue;
        _claimed.Clear();
        foreach (SnapshotJob job in jobs)
        {
            if (job.Round is not null && changes.Entries.Count < MonLimits.RoundRecords) { Continue(job, results); }
        }
        // Clients may wait for these changes, and new rounds would make the transaction slower.
        if (!changes.IsEmpty) { return changes; }
        foreach (SnapshotJob job in jobs)
        {
            if (job.Round is null && changes.Entries.Count < MonLimits.RoundRecords) { await BeginAsync(job, results); }
        }
        return changes.IsEmpty ? null : changes;
    }

    /// <summary>Ends the rounds of earlier leaders. The answers of their gates are lost.</summary>
    private async ReactorTask EndOrphansAsync(MonChanges changes)
    {
        foreach (ImageInfo image in Map.Images)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (image.Snapshots.IsInRound) { changes.Put(image with { Snapshots = image.Snapshots.WithoutRound() }); }
            if (changes.Entries.Count >= MonLimits.RoundRecords) { return; }
        }
        _hasOrphans = !changes.IsEmpty;
    }

    private async ReactorTask BeginAsync(SnapshotJob job, SnapshotResults results)
    {
        long now = results.Now.Nanos;
        if (now < job.WantedUntilNanos && MustWait(job, results))
        {
            DueNanos = Math.Min(DueNanos, now < job.NotBeforeNanos ? job.NotBeforeNanos : now + LookNanos);
            return;
        }
        // A command is then decided again, and finds the refusal itself.
        if (now >= job.WantedUntilNanos || await job.WhyNotAsync(facts) is not null)
        {
            End(job);
            return;
        }
        if (await ChooseGatesAsync(job, now) is not { } gates)
        {
            DueNanos = Math.Min(DueNanos, job.NotBeforeNanos = now + LookNanos);
            return;
        }
        SnapshotRound round = job.Round = new SnapshotRound(facts.Store.Revision + 1, gates, job.Failures);
        foreach (ImageGates one in gates) { _running.Add(one.Image.Id.Value, (round, one)); }
        if (round.IsAnswered) { Finish(job, results); }
        else { round.Put(Map, results.Changes); }
    }

    private bool MustWait(SnapshotJob job, SnapshotResults results)
    {
        if (results.Now.Nanos < job.NotBeforeNanos) { return true; }
        int coming = _running.Count + results.Added;
        bool isBusy = (coming > 0 && Map.Snapshots.Count + coming + job.Parts.Count > ClusterLimits.MaxSnapshots)
            || job.Parts.Any(part => _running.ContainsKey(part.Image) || _claimed.Contains(part.Image)
                || results.Changes.Has(MapKeys.Image(new ImageId(part.Image))));
        if (isBusy) { _claimed.UnionWith(job.Parts.Select(part => part.Image)); }
        return isBusy;
    }

    /// <returns>Null if no attempt can begin now.</returns>
    private async ReactorTask<List<ImageGates>?> ChooseGatesAsync(SnapshotJob job, long nowNanos)
    {
        List<ImageGates> all = [];
        foreach (SnapshotName part in job.Parts)
        {
            _ = Map.TryGetImage(new ImageId(part.Image), out ImageInfo? image);
            ImageGates gates =
                await ImageGates.ChooseAsync(facts, image!, job.SilentOwners.Contains(part.Image), nowNanos);
            if (image!.IsShrinking || gates.Leaderless is not null || gates.HasSplit(Map))
            {
                job.Trouble = $"{Map.FullName(image.Id)}: "
                    + (image.IsShrinking ? "it is still becoming smaller; in a full pool that may need free space"
                        : gates.Leaderless is { } pg ? $"pg {pg} has no leader" : "one of its PGs is splitting");
                return null;
            }
            all.Add(gates);
        }
        return all;
    }

    private void Continue(SnapshotJob job, SnapshotResults results)
    {
        (SnapshotRound round, long now) = (job.Round!, results.Now.Nanos);
        round.OnCommitted(now);
        if ((job.WhyGone(Map)?.Text ?? round.WhyFailed(Map, now)) is { } why) { Fail(job, why, results.Changes, now); }
        else if (!round.IsAnswered)
        {
            DueNanos = Math.Min(DueNanos, round.DeadlineNanos);
            foreach (ImageGates gates in round.Gates)
            {
                if (gates.AreLeaders) { facts.GatedPools.Note(gates.Image.Pool, round.DeadlineNanos); }
            }
        }
        else if (!round.IsHolding) { Finish(job, results); }
        else
        {
            round.EndHolding();
            round.Put(Map, results.Changes);
        }
    }

    private void Fail(SnapshotJob job, string why, MonChanges changes, long nowNanos)
    {
        SnapshotRound round = job.Round!;
        bool isTimeUp = nowNanos >= round.DeadlineNanos || (round.IsHolding && round.Gates.Exists(one => one.IsBroken));
        foreach (ImageGates gates in round.Gates)
        {
            ImageId id = gates.Image.Id;
            if (isTimeUp && !gates.AreLeaders && !gates.IsBroken && !round.HasAnswered(gates))
            {
                _ = job.SilentOwners.Add(id.Value);
            }
            if (Map.TryGetImage(id, out ImageInfo? image))
            {
                changes.Put(image with { Snapshots = image.Snapshots.WithoutRound() });
            }
        }
        Failed++;
        job.Failures += round.HoldMillis > 0 ? 1 : 0;
        // Clients get as much time to write as they may have waited.
        (job.Trouble, job.NotBeforeNanos) = (why, nowNanos + (round.HoldMillis * Units.NanosPerMilli));
        EndRound(job);
    }

    private void Finish(SnapshotJob job, SnapshotResults results)
    {
        results.Add(job, job.Round!.Id);
        Taken += job.Parts.Count;
        EndRound(job);
        End(job);
    }

    private void EndRound(SnapshotJob job)
    {
        foreach (SnapshotName part in job.Parts) { _ = _running.Remove(part.Image); }
        foreach (ImageGates gates in job.Round!.Gates)
        {
            if (gates.AreLeaders) { facts.GatedPools.Forget(gates.Image.Pool); }
        }
        job.Round = null;
    }

    private void End(SnapshotJob job)
    {
        uint tenant = job.Tenant.Value;
        if (_jobs.Remove(job) && (_images[tenant] -= job.Parts.Count) == 0) { _ = _images.Remove(tenant); }
        job.OnEnded?.Invoke();
    }
}
