using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Net.Proto.ControlRequest;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Takes each request about backups to its decision.</summary>
internal sealed class BackupRequests
{
    private readonly MonFacts _facts;
    private readonly SeriesTargets _targets;
    private readonly SnapshotCommands _snapshots;
    private readonly OwnerCommands _owners;
    private readonly RepoCommands _repos;
    private readonly PlanCommands _plans;
    private readonly BackupLists _lists;
    private readonly SeriesCommands _series;
    private readonly JobGrants _grants;
    private readonly JobSteps _steps;
    private readonly SiteDescriber _site;

    public BackupRequests(MonFacts facts, BackupUpkeep upkeep, SnapshotCommands snapshots, ImageCommands images,
        OwnerCommands owners)
    {
        (_facts, _targets, _snapshots, _owners) = (facts, upkeep.Targets, snapshots, owners);
        _repos = new RepoCommands(facts, _targets);
        _plans = new PlanCommands(facts, _targets);
        _lists = new BackupLists(facts, _targets);
        _series = new SeriesCommands(facts, _targets, _lists);
        _grants = new JobGrants(facts, _targets, upkeep.Queue);
        _steps = new JobSteps(facts, _targets, new MirrorSteps(facts, images));
        _site = new SiteDescriber(facts, _targets);
    }

    /// <param name="key">Null = the caller may do everything.</param>
    /// <returns>Null if the request is about something else.</returns>
    public async ReactorTask<MonVerdict?> DecideAsync(ControlRequest request, ClientInfo? key, string keyName,
        LeaderTime now) => request.CommandCase switch
        {
            CommandOneofCase.WorkPoll or CommandOneofCase.JobStep or CommandOneofCase.SeriesSnapshot
                or CommandOneofCase.SeriesChange or CommandOneofCase.MirrorChange
                when _facts.Store.TryGet(BackupKeys.Rewound, out _) => MonVerdict.Refuse(ControlStatus.StatusAgain,
                    "the monitors' store has gone back in time, and its series are starting over"),
            CommandOneofCase.RepoAdd => _repos.Add(request.RepoAdd, now.Nanos),
            CommandOneofCase.RepoRemove => await _repos.RemoveAsync(request.RepoRemove),
            CommandOneofCase.RepoAccess => _repos.Access(request.RepoAccess),
            CommandOneofCase.PlanChange => _plans.Change(request.PlanChange, now.WallMillis),
            CommandOneofCase.BackupSetup => MonVerdict.Answer(new ControlReply
            {
                BackupSetupResult = await _lists.SetupAsync(key is null ? MapView.All : MapView.Of(key), now),
            }),
            CommandOneofCase.SeriesList => MonVerdict.Answer(
                new ControlReply { SeriesListResult = await _lists.SeriesAsync(request.SeriesList, key, now) }),
            CommandOneofCase.SeriesChange => _series.Change(request.SeriesChange, key, now),
            CommandOneofCase.SeriesSnapshot =>
                await _snapshots.HoldAsync(request, new SeriesHold(_facts, _targets, request, key), keyName, now),
            CommandOneofCase.MirrorChange =>
                new MirrorCommands(_facts, _owners, request.MirrorChange, request.ClientInstance, now).Decide(),
            CommandOneofCase.WorkPoll => await _grants.PollAsync(request.WorkPoll, now),
            CommandOneofCase.JobStep => _steps.Decide(request.JobStep, now),
            CommandOneofCase.Site => await _site.ReadAsync(request.Site, now.WallMillis) is { } part
                ? MonVerdict.Answer(new ControlReply { SiteResult = part })
                : MonVerdict.WrongState("the description of the cluster has changed while it was read"),
            _ => null,
        };
}
