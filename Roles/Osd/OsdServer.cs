using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd;

/// <summary>
/// One OSD: its shards, and what they share, such as the listeners, the connection to the monitors and the heartbeat.
/// The shared part runs on the first seat's reactor; shards on other reactors are reached by posting. The same class
/// runs in production and in the simulator: all access to the outside world comes through the seats.
/// </summary>
internal sealed class OsdServer : IHelloGate, IShardOwner, IMapListener, IDisposable
{
    private readonly OsdOptions _options;
    private readonly Func<int, IReadOnlyList<ShardContext>> _seatsFor;
    private readonly Log _log;
    private readonly List<OsdShard> _shards = [];
    private readonly List<SeatAcceptor> _acceptors = [];
    private readonly MonWitness _witness = new();
    private IReadOnlyList<ShardContext> _seats;
    private OsdShard? _opening;
    private OsdHeartbeat? _heartbeat;
    private DeviceLabel? _claimed;
    private MonClient? _mons;
    private GateReporter? _gates;
    private OwnKeyKeeper? _ownKey;

    /// <summary>The options with the settings that have changed since the start; null = none has.</summary>
    private OsdOptions? _tuned;

    /// <param name="seatsFor">Returns one seat for each of the given number of shards. Called with 1 first,
    /// to read the device's label.</param>
    public OsdServer(OsdOptions options, Log log, Func<int, IReadOnlyList<ShardContext>> seatsFor)
    {
        _options = options;
        _log = log;
        _seatsFor = seatsFor;
        (PlacesOut, PlacesIn) = (new TransferSlots(options.MaxRecoveries), new TransferSlots(options.MaxRecoveries));
        _seats = seatsFor(1);
    }

    private Reactor Reactor => _seats[0].Reactor;

    public OsdIdentity? Identity { get; private set; }

    public NodeKeys? Keys { get; private set; }

    public IReadOnlyList<OsdShard> Shards => _shards;

    public TransferSlots PlacesOut { get; }
    public TransferSlots PlacesIn { get; }
    public DeviceTrials Trials { get; } = new();

    /// <summary>Null until the shards are open.</summary>
    public SpareRoom? Spare { get; private set; }

    /// <summary>Address that the OSD listens at; null until started.</summary>
    public NetAddress? PublicAddress { get; private set; }
    public NetAddress? ClusterAddress { get; private set; }

    /// <inheritdoc cref="OsdHeartbeat.WaitsFor"/>
    public string WaitsFor => _heartbeat?.WaitsFor ?? "";

    /// <summary>Error of the first shard that failed. One failed shard fails the whole OSD,
    /// and the process has to end.</summary>
    public Errno Failure { get; private set; }

    /// <summary>Answers requests that concern the process (log level, waiting); set by
    /// the creator of this server.</summary>
    public Func<ControlRequest, ControlReply>? ProcessRequests { get; set; }

    /// <summary>Answers 'osd grow' on the given reactor; set by the creator of this server.</summary>
    public Func<Reactor, OsdGrowRequest, ReactorTask<ControlReply>>? GrowRequests { get; set; }

    /// <summary>Settings of the process; null = there is none, and this OSD reports none.</summary>
    public ConfigReload? Settings { get; init; }

    /// <summary>True if the reactors move to shared threads when their shards begin to serve.</summary>
    public bool SharesThreads { get; init; }

    /// <summary>Called once when all shards are open; set by the creator of this server.</summary>
    public Action? OnStarted { get; set; }

    /// <summary>Called once when the OSD fails; set by the creator of this server.</summary>
    public Action<string>? OnFailed { get; set; }

    /// <summary>Called once when the monitors will never let this OSD in; set by the creator of this server.</summary>
    public Action<string>? OnRefused { get; set; }

    /// <summary>Opens the device and all shards, starts listening, and begins to boot. The OSD is up when the monitors
    /// say so.</summary>
    /// <returns>Null, or the reason why the OSD cannot start, for the operator.</returns>
    public async ReactorTask<string?> StartAsync()
    {
        // A disk that another machine may use grows only after it is claimed.
        bool growsLater = _options is { Grows: true, Claim: not null };
        LabelResult layout = await DeviceGrowth.OpenAsync(Reactor, _seats[0].Device, _options.Grows && !growsLater);
        if (layout.Status is LabelStatus.NotFormatted)
        {
            return $"{layout.Text}: check its path, or prepare a new device with 'fastblock osd mkfs'";
        }
        if (layout.Status != LabelStatus.Ok) { return layout.Text; }
        DeviceLabel label = layout.Label!;
        _seats = _seatsFor(label.Shards);
        Invariant.Require(_seats.Count == label.Shards);
        Identity = new OsdIdentity(new OsdId(label.NodeId), label.Device, label.Cluster, label.Shards);
        _log.Name = $"osd.{Identity.Id.Value}";
        if (_options.Secrets is { } secrets) { await OpenKeysAsync(label, secrets); }
        if (_options.GreetFirstNanos > 0 && await RefusalAsync() is { } refusal)
        {
            OnRefused?.Invoke(refusal);
            return refusal;
        }
        if (_options.Claim is { } claim)
        {
            await claim.TakeAsync(Reactor, _seats[0].Device, label, AskForRecordAsync);
            _claimed = label;
            if (claim.IsForced) { return null; } // an override that ran the OSD could stay in its unit for good
            EndWhenOvertakenAsync(claim, label).Forget();
        }
        if (growsLater)
        {
            layout = await DeviceGrowth.OpenAsync(Reactor, _seats[0].Device, grows: true);
            if (layout.Status != LabelStatus.Ok) { return layout.Text; }
            label = layout.Label!;
            // A copy of the key has moved to the new end.
            if (_options.Secrets is not null) { await OpenKeysAsync(label, _options.Secrets); }
        }
        if (layout.Text.Length > 0) { _log.Warn($"this OSD keeps its size: {layout.Text}"); }
        for (int i = 0; i < _seats.Count; i++)
        {
            OsdShard shard = _opening = new(i, _seats[i], _options, Identity, this, _log);
            string? wrong = await ReactorCall.RunAsync(Reactor, shard.Reactor, () => shard.StartAsync(label));
            if (wrong is not null) { return wrong; }
            _opening = null;
            _shards.Add(shard);
            _witness.Add(shard, shard.Copies);
        }
        Spare = new SpareRoom(_seats[0].Device, label, _shards[0].Layout.LogBytes);
        uint line = _witness.HighestLine();
        if (_ownKey is not null) { await _ownKey.MakeAsync(); }
        _shards[0].RecallMap(); // with the keys, by which all shards judge their peers
        // Listening may block, so this reactor must get there in the iteration in which it leaves its own thread.
        foreach (OsdShard shard in _shards.OrderBy(shard => SharesThreads && shard.Reactor == Reactor))
        {
            _ = await ReactorCall.RunAsync(Reactor, shard.Reactor, () =>
            {
                if (SharesThreads) { shard.Reactor.LeaveThread(); }
                if (shard.Index > 0) { shard.RecallMap(); }
                shard.Copies.OnCopy(line);
                shard.Serve();
                return null;
            });
        }
        foreach (ShardContext seat in _seats) { AddAcceptor(seat.Transport); }
        string? busy = Listen();
        if (busy is not null) { return busy; }
        bool isTold = _options.TakesNewMonitorsOnce(Identity.Id.Value) || _options.TakesNewMonitors;
        if (isTold) { _shards[0].MapCopy?.AllowNewMonitors(); }
        if (isTold || _shards[0].MapCopy is { AwaitsNewMonitors: true })
        {
            _log.Warn("any monitor is believed until one has sent a new map, as --new-monitors says");
            Keys?.TakeNewMonitors();
        }
        StartControl();
        OnStarted?.Invoke();
        return null;
    }

    /// <summary>Ends the process at once: a clean shutdown would write, and a goodbye to the monitors takes time.
    /// </summary>
    private async ReactorTask EndWhenOvertakenAsync(DiskClaim claim, DeviceLabel label)
    {
        string why = await claim.WatchAsync(Reactor, _seats[0].Device, label);
        OnFailed?.Invoke(why);
    }

    /// <summary>Takes this OSD's key from the device, for all connections.</summary>
    private async ReactorTask OpenKeysAsync(DeviceLabel label, ISecretSource secrets)
    {
        Keys = new NodeKeys(PeerRole.Osd, label.NodeId);
        foreach (ShardContext seat in _seats) { seat.Transport.Keys = Keys; }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            _log.Warn($"this OSD cannot authenticate itself: {missing}");
            return;
        }
        NodeKeyStore store = new(_seats[0].Device, label, Keys, secrets);
        await store.LoadAsync();
        _ownKey = new OwnKeyKeeper(Keys, store, _log);
    }

    /// <summary>Shows the device's label to the monitors.</summary>
    /// <returns>Null unless they refuse it.</returns>
    private async ReactorTask<string?> RefusalAsync()
    {
        MonClient mons = new(Reactor, _seats[0].Transport, MonOptions() with { Watch = false }, Reactor.Prng.Fork());
        mons.Start();
        _ = await mons.WaitForGreetingAsync(_options.GreetFirstNanos);
        // One refusal is enough if no other monitor lets this OSD in.
        string? text = !mons.IsConnected && mons.Refusal.Length > 0 ? RefusalText(Identity!, mons.Refusal) : null;
        mons.Stop();
        return text;
    }

    /// <returns>This OSD's record; null if no monitor sends a map soon.</returns>
    private async ReactorTask<OsdInfo?> AskForRecordAsync()
    {
        const long PatienceNanos = 10 * Units.NanosPerSecond;
        MonClient mons = new(Reactor, _seats[0].Transport, MonOptions(), Reactor.Prng.Fork());
        mons.Start();
        _ = await mons.WaitForGreetingAsync(PatienceNanos);
        bool hasMap = mons.IsConnected && await mons.WaitForMapAsync(PatienceNanos);
        OsdInfo? record = hasMap ? mons.Map.Osds.Find(osd => osd.Device == Identity!.Device) : null;
        mons.Stop();
        return record;
    }

    internal static string RefusalText(OsdIdentity self, string why) =>
        $"the monitors do not let osd.{self.Id.Value} of cluster {self.Cluster} in: {why}";

    private MonClientOptions MonOptions() => new()
    {
        Mons = _options.Mons,
        Names = _options.MonNames,
        Remembered = _shards.Count > 0 ? _shards[0].LastMons : [],
        Role = PeerRole.Osd,
        NodeId = Identity!.Id.Value,
        Instance = Identity.Device,
        Cluster = Identity.Cluster,
        WaitsForOlderMons = true,
        // The wait for a monitor that vanished must not make this OSD look silent to the next one.
        AttemptNanos = Units.NanosPerSecond,
    };

    private void AddAcceptor(ITransport transport)
    {
        foreach (SeatAcceptor existing in _acceptors)
        {
            if (existing.Transport == transport) { return; }
        }
        SeatAcceptor acceptor = new(transport, _shards);
        transport.Acceptor = acceptor;
        _acceptors.Add(acceptor);
    }

    private string? Listen()
    {
        OsdInfo? last = _shards[0].LastSelf;
        Errno status = ListenAt(_options.PublicAddress, _options.PublicLastPort, last?.PublicAddress,
            out NetAddress bound);
        if (status != Errno.None) { return $"cannot listen on {_options.PublicAddress}: {ErrnoText.Of(status)}"; }
        (PublicAddress, ClusterAddress) = (bound, bound);
        if (_options.ClusterAddress == _options.PublicAddress) { return null; }
        status = ListenAt(_options.ClusterAddress, _options.ClusterLastPort, last?.ClusterAddress, out bound);
        if (status != Errno.None) { return $"cannot listen on {_options.ClusterAddress}: {ErrnoText.Of(status)}"; }
        ClusterAddress = bound;
        return null;
    }

    /// <summary>Reuses the last port if it is among those that will do. Clients and peers then find this OSD again even
    /// if no monitor can tell them a new address.</summary>
    private Errno ListenAt(NetAddress wanted, ushort highest, NetAddress? last, out NetAddress bound)
    {
        if (last is not null && (wanted.Port == 0 || (last.Port > wanted.Port && last.Port <= highest))
            && _seats[0].Transport.Listen(new NetAddress(wanted.Address, last.Port), this, out bound) == Errno.None)
        {
            return Errno.None;
        }
        Errno status = _seats[0].Transport.Listen(wanted, this, out bound);
        for (int port = wanted.Port + 1; status is Errno.AddressInUse && port <= highest; port++)
        {
            status = _seats[0].Transport.Listen(new NetAddress(wanted.Address, (ushort)port), this, out bound);
        }
        return status;
    }

    private void StartControl()
    {
        _mons = new MonClient(Reactor, _seats[0].Transport, MonOptions(), Reactor.Prng.Fork());
        foreach (OsdShard shard in _shards) { _mons.OnMapKnown(shard.EpochAtStart, shard.MapCopy?.Era ?? 0); }
        _gates = new GateReporter(Reactor, _mons, new GatesRequest { Osd = Identity!.Id.Value });
        _mons.AddListener(this);
        _mons.Start();
        _heartbeat = new OsdHeartbeat(Reactor, _mons, _options, Identity!, PublicAddress!, ClusterAddress!,
            _shards, _log)
        {
            OwnKey = _ownKey,
            Spare = Spare,
            Witness = _witness,
            OnRefused = text => OnRefused?.Invoke(text),
        };
        _heartbeat.RunAsync().Start();
        TuneShards(); // those that were opened since
        if (Settings is not null) { new ServerReporter(Reactor, _mons, Settings, _log.Name).Start(); }
    }

    /// <summary>Applies the settings that can change at run time; from any thread.</summary>
    public void Tune(OsdConfig config) => Reactor.Post(new Call(() =>
    {
        _tuned = _options.With(config);
        PlacesOut.Limit = PlacesIn.Limit = _tuned.MaxRecoveries;
        TuneShards();
    }));

    private void TuneShards()
    {
        if (_tuned is not { } options) { return; }
        foreach (OsdShard shard in _shards) { shard.Reactor.Post(new Call(() => shard.Tune(options))); }
    }

    /// <summary>Time that a clean stop may spend on handing the leadership of this OSD's PGs to others.</summary>
    private const long RetireNanos = Units.NanosPerSecond;

    /// <summary>Stops cleanly: lets other OSDs lead its PGs, informs the monitors, then closes the shards.</summary>
    public async ReactorTask StopAsync()
    {
        long deadline = Reactor.NowNanos + RetireNanos;
        foreach (OsdShard shard in _shards)
        {
            long left = Math.Max(0, deadline - Reactor.NowNanos);
            _ = await ReactorCall.RunAsync(Reactor, shard.Reactor, () => RetireShardAsync(shard, left));
        }
        foreach (OsdShard shard in _shards)
        {
            long left = deadline - Reactor.NowNanos;
            _ = await ReactorCall.RunAsync(Reactor, shard.Reactor, () => RelieveShardAsync(shard, left));
        }
        if (_heartbeat is not null) { await _heartbeat.StopAsync(); }
        _mons?.Stop();
        foreach (OsdShard shard in _shards)
        {
            _ = await ReactorCall.RunAsync(Reactor, shard.Reactor, () => StopShardAsync(shard));
        }
        if (_claimed is not null) { await _options.Claim!.ReleaseAsync(_seats[0].Device, _claimed); }
    }

    /// <summary>Frees the shards' memory; after the reactors have ended.</summary>
    public void Dispose()
    {
        foreach (OsdShard shard in _shards) { shard.Dispose(); }
        if (SharesThreads) { _opening?.Dispose(); } // the process outlives a failed start
    }

    private static async ReactorTask<string?> RetireShardAsync(OsdShard shard, long timeoutNanos)
    {
        shard.Outliers.AnnounceEnd();
        await shard.Host.RetireAsync(timeoutNanos);
        return null;
    }

    private static async ReactorTask<string?> RelieveShardAsync(OsdShard shard, long timeoutNanos)
    {
        await shard.Pairs.AwaitReliefAsync(timeoutNanos);
        return null;
    }

    private static async ReactorTask<string?> StopShardAsync(OsdShard shard)
    {
        await shard.StopAsync();
        return null;
    }

    public string? Check(in Hello peer, out Hello own, out ITransport target)
    {
        own = new Hello
        {
            Role = PeerRole.Osd,
            NodeId = Identity!.Id.Value,
            Cluster = Identity.Cluster,
            Instance = Identity.Device,
            Shard = peer.Shard,
        };
        target = _seats[0].Transport;
        if (peer.Version != Hello.CurrentVersion)
        {
            return $"this OSD speaks protocol {Hello.CurrentVersion}, not {peer.Version}: use the same version of "
                + $"fastblock";
        }
        if (Levels.WhyNot(in peer) is { } otherRelease) { return otherRelease; }
        if (peer.Cluster != Identity.Cluster && peer.Cluster != Guid.Empty)
        {
            return $"osd.{Identity.Id.Value} belongs to cluster {Identity.Cluster}, not to {peer.Cluster}";
        }
        if (Keys?.Judge(in peer) is { } refusal) { return refusal; }
        if (peer.Shard >= _seats.Count)
        {
            return $"osd.{Identity.Id.Value} has {_seats.Count} shards, there is no shard {peer.Shard}";
        }
        target = _seats[peer.Shard].Transport;
        return null;
    }

    public void OnMapChanged(ClusterMap map, MapDelta delta)
    {
        Keys?.Follow(map, delta); // first: a shard that has the map goes by its rights
        MapUpdate update = new(map, delta);
        foreach (OsdShard shard in _shards) { shard.Reactor.Post(update.For(shard)); }
    }

    public void OnShardReport(ShardReport report) => Reactor.Post(new ReportDelivery(this, report));

    public void OnGateReports(List<GateReport> reports) =>
        Reactor.Post(new Call(() => reports.ForEach(report => _gates?.Add(report))));

    public void AskForPermits(PairPermitRequest request, Action<ControlReply> onAnswer)
    {
        Reactor.Post(new Call(() => AskAsync().Start()));

        async ReactorTask AskAsync()
        {
            ControlReply reply = _mons is null ? new()
                : await _mons.RequestAsync(new ControlRequest { PairPermit = request }, 2 * Units.NanosPerSecond);
            _seats[(int)request.Shard].Reactor.Post(new Call(() => onAnswer(reply)));
        }
    }

    public void OnShardFailed(int shard, Errno status) =>
        Fail(status, $"shard {shard}: the device failed a write ({ErrnoText.Of(status)})");

    /// <summary>Ends the OSD because its device is gone, even if nothing is being written; from any thread.</summary>
    public void OnDeviceLost(string why) => Fail(Errno.NoDevice, why);

    private void Fail(Errno status, string text)
    {
        if (Failure != Errno.None) { return; }
        Failure = status;
        _log.Error($"{text}; this OSD ends so that others take over");
        Reactor.Post(new FailureDelivery(this, text));
    }

    /// <summary>Ends the OSD after a device failure: nothing on a device that fails writes can be relied on. The
    /// monitors learn the reason if they can be reached.</summary>
    private async ReactorTask EndAsync(string text)
    {
        foreach (OsdShard shard in _shards) { shard.Reactor.Post(new QuietCall(shard)); }
        if (_heartbeat is not null) { await _heartbeat.StopAsync(text); }
        OnFailed?.Invoke(text);
    }

    public ControlReply OnProcessRequest(ControlRequest request) =>
        request.CommandCase is ControlRequest.CommandOneofCase.AuthRotate ? RenewKey()
        : ProcessRequests?.Invoke(request) ?? new ControlReply
        {
            Status = ControlStatus.StatusInvalid,
            Text = "this OSD does not answer that request",
        };

    /// <summary>Begins to replace this OSD's key. It is done when the map has another one.</summary>
    private ControlReply RenewKey()
    {
        ControlReply reply = new();
        if (_ownKey is not null && Keys is { IsCertified: true }) { Reactor.Post(new RenewalCall(_ownKey)); }
        else { (reply.Status, reply.Text) = (ControlStatus.StatusWrongState, "this OSD has no certificate yet"); }
        return reply;
    }

    private sealed class Call(Action action) : IRunnable
    {
        public void Run() => action();
    }

    private sealed class RenewalCall(OwnKeyKeeper key) : IRunnable
    {
        public void Run() => key.AskForRenewal();
    }

    private sealed class FailureDelivery(OsdServer server, string text) : IRunnable
    {
        public void Run() => server.EndAsync(text).Start();
    }

    private sealed class QuietCall(OsdShard shard) : IRunnable
    {
        public void Run() => shard.GoQuiet();
    }

    /// <summary>A shard's report on its way to the heartbeat.</summary>
    private sealed class ReportDelivery(OsdServer server, ShardReport report) : IRunnable
    {
        public void Run() => server._heartbeat?.OnReport(report);
    }

    /// <summary>Hands accepted connections to the shard that they name; several shards may share a transport.</summary>
    private sealed class SeatAcceptor(ITransport transport, List<OsdShard> shards) : IConnectionAcceptor
    {
        public ITransport Transport { get; } = transport;

        public IConnectionHandler? OnAccepted(IConnection connection)
        {
            int shard = connection.PeerHello.Shard;
            return shard < shards.Count ? shards[shard].OnAccepted(connection) : null;
        }
    }
}
