using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Forwarding;
using Fastblock.Roles.Osd.Outliers;
using Fastblock.Roles.Osd.Pairs;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>
/// One shard: its part of the device, its log and stores, its Raft groups and the PGs on top. Everything here belongs
/// to one reactor's thread; what comes from other threads (the map) is posted. Requests of clients and connections of
/// peers that name this shard arrive here directly.
/// </summary>
internal sealed partial class OsdShard : PgShard, IIterationHook, IDisposable
{
    private readonly List<PgReplica> _toPump = [];
    private readonly List<PgReplica> _pumping = [];
    private readonly List<ClientLink> _clients = [];
    private readonly TenantSeats<ClientLink> _tenants = new(ClusterLimits.ShardClients);
    private readonly List<ClientLink> _withWaitingReads = [];
    private OsdOptions _options;
    private readonly IShardOwner _owner;
    private readonly CallbackTimer _retryMap;
    private readonly CallbackTimer _settleOn;
    private readonly LogLineLimit _slowOps = new();
    private readonly LogLineLimit _cutOffs = new();
    private readonly Forwarder _forwarder;
    private readonly ForwardedRequests _forwarded;
    private ShardControl? _control;

    public OsdShard(int index, ShardContext seat, OsdOptions options, OsdIdentity identity, IShardOwner owner, Log log)
        : base(index, seat, options, identity, owner, log)
    {
        Device = seat.Device;
        _options = options;
        _owner = owner;
        _retryMap = new CallbackTimer(_ => SettleAgain());
        _settleOn = new CallbackTimer(_ => SettlePgs());
        _reportTimer = new ReportTimer(this);
        _forwarder = new Forwarder(this);
        _forwarded = new ForwardedRequests(this);
    }

    public IBlockDevice Device { get; }

    /// <summary>The shard's own part of the device; everything that it reads and writes goes through it.</summary>
    public DevicePartition Part { get; private set; } = null!;

    /// <summary>Compares this shard with its peers.</summary>
    public OutlierWatch Outliers { get; private set; } = null!;

    public PairFailover Pairs => field ??= new PairFailover(this, Copies, _owner);

    public ReplicaDigests Digests { get; private set; } = null!;

    /// <summary>Number of damaged records that were durable once.</summary>
    public int Corruptions { get; private set; }

    /// <summary>Frees unmanaged memory. The reactor must no longer run this shard.</summary>
    public void Dispose()
    {
        Reactor.RemoveIterationHook(this);
        Reactor.Buffers.RemoveReclaimer(Stalls.OnShortage);
        Reactor.Disarm(Stalls);
        Reactor.Disarm(Shares);
        Mover?.Dispose();
        SharedLog?.FreeMemory();
        Objects?.Dispose();
        Kv?.Dispose();
    }

    /// <summary>Judges another OSD. One that is down and out in the map can still reach its peers.</summary>
    private string? WhyTooOld(Hello osd) => (Map.Cluster ?? _recalledCluster)?.WhyNotLevel(osd.Level, "it");

    /// <summary>Accepts a greeted connection that named this shard.</summary>
    public IConnectionHandler? OnAccepted(IConnection connection)
    {
        // the keys may have changed since it was greeted
        if (Keys?.Judge(in connection.PeerHello) is not null) { return null; }
        if (connection.PeerHello.Role is PeerRole.Osd && WhyTooOld(connection.PeerHello) is not null) { return null; }
        switch (connection.PeerHello.Role)
        {
            case PeerRole.Osd when (connection.PeerHello.Features & HelloFeatures.StateTransferLink) != 0:
                return Proved(new StateTransferSink(this, connection));
            case PeerRole.Osd when (connection.PeerHello.Features & HelloFeatures.RepairLink) != 0:
                return Proved(new RepairServer(this, connection));
            case PeerRole.Osd:
                return Host.OnPeerConnection(connection);
            default:
                ClientLink link = new(this, connection);
                if (!HasSeat(link)) { return null; }
                _clients.Add(link);
                return link;
        }
    }

    private bool HasSeat(ClientLink link)
    {
        if (link.Part is not { IsTenant: true } part || _tenants.TryTake(link, part)) { return true; }
        if (_cutOffs.ShouldSay(Reactor.NowNanos, out _))
        {
            Log.Warn($"a client was turned away: the tenant of pool {part.Pool.Value} has used up its connections");
        }
        return false;
    }

    /// <returns>False if the frame is malformed.</returns>
    private bool OnPeerFrame(PeerLink link, IConnection connection, in Frame frame) => frame.Type switch
    {
        FrameType.Vitals => Outliers.OnVitals(link, in frame),
        FrameType.DataRequest => _forwarded.OnRequest(link, connection, in frame),
        FrameType.IndexTimes => Census.OnFrame(link, in frame),
        FrameType.DataReply => _forwarder.OnReply(link, in frame),
        _ => false,
    };

    protected override bool TryForward(ClientLink link, PgReplica pg, in DataRequest request, PooledBuffer? payload) =>
        _forwarder.TryForward(link, pg, in request, payload);

    public override void OnClientControl(IConnection connection, in Frame frame) =>
        _control!.OnFrame(connection, in frame);

    private IConnectionHandler Proved(IConnectionHandler peer) => Keys is null ? peer : new ProvedPeer(Keys, peer);

    /// <summary>Forgets a client whose connection has ended. Logs the reason if this side ended it.</summary>
    public override void OnClientClosed(ClientLink link, Guid client, Errno reason)
    {
        _clients.Remove(link);
        _tenants.Free(link);
        if (reason is not (Errno.NoBuffers or Errno.Protocol or Errno.BadMessage)
            || !_cutOffs.ShouldSay(Reactor.NowNanos, out long others))
        {
            return;
        }
        string why = reason switch
        {
            Errno.NoBuffers => "it does not take its answers",
            Errno.Protocol => "its requests make no sense",
            _ => "a checksum was wrong",
        };
        Log.Warn(
            $"the connection of client {client} was ended: {why}{(others > 0 ? $"; {others} more were ended" : "")}");
    }

    /// <summary>Closes the connections of clients that may not even connect any more. The others are judged with each
    /// request.</summary>
    private void RecheckClients()
    {
        for (int i = _clients.Count - 1; i >= 0; i--) { _clients[i].Recheck(); }
    }

    /// <summary>Queues a PG with operations that could not be proposed. They are tried again in the next iteration,
    /// or when the log has room.</summary>
    public override void PumpLater(PgReplica pg)
    {
        if (pg.IsPumpQueued) { return; }
        pg.IsPumpQueued = true;
        _toPump.Add(pg);
        ArmPump();
    }

    /// <summary>Queues a client whose first read has to wait. Its reads are tried again whenever something
    /// was sent, until none waits.</summary>
    public override void BeginReadsLater(ClientLink link)
    {
        _withWaitingReads.Add(link);
        ArmPump();
    }

    public void OnIterationEnd()
    {
        if (Objects.Early.HasAny) { Objects.Early.OnLogDurable(SharedLog.DurableSequence); }
        if (_withWaitingReads.Count > 0) { BeginWaitingReads(); }
        Host.IsStoreFull = Space.IsFull;
        Host.TakesOverwrites = !Host.IsStoreFull || !Space.IsOverbooked;
        Host.Grants.Offer(Space.OfferedBytes);
        Host.Grants.TellIfShrunk();
        Space.OnIterationEnd();
        if (_toPump.Count == 0) { return; }
        _pumping.AddRange(_toPump);
        _toPump.Clear();
        foreach (PgReplica pg in _pumping)
        {
            pg.IsPumpQueued = false;
            pg.OnIteration();
        }
        _pumping.Clear();
    }

    /// <summary>Applies the settings that can change at run time.</summary>
    public void Tune(OsdOptions options)
    {
        _options = options;
        Scrubs.Tune(options);
        Recovery.Tune(options);
        Shares.Tune(options.ShareDelayNanos);
        Outliers.FloorNanos = options.OutlierNanos;
    }

    /// <summary>Called when an operation of a client has ended.</summary>
    public override void OnClientOp(PgId pg, string what, ObjectId target, in ServerTimes times)
    {
        Recovery.OnClientOp(times.TotalNanos);
        if (_options.SlowOpNanos == 0 || times.TotalNanos < _options.SlowOpNanos
            || !_slowOps.ShouldSay(Reactor.NowNanos, out long others))
        {
            return;
        }
        Log.Warn(
            $"pg {pg}: a {what} of image {target.Image.Value}, object {target.Index}, took "
            + $"{Millis(times.TotalNanos)} ms: {Millis(times.WaitNanos)} before it was begun, "
            + $"{Millis(times.StorageNanos)} for this device, {Millis(times.MajorityNanos)} for the other "
            + $"replicas{(others > 0 ? $"; {others} more were slow" : "")}");

        static long Millis(long nanos) => nanos / Units.NanosPerMilli;
    }

    /// <summary>Reports a failed write to the device: no answer of this shard can be relied on any more.</summary>
    public void OnDeviceFailed(Errno status) => _owner.OnShardFailed(Index, status);

    /// <summary>Stops all answers and messages, so that peers and clients turn to other OSDs.</summary>
    public void GoQuiet()
    {
        _tidier?.Stop();
        Repairs.Stop();
        Scrubs.Stop();
        Outliers.Stop();
        Shares.Stop();
        Host.Stop();
        for (int i = _clients.Count - 1; i >= 0; i--) { _clients[i].Close(); }
    }

    private void BeginWaitingReads()
    {
        for (int i = _withWaitingReads.Count - 1; i >= 0; i--)
        {
            _withWaitingReads[i].BeginWaiting();
            if (!_withWaitingReads[i].HasWaitingReads) { _withWaitingReads.RemoveAt(i); }
        }
        if (_withWaitingReads.Count > 0) { ArmPump(); }
    }

    /// <summary>Wakes the loop soon. Without other events it would sleep, and the log's cleaner, a window or a client
    /// may take a while.</summary>
    private void ArmPump()
    {
        if (!_pumpTimer.IsArmed) { Reactor.Arm(_pumpTimer, Reactor.NowNanos + PumpNanos); }
    }

    private const long PumpNanos = 2 * Units.NanosPerMilli;
    private readonly PumpTimer _pumpTimer = new();

    /// <summary>Only wakes the loop: the pump itself runs at the end of the iteration.</summary>
    private sealed class PumpTimer : TimerEntry
    {
        public override void OnTimer(long nowNanos) { }
    }
}
