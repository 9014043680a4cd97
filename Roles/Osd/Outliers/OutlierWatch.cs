using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Peers;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Device;
using Fastblock.Storage.Kv;

namespace Fastblock.Roles.Osd.Outliers;

/// <summary>Finds out whether this shard is much worse than its peers, and then keeps leaderships away from it: the
/// shard is <em>shunned</em>. It judges its device itself. Its peers judge how promptly and how steadily it answers.
/// All exchange <see cref="Vitals"/>, so no monitor is needed. docs/design/failures.md, "Slow OSDs".</summary>
internal sealed class OutlierWatch
{
    /// <summary>Interval of looks and questions. A multiple of the Raft heartbeat's, to share its wake-ups.</summary>
    public const long LookNanos = 200 * Units.NanosPerMilli;

    /// <summary>Looks in a row at which a shard must be overbooked before it hands its leaderships over.</summary>
    private const int OverbookedLooks = 2;

    /// <summary>Bytes per second from which a shard that has twice its peers' load may answer late.</summary>
    private const long BusyLoad = 32 * Units.MiB;

    private readonly PgShard _shard;
    private readonly Log _log;
    private readonly DeviceWatch _device;
    private readonly CallbackTimer _timer;
    private readonly OrderedTable<PeerShard, PeerVitals> _peers = new();
    private readonly HostFigures _figures = new();
    private readonly Probation _probation = new();
    private readonly byte[] _padded = new byte[Vitals.PaddedBytes];
    private readonly ulong _run;
    private long _lookedAt;
    private long _lateNanos; // mean delay of the looks
    private long _stoodAt = long.MinValue / 2; // end of the last pause that peers may take for an outage
    private long _countedBytes;
    private long _load;
    private OsdTrouble _cause;
    private string _finding = "";
    private bool _isEnding;
    private bool _isMissed;
    private bool _isMapOld;
    private bool _isRebuilding;
    private bool _isOverbooked;
    private int _overbookedLooks;
    private long _startedAt;

    public OutlierWatch(PgShard shard, DeviceMeter meter, Log log)
    {
        (_shard, _log) = (shard, log);
        _device = new DeviceWatch(meter, shard.Layout.Part) { OnUnreadable = OnUnreadable };
        _timer = new CallbackTimer(Look);
        _run = shard.Reactor.Prng.Next() | 1;
    }

    /// <inheritdoc cref="OsdOptions.OutlierNanos"/>
    public long FloorNanos { get; set; }

    /// <summary>Called after each look.</summary>
    public Action<long>? OnLooked { get; init; }

    /// <summary>The shard's condition, for the monitors.</summary>
    public OsdTrouble Trouble { get; private set; }

    /// <summary>Figures of <see cref="Trouble"/> in words.</summary>
    public string Finding => Trouble is OsdTrouble.None ? "" : _finding;

    /// <inheritdoc cref="DeviceWatch.IsHung"/>
    public bool IsHung => _device.IsHung;

    /// <inheritdoc cref="DeviceWatch.ReadNanos"/>
    public long ReadNanos => _device.ReadNanos;

    /// <inheritdoc cref="DeviceWatch.ReadNanos"/>
    public long WriteNanos => _device.WriteNanos;

    private RaftHost Host => _shard.Host;

    /// <summary>Looks in an election time.</summary>
    private int OutageLooks => (int)((Host.ElectionTimeoutNanos + LookNanos - 1) / LookNanos);

    public void Start()
    {
        _lookedAt = _startedAt = _shard.Reactor.NowNanos;
        Arm(_lookedAt);
    }

    public void Stop()
    {
        _shard.Reactor.Disarm(_timer);
        _device.EndTrial();
    }

    /// <summary>Tells the peers that this OSD was asked to stop.</summary>
    public void AnnounceEnd()
    {
        _isEnding = true;
        foreach (PeerVitals peer in _peers.Values) { Ask(peer, _shard.Reactor.NowNanos); }
    }

    /// <summary>Returns the peers whose connections come up, and then do not carry a large frame.</summary>
    public List<uint> PeersLosingLargePackets()
    {
        List<uint> ids = [];
        foreach (PeerVitals peer in _peers.Values)
        {
            if (peer.LosesLargePackets && !ids.Contains(peer.Link.Id.Value)) { ids.Add(peer.Link.Id.Value); }
        }
        return ids;
    }

    /// <summary>Sends the padded question first. If that is lost, no entries follow: they would hold buffers until the
    /// connection is given up.</summary>
    public void OnLinkUp(PeerLink link)
    {
        Ask(PeerOf(link), _shard.Reactor.NowNanos);
    }

    /// <returns>False if the frame is malformed.</returns>
    public bool OnVitals(PeerLink link, in Frame frame)
    {
        if (frame.PayloadBytes > 0 || !Vitals.TryRead(frame.Body, out Vitals vitals)) { return false; }
        long now = _shard.Reactor.NowNanos;
        PeerVitals peer = PeerOf(link);
        peer.OnVitals(in vitals, now, isTimed: now - _lookedAt < 2 * LookNanos);
        Follow(peer, now);
        link.TakesOverwrites = vitals.Has(VitalFlags.SenderTakesOverwrites);
        link.GrantBlocks = vitals.GrantBlocks;
        if (vitals.Has(VitalFlags.IsAnswer)) { return true; }
        Span<byte> body = stackalloc byte[Vitals.SizeBytes];
        Own(peer, vitals.Stamp, VitalFlags.IsAnswer).Write(body);
        _ = link.TrySend(FrameType.Vitals, body); // a full queue is a reason to count as silent
        return true;
    }

    /// <summary>Reports the device, and logs a record as it is. If that write fails, too, the OSD ends.</summary>
    private void OnUnreadable(Errno status)
    {
        _shard.Counters.ReadErrors++;
        _log.Error($"shard {Host.Options.Shard}: test reads of its device keep failing ({ErrnoText.Of(status)})");
        KvBatch batch = new();
        _ = _shard.Kv.TryGet(OsdKeys.Cluster, out ReadOnlySpan<byte> stored) ? batch.TryPut(OsdKeys.Cluster, stored)
            : batch.TryDelete(OsdKeys.Cluster);
        _ = _shard.Kv.Commit(batch, null, out _);
    }

    private void Arm(long now) => _shard.Reactor.Arm(_timer, now - (now % LookNanos) + LookNanos);

    private void Look(long now)
    {
        long late = now - (_lookedAt - (_lookedAt % LookNanos) + LookNanos);
        _lateNanos += (Math.Min(late, LookNanos) - _lateNanos) / 8;
        if (late >= Math.Max(1, OutageLooks - 1) * LookNanos) { _stoodAt = now; }
        long bytes = _shard.Counters.ReadBytes + _shard.Counters.WriteBytes - _shard.Counters.ZeroedBytes;
        _load += (((bytes - _countedBytes) * (Units.NanosPerSecond / LookNanos)) - _load) / 8;
        (_countedBytes, _lookedAt) = (bytes, now);
        _device.Measure(isTimed: late < LookNanos, _shard.Space.IsHostFull);
        LookAtPeers(now);
        Decide(now);
        foreach (PeerVitals peer in _peers.Values) { Ask(peer, now); }
        Host.IsStuck = _device.IsStuck;
        long peersWrite = FiguresOf(static told => told.WriteNanos).TakeMajority() ?? 0;
        Host.SlowPeersWriteNanos = peersWrite > FloorNanos ? peersWrite : 0;
        if (Host.IsShunned)
        {
            Host.LetOthersLead();
            _shard.GiveUpStuckReads();
        }
        OnLooked?.Invoke(now);
        Arm(now);
    }

    private void LookAtPeers(long now)
    {
        foreach (PeerLink link in Host.Links)
        {
            if (link.IsUp) { _ = PeerOf(link); }
        }
        string own = _shard.Map.TryGetOsd(_shard.Identity.Id, out OsdInfo? self) ? self.Host : "";
        foreach (PeerVitals peer in _peers.Values)
        {
            bool isKnown = _shard.Map.TryGetOsd(new OsdId(peer.Link.Id.Value), out OsdInfo? osd);
            peer.Host = isKnown && osd!.Host != own ? osd.Host : "";
            peer.OnMap(isDown: isKnown && !osd!.Up, _shard.Map.Epoch.Value);
            if (peer.IsFresh) { _figures.Add(peer.Link.Id.Value, peer.Host, peer.TripNanos); }
        }
        long lagNanos = _figures.TakeMajority() is { } usual && FloorNanos > 0
            ? Math.Max(FloorNanos, usual * HostFigures.OutlierFactor) : long.MaxValue;
        for (int i = _peers.Count - 1; i >= 0; i--)
        {
            PeerVitals peer = _peers.Values[i];
            peer.Look(now, OutageLooks, lagNanos);
            Follow(peer, now);
        }
    }

    /// <summary>Tells the groups how to treat a peer.</summary>
    private void Follow(PeerVitals peer, long now) => Host.SetCondition(peer.Link, new PeerCondition(
        IsShunned: peer.Told.Has(VitalFlags.SenderIsShunned),
        IsSlow: peer.Told.Has(VitalFlags.SenderIsSlow),
        IsOnProbation: FloorNanos > 0 && peer.IsOnProbation(now) && !Sabotage.Is(SabotageKind.LostPeerPreferred),
        IsAway: peer.IsAway,
        IsSilent: peer.IsSilent));

    private void Decide(long now)
    {
        OsdTrouble trouble = FindTrouble(now);
        // Such a shard gets no maps. As a leader it would serve no new image or snapshot, and report no PG.
        // While the monitors take this OSD's heartbeats, it is the peers whose maps are old.
        bool isDown = MostSay(VitalFlags.ReceiverIsDown);
        bool hasMonitors = _shard.HasMonitors(now);
        // The verdict outlasts the peers that gave it, while one is left. Others may have no map at all.
        _isMapOld = !hasMonitors && (MostHaveNewerMaps() || (_isMapOld && AnyHasNewerMap()));
        bool isMissed = _isMapOld || (!hasMonitors && isDown);
        // Such a shard cannot clean its log, so its writes would soon wait. A short rebuild is not worth a hand-over.
        bool isRebuilding = _shard.Objects.Blobs.IsIncomplete && now - _startedAt >= LookNanos;
        // Such a shard takes no overwrites. As a follower it is spare, and they go on without it.
        _overbookedLooks = _shard.Space.IsOverbooked ? Math.Min(OverbookedLooks, _overbookedLooks + 1) : 0;
        bool isOverbooked = _overbookedLooks == OverbookedLooks;
        if (trouble == Trouble && (isMissed, isRebuilding, isOverbooked) == (_isMissed, _isRebuilding, _isOverbooked))
        {
            return;
        }
        SabotageKind defect = _probation.IsRecent(now) ? SabotageKind.OutlierLeads : SabotageKind.FlappingOsdLeads;
        Host.SetShunned(isMissed || isRebuilding || isOverbooked
            || (trouble is not OsdTrouble.None && !Sabotage.Is(defect)));
        int shard = Host.Options.Shard;
        if (isMissed && !_isMissed && isDown)
        {
            _log.Warn($"shard {shard} leads only where no other OSD can: the monitors count this OSD as down");
        }
        else if (isMissed && !_isMissed)
        {
            _log.Warn($"shard {shard} leads only where no other OSD can: its map is old, and no monitor answers");
        }
        if (isRebuilding && !_isRebuilding)
        {
            _log.Info($"shard {shard} leads only where no other OSD can, until it has read where its blocks lie");
        }
        if (isOverbooked && !_isOverbooked)
        {
            _log.Info($"shard {shard} leads only where no other OSD can, until the blocks in its log have space");
        }
        (_isMissed, _isRebuilding, _isOverbooked) = (isMissed, isRebuilding, isOverbooked);
        if (trouble == Trouble) { return; }
        Trouble = trouble;
        _shard.ReportSoon();
        if (trouble is OsdTrouble.None) { _log.Info($"shard {shard} has been well for a while, and may lead again"); }
        else if (trouble is not OsdTrouble.Probation)
        {
            Reached.Mark("osd: an outlier is shunned");
            _log.Warn($"shard {shard} leads only where no other OSD can: {_finding}");
        }
    }

    private OsdTrouble FindTrouble(long now)
    {
        // A reactor that gets little processor time sees its device's answers late.
        long floor = Math.Max(FloorNanos > 0 ? FloorNanos : long.MaxValue, 4 * _lateNanos);
        string? slow = _device.Judge(floor, MedianOf(static told => told.ReadNanos),
            MedianOf(static told => told.WriteNanos));
        if (slow is not null) { OnTrouble(OsdTrouble.Slow, slow, now); }
        else if (MostSay(VitalFlags.ReceiverLags) && !IsBusy())
        {
            bool isDevice = _cause is OsdTrouble.Slow && _probation.IsRecent(now);
            if (!isDevice) { OnTrouble(OsdTrouble.Lagging, "it answered other OSDs much later than its peers", now); }
        }
        if (_probation.IsRecent(now)) { return _cause; }
        if (MostSay(VitalFlags.ReceiverFlaps)) { return ExplainOutages(now); }
        return _probation.IsOn(now) || MostSay(VitalFlags.ReceiverOnProbation) ? OsdTrouble.Probation : OsdTrouble.None;
    }

    /// <summary>Tells outages of the process from those of its network. To a peer, a pause and lost packets look
    /// alike.</summary>
    private OsdTrouble ExplainOutages(long now)
    {
        bool hasGone = now - _stoodAt < Probation.FirstNanos || MostSay(VitalFlags.ReceiverCrashed);
        _finding = hasGone ? "other OSDs have lost it twice or more within two minutes"
            : "other OSDs keep losing it while its process runs: its network loses packets";
        return hasGone ? OsdTrouble.Flapping : OsdTrouble.Lagging;
    }

    private void OnTrouble(OsdTrouble cause, string finding, long now)
    {
        (_cause, _finding) = (cause, finding);
        _probation.OnTrouble(now);
    }

    /// <summary>True if the shard has so much more to do than its peers that late answers are no fault.</summary>
    private bool IsBusy() => _load >= BusyLoad && _load > 2 * (MedianOf(static told => told.Load) ?? 0);

    /// <summary>Returns the median of the peers that have the figure.</summary>
    private long? MedianOf(Func<Vitals, long> figure) => FiguresOf(figure).TakeMedian();

    private HostFigures FiguresOf(Func<Vitals, long> figure)
    {
        foreach (PeerVitals peer in _peers.Values)
        {
            if (peer.HasSay && figure(peer.Told) > 0)
            {
                _figures.Add(peer.Link.Id.Value, peer.Host, figure(peer.Told));
            }
        }
        return _figures;
    }

    /// <summary>True if most other hosts hold this opinion, and at least two. One host may itself be at
    /// fault.</summary>
    private bool MostSay(VitalFlags opinion)
    {
        foreach (PeerVitals peer in _peers.Values)
        {
            if (peer.HasSay) { _figures.Add(peer.Link.Id.Value, peer.Host, peer.Told.Has(opinion) ? 1 : 0); }
        }
        return _figures.TakeMajority() == 1 && (FloorNanos > 0 || opinion is VitalFlags.ReceiverIsDown);
    }

    /// <summary>True if most other hosts have a newer map. The monitors may have stopped before they could mark this
    /// OSD down. If a few peers were enough, they would get all leaderships.</summary>
    private bool MostHaveNewerMaps()
    {
        foreach (PeerVitals peer in _peers.Values)
        {
            if (peer.IsFresh) { _figures.Add(peer.Link.Id.Value, peer.Host, peer.HasNewerMap ? 1 : 0); }
        }
        return _figures.TakeMajority() == 1 && !Sabotage.Is(SabotageKind.OldMapLeads);
    }

    private bool AnyHasNewerMap()
    {
        foreach (PeerVitals peer in _peers.Values)
        {
            if (peer.HasSay && peer.Told.Epoch > _shard.Map.Epoch.Value) { return true; }
        }
        return false;
    }

    private void Ask(PeerVitals peer, long now)
    {
        if (!peer.Link.IsUp) { return; }
        bool isPadded = peer.NeedsPadding;
        Span<byte> body = isPadded ? _padded : stackalloc byte[Vitals.SizeBytes];
        Own(peer, now, VitalFlags.None).Write(body);
        if (peer.Link.TrySend(FrameType.Vitals, body) == Errno.None && isPadded) { peer.OnPaddedQuestion(); }
    }

    private Vitals Own(PeerVitals to, long stamp, VitalFlags flags) => new()
    {
        Flags = flags | to.Opinion(_shard.Reactor.NowNanos)
            | (Host.IsShunned ? VitalFlags.SenderIsShunned : VitalFlags.None)
            | (Trouble is OsdTrouble.Slow or OsdTrouble.Lagging ? VitalFlags.SenderIsSlow : VitalFlags.None)
            | (Host.TakesOverwrites ? VitalFlags.SenderTakesOverwrites : VitalFlags.None)
            | (_isEnding ? VitalFlags.SenderIsEnding : VitalFlags.None),
        GrantBlocks = Host.Grants.OwnBlocks,
        Stamp = stamp,
        Run = _run,
        ReadNanos = _device.ReadNanos,
        WriteNanos = _device.WriteNanos,
        Load = _load,
        Epoch = _shard.Map.Epoch.Value,
    };

    private PeerVitals PeerOf(PeerLink link)
    {
        if (!_peers.TryGetValue(link.End, out PeerVitals? peer)) { _peers.Add(link.End, peer = new PeerVitals(link)); }
        return peer;
    }
}
