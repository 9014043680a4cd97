using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.MonVerdict;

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
    private readonly BackupCommands _backups;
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
    private readonly BackupRequests _series;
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
        _backups = new BackupCommands(facts);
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
        _series = new BackupRequests(facts, upkeep.Backups, _snapshots, _images, _owners);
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
        // This refusal is not remembered, so it gets no ticket.
        if (Access.Find(caller, out ClientInfo? rights) is { } stranger) { return stranger; }
        MonVerdict verdict = await DecideOnceAsync(request, caller, rights, client, new(nowNanos, wallMillis));
        if (_facts.UsesTicket(request)) { verdict.Reply.Ticket = _facts.Answers.IssueTicket(); }
        return verdict;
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

    /// <summary>Decides a command, unless another of its attempts has been answered, or may have been.</summary>
    private async ReactorTask<MonVerdict> DecideOnceAsync(ControlRequest request, Caller caller, ClientInfo? rights,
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
            : await DecideAsync(request, caller, rights, now.Nanos, now.WallMillis);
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
    private MonVerdict AnswerAgain(ControlReply reply, ControlRequest request, Caller caller, ClientInfo? rights)
    {
        if (reply.ReservationResult is { Record: null } result && request.Reservation is { } asked
            && Access.WhyNot(request, caller, rights) is null)
        {
            result.Record = _facts.Map.Fabrics.ReservationOf(new ImageId(asked.Image)).ToRecord();
        }
        return Answer(reply);
    }

    private async ReactorTask<MonVerdict> DecideAsync(ControlRequest request, Caller caller, ClientInfo? rights,
        long nowNanos, long wallMillis)
    {
        if (rights is null || !MapView.IsLimited(rights))
        {
            return await DecideByNamesAsync(request, caller, rights, nowNanos, wallMillis);
        }
        AliasedCommands aliases = new(_facts, nowNanos);
        MonVerdict verdict = await DecideByNamesAsync(aliases.Resolve(request), caller, rights, nowNanos, wallMillis);
        aliases.Hide(verdict.Reply);
        return verdict;
    }

    private async ReactorTask<MonVerdict> DecideByNamesAsync(ControlRequest request, Caller caller, ClientInfo? rights,
        long nowNanos, long wallMillis)
    {
        if (Access.WhyNot(request, caller, rights) is { } refusal) { return refusal; }
        if (_split.WhyNot(request, caller, rights, nowNanos) is { } split) { return split; }
        if (_standbys.WhyNot(request, rights, nowNanos) is { } mirrored) { return mirrored; }
        MonVerdict verdict = await DispatchAsync(request, caller, rights, nowNanos, wallMillis);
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

    private static MapView View(ClientInfo? rights) => rights is null ? MapView.All : MapView.Of(rights);

    /// <summary>A tenant does not see who else uses a common template.</summary>
    private MapView ViewOfUsers(ClientInfo? rights) =>
        TenantPart.OfKey(_facts.Map, rights) is { IsTenant: true } own && !Sabotage.Is(SabotageKind.TenantSeesReaders)
            ? View(rights! with { Grants = [.. rights.Grants.Where(grant => grant.Pool == own.Pool)] }) : View(rights);

    /// <summary>Returns the name to keep in records; none while the cluster uses no keys.</summary>
    public string NameOf(Caller caller) => _facts.Map.Cluster!.Auth is AuthMode.AuthOff ? "" : caller.Name;

    private async ReactorTask<MonVerdict> DispatchAsync(ControlRequest request, Caller caller, ClientInfo? rights,
        long nowNanos, long wallMillis) => request.CommandCase switch
        {
            ControlRequest.CommandOneofCase.Status => Answer(
                new ControlReply { StatusResult = await _reports.StatusAsync(View(rights), nowNanos) }),
            ControlRequest.CommandOneofCase.Health => Answer(
                new ControlReply { HealthResult = await _reports.HealthAsync(View(rights), nowNanos) }),
            ControlRequest.CommandOneofCase.Df when request.Df.LeavingHost.Length > 0
                && !new RoomForecast(_facts).IsPossible =>
                Refuse(ControlStatus.StatusAgain, "some OSDs have not reported their room yet"),
            ControlRequest.CommandOneofCase.Df => Answer(new ControlReply
            {
                DfResult = await _reports.DfAsync(View(rights), request.Df.LeavingHost, request.Df.WithRoom),
            }),
            ControlRequest.CommandOneofCase.PgStats => Answer(
                new ControlReply
                {
                    PgStatsResult = await _reports.PgStatsAsync(request.PgStats, View(rights), nowNanos),
                }),
            ControlRequest.CommandOneofCase.SessionList => Answer(new ControlReply
            {
                SessionListResult =
                    await new SessionReport(_facts, ViewOfUsers(rights), nowNanos).MakeAsync(request.SessionList),
            }),
            ControlRequest.CommandOneofCase.Events => Answer(
                new ControlReply { EventsResult = await EventStore.ListAsync(_facts, request.Events, View(rights)) }),
            ControlRequest.CommandOneofCase.TopImages => Answer(new ControlReply
            {
                TopResult = await _reports.Load.ImagesAsync(request.TopImages, ViewOfUsers(rights), nowNanos),
            }),
            ControlRequest.CommandOneofCase.TopOsds => Answer(
                new ControlReply { TopResult = await _reports.Load.OsdsAsync(request.TopOsds) }),
            ControlRequest.CommandOneofCase.Overview => Answer(
                new ControlReply { OverviewResult = await _reports.Overview.MakeAsync(nowNanos) }),
            ControlRequest.CommandOneofCase.MonMetrics => NoteMetrics(request.MonMetrics),
            ControlRequest.CommandOneofCase.OsdNew => _osds.New(request.OsdNew, nowNanos),
            ControlRequest.CommandOneofCase.DefaultShards =>
                ShardCounts.SetDefault(_facts, request.DefaultShards),
            ControlRequest.CommandOneofCase.OsdBoot => await _osds.BootAsync(request.OsdBoot, nowNanos),
            ControlRequest.CommandOneofCase.OsdHeartbeat => _osds.Heartbeat(request.OsdHeartbeat, nowNanos),
            ControlRequest.CommandOneofCase.OsdStop => _osds.Stop(request.OsdStop),
            ControlRequest.CommandOneofCase.PairPermit => _permits.Grant(request.PairPermit, nowNanos, wallMillis),
            ControlRequest.CommandOneofCase.OsdMark => _osdAdmin.Mark(request.OsdMark, nowNanos),
            ControlRequest.CommandOneofCase.OsdReweight => _osdAdmin.Reweight(request.OsdReweight),
            ControlRequest.CommandOneofCase.OsdMove => _osdAdmin.Move(request.OsdMove),
            ControlRequest.CommandOneofCase.OsdRemake =>
                await new OsdRemaking(_facts, _osds).DecideAsync(request.OsdRemake, nowNanos),
            ControlRequest.CommandOneofCase.OsdRemove =>
                await _osdRemoval.RemoveAsync(request.OsdRemove, nowNanos, wallMillis),
            ControlRequest.CommandOneofCase.ClusterFlags => _cluster.SetFlags(request.ClusterFlags),
            ControlRequest.CommandOneofCase.ClusterElection => _cluster.SetElectionTime(request.ClusterElection),
            ControlRequest.CommandOneofCase.MonAdd => _cluster.MonAdd(request.MonAdd),
            ControlRequest.CommandOneofCase.MonRemove => _cluster.MonRemove(request.MonRemove),
            ControlRequest.CommandOneofCase.MonBackup => _backups.Page(request.MonBackup, wallMillis),
            ControlRequest.CommandOneofCase.Turn => _restarts.Turn(request.Turn, nowNanos, wallMillis),
            ControlRequest.CommandOneofCase.OkToStop => await _restarts.OkToStopAsync(request.OkToStop, nowNanos),
            ControlRequest.CommandOneofCase.Versions => Answer(
                new ControlReply { VersionsResult = await ServerList.VersionsAsync(_facts, View(rights), nowNanos) }),
            ControlRequest.CommandOneofCase.ServerReport =>
                _config.Report(request.ServerReport, caller, NameOf(caller), nowNanos),
            ControlRequest.CommandOneofCase.ConfigSet => await _config.SetAsync(request.ConfigSet),
            ControlRequest.CommandOneofCase.ConfigList => await _config.ListAsync(request.ConfigList, nowNanos),
            ControlRequest.CommandOneofCase.PoolCreate => await _pools.CreateAsync(request.PoolCreate, wallMillis),
            ControlRequest.CommandOneofCase.PoolCreateOfClass =>
                await _pools.CreateAsync(request.PoolCreateOfClass, wallMillis),
            ControlRequest.CommandOneofCase.PoolSet =>
                await _poolChange.SetAsync(request.PoolSet, new(nowNanos, wallMillis)),
            ControlRequest.CommandOneofCase.PoolRemove => await _pools.RemoveAsync(request.PoolRemove),
            ControlRequest.CommandOneofCase.PoolEmpty => await new PoolEmptying(_facts, _pools, _subsystems, Removal)
                .StepAsync(request.PoolEmpty, new(nowNanos, wallMillis)),
            ControlRequest.CommandOneofCase.PoolTenant => _tenants.Set(request.PoolTenant),
            ControlRequest.CommandOneofCase.PoolParts => _tenants.List(request.PoolParts, rights),
            ControlRequest.CommandOneofCase.PoolQuota => await _quotas.SetAsync(request.PoolQuota),
            ControlRequest.CommandOneofCase.PgRecover =>
                await _lostMajority.RecoverAsync(request.PgRecover, nowNanos, wallMillis),
            ControlRequest.CommandOneofCase.ImageCreate or ControlRequest.CommandOneofCase.ImageCreateEncrypted
                or ControlRequest.CommandOneofCase.ImageCreateUnfinished
                or ControlRequest.CommandOneofCase.ImageCreateShared =>
                _images.Create(request, new(nowNanos, wallMillis)),
            ControlRequest.CommandOneofCase.ImageResize => _images.Resize(request.ImageResize),
            ControlRequest.CommandOneofCase.ImageRename => _images.Rename(request.ImageRename),
            ControlRequest.CommandOneofCase.ImageRemove =>
                Removal.Remove(request.ImageRemove, new(nowNanos, wallMillis)),
            ControlRequest.CommandOneofCase.ImageKeys => _imageKeys.List(request.ImageKeys),
            ControlRequest.CommandOneofCase.ImageKeyChange =>
                _imageKeys.Change(request.ImageKeyChange, new(nowNanos, wallMillis)),
            ControlRequest.CommandOneofCase.ImageAcquire =>
                _owners.Acquire(request.ImageAcquire, NameOf(caller), nowNanos, wallMillis),
            ControlRequest.CommandOneofCase.ImageRelease => _owners.Release(request.ImageRelease),
            ControlRequest.CommandOneofCase.ImageRenew => _owners.Renew(request.ImageRenew, NameOf(caller), nowNanos),
            ControlRequest.CommandOneofCase.ImagesRenew => caller.Role is PeerRole.Client
                ? _renewals.Renew(request.ImagesRenew, rights, NameOf(caller), nowNanos)
                : Refuse(ControlStatus.StatusPermission, "only clients open images"),
            ControlRequest.CommandOneofCase.SubsystemCreate =>
                _subsystems.Create(request.SubsystemCreate, rights, wallMillis),
            ControlRequest.CommandOneofCase.SubsystemSet => _subsystems.Set(request.SubsystemSet),
            ControlRequest.CommandOneofCase.SubsystemRemove => _subsystems.Remove(request.SubsystemRemove),
            ControlRequest.CommandOneofCase.NamespaceAdd => _subsystems.Add(request.NamespaceAdd),
            ControlRequest.CommandOneofCase.NamespaceRemove => _subsystems.Remove(request.NamespaceRemove),
            ControlRequest.CommandOneofCase.ImageOffer => _subsystems.Offer(request.ImageOffer),
            ControlRequest.CommandOneofCase.SubsystemHost => _subsystems.ChangeHost(request.SubsystemHost, rights),
            ControlRequest.CommandOneofCase.HostSecret => _hostSecrets.Set(request.HostSecret, rights),
            ControlRequest.CommandOneofCase.HostSecrets => _hostSecrets.List(request.HostSecrets),
            ControlRequest.CommandOneofCase.GatewayForget => _gateways.Forget(request.GatewayForget, nowNanos),
            ControlRequest.CommandOneofCase.GatewayAnnounce =>
                _gateways.Announce(request, rights, NameOf(caller), nowNanos, wallMillis),
            ControlRequest.CommandOneofCase.Withdrawal =>
                new Withdrawals(_facts).Settle(request.Withdrawal, rights, nowNanos),
            ControlRequest.CommandOneofCase.Reservation => _reservations.Change(request.Reservation),
            ControlRequest.CommandOneofCase.HostToken => _hosts.Token(request.HostToken, wallMillis),
            ControlRequest.CommandOneofCase.HostJoin => _hosts.Join(request.HostJoin, rights, wallMillis),
            ControlRequest.CommandOneofCase.NodeKey => _nodeKeys.Sign(request.NodeKey, caller),
            ControlRequest.CommandOneofCase.AuthAdd => _auth.Add(request.AuthAdd, wallMillis),
            ControlRequest.CommandOneofCase.AuthRecover => _auth.Recover(request.AuthRecover, wallMillis),
            ControlRequest.CommandOneofCase.AuthRemove => await _auth.RemoveAsync(request.AuthRemove),
            ControlRequest.CommandOneofCase.AuthRights => await _auth.SetRightsAsync(request.AuthRights),
            ControlRequest.CommandOneofCase.AuthRotate => _auth.Rotate(request.AuthRotate, wallMillis),
            ControlRequest.CommandOneofCase.AuthList => _auth.List(request.AuthList, rights, nowNanos),
            ControlRequest.CommandOneofCase.AuthMode => _authMode.SetMode(request.AuthMode, wallMillis),
            ControlRequest.CommandOneofCase.AuthStatus => _authMode.Status(),
            ControlRequest.CommandOneofCase.SnapshotCreate =>
                await _snapshots.CreateAsync(request, NameOf(caller), nowNanos),
            ControlRequest.CommandOneofCase.Find =>
                await new ImageSearch(_facts, _snapshots, request.Find, View(rights))
                    .RunAsync(new(nowNanos, wallMillis)),
            _ => await _series.DecideAsync(request, rights, NameOf(caller), new(nowNanos, wallMillis))
                ?? DispatchServices(request, caller, rights, new LeaderTime(nowNanos, wallMillis)),
        };

    private MonVerdict DispatchServices(ControlRequest request, Caller caller, ClientInfo? rights, LeaderTime now) =>
        request.CommandCase switch
        {
            ControlRequest.CommandOneofCase.Gates => _snapshots.NoteGates(request.Gates, caller, rights),
            ControlRequest.CommandOneofCase.SnapshotList => _snapshots.List(request.SnapshotList, View(rights), now),
            ControlRequest.CommandOneofCase.SnapshotRemove => _snapshots.Remove(request.SnapshotRemove, rights, now),
            ControlRequest.CommandOneofCase.SnapshotRename =>
                _snapshots.Rename(request.SnapshotRename, NameOf(caller), now),
            ControlRequest.CommandOneofCase.SnapshotLock => _snapshots.Lock(request.SnapshotLock, rights, now),
            ControlRequest.CommandOneofCase.LabelChange => _labels.Change(request.LabelChange),
            ControlRequest.CommandOneofCase.LabelGet => _labels.Get(request.LabelGet, View(rights)),
            ControlRequest.CommandOneofCase.ImageResizeById => _images.Resize(request.ImageResizeById),
            ControlRequest.CommandOneofCase.ImageRenameById => _images.Rename(request.ImageRenameById),
            ControlRequest.CommandOneofCase.ImageRemoveById => Removal.Remove(request.ImageRemoveById, now),
            ControlRequest.CommandOneofCase.GroupChange => _groups.Change(request.GroupChange),
            ControlRequest.CommandOneofCase.GroupList => _groups.List(request.GroupList, View(rights)),
            ControlRequest.CommandOneofCase.ScheduleChange => _schedules.Change(request.ScheduleChange, now),
            ControlRequest.CommandOneofCase.SchedulePause => _schedules.Pause(request.SchedulePause),
            ControlRequest.CommandOneofCase.ScheduleList => _schedules.List(View(rights)),
            ControlRequest.CommandOneofCase.ImageProgress => _owners.Progress(request.ImageProgress, now.Nanos),
            ControlRequest.CommandOneofCase.Trash => Removal.Change(request.Trash, now),
            ControlRequest.CommandOneofCase.PoolKeep => _poolChange.Keep(request.PoolKeep),
            ControlRequest.CommandOneofCase.ImageFlatten => _clones.Flatten(request.ImageFlatten),
            ControlRequest.CommandOneofCase.ImageWriters => _writers.Allow(request.ImageWriters, now),
            ControlRequest.CommandOneofCase.ImageAttach => _attachments.Attach(request.ImageAttach, now),
            ControlRequest.CommandOneofCase.ImageDetach => _attachments.Detach(request.ImageDetach),
            ControlRequest.CommandOneofCase.ImageLimit => _limits.OfImage(request.ImageLimit),
            ControlRequest.CommandOneofCase.PoolLimit => _limits.OfPool(request.PoolLimit),
            _ => Answer(UnknownRequest.Reply()),
        };
}
