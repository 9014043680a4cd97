using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Decisions.Backups;
using Fastblock.Roles.Mon.Decisions.Cluster;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.Decisions.Osds;
using Fastblock.Roles.Mon.Decisions.Pools;
using Fastblock.Roles.Mon.Decisions.Snapshots;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;
using Case = Fastblock.Net.Proto.ControlRequest.CommandOneofCase;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>
/// Decides commands of operators, clients and OSDs. The input is a command, the time, and the facts that the leader
/// has. The output is an answer and the changes that it needs. There is no I/O. This class runs on the leader only;
/// other monitors see only the changes.
/// <para>Every refusal has a status and a text that says what to do.</para>
/// </summary>
internal sealed class RequestDispatcher
{
    private readonly MonFacts _facts;
    private readonly MonReports _reports;
    private readonly OsdCommands _osds;
    private readonly OsdAdminCommands _osdAdmin;
    private readonly OsdRemoval _osdRemoval;
    private readonly ClusterCommands _cluster;
    private readonly MonBackupPages _monBackups;
    private readonly RestartCommands _restarts;
    private readonly ConfigCommands _config;
    private readonly PoolCommands _pools;
    private readonly PoolChange _poolChange;
    private readonly LostMajority _lostMajority;
    private readonly PairPermits _permits;
    private readonly ImageCommands _images;
    private readonly ImageKeyCommands _imageKeys;
    private readonly OwnerCommands _owners;
    private readonly FastRenewals _renewals;
    private readonly WriterCommands _writers;
    private readonly AttachmentCommands _attachments;
    private readonly CloneCommands _clones;
    private readonly LimitCommands _limits;
    private readonly QuotaCommands _quotas;
    private readonly TenantCommands _tenants;
    private readonly TenantGuard _guard;
    private readonly StandbyGuard _standbys;
    private readonly SplitGuard _split;
    private readonly SnapshotCommands _snapshots;
    private readonly LabelCommands _labels;
    private readonly GroupCommands _groups;
    private readonly ScheduleCommands _schedules;
    private readonly SeriesTargets _seriesTargets;
    private readonly RepoCommands _repos;
    private readonly PlanCommands _plans;
    private readonly BackupLists _backupLists;
    private readonly SeriesCommands _series;
    private readonly JobGrants _jobGrants;
    private readonly JobSteps _jobSteps;
    private readonly SiteDescriber _site;
    private readonly SubsystemCommands _subsystems;
    private readonly HostSecretCommands _hostSecrets;
    private readonly GatewayCommands _gateways;
    private readonly ReservationCommands _reservations;
    private readonly AuthCommands _auth;
    private readonly HostCommands _hosts;
    private readonly AuthModeCommands _authMode;
    private readonly NodeKeyCommands _nodeKeys;

    public RequestDispatcher(MonFacts facts, MonUpkeep upkeep, MonReports reports, Prng prng)
    {
        FreshIds ids = new(facts, prng);
        PgMaker pgMaker = new(facts);
        _facts = facts;
        _reports = reports;
        _osds = new OsdCommands(facts, upkeep.Votes);
        _osdAdmin = new OsdAdminCommands(facts, upkeep.Osds);
        _osdRemoval = new OsdRemoval(facts, upkeep.Leaderless, pgMaker);
        _cluster = new ClusterCommands(facts);
        _monBackups = new MonBackupPages(facts);
        _restarts = new RestartCommands(facts);
        _config = new ConfigCommands(facts);
        _pools = new PoolCommands(facts, pgMaker, ids, prng);
        _poolChange = new PoolChange(facts, upkeep.Planner.Goals);
        _lostMajority = new LostMajority(facts, upkeep.Leaderless, pgMaker);
        _permits = new PairPermits(facts);
        _clones = new CloneCommands(facts);
        _images = new ImageCommands(facts, upkeep.Images, ids, _clones);
        _imageKeys = new ImageKeyCommands(facts);
        _writers = new WriterCommands(facts, ids);
        _owners = new OwnerCommands(facts, ids, _writers);
        _renewals = new FastRenewals(facts, _owners);
        _attachments = new AttachmentCommands(facts);
        _limits = new LimitCommands(facts, _images);
        _quotas = new QuotaCommands(facts, upkeep.FullPools);
        _tenants = new TenantCommands(facts);
        _guard = new TenantGuard(facts);
        _standbys = new StandbyGuard(facts);
        _split = new SplitGuard(facts);
        Removal = new ImageRemoval(facts, _images);
        _snapshots = new SnapshotCommands(facts, upkeep.Rounds);
        _labels = new LabelCommands(facts);
        _groups = new GroupCommands(facts);
        _schedules = new ScheduleCommands(facts, upkeep.Schedules);
        _seriesTargets = upkeep.Backups.Targets;
        _repos = new RepoCommands(facts, _seriesTargets);
        _plans = new PlanCommands(facts, _seriesTargets);
        _backupLists = new BackupLists(facts, _seriesTargets);
        _series = new SeriesCommands(facts, _seriesTargets, _backupLists);
        _jobGrants = new JobGrants(facts, _seriesTargets, upkeep.Backups.Queue);
        _jobSteps = new JobSteps(facts, _seriesTargets, new MirrorSteps(facts, _images));
        _site = new SiteDescriber(facts, _seriesTargets);
        _subsystems = new SubsystemCommands(facts, prng);
        _hostSecrets = new HostSecretCommands(facts, _subsystems);
        _gateways = new GatewayCommands(facts);
        _reservations = new ReservationCommands(facts);
        _auth = new AuthCommands(facts, new OwnerFences(facts));
        _hosts = new HostCommands(facts, _auth);
        _authMode = new AuthModeCommands(facts);
        _nodeKeys = new NodeKeyCommands(facts);
        Access = new CommandAccess(facts);
    }

    public CommandAccess Access { get; }

    public ImageRemoval Removal { get; }

    /// <summary>Decides one command.</summary>
    /// <param name="caller">The peer that asks. Its rights at this moment count.</param>
    /// <param name="nowNanos">Monotonic time, for time-outs.</param>
    /// <param name="wallMillis">Wall clock, for dates that people read, and for the end of keys.</param>
    public async ReactorTask<MonVerdict> EvaluateAsync(ControlRequest request, Caller caller, long nowNanos,
        long wallMillis)
    {
        if (_facts.Map.Cluster is null)
        {
            return Refuse(ControlStatus.StatusAgain, "the cluster is being made; try again");
        }
        if (!UuidBytes.TryRead(request.ClientInstance, out Guid client))
        {
            return Refuse(ControlStatus.StatusInvalid, "client_instance is not a uuid");
        }
        return Access.Find(caller) switch
        {
            // This refusal is not remembered, so it gets no ticket.
            MonVerdict refusal => refusal,
            Rights rights =>
                WithTicket(request, await DecideOnceAsync(request, caller, rights, client, new(nowNanos, wallMillis))),
        };
    }

    /// <summary>Notes that the changes of a command are committed. The store may drop its outcome before the tickets of
    /// its attempts expire.</summary>
    public void NoteDone(ControlRequest request, Caller caller, ControlReply reply)
    {
        _ = UuidBytes.TryRead(request.ClientInstance, out Guid client);
        _facts.Answers.Note(client, request, NameOf(caller), reply, isDone: true);
    }

    /// <summary>Makes the refusal of a stale store final, unless the command was done before. Such a store decides
    /// nothing, and its recovery voids all tickets.</summary>
    public void AddTicket(ControlReply refusal, ControlRequest request, Caller caller)
    {
        if (!_facts.UsesTicket(request) || !UuidBytes.TryRead(request.ClientInstance, out Guid client)) { return; }
        if (_facts.Store.TryGetOutcome(client, request.ClientSequence, NameOf(caller), out _)) { return; }
        refusal.Ticket = _facts.Answers.IssueTicket();
    }

    private MonVerdict WithTicket(ControlRequest request, MonVerdict verdict)
    {
        if (_facts.UsesTicket(request)) { verdict.Reply.Ticket = _facts.Answers.IssueTicket(); }
        return verdict;
    }

    /// <summary>Decides a command, unless another of its attempts has been answered, or may have been.</summary>
    private async ReactorTask<MonVerdict> DecideOnceAsync(ControlRequest request, Caller caller, Rights rights,
        Guid client, LeaderTime now)
    {
        string key = NameOf(caller);
        if (_facts.Store.TryGetOutcome(client, request.ClientSequence, key, out byte[] earlier)
            && ProtoReader.TryParse(ControlReply.Parser, earlier, out ControlReply stored))
        {
            _facts.Answers.Note(client, request, key, stored, isDone: true);
            return AnswerAgain(stored, request, caller, rights);
        }
        if (_facts.UsesTicket(request) && !_facts.Answers.Admits(request.Ticket, key))
        {
            return Refuse(ControlStatus.StatusExpired, RecentAnswers.ExpiredText);
        }
        // An answer that was too large to keep is made again, but its command may change nothing any more.
        ControlReply? answer = _facts.Answers.Find(client, request, key, out bool isFinal);
        MonVerdict verdict = isFinal ? AnswerAgain(answer!, request, caller, rights)
            : await DecideAsync(request, caller, rights, now);
        if (verdict.Changes is { IsEmpty: false } changes)
        {
            if (answer is null)
            {
                // These requests would push all other outcomes out, and may be repeated without one.
                if (client != Guid.Empty && request is { WorkPoll: null, JobStep: null, PairPermit: null })
                {
                    ulong kept = _facts.CountKeptOutcomes();
                    changes.RememberOutcome(client, request.ClientSequence, key, verdict.Reply, kept);
                }
                return verdict;
            }
            verdict = AnswerAgain(answer, request, caller, rights);
        }
        else if (verdict.Awaits is null && _snapshots.AwaitRunning(request, key) is { } running)
        {
            return running;
        }
        _facts.Answers.Note(client, request, key, verdict.Reply, isDone: false);
        return verdict;
    }

    /// <summary>Repeats an earlier answer. A reservation's record may have been left out of it.</summary>
    private MonVerdict AnswerAgain(ControlReply reply, ControlRequest request, Caller caller, Rights rights)
    {
        if (reply.ReservationResult is { Record: null } result && request.Reservation is { } asked
            && Access.WhyNot(request, caller, rights) is null)
        {
            result.Record = _facts.Map.Fabrics.ReservationOf(new ImageId(asked.Image)).ToRecord();
        }
        return Answer(reply);
    }

    private async ReactorTask<MonVerdict> DecideAsync(ControlRequest request, Caller caller, Rights rights,
        LeaderTime now)
    {
        if (rights is not KeyRights(var key) || !MapView.IsLimited(key))
        {
            return await DecideByNamesAsync(request, caller, rights, now);
        }
        AliasedCommands aliases = new(_facts, now.Nanos);
        MonVerdict verdict = await DecideByNamesAsync(aliases.Resolve(request), caller, rights, now);
        aliases.Hide(verdict.Reply);
        return verdict;
    }

    private async ReactorTask<MonVerdict> DecideByNamesAsync(ControlRequest request, Caller caller, Rights rights,
        LeaderTime now)
    {
        if (Access.WhyNot(request, caller, rights) is { } refusal) { return refusal; }
        if (_split.WhyNot(request, caller, rights, now.Nanos) is { } split) { return split; }
        if (_standbys.WhyNot(request, rights, now.Nanos) is { } mirrored) { return mirrored; }
        MonVerdict verdict = await DispatchAsync(request, caller, rights, now);
        return _guard.WhyNot(verdict.Changes, rights) ?? verdict;
    }

    /// <summary>Decides a command that needs no steps: a heartbeat, or any command if
    /// <see cref="MonFacts.Steps"/> are not set.</summary>
    public MonVerdict Evaluate(ControlRequest request, Caller caller, long nowNanos, long wallMillis) =>
        EvaluateAsync(request, caller, nowNanos, wallMillis).TakeResult();

    /// <inheritdoc cref="NodeKeyCommands.Sign"/>
    public MonVerdict NoteKey(NodeKeyRequest request, Caller node) => _nodeKeys.Sign(request, node);

    /// <inheritdoc cref="AuthCommands.Recover"/>
    public MonVerdict RecoverAdmin(AuthAddRequest request, long wallMillis) => _auth.Recover(request, wallMillis);

    /// <inheritdoc cref="AuthCommands.ExpireAsync"/>
    public ReactorTask<MonChanges?> ExpireAsync(long wallMillis) => _auth.ExpireAsync(wallMillis);

    private MonVerdict NoteMetrics(MetricsTarget told)
    {
        _reports.Overview.NoteMon(told);
        return Answer(new ControlReply());
    }

    /// <summary>A tenant does not see who else uses a common template.</summary>
    private MapView ViewOfUsers(Rights rights)
    {
        if (rights is not KeyRights(var key) || Sabotage.Is(SabotageKind.TenantSeesReaders)) { return rights.View; }
        TenantPart own = TenantPart.OfKey(_facts.Map, key);
        if (!own.IsTenant) { return rights.View; }
        return MapView.Of(key with { Grants = [.. key.Grants.Where(grant => grant.Pool == own.Pool)] });
    }

    /// <summary>Returns the name to keep in records; none while the cluster uses no keys.</summary>
    public string NameOf(Caller caller) => _facts.Map.Cluster!.Auth is AuthMode.AuthOff ? "" : caller.Name;

    /// <summary>Takes a request to its decision. There is no default, so a new request does not compile without
    /// one.</summary>
#pragma warning disable CS8524 // numbers without a name: the parser makes None of unknown commands
    private async ReactorTask<MonVerdict> DispatchAsync(ControlRequest request, Caller caller, Rights rights,
        LeaderTime now) => request.CommandCase switch
        {
            // Reports
            Case.Status => Answer(new() { StatusResult = await _reports.StatusAsync(rights.View, now.Nanos) }),
            Case.Health => Answer(new() { HealthResult = await _reports.HealthAsync(rights.View, now.Nanos) }),
            Case.Events =>
                Answer(new() { EventsResult = await EventStore.ListAsync(_facts, request.Events, rights.View) }),
            Case.Df when request.Df.LeavingHost.Length > 0 && !new RoomForecast(_facts).IsPossible =>
                Refuse(ControlStatus.StatusAgain, "some OSDs have not reported their free space yet"),
            Case.Df => Answer(
                new() { DfResult = await _reports.DfAsync(rights.View, request.Df.LeavingHost, request.Df.WithRoom) }),
            Case.PgStats =>
                Answer(new() { PgStatsResult = await _reports.PgStatsAsync(request.PgStats, rights.View, now.Nanos) }),
            Case.SessionList => Answer(new()
            {
                SessionListResult =
                    await new SessionReport(_facts, ViewOfUsers(rights), now.Nanos).MakeAsync(request.SessionList),
            }),
            Case.TopImages => Answer(new()
            {
                TopResult = await _reports.Load.ImagesAsync(request.TopImages, ViewOfUsers(rights), now.Nanos),
            }),
            Case.TopOsds => Answer(new() { TopResult = await _reports.Load.OsdsAsync(request.TopOsds) }),
            Case.Overview => Answer(new() { OverviewResult = await _reports.Overview.MakeAsync(now.Nanos) }),
            Case.Versions =>
                Answer(new() { VersionsResult = await ServerList.VersionsAsync(_facts, rights.View, now.Nanos) }),
            Case.MonMetrics => NoteMetrics(request.MonMetrics),

            // The cluster and its monitors
            Case.ClusterFlags => _cluster.SetFlags(request.ClusterFlags),
            Case.ClusterElection => _cluster.SetElectionTime(request.ClusterElection),
            Case.MonAdd => _cluster.MonAdd(request.MonAdd),
            Case.MonRemove => _cluster.MonRemove(request.MonRemove),
            Case.MonBackup => _monBackups.Page(request.MonBackup, now.WallMillis),
            Case.Turn => _restarts.Turn(request.Turn, now.Nanos, now.WallMillis),
            Case.OkToStop => await _restarts.OkToStopAsync(request.OkToStop, now.Nanos),
            Case.ServerReport => _config.Report(request.ServerReport, caller, NameOf(caller), now.Nanos),
            Case.ConfigSet => await _config.SetAsync(request.ConfigSet),
            Case.ConfigList => await _config.ListAsync(request.ConfigList, now.Nanos),

            // OSDs
            Case.OsdNew => _osds.New(request.OsdNew, now.Nanos),
            Case.OsdBoot => await _osds.BootAsync(request.OsdBoot, now.Nanos),
            Case.OsdHeartbeat => _osds.Heartbeat(request.OsdHeartbeat, now.Nanos),
            Case.OsdStop => _osds.Stop(request.OsdStop),
            Case.PairPermit => _permits.Grant(request.PairPermit, now.Nanos, now.WallMillis),
            Case.OsdMark => _osdAdmin.Mark(request.OsdMark, now.Nanos),
            Case.OsdReweight => _osdAdmin.Reweight(request.OsdReweight),
            Case.OsdMove => _osdAdmin.Move(request.OsdMove),
            Case.OsdRemake => await new OsdRemaking(_facts, _osds).DecideAsync(request.OsdRemake, now.Nanos),
            Case.OsdRemove => await _osdRemoval.RemoveAsync(request.OsdRemove, now.Nanos, now.WallMillis),
            Case.DefaultShards => ShardCounts.SetDefault(_facts, request.DefaultShards),

            // Keys and hosts
            Case.AuthAdd => _auth.Add(request.AuthAdd, now.WallMillis),
            Case.AuthRecover => _auth.Recover(request.AuthRecover, now.WallMillis),
            Case.AuthRemove => await _auth.RemoveAsync(request.AuthRemove),
            Case.AuthRights => await _auth.SetRightsAsync(request.AuthRights),
            Case.AuthRotate => _auth.Rotate(request.AuthRotate, now.WallMillis),
            Case.AuthList => _auth.List(request.AuthList, rights, now.Nanos),
            Case.AuthMode => _authMode.SetMode(request.AuthMode, now.WallMillis),
            Case.AuthStatus => _authMode.Status(),
            Case.NodeKey => _nodeKeys.Sign(request.NodeKey, caller),
            Case.HostToken => _hosts.Token(request.HostToken, now.WallMillis),
            Case.HostJoin => _hosts.Join(request.HostJoin, rights, now.WallMillis),

            // Pools
            Case.PoolCreate => await _pools.CreateAsync(request.PoolCreate, now.WallMillis),
            Case.PoolCreateOfClass => await _pools.CreateAsync(request.PoolCreateOfClass, now.WallMillis),
            Case.PoolSet => await _poolChange.SetAsync(request.PoolSet, now),
            Case.PoolKeep => _poolChange.Keep(request.PoolKeep),
            Case.PoolRemove => await _pools.RemoveAsync(request.PoolRemove),
            Case.PoolEmpty =>
                await new PoolEmptying(_facts, _pools, _subsystems, Removal).StepAsync(request.PoolEmpty, now),
            Case.PoolLimit => _limits.OfPool(request.PoolLimit),
            Case.PoolQuota => await _quotas.SetAsync(request.PoolQuota),
            Case.PoolTenant => _tenants.Set(request.PoolTenant),
            Case.PoolParts => _tenants.List(request.PoolParts, rights),
            Case.PgRecover => await _lostMajority.RecoverAsync(request.PgRecover, now.Nanos, now.WallMillis),

            // Making and changing images
            Case.ImageCreate or Case.ImageCreateEncrypted or Case.ImageCreateUnfinished or Case.ImageCreateShared =>
                _images.Create(request, now),
            Case.ImageResize => _images.Resize(request.ImageResize),
            Case.ImageResizeById => _images.Resize(request.ImageResizeById),
            Case.ImageRename => _images.Rename(request.ImageRename),
            Case.ImageRenameById => _images.Rename(request.ImageRenameById),
            Case.ImageRemove => Removal.Remove(request.ImageRemove, now),
            Case.ImageRemoveById => Removal.Remove(request.ImageRemoveById, now),
            Case.Trash => Removal.Change(request.Trash, now),
            Case.ImageFlatten => _clones.Flatten(request.ImageFlatten),
            Case.ImageWriters => _writers.Allow(request.ImageWriters, now),
            Case.ImageKeyChange => _imageKeys.Change(request.ImageKeyChange, now),
            Case.ImageLimit => _limits.OfImage(request.ImageLimit),
            Case.LabelChange => _labels.Change(request.LabelChange),
            Case.LabelGet => _labels.Get(request.LabelGet, rights.View),
            Case.Find => await new ImageSearch(_facts, _snapshots, request.Find, rights.View).RunAsync(now),

            // Using images
            Case.ImageKeys => _imageKeys.List(request.ImageKeys),
            Case.ImageAcquire => _owners.Acquire(request.ImageAcquire, NameOf(caller), now.Nanos, now.WallMillis),
            Case.ImageRelease => _owners.Release(request.ImageRelease),
            Case.ImageRenew => _owners.Renew(request.ImageRenew, NameOf(caller), now.Nanos),
            Case.ImagesRenew when caller.Role is not PeerRole.Client => Forbid("only clients open images"),
            Case.ImagesRenew => _renewals.Renew(request.ImagesRenew, rights, NameOf(caller), now.Nanos),
            Case.ImageProgress => _owners.Progress(request.ImageProgress, now.Nanos),
            Case.ImageAttach => _attachments.Attach(request.ImageAttach, now),
            Case.ImageDetach => _attachments.Detach(request.ImageDetach),

            // Snapshots
            Case.SnapshotCreate => await _snapshots.CreateAsync(request, NameOf(caller), now.Nanos),
            Case.Gates => _snapshots.NoteGates(request.Gates, caller, rights),
            Case.SnapshotList => _snapshots.List(request.SnapshotList, rights.View, now),
            Case.SnapshotRemove => _snapshots.Remove(request.SnapshotRemove, rights, now),
            Case.SnapshotRename => _snapshots.Rename(request.SnapshotRename, NameOf(caller), now),
            Case.SnapshotLock => _snapshots.Lock(request.SnapshotLock, rights, now),
            Case.GroupChange => _groups.Change(request.GroupChange),
            Case.GroupList => _groups.List(request.GroupList, rights.View),
            Case.ScheduleChange => _schedules.Change(request.ScheduleChange, now),
            Case.SchedulePause => _schedules.Pause(request.SchedulePause),
            Case.ScheduleList => _schedules.List(rights.View),

            // NVMe over Fabrics
            Case.SubsystemCreate => _subsystems.Create(request.SubsystemCreate, rights, now.WallMillis),
            Case.SubsystemSet => _subsystems.Set(request.SubsystemSet),
            Case.SubsystemRemove => _subsystems.Remove(request.SubsystemRemove),
            Case.SubsystemHost => _subsystems.ChangeHost(request.SubsystemHost, rights),
            Case.NamespaceAdd => _subsystems.Add(request.NamespaceAdd),
            Case.NamespaceRemove => _subsystems.Remove(request.NamespaceRemove),
            Case.ImageOffer => _subsystems.Offer(request.ImageOffer),
            Case.HostSecret => _hostSecrets.Set(request.HostSecret, rights),
            Case.HostSecrets => _hostSecrets.List(request.HostSecrets),
            Case.GatewayAnnounce => _gateways.Announce(request, rights, NameOf(caller), now.Nanos, now.WallMillis),
            Case.GatewayForget => _gateways.Forget(request.GatewayForget, now.Nanos),
            Case.Withdrawal => new Withdrawals(_facts).Settle(request.Withdrawal, rights, now.Nanos),
            Case.Reservation => _reservations.Change(request.Reservation),

            // Backups and mirrors
            Case.WorkPoll or Case.JobStep or Case.SeriesSnapshot or Case.SeriesChange or Case.MirrorChange
                when _facts.Store.TryGet(BackupKeys.Rewound, out _) => Refuse(ControlStatus.StatusAgain,
                    "the monitors' store has gone back in time, and its series are starting over"),
            Case.RepoAdd => _repos.Add(request.RepoAdd, now.Nanos),
            Case.RepoRemove => await _repos.RemoveAsync(request.RepoRemove),
            Case.RepoAccess => _repos.Access(request.RepoAccess),
            Case.PlanChange => _plans.Change(request.PlanChange, now.WallMillis),
            Case.BackupSetup => Answer(new() { BackupSetupResult = await _backupLists.SetupAsync(rights.View, now) }),
            Case.SeriesList =>
                Answer(new() { SeriesListResult = await _backupLists.SeriesAsync(request.SeriesList, rights, now) }),
            Case.SeriesChange => _series.Change(request.SeriesChange, rights, now),
            Case.SeriesSnapshot => await new SeriesHold(_facts, _seriesTargets, request, rights)
                .DecideAsync(_snapshots, NameOf(caller), now),
            Case.MirrorChange =>
                new MirrorCommands(_facts, _owners, request.MirrorChange, request.ClientInstance, now).Decide(),
            Case.WorkPoll => await _jobGrants.PollAsync(request.WorkPoll, now),
            Case.JobStep => _jobSteps.Decide(request.JobStep, now),
            Case.Site => await _site.ReadAsync(request.Site, now.WallMillis) is { } part
                ? Answer(new() { SiteResult = part })
                : WrongState("the description of the cluster has changed while it was read"),

            // MonServer answers these itself, without a decision.
            Case.Watch or Case.Probe or Case.LogLevel or Case.MonJoin or Case.MonMove or Case.StoreInstall
                or Case.MonRecover => Answer(UnknownRequest.Reply()),

            // Requests for OSDs, and those of a newer version
            Case.ImageUsage or Case.OsdGrow or Case.OsdMap or Case.PgDigest or Case.PgScrub or Case.PgReplica
                or Case.None => Answer(UnknownRequest.Reply()),
        };
#pragma warning restore CS8524
}
