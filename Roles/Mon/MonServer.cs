using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Mon.Decisions;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Device;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Mon;

/// <summary>
/// A monitor: one replica of the cluster's metadata store, and the access to it.
/// <code>
///   requests ──► queue ──► RequestDispatcher, MonUpkeep ──► transaction ──► raft ──► MonStore ──► watchers
///                  ▲              │ refusal, reading: answered when                  │
///                  └─ own ticks   ▼ leadership is confirmed                          └──► MonDisk (key-value store)
/// </code>
/// The leader decides one command after another. A transaction carries the revision that it was decided at, and has no
/// effect if another one was committed first. The command is then decided again. Other monitors answer commands with
/// the leader's address, and serve watches themselves. Its parts are <see cref="CommandQueue"/>,
/// <see cref="WatchService"/>, <see cref="OldStoreGuard"/> and <see cref="MapRecovery"/>. The partial files have
/// founding, members, keys and state transfer.
/// </summary>
internal sealed partial class MonServer : IControlService, IConnectionAcceptor, IHelloGate, IStateMachine, IDisposable
{
    /// <summary>The monitors' group.</summary>
    private static readonly PgId GroupId = new(0);

    /// <summary>Incarnation of the monitors' group. There is only ever one.</summary>
    private const ulong Incarnation = 1;

    private readonly MonOptions _options;
    private readonly Reactor _reactor;
    private readonly ITransport _transport;
    private readonly IBlockDevice _device;
    private readonly Log _log;
    private readonly MonStore _store = new();
    private readonly MonFacts _facts;
    private readonly MonUpkeep _upkeep;
    private readonly MonReports _reports;
    private readonly RequestDispatcher _commands;
    private readonly Leadership _leadership;
    private readonly NodeDialer _dialer;
    private readonly LeaderRelay _relay;
    private readonly CommandQueue _queue;
    private readonly OldStoreGuard _oldStore;
    private readonly MapRecovery _recovery;
    private readonly WatchService _watches;
    private readonly SnapshotService _snapshots;
    private readonly KvStore _kv = new();
    private readonly RaftReplay _replay = new();
    private readonly MonDisk _disk;
    private readonly CallbackTimer _ticker;
    private readonly CallbackTimer _tickTimer;
    private readonly List<ControlSession> _sessions = [];
    private readonly TenantSeats<ControlSession> _clients = new(MonLimits.Watchers);
    private MonIdentity _identity = new();
    private Guid _cluster;
    private Guid _instance;
    private DiskLog? _diskLog;
    private DeviceOrders? _orders;
    private RaftHost? _host;
    private long _lastTick;
    private long _leaderSeen;

    public MonServer(MonOptions options, Reactor reactor, ITransport transport, IBlockDevice device, Log log)
    {
        _options = options;
        _reactor = reactor;
        _transport = transport;
        _device = device;
        _log = log;
        _disk = new MonDisk(_kv);
        _events = new EventLog(_store);
        _leadership = new Leadership(_store, _roster);
        _dialer = new NodeDialer(reactor, transport);
        _relay = new LeaderRelay(_dialer, Counters);
        _queue = new CommandQueue(reactor, _store, _leadership, _events, options, Counters, log);
        _facts = new MonFacts(_store, options)
        {
            Steps = _queue.Steps,
            ListMons = ListMons,
            AllMonsKeepKeys = () => Group!.HaveAllAnnounced(HelloFeatures.KeyRecords),
            AllMonsHaveOwnLevel = () => LevelsOfPeers().TrueForAll(level => level >= Levels.Own),
            ReadWallMillis = () => _reactor.Clock.WallMillis,
            HasRoomForSnapshots = () => _kv.LogBytes <= RecordBudget.ForImages(_facts!.SmallestStore().LogBytes),
            MeasureStore = () => (_kv.LogBytes, _diskLog!.TotalBytes),
            Self = () => (Id.Value, _keys?.Own?.Key.Secret.ToArray() ?? []),
        };
        _upkeep = new MonUpkeep(_facts);
        _reports = new MonReports(_facts, _upkeep);
        _commands = new RequestDispatcher(_facts, _upkeep, _reports, reactor.Prng.Fork());
        _oldStore = new OldStoreGuard(reactor, _facts, _leadership, _queue, _commands.Access, log);
        _recovery = new MapRecovery(reactor, _facts, _leadership, _queue, _oldStore, _dialer, log);
        _watches = new WatchService(reactor, _store, _leadership, _commands.Access, _sessions,
            mayPush: () => _installing is null && !_oldStore.IsStoreOld && !ReplaysPast);
        _snapshots = new SnapshotService(reactor, _facts, _upkeep, _commands.Removal, _queue,
            mayWork: () => _leadership.IsRunning && IsLeader && !IsStoreOld);
        _upkeep.Rounds.OnNews = _snapshots.Wake;
        _ticker = new CallbackTimer(OnTick);
        _tickTimer = new CallbackTimer(OnTickDue);
    }

    /// <summary>Frees unmanaged memory; call after the reactor has ended.</summary>
    public void Dispose() => _kv.Dispose();

    /// <summary>Address that this monitor listens on; null until started.</summary>
    public NetAddress? Address { get; private set; }

    public MonId Id => new(_identity.MonId);

    /// <summary>The replicated state, for tests and metrics.</summary>
    public MonStore Store => _store;

    /// <inheritdoc cref="Leadership.IsReady"/>
    public bool IsLeader => _leadership.IsReady;

    /// <inheritdoc cref="OldStoreGuard.IsStoreOld"/>
    public bool IsStoreOld => _oldStore.IsStoreOld;

    /// <summary>True while a new monitor's store is older than the monitor. Its map may then name only monitors that
    /// are long gone, so nothing may learn from it. A leader has all that there is.</summary>
    public bool ReplaysPast => _store.Revision < _identity.MembersRevision && !IsLeader;

    /// <summary>Number of times that long work has paused: for tests.</summary>
    public long Rests => _queue.Steps.Rests;

    /// <summary>True if the device failed: nothing more is acknowledged.</summary>
    public bool HasFailed => _host is { Failure: not Errno.None };

    /// <summary>Called once when the device fails: the process should end.</summary>
    public Action<string>? OnFailed { get; init; }

    /// <summary>Called once when the cluster continues without this monitor: the process should end.</summary>
    public Action<string>? OnRemoved { get; init; }

    /// <summary>Called once on the reactor when the monitor runs.</summary>
    public Action? OnStarted { get; set; }

    /// <summary>Answers requests that concern the process and not the cluster; null = there is no process.</summary>
    public Func<ControlRequest, ControlReply>? ProcessRequests { get; init; }

    public MonCounters Counters { get; } = new();

    private RaftGroup? Group => _leadership.Group;

    /// <summary>Opens the device, listens and joins its peers.</summary>
    /// <returns>Null if the monitor runs, otherwise what is wrong and what to do.</returns>
    public async ReactorTask<string?> StartAsync()
    {
        string? wrong = await OpenDeviceAsync();
        if (wrong is not null) { return wrong; }
        _ = NetAddress.TryParse(_orders!.Order.Address, 0, out _movedTo);
        NetAddress? own = _options.Listen ?? _movedTo;
        foreach (MonIdentityMember member in _identity.Members)
        {
            if (member.Id != _identity.MonId || own is not null) { continue; }
            _ = NetAddress.TryParse(member.Address, 0, out own);
        }
        if (own is null) { return "the device does not say where this monitor listens: give --listen"; }
        Address = own;
        bool foundsWithKeys = _identity.Founding is not null && _store.Map.Cluster is null;
        wrong = foundsWithKeys ? await StartGroupAsync() ?? await ListenWhenFoundedAsync(own)
            : Listen(own) ?? await StartGroupAsync();
        if (wrong is null) { OnStarted?.Invoke(); }
        return wrong;
    }

    private string? Listen(NetAddress own)
    {
        _transport.Acceptor = this;
        Errno listening = _transport.Listen(own, this, out NetAddress bound);
        if (listening is not Errno.None) { return MonNotes.CannotListen(own, listening); }
        Address = bound;
        return null;
    }

    /// <summary>Until its first change, the monitor knows no key. It would let anybody in and cut them off later, which
    /// leaves the outcome of their commands unknown.</summary>
    private async ReactorTask<string?> ListenWhenFoundedAsync(NetAddress own)
    {
        // After a crash, the log may name further monitors, without which that change is not applied again.
        long deadline = _reactor.NowNanos + (10 * Units.NanosPerSecond);
        while (_store.Map.Cluster is null && _reactor.NowNanos < deadline)
        {
            await _reactor.Delay(Units.NanosPerMilli);
        }
        return Listen(own);
    }

    private async ReactorTask<string?> StartGroupAsync()
    {
        _host = new RaftHost(_reactor, _transport, _diskLog!, _kv, _replay, RaftOptions(), _reactor.Prng.Fork(), _log);
        Errno settled = await _host.SettleDamageAsync();
        if (settled is not Errno.None) { return $"the log cannot be written: {ErrnoText.Of(settled)}"; }
        _diskLog!.StartCleaner(_host, mover: null);
        _host.OnFailed = error => OnFailed?.Invoke($"the device failed: {ErrnoText.Of(error)}");
        _host.WhyTooOld = WhyMonitorTooOld;
        _host.IsGivenUp = (_, member) => IsGivenUp(member);
        _leadership.IsRunning = true;
        _host.Start();
        _lastTick = _leaderSeen = _reactor.NowNanos;
        _reactor.Arm(_ticker, _reactor.NowNanos + _options.TickNanos);
        if (_host.Stored.Count > 0) { return OpenStoredGroup(_host.Stored[0]); }
        bool mayHaveVoted = _disk.DurableApplied > (_identity.Restored ? 1u : 0u) && (IsSettled || _identity.Joins);
        if (mayHaveVoted || (_identity.Joins && _replay.Corruptions.Count > 0)) { return LostLogText(_identity.MonId); }
        (_identity.Joins ? JoinAsync() : FoundAsync()).Forget();
        return null;
    }

    /// <summary>Stops cleanly: hands the leadership to another monitor. Everything durable
    /// is on the device already.</summary>
    public async ReactorTask StopAsync()
    {
        if (_host is not null) { await _host.RetireAsync(Units.NanosPerSecond); }
        _leadership.IsRunning = false;
        _reactor.Disarm(_ticker);
        _reactor.Disarm(_tickTimer);
        _snapshots.Stop();
        _host?.Stop();
        foreach (ControlSession session in _sessions.ToArray()) { session.Connection.Close(Errno.ShutDown); }
        if (_diskLog is not null) { _ = await _diskLog.CloseAsync(); }
    }

    private async ReactorTask<string?> OpenDeviceAsync()
    {
        LabelResult label = await LabelledDevice.OpenAsync(_reactor,
            _device, new DeviceExpectation { Kind = NodeKind.Mon });
        if (label.Status is LabelStatus.NotFormatted)
        {
            return $"{label.Text}: check its path, or prepare a new device with 'fastblock mon mkfs' or 'mon add'";
        }
        if (label.Status is not LabelStatus.Ok) { return label.Text; }
        DeviceLabel found = label.Label!;
        DevicePartition part = new(_reactor, _device, found.PartOffset(0), found.PartBytes);
        ShardLayoutResult layout = await ShardLayout.OpenAsync(_reactor, part, found, 0);
        if (layout.Status is not LabelStatus.Ok) { return layout.Text; }
        DeviceRoom room = part.MeasureRoom();
        // OSDs on the same file system need the room more: the monitor's store has only a few MiB
        bool isScarce = room.WantedBytes > room.FreeBytes / 4;
        if (isScarce || part.Reserve(0, part.SizeBytes) is Errno.NoSpace)
        {
            _log.Warn(
                $"the file system under this monitor's file has less than four times the "
                    + $"{part.SizeBytes / Units.MiB} MiB free that the file promises: if it becomes full, the "
                    + $"monitor waits until there is free space");
        }
        LogOpenResult opened = await DiskLog.OpenAsync(_reactor, layout.Layout!, new DiskLogOptions(), _replay, _kv);
        if (opened.Status is not Errno.None) { return opened.Text; }
        _diskLog = opened.Log;
        bool isDamaged = false;
        foreach (LogCorruption corruption in _replay.Corruptions)
        {
            if (_diskLog!.HasOutlived(corruption)) { continue; }
            isDamaged = true;
            _log.Error($"the log is damaged: {corruption}");
        }
        if (!_disk.TryReadIdentity(out _identity) || _identity.MonId != found.NodeId || _identity.Members.Count == 0)
        {
            // An mkfs on the device of the only monitor would erase all that is left of the cluster's map.
            return _replay.Corruptions.Count > 0 ? LostLogText(found.NodeId)
                : "the device was not completely made: run 'fastblock mon mkfs' again"
                    + ". After 'mon restore', remove the file and repeat that instead";
        }
        if (_identity.Removed) { return RemovedText; }
        if (_identity.Founding is not null && OpenSslLibrary.WhyMissing is { } missing)
        {
            return $"the cluster of this monitor has keys: {missing}";
        }
        if (!_disk.TryLoad(_store, out _))
        {
            return "the monitor's store holds records that this version cannot read: use the one that ran here before";
        }
        _facts.MayBeCopy = _store.Revision > 0 || _identity.Joins;
        _cluster = found.Cluster;
        _instance = found.Device;
        _leadership.Self = Id;
        _dialer.Self = new Hello { Role = PeerRole.Mon, NodeId = Id.Value, Cluster = _cluster, Instance = _instance };
        _orders = new DeviceOrders(_reactor, _device, found.Device, _options.OrderPollNanos);
        await OpenKeysAsync(found);
        if (_options.OrderPollNanos > 0) { await _orders.LookAsync(); }
        RecallRoster();
        // Other monitors supply what is lost, through raft. A single monitor that continued would silently undo
        // changes.
        if (isDamaged && System.Linq.Enumerable.Count(_roster.Mons, mon => mon.IsMember) == 1)
        {
            return "the log of the only monitor is damaged, and no other monitor has what it lost: do not continue "
                + "with an older copy of this device; make a new one with 'fastblock mon restore', or as "
                + "docs/operate/recover.md says under 'All monitors are lost'";
        }
        return null;
    }

    private static string LostLogText(uint mon) =>
        $"the device has lost the log of mon.{mon}, which must not vote again: make a new monitor of it, "
        + $"with 'fastblock mon rm {mon}' and 'fastblock mon add --force'";

    private RaftHostOptions RaftOptions() => new()
    {
        Self = new NodeId(_identity.MonId),
        Instance = _instance,
        Role = PeerRole.Mon,
        Features = OwnFeatures,
        Cluster = _cluster,
        ElectionTimeoutNanos = _options.ElectionTimeoutNanos,
        HeartbeatNanos = _options.ElectionTimeoutNanos / 5,
        ClockMayStop = _options.ClockMayStop,
        // A client may get its maps from a follower, and requests to a changed PG wait for the new map.
        AnnouncesCommits = !Sabotage.Is(SabotageKind.MapCommitNotAnnounced),
        Keys = _keys,
    };

    private void OnTick(long nowNanos)
    {
        if (!_leadership.IsRunning) { return; }
        // A tick that comes far too late shows that this process was stopped or overloaded. The silence of
        // others then means nothing.
        if (nowNanos - _lastTick > _options.TickNanos + Units.NanosPerSecond) { _facts.ExtendGrace(nowNanos); }
        _lastTick = nowNanos;
        _reactor.Arm(_ticker, nowNanos + _options.TickNanos);
        if (Group is null) { return; }
        _orders!.OnTick();
        TendAlone(nowNanos);
        TellOfAwaited(nowNanos);
        TendMove(nowNanos);
        SeekWhenAlone(nowNanos);
        AskAbsentMembers(nowNanos);
        TendOwnKey(nowNanos);
        TendNewAdmin(nowNanos);
        TendReport(nowNanos);
        ReviewPeers(nowNanos);
        TendMetricsNotice(nowNanos);
        if (Group.IsLeader || !Group.LeaderHint.IsNone) { _leaderSeen = nowNanos; }
        if (Group.IsReady && nowNanos >= _idleUntil) { EnqueueTickSoon(); }
        TendEvents(nowNanos);
        _snapshots.OnTick(nowNanos);
        _queue.Pump();
        FlushDisk();
        _watches.Pump();
        UpdateCounters();
        if (nowNanos - _leaderSeen > _options.LeaderlessNanos) { _watches.DropAll(); }
    }

    private void UpdateCounters()
    {
        Counters.IsLeader = IsLeader ? 1 : 0;
        Counters.Revision = (long)_store.Revision;
        Counters.Sessions = _sessions.Count;
        Counters.Queued = _queue.Count;
        (Counters.SnapshotsTaken, Counters.SnapshotRetries) = (_upkeep.Rounds.Taken, _upkeep.Rounds.Failed);
        TendCounts();
    }

    // ---- connections ----

    /// <summary>Protocol version of the newest peer so far, so that each version is logged once.</summary>
    private ushort _newestHeard = Hello.CurrentVersion;

    string? IHelloGate.Check(in Hello peer, out Hello own, out ITransport target)
    {
        target = _transport;
        own = new Hello
        {
            Role = PeerRole.Mon,
            NodeId = _identity.MonId,
            Shard = peer.Shard,
            Cluster = _cluster,
            Instance = _instance,
            Features = OwnFeatures,
        };
        if (peer.Version < Hello.CurrentVersion)
        {
            return $"this monitor speaks protocol {Hello.CurrentVersion}, not {peer.Version}: use the same version "
                + $"of fastblock";
        }
        // A newer peer reads our version in our hello. It decides whether it can speak that version, or waits until we
        // are upgraded.
        if (peer.Version > _newestHeard)
        {
            _newestHeard = peer.Version;
            _log.Warn(
                $"a {peer.Role} speaks protocol {peer.Version}, this monitor {Hello.CurrentVersion}: upgrade the "
                    + $"monitors");
        }
        if (Levels.WhyNot(in peer) is { } otherRelease) { return otherRelease; }
        if (peer.Cluster != Guid.Empty && peer.Cluster != _cluster)
        {
            return $"this is a monitor of cluster {_cluster}, not of {peer.Cluster}";
        }
        if (peer.Role is not (PeerRole.Client or PeerRole.Osd or PeerRole.Mon)) { return "unknown role"; }
        if (WhyNotByKey(in peer) is { } refusal) { return refusal; }
        if (peer.Role is PeerRole.Mon && peer.Shard != NodeDialer.MonShard && WhyMonitorTooOld(peer) is { } tooOld)
        {
            return tooOld;
        }
        // A monitor that is not a member, or no longer one, may ask for the list of members.
        return peer.Role is PeerRole.Mon && peer.Shard != NodeDialer.MonShard && _roster.Find(peer.NodeId) is null
            ? $"mon.{peer.NodeId} is not a member of this cluster" : null;
    }

    private string? WhyMonitorTooOld(Hello mon) =>
        _store.Map.Cluster?.WhyNotLevel(mon.Level, $"mon.{mon.NodeId}");

    IConnectionHandler? IConnectionAcceptor.OnAccepted(IConnection connection)
    {
        ref readonly Hello peer = ref connection.PeerHello;
        if (!_leadership.IsRunning) { return null; }
        if (peer.Role is PeerRole.Mon && peer.Shard != NodeDialer.MonShard)
        {
            return _host?.OnPeerConnection(connection);
        }
        ControlSession session = new(this, connection);
        // OSDs and monitors are few, and must not be kept out by clients.
        if (_sessions.Count >= 2 * MonLimits.Watchers
            || (peer.Role is PeerRole.Client && !_clients.TryTake(session, _facts.PartOf(peer.Identity?.Name ?? ""))))
        {
            _log.Warn($"a client was turned away: this monitor has {_sessions.Count} connections, and none left for "
                + (peer.Identity?.Name ?? "it"));
            return null;
        }
        _sessions.Add(session);
        return session;
    }

    void IControlService.OnSessionClosed(ControlSession session)
    {
        _facts.PeersSeen.Saw(in session.Connection.PeerHello, _reactor.NowNanos);
        ref readonly Hello peer = ref session.Connection.PeerHello;
        if (peer.Role is PeerRole.Osd && _facts.TryGetReport(new OsdId(peer.NodeId), out OsdReport? report))
        {
            report!.OnDisconnected();
            _facts.Servers.ForgetNode($"osd.{peer.NodeId}");
        }
        if (peer.Role is PeerRole.Client && _store.Map.Cluster is not null)
        {
            _facts.Servers.ForgetClient(peer.Instance, _commands.NameOf(Caller.Of(in peer, named: null)));
        }
        _ = _sessions.Remove(session);
        _clients.Free(session);
    }

    private NetAddress? AddressOf(NodeId mon) => _roster.Find(mon.Value)?.Address;
}
