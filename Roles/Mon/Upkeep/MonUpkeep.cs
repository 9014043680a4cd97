using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>
/// Makes the leading monitor's own changes, without a command: silent OSDs go down, new PGs become active, PGs move to
/// their places. A tick looks at the map and the reports, and returns changes. This class never answers a client, and
/// does no I/O.
/// </summary>
internal sealed class MonUpkeep(MonFacts facts)
{
    private readonly PgActivation _activation = new(facts);
    private readonly ForkActivation _forks = new(facts);
    private readonly GatewayStates _gateways = new(facts);
    private readonly PermitUpkeep _permits = new(facts);

    public PeerVotes Votes { get; } = new(facts);
    public OsdStates Osds { get; } = new(facts);
    public LeaderlessPgs Leaderless { get; } = new(facts);
    public ImagesToFree Images { get; } = new(facts);
    public FullPools FullPools { get; } = new(facts);
    public SnapshotRounds Rounds { get; } = new(facts);
    public BackupUpkeep Backups { get; } = new(facts);

    public SnapshotSchedules Schedules => field ??= new(facts, Rounds);

    public PgPlanner Planner { get; } = new(facts);

    public PlannedChanges Planned => field ??= new PlannedChanges(facts, Planner);

    public PgSplitter Splitter { get; } = new(facts);

    public AutoPgs AutoPgs { get; } = new(facts);

    public ChecksumUpgrade Checksums { get; } = new(facts);

    private SingleCopies SingleCopies => field ??= new SingleCopies(facts, Planner.Goals);

    /// <summary>Does the leader's own work. Called every tick and after heartbeats.</summary>
    /// <returns>The changes to commit; null = none.</returns>
    public async ReactorTask<MonChanges?> TickAsync(long nowNanos)
    {
        MonChanges changes = new(facts.Store);
        _permits.DeleteDoubted(changes);
        await FullPools.MarkAsync(changes);
        if (changes.IsEmpty) { _forks.Adopt(changes); }
        if (changes.IsEmpty) { LevelUpkeep.Raise(facts, changes); }
        if (changes.IsEmpty) { await Checksums.FollowAsync(changes, nowNanos); }
        if (!changes.IsEmpty) { return changes; } // the steps below may write the records of pools, too
        (int inCount, int known) = Osds.Count();
        SortedDictionary<uint, string> unreachable = await Votes.FindUnreachableAsync(nowNanos, known);
        HashSet<OsdId> awaited = facts.Map.Osds.Exists(osd => Osds.IsOverdue(osd, nowNanos))
            ? await SingleCopies.FindAwaitedAsync() : [];
        Osds.Check(changes, unreachable, awaited, nowNanos, inCount, known);
        _gateways.Check(changes, nowNanos);
        await _activation.ActivateAsync(changes, nowNanos);
        await _forks.ActivateAsync(changes, nowNanos);
        await Planner.FinishRecoveriesAsync(changes);
        await Leaderless.NoteAsync(nowNanos);
        facts.RestoreMarks.Store(changes);
        // Rebalancing needs a map that does not change meanwhile, so it waits until the steps above change nothing.
        if (changes.IsEmpty && facts.Options.MovesPgs) { await Planner.RebalanceAsync(changes); }
        if (changes.IsEmpty) { await Splitter.SplitAsync(changes, nowNanos); }
        if (changes.IsEmpty) { await AutoPgs.RaiseAsync(changes, nowNanos); }
        await Images.FinishAsync(changes); // behind them, so that a long run of removals delays no repair
        await Planned.NoteAsync(changes, nowNanos);
        await _permits.SettleAsync(changes);
        await Planner.Progress.MeasureAsync(nowNanos);
        facts.Witness.Store(changes, nowNanos);
        facts.Locks.Store(changes, nowNanos);
        RestoredStore.Confirm(facts, changes);
        return changes.IsEmpty ? null : changes;
    }

    /// <summary>Same as <see cref="TickAsync"/>, if the work needs no steps.</summary>
    public MonChanges? Tick(long nowNanos) => TickAsync(nowNanos).TakeResult();
}
