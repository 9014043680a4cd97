using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Restores;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Osd;

/// <summary>Announces the OSD to the monitors, then keeps reporting that it is alive and the state of its PGs. The loss
/// of all monitors changes nothing for clients: the heartbeat keeps trying.</summary>
internal sealed class OsdHeartbeat
{
    /// <summary>Interval of checks whether all shards have reported. Short, because
    /// clients wait for the boot.</summary>
    private const long FirstReportNanos = 5 * Units.NanosPerMilli;

    /// <summary>Delay of news that the monitors need to continue a PG's move. Further news of that
    /// kind waits at least as long.</summary>
    private const long HastyNanos = 20 * Units.NanosPerMilli;

    /// <summary>Time over which the rates of I/O are taken.</summary>
    private const long LoadNanos = 2 * Units.NanosPerSecond;

    /// <summary>Time for which health tells of a refusal for lack of space.</summary>
    public const long RefusalToldNanos = 3600 * Units.NanosPerSecond;

    private readonly Reactor _reactor;
    private readonly MonClient _mons;
    private readonly OsdOptions _options;
    private readonly OsdIdentity _identity;
    private readonly NetAddress _public;
    private readonly NetAddress _cluster;
    private readonly IReadOnlyList<OsdShard> _shards;
    private readonly ShardReport?[] _latest;

    /// <summary>True for each shard whose complete list of PGs is pending.</summary>
    private readonly bool[] _isComplete;

    private readonly SortedDictionary<ulong, PgStat> _pending = [];
    private readonly List<OwnerSign> _ownerSigns = [];
    private readonly Log _log;
    private ulong _boots;
    private bool _isBooted;
    private bool _stopping;
    private bool _isHung;
    private bool _hasToldHung;
    private readonly ReactorSignal<bool> _due = new();
    private readonly BeatTimer _timer;
    private bool _isWaiting;
    private bool _isHasty;
    private IoCounts _counted = new();
    private long _countedNanos;
    private IoLoad _load = new();

    /// <summary>Reason why the monitors have not let this OSD in yet. Empty if they have, or if no reason is
    /// known. Any thread may read it.</summary>
    public string WaitsFor { get; private set; } = "";

    private string _lastWhy = "";

    /// <summary>Called once when the monitors will never let this OSD in: they belong to another cluster.</summary>
    public Action<string>? OnRefused { get; init; }

    /// <summary>The OSD's key; null = it has none.</summary>
    public OwnKeyKeeper? OwnKey { get; init; }

    /// <summary>Measures the device; null = its growth is not reported.</summary>
    public SpareRoom? Spare { get; init; }

    /// <summary>Exchanges positions with the monitors; null = none are exchanged.</summary>
    public MonWitness? Witness { get; init; }

    public OsdHeartbeat(Reactor reactor, MonClient mons, OsdOptions options, OsdIdentity identity,
        NetAddress publicAddress, NetAddress clusterAddress, IReadOnlyList<OsdShard> shards, Log log)
    {
        (_reactor, _mons, _options, _identity) = (reactor, mons, options, identity);
        (_public, _cluster, _shards, _log) = (publicAddress, clusterAddress, shards, log);
        _timer = new BeatTimer(this);
        _countedNanos = reactor.NowNanos;
        _latest = new ShardReport?[shards.Count];
        _isComplete = new bool[shards.Count];
    }

    /// <summary>Takes a shard's news. Later news of a PG replaces earlier news.</summary>
    public void OnReport(ShardReport report)
    {
        _latest[report.Shard] = report;
        _isComplete[report.Shard] |= report.IsFull;
        if (_ownerSigns.Count < ClusterLimits.MaxOwnerSigns) { _ownerSigns.AddRange(report.Condition.Owners); }
        foreach (PgStat stat in report.Pgs)
        {
            _pending[stat.Pg] = stat;
            _isHasty |= stat.Membership is not null;
        }
        if (_isHasty && _isWaiting && _timer.DueNanos > _reactor.NowNanos + HastyNanos)
        {
            _reactor.Arm(_timer, _reactor.NowNanos + HastyNanos);
        }
    }

    public async ReactorTask RunAsync()
    {
        while (!_stopping)
        {
            // The size is unknown until every shard has reported once.
            if (Array.IndexOf(_latest, null) >= 0)
            {
                await _reactor.Delay(FirstReportNanos);
                continue;
            }
            if (NoteHung()) { await TellHungAsync(); }
            else if (!_isBooted) { await BootAsync(); }
            else { await BeatAsync(); }
            if (OwnKey is not null) { await OwnKey.TendAsync(_mons, _isBooted); }
            await WaitAsync();
        }
    }

    private async ReactorTask WaitAsync()
    {
        _reactor.Arm(_timer, _reactor.NowNanos + (_isHasty ? HastyNanos : _options.HeartbeatNanos));
        (_isWaiting, _isHasty) = (true, false);
        _ = await _due;
        _due.Reset();
        _isWaiting = false;
    }

    /// <summary>Reports a clean stop, so that the monitors need not wait for a timeout.</summary>
    /// <param name="reason">Reason why this OSD cannot continue; empty if it was told to stop.</param>
    public async ReactorTask StopAsync(string reason = "")
    {
        _stopping = true;
        if (_isBooted && _mons.IsConnected) { _ = await TellStopAsync(reason); }
    }

    /// <summary>Returns true while the device hangs, and logs each change.</summary>
    private bool NoteHung()
    {
        bool isHung = Array.Exists(_latest, static report => report!.IsHung);
        if (isHung == _isHung) { return isHung; }
        (_isHung, _hasToldHung) = (isHung, false);
        if (isHung) { _log.Error("the device has not answered a request for 20 s: this OSD is down until it does"); }
        else { _log.Info("the device answers again"); }
        return isHung;
    }

    /// <summary>Takes this OSD down while its device hangs. Its silence then gets it put out, like a dead
    /// one.</summary>
    private async ReactorTask TellHungAsync()
    {
        _isBooted = false;
        if (!_hasToldHung) { _hasToldHung = await TellStopAsync(OsdInfo.HungReason); }
    }

    private async ReactorTask<bool> TellStopAsync(string reason)
    {
        ControlRequest request = new()
        {
            OsdStop = new OsdStopRequest
            {
                Id = _identity.Id.Value,
                DeviceUuid = UuidBytes.ToBytes(_identity.Device),
                Boots = _boots,
                Reason = reason,
            },
        };
        return (await _mons.RequestAsync(request, Units.NanosPerSecond)).Status is ControlStatus.StatusOk;
    }

    private async ReactorTask BootAsync()
    {
        ControlRequest request = new()
        {
            OsdBoot = new OsdBootRequest
            {
                Id = _identity.Id.Value,
                DeviceUuid = UuidBytes.ToBytes(_identity.Device),
                ClusterUuid = UuidBytes.ToBytes(_identity.Cluster),
                PublicAddress = _public.ToString(),
                ClusterAddress = _cluster.ToString(),
                Shards = (uint)_identity.Shards,
                SizeBytes = TotalSize(),
                Host = _options.Host,
                Rack = _options.Rack,
                Machine = _options.Machine,
                Disk = _options.Disk,
                DeviceClass = _options.DeviceClass,
                Features = Previous.OsdFeatures,
                Level = Levels.Own,
            },
        };
        Spare?.AddTo(request.OsdBoot);
        ControlReply reply = await _mons.RequestAsync(request, 5 * Units.NanosPerSecond);
        if (reply.Status == ControlStatus.StatusOk && reply.OsdBootResult is not null)
        {
            _boots = reply.OsdBootResult.Boots;
            _isBooted = true;
            WaitsFor = "";
            _lastWhy = "";
            Witness?.OnAnswer(reply.OsdBootResult.Positions, _latest); // first: the boot lets replicas take part
            foreach (OsdShard shard in _shards) { shard.Reactor.Post(new BootDelivery(shard, _boots)); }
            AskForAll();
            _log.Info($"osd.{_identity.Id.Value} is up at {_public}");
        }
        else if (reply.Status == ControlStatus.StatusPermission && _boots == 0)
        {
            // Only before the first boot: an OSD that serves clients continues, whatever happens to the monitors.
            _stopping = true;
            OnRefused?.Invoke(OsdServer.RefusalText(_identity, reply.Text));
        }
        else
        {
            // In a rolling upgrade OSDs may come first. Monitors that merely cannot be reached are no reason to
            // report this OSD as unhealthy.
            WaitsFor = _mons.OlderVersion is { } older
                ? $"they speak protocol {older}, this OSD {Hello.CurrentVersion}: waiting until they have been upgraded"
                : reply.Status is ControlStatus.StatusNotFound or ControlStatus.StatusWrongState ? reply.Text : "";
            // the addresses in the text alternate
            string kind = WaitsFor.Length > 0 ? WaitsFor : reply.Status.ToString();
            if (kind == _lastWhy) { return; }
            _lastWhy = kind;
            _log.Warn(
                $"the monitors do not let osd.{_identity.Id.Value} in yet: "
                    + $"{(WaitsFor.Length > 0 ? WaitsFor : reply.Text)}");
        }
    }

    private async ReactorTask BeatAsync()
    {
        OsdHeartbeatRequest beat = new()
        {
            Id = _identity.Id.Value,
            DeviceUuid = UuidBytes.ToBytes(_identity.Device),
            Boots = _boots,
            Epoch = KnownEpoch().Value,
            Version = ThisAssembly.Version,
            Level = Levels.Own,
            SizeBytes = TotalSize(),
            SpareBytes = Spare?.Measure() ?? 0,
            Full = !_isComplete.AsSpan().Contains(false),
            LacksMargins = _options.IsOnBlockDevice && Spare is { LacksMargins: true },
            OpenMetrics = _options.HasOpenMetrics,
            Features = Previous.OsdFeatures,
            Metrics = _options.Metrics?.Invoke(),
            MemoryLimitBytes = _options.Memory.Bytes,
            MemoryOfMachine = _options.Memory.IsOfMachine,
            Load = RecentLoad(),
            Condition = TakeCondition(),
            WritesOnce = Previous.Knows,
            KeepsSums = Previous.Knows,
        };
        ImageSums images = new();
        foreach (ShardReport? report in _latest)
        {
            images.Add(report?.LargestImages ?? []);
            beat.UsedBytes += report?.UsedBytes ?? 0;
            beat.StoreFull |= report is { HasNoRoom: true };
            beat.Corruptions += (uint)(report?.Corruptions ?? 0);
            if (report?.Records is { } records) { beat.ShardRecords.Add(records); }
        }
        beat.LargestImages.AddRange(images.Largest.Take(ClusterLimits.MaxLargestImages));
        if (beat.ShardRecords.Count < _latest.Length) { beat.ShardRecords.Clear(); }
        DeviceRoom room = _latest[0]?.Room ?? default;
        (beat.RoomSource, beat.RoomWantedBytes, beat.RoomFreeBytes) = (room.Source, room.WantedBytes, room.FreeBytes);
        AddRefusal(beat);
        AddPeers(beat);
        Witness?.AddTo(beat, _latest);
        _options.ListWithoutRdma?.Invoke(beat.WithoutRdma);
        _isHasty = false; // this beat sends everything
        beat.Pgs.AddRange(_pending.Values);
        List<PgStat> sent = [.. _pending.Values];
        bool[] complete = [.. _isComplete];
        _pending.Clear();
        Array.Clear(_isComplete);
        ControlReply reply = await _mons.RequestAsync(new ControlRequest { OsdHeartbeat = beat },
            2 * Units.NanosPerSecond);
        OsdHeartbeatResult? result = reply.Status is ControlStatus.StatusOk ? reply.OsdHeartbeatResult : null;
        if (result is { WantBoot: false })
        {
            Witness?.OnAnswer(result.Positions, _latest);
            long due = _reactor.NowNanos + (3 * _options.HeartbeatNanos);
            foreach (OsdShard shard in _shards) { shard.OnHeartbeat(due); }
        }
        if (result is { WantFull: false })
        {
            _isBooted &= !result.WantBoot;
            return;
        }
        // The beat was lost, or it reached a new leading monitor, which accepts nothing before it has complete lists.
        // Its contents must be sent again, unless newer ones exist. Complete lists stay marked: shards report at
        // different times, and urgent beats must not keep separating their lists.
        foreach (PgStat stat in sent) { _ = _pending.TryAdd(stat.Pg, stat); }
        for (int shard = 0; shard < complete.Length; shard++) { _isComplete[shard] |= complete[shard]; }
        AskForAll();
        if (result is { WantBoot: true }
            || reply.Status is ControlStatus.StatusWrongState or ControlStatus.StatusNotFound)
        {
            _isBooted = false;
        }
    }

    /// <summary>Returns the recent I/O of all shards, from the counters that the metrics read, too.</summary>
    private IoLoad RecentLoad()
    {
        long span = _reactor.NowNanos - _countedNanos;
        if (span < LoadNanos) { return _load; }
        IoCounts sum = new();
        foreach (OsdShard shard in _shards)
        {
            OsdCounters counters = shard.Counters;
            sum.Add(new IoCounts
            {
                Reads = counters.Reads,
                ReadBytes = counters.ReadBytes,
                ReadNanos = counters.ReadLatency.SumNanos,
                Writes = counters.Writes,
                WriteBytes = counters.WriteBytes - counters.ZeroedBytes,
                WriteNanos = counters.WriteLatency.SumNanos,
            });
        }
        (_load, _counted, _countedNanos) = (sum.Since(_counted, span), sum, _reactor.NowNanos);
        return _load;
    }

    /// <summary>Joins the conditions of the shards; null if there is nothing to tell.</summary>
    private OsdCondition? TakeCondition()
    {
        OsdCondition all = new() { Owners = { _ownerSigns } };
        _ownerSigns.Clear(); // owners repeat them
        SortedSet<uint> losing = [];
        foreach (ShardReport? report in _latest)
        {
            OsdCondition one = report!.Condition;
            if (one.Trouble > all.Trouble) { (all.Trouble, all.Finding) = (one.Trouble, one.Finding); }
            losing.UnionWith(one.LargePacketsLost);
        }
        all.LargePacketsLost.AddRange(losing);
        return all.CalculateSize() == 0 ? null : all;
    }

    /// <summary>Adds the age of the last refusal for lack of space. Every beat repeats it, so it outlasts a lost beat,
    /// an election, and a time without monitors.</summary>
    private void AddRefusal(OsdHeartbeatRequest beat)
    {
        if (_latest.Max(static report => report?.RefusedForRoomAtNanos) is not { } refusedAt) { return; }
        long age = Math.Max(0, _reactor.NowNanos - refusedAt); // another core may have read the clock later
        if (age < RefusalToldNanos) { beat.RefusedSecondsAgo = (uint)(age / Units.NanosPerSecond); }
    }

    /// <summary>Adds the state of peers. A peer counts as reached if it answers any of the shards.</summary>
    private void AddPeers(OsdHeartbeatRequest beat)
    {
        SortedSet<uint> heard = [], silent = [], full = [];
        foreach (ShardReport? report in _latest)
        {
            heard.UnionWith(report?.Peers.Heard ?? []);
            silent.UnionWith(report?.Peers.Silent ?? []);
            full.UnionWith(report?.Peers.Full ?? []);
        }
        silent.ExceptWith(heard);
        // Health names a peer that is in both lists, but the monitors leave it up.
        foreach (ShardReport? report in _latest) { silent.UnionWith(report?.Peers.Blocked ?? []); }
        beat.HeardPeers.AddRange(heard);
        beat.SilentPeers.AddRange(silent);
        beat.FullPeers.AddRange(full);
    }

    /// <summary>Returns the epoch of the map. Keys and rights of that epoch hold even if this OSD starts again without
    /// monitors.</summary>
    private Epoch KnownEpoch()
    {
        Epoch stored = _shards is [{ Keys: not null, MapCopy: { } copy }, ..] ? copy.RightsEpoch : _mons.Map.Epoch;
        return stored < _mons.Map.Epoch ? stored : _mons.Map.Epoch;
    }

    private long TotalSize()
    {
        long sum = 0;
        foreach (ShardReport? report in _latest) { sum += report?.SizeBytes ?? 0; }
        return sum;
    }

    private void AskForAll()
    {
        foreach (OsdShard shard in _shards) { shard.Reactor.Post(new ReportAllCall(shard)); }
    }

    private sealed class BeatTimer(OsdHeartbeat heartbeat) : TimerEntry
    {
        public override void OnTimer(long nowNanos) => heartbeat._due.Set(true);
    }

    private sealed class ReportAllCall(OsdShard shard) : IRunnable
    {
        public void Run() => shard.ReportAll();
    }

    private sealed class BootDelivery(OsdShard shard, ulong boots) : IRunnable
    {
        public void Run() => shard.OnBooted(boots);
    }
}
