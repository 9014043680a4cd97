using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host.Peers;
using Fastblock.Raft.Host.Wire;

// The one connection between this shard and one shard of a peer. The node with the lower id dials; the other one
// only accepts. All groups share it. Their messages of one loop iteration go out in one frame, and one merged heartbeat
// per interval stands for all of them.
namespace Fastblock.Raft.Host;

/// <summary>A peer's shard: address, connection, heartbeats. Lives as long as the host.</summary>
internal sealed partial class PeerLink : IConnectionHandler, IHeartbeatSlots
{
    /// <summary>Bytes queued on the connection beyond which no entries are sent: the queue's limit
    /// leaves room for the rest.</summary>
    private const int MaxQueuedBytes = NetLimits.MaxSendQueueBytes / 2;

    /// <summary>Pause before a full queue is checked again.</summary>
    private const long RetryNanos = 2 * Units.NanosPerMilli;

    /// <summary>Time without a connection before a knock, and between knocks.</summary>
    private const long KnockNanos = 300 * Units.NanosPerMilli;

    private readonly RaftHost _host;
    private readonly RaftFrameWriter _writer = new();
    private readonly CallbackTimer _dialTimer;
    private readonly CallbackTimer _retryTimer;
    private IConnection? _connection;
    private IConnection? _next; // replaces _connection when it is up
    private IConnection? _knock;
    private long _knockedAt = long.MinValue;
    private NetAddress? _address;
    private Guid _instance;
    private int _failures;
    private long _wantedUntil = long.MinValue;

    public PeerLink(RaftHost host, PeerShard end, Prng prng)
    {
        _host = host;
        End = end;
        Sender = new HeartbeatSender(prng);
        DownSince = host.Reactor.NowNanos;
        _dialTimer = new CallbackTimer(_ => Dial());
        _retryTimer = new CallbackTimer(_ => _host.OnLinkWritable(this));
    }

    public PeerShard End { get; }

    public NodeId Id => End.Id;

    /// <summary>Heartbeats for groups that this node leads.</summary>
    public HeartbeatSender Sender { get; }

    /// <summary>Heartbeats for groups that the peer leads.</summary>
    public HeartbeatReceiver Receiver { get; } = new();

    public bool IsUp { get; private set; }

    /// <summary>True if the right peer has greeted. The link is up once the host's gate has opened it.</summary>
    public bool IsConnected { get; private set; }

    /// <summary>True if the peer answers the merged heartbeats, so that groups led here
    /// may rest. Updated by <see cref="Watch"/>.</summary>
    public bool IsAnswering { get; private set; }

    /// <summary>True if the peer's merged heartbeats arrive, so that groups that follow
    /// it may rest. Updated by <see cref="Watch"/>.</summary>
    public bool IsHeard { get; private set; }

    /// <summary>True if the connection stays on this machine: the peer is suspended whenever this node is.</summary>
    public bool IsOnThisMachine { get; private set; }

    /// <summary>True if the peer's store takes no new data, by its last message on this connection.</summary>
    public bool IsFull { get; set; }

    /// <summary>True if the peer takes writes over stored blocks even when it is full, by its last Raft frame. Older
    /// versions never say so.</summary>
    public bool TakesOverwrites { get; set; }

    /// <summary>Blocks of new data that may be on their way to the peer; 0 = it sets no limit.</summary>
    public uint GrantBlocks { get; set; }

    /// <summary>Upper bound of the new data on its way, kept by <see cref="RoomGrants"/>.</summary>
    public long ChargedBytes { get; set; }

    /// <summary>True if the peer is about to end and takes no leadership, by its last
    /// message on this connection.</summary>
    public bool IsEnding { get; set; }

    /// <summary>Set by <see cref="RaftHost.SetCondition"/>; it outlasts connections.</summary>
    public PeerCondition Condition { get; set; }

    /// <summary>Delays new entries while the peer's log is short of room.</summary>
    public PeerBackPressure Pace { get; } = new();

    /// <summary>True if the last message to the peer said that this node's log is short of room.</summary>
    public bool ToldShort { get; private set; }

    /// <summary>True if the other end is the device that the map names. Such a node may be heard even if a replica
    /// does not know it as a member.</summary>
    public bool IsByMap => _instance != Guid.Empty && PeerInstance == _instance;

    /// <summary>Device at the other end; empty while the link is down.</summary>
    public Guid PeerInstance { get; private set; }

    /// <summary>Features that the peer announced on its last connection; null = it was never connected.</summary>
    public HelloFeatures? Features { get; private set; }

    /// <summary>Level that the peer announced on its last connection; null = it was never connected.</summary>
    public uint? Level { get; private set; }

    /// <summary>Time at which the link went down.</summary>
    public long DownSince { get; private set; }

    /// <summary>Number of open groups that have the peer as a member. With none, this node does not dial, unless a
    /// group looks for its leader.</summary>
    public int Users { get; set; }

    /// <summary>True if messages wait for <see cref="Flush"/>.</summary>
    public bool HasPending => !_writer.IsEmpty;

    /// <summary>True while the link is in the host's list of links to flush.</summary>
    public bool IsPendingQueued { get; set; }

    private bool IsWanted => Users > 0 || (_host.IsSeeking && !IsAcross) || _host.Reactor.NowNanos < _wantedUntil;

    /// <summary>True if the two shards have different indexes.</summary>
    private bool IsAcross => End.Shard != _host.Options.Shard;

    private bool IsDialer => _host.Options.Self < Id;

    /// <summary>Sets the address to dial, and the current device of the peer.</summary>
    public void SetAddress(NetAddress address, Guid instance)
    {
        bool changed = _address != null && (_address != address || _instance != instance);
        _address = address;
        _instance = instance;
        if (changed)
        {
            (IConnection? next, _next) = (_next, null);
            next?.Close(Errno.Stale);
            _knock?.Close(Errno.Stale);
            if (IsDialer || PeerInstance != instance) { _connection?.Close(Errno.Stale); }
        }
        MaybeDial();
    }

    /// <summary>Dials for a while although no group here has the peer as a member: a
    /// group has a message for it.</summary>
    public void DialFor(long nanos)
    {
        _wantedUntil = _host.Reactor.NowNanos + nanos;
        MaybeDial();
    }

    /// <summary>Dials if there is a reason to, and no connection exists or is being made.</summary>
    public void MaybeDial()
    {
        if (!_host.IsStarted || !IsDialer || _connection != null || _address == null || !IsWanted) { return; }
        if (!_dialTimer.IsArmed) { _host.Reactor.Arm(_dialTimer, _host.Reactor.NowNanos); }
    }

    /// <summary>Asks a peer with a lower id to dial, although none of its groups may have this node as a member. The
    /// request is a connection that the peer refuses.</summary>
    public void Knock()
    {
        long now = _host.Reactor.NowNanos;
        if (IsDialer || !_host.IsStarted || _address is null || (_connection ?? _knock) is not null
            || now < Math.Max(DownSince, _knockedAt) + KnockNanos)
        {
            return;
        }
        _knockedAt = now;
        _knock = _host.Transport.Connect(_address, _host.HelloTo(End.Shard), this);
    }

    /// <summary>Knocks at a shard with another index that is wanted here. A replica there that looks for its leader
    /// dials only shards with its own index.</summary>
    public void KnockIfAcross()
    {
        if (IsAcross && IsWanted && !Sabotage.Is(SabotageKind.OtherShardNeverKnocked)) { Knock(); }
    }

    /// <summary>Accepts a connection from the peer. The newer connection replaces the older one: the peer dials again
    /// only after it has given that up.</summary>
    public bool Accept(IConnection connection)
    {
        bool isRightDevice = _instance == Guid.Empty || connection.PeerHello.Instance == _instance;
        if (IsDialer && isRightDevice) { CallBack(); }
        if (IsDialer || !_host.IsStarted || !isRightDevice) { return false; }
        IConnection? old = _connection;
        if (old != null)
        {
            LoseConnection();
            old.Close(Errno.Stale);
        }
        _connection = connection;
        return true;
    }

    public void Stop()
    {
        _host.Reactor.Disarm(_dialTimer);
        _host.Reactor.Disarm(_retryTimer);
        (IConnection? connection, IConnection? next) = (_connection, _next);
        _next = null;
        LoseConnection();
        connection?.Close(Errno.ShutDown);
        next?.Close(Errno.ShutDown);
        _knock?.Close(Errno.ShutDown);
    }

    // ---- sending ----

    /// <summary>True if entries can be sent now. If not, the host is told when there is room.</summary>
    public bool HasRoom()
    {
        if (_connection == null || !IsUp) { return false; }
        if (_connection.QueuedBytes + _writer.PayloadBytes <= MaxQueuedBytes) { return true; }
        if (!_retryTimer.IsArmed) { _host.Reactor.Arm(_retryTimer, _host.Reactor.NowNanos + RetryNanos); }
        return false;
    }

    /// <summary>The frame under construction.</summary>
    public RaftFrameWriter Writer => _writer;

    /// <summary>Adds a message without entries; lost when the link is down, as on any network.</summary>
    public void Send(PgId group, ulong incarnation, in RaftMessage message)
    {
        if (!IsUp) { return; }
        if (!_writer.TryAdd(group, incarnation, in message))
        {
            Flush();
            _ = _writer.TryAdd(group, incarnation, in message);
        }
        _host.OnLinkPending(this);
    }

    /// <summary>Sends a frame of the role. It may overtake the messages of this iteration.</summary>
    /// <returns>As <see cref="IConnection.TrySend"/>.</returns>
    public Errno TrySend(FrameType type, ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload = default) =>
        IsUp ? _connection!.TrySend(type, body, payload) : Errno.NotConnected;

    /// <summary>Sends the frame under construction.</summary>
    public void Flush()
    {
        if (!_writer.IsEmpty) { SendFrame(); }
    }

    /// <summary>Sends the grant in a frame without messages, unless a frame is about to leave.</summary>
    public void TellGrant()
    {
        if (IsUp && _writer.IsEmpty && _host.HasSpares) { SendFrame(); }
    }

    private void SendFrame()
    {
        _writer.SenderIsFull = _host.IsStoreFull;
        _writer.SenderTakesOverwrites = _host.TakesOverwrites;
        _writer.GrantBlocks = _host.Grants.OwnBlocks;
        _writer.SenderIsEnding = _host.IsRetiring;
        _writer.SenderIsShort = ToldShort = _host.TellsShort();
        Errno status = _connection is { } connection && IsUp
            ? connection.TrySend(FrameType.Raft, _writer.Body, _writer.Parts)
            : Errno.NotConnected;
        _writer.Clear();
        _host.RaftFramesSent++;
        // Groups count on every message that they handed over until the connection is lost. So
        // the connection is closed.
        if (status != Errno.None) { _connection?.Close(status); }
    }

    /// <summary>Sends a merged heartbeat if any group needs one.</summary>
    public void Beat(long now, Span<byte> scratch, Span<HeartbeatChange> changes)
    {
        if (!IsUp || _connection is not { } connection || !Sender.HasWork) { return; }
        HeartbeatBeat beat = Sender.Next(now, changes, out int count);
        int bytes = HeartbeatFrames.Write(scratch, in beat, changes[..count]);
        _host.HeartbeatFramesSent++;
        if (connection.TrySend(FrameType.Heartbeat, scratch[..bytes]) != Errno.None)
        {
            connection.Close(Errno.NoBuffers);
        }
    }

    /// <summary>Checks at every heartbeat whether the link has fallen silent. A leader learns it in time to ask the
    /// peer directly, and a follower before its election timeout ends.</summary>
    /// <returns>True if groups that rest on the link must be woken.</returns>
    public bool Watch(long now)
    {
        long timeout = _host.ElectionTimeoutNanos;
        bool isAnswering = Sender.LastAckedStamp > now - (timeout / 2);
        bool isHeard = Receiver.HeardAt > now - (timeout - _host.Options.HeartbeatNanos);
        bool hasFailed = (IsAnswering && !isAnswering) || (IsHeard && !isHeard);
        (IsAnswering, IsHeard) = (isAnswering, isHeard);
        return hasFailed;
    }

    // ---- connection ----

    public void OnUp(IConnection connection)
    {
        if (connection == _knock)
        {
            if (!IsConnected) { Features = connection.PeerHello.Features; }
            connection.Close(Errno.ShutDown);
        }
        if (connection == _next) { ChangeOver(); }
        if (connection != _connection) { return; }
        Guid instance = connection.PeerHello.Instance;
        bool right = connection.PeerHello.Role == _host.Options.Role && connection.PeerHello.NodeId == Id.Value &&
            (_instance == Guid.Empty || instance == _instance);
        if (!right)
        {
            _host.Log.Warn(
                $"peer {Id}: another node or device answers (node {connection.PeerHello.NodeId}, {instance})");
            connection.Close(Errno.Stale);
            return;
        }
        if (TryRefuseTooOld(connection)) { return; }
        _failures = 0;
        Features = connection.PeerHello.Features;
        Level = connection.PeerHello.Level;
        IsConnected = true;
        if (_host.Gate is { } gate) { gate.OnConnected(End); } else { Open(); }
    }

    public void DropIfTooOld()
    {
        if (IsConnected) { _ = TryRefuseTooOld(_connection!); }
    }

    private bool TryRefuseTooOld(IConnection connection)
    {
        if (_host.WhyTooOld?.Invoke(connection.PeerHello) is not { } tooOld) { return false; }
        _host.Log.Info($"peer {Id}: {tooOld}");
        connection.Close(Errno.NotPermitted);
        return true;
    }

    /// <summary>Lets the groups use the connection.</summary>
    public void Open()
    {
        PeerInstance = _connection!.PeerHello.Instance;
        IsOnThisMachine = _connection.PeerHello.IsOnThisMachine;
        IsUp = true;
        _host.OnLinkUp?.Invoke(this);
        _host.OnLinkChanged(this);
    }

    /// <summary>Sends a frame of the host's gate on a link that is connected.</summary>
    public void SendPosition(ReadOnlySpan<byte> body)
    {
        if (_connection!.TrySend(FrameType.Position, body) != Errno.None) { _connection?.Close(Errno.NoBuffers); }
    }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (connection != _connection || !IsConnected) { return; }
        bool isSound = frame.Type is FrameType.Position ? _host.Gate is { } gate && gate.OnPosition(End, frame.Body)
            : !IsUp || _host.OnFrame(this, connection, in frame);
        if (!isSound)
        {
            _host.Log.Warn($"peer {Id}: its {frame.Type} message makes no sense; it connects again");
            connection.Close(Errno.Protocol);
        }
    }

    public void OnClosed(IConnection connection, Errno reason, string detail)
    {
        if (connection == _knock) { _knock = null; }
        if (connection == _next) { _next = null; } // the old one goes on
        if (connection != _connection) { return; }
        if (_next is null && (IsUp || detail.Length > 0))
        {
            _host.Log.Info($"peer {Id}: connection closed: {ErrnoText.Of(reason)} {detail}");
        }
        LoseConnection();
        if (!_host.IsStarted || !IsDialer) { return; }
        if (_next is not null)
        {
            ChangeOver(); // the peer has seen the new one first
            return;
        }
        // Random, so that two shards that have lost each other do not stay in step.
        long pause = BackOff.After(_failures++, _host.Options.ReconnectFirstNanos, _host.Options.ReconnectLastNanos);
        long delay = (pause / 2) + _host.Prng.Between(0, pause / 2);
        _host.Reactor.Arm(_dialTimer, _host.Reactor.NowNanos + delay);
    }

    /// <summary>Answers a knock at once, since a peer that starts waits only briefly for its witnesses. A connection or
    /// an attempt from before its power cut may hang for seconds, so the new one is made beside it.</summary>
    private void CallBack()
    {
        DialFor(_host.ElectionTimeoutNanos);
        if (!_host.IsStarted || _address is null || Sabotage.Is(SabotageKind.KnockAnsweredLate)) { return; }
        if (_connection is null) { _host.Reactor.Arm(_dialTimer, _host.Reactor.NowNanos); }
        else { _next ??= _host.Transport.Connect(_address, _host.HelloTo(End.Shard), this); }
    }

    private void Dial()
    {
        if (_connection != null || _address == null || !IsWanted || !_host.IsStarted) { return; }
        _connection = _host.Transport.Connect(_address, _host.HelloTo(End.Shard), this);
    }

    /// <summary>Goes on with the new connection in place of the old one.</summary>
    private void ChangeOver()
    {
        IConnection? old = _connection;
        LoseConnection();
        (_connection, _next) = (_next, null);
        old?.Close(Errno.Stale);
    }

    private void LoseConnection()
    {
        bool wasUp = IsUp;
        if (wasUp) { DownSince = _host.Reactor.NowNanos; }
        _connection = null;
        IsUp = false;
        IsConnected = false;
        IsOnThisMachine = false;
        IsFull = false;
        IsEnding = false;
        ToldShort = false;
        Pace.Clear();
        PeerInstance = Guid.Empty;
        _writer.Clear();
        // Both ends forget the agreed set. Groups keep the time at which they last heard their
        // leader or their follower.
        Receiver.Clear(this);
        if (wasUp) { _host.OnLinkChanged(this); }
        Sender.Restart();
    }

    // ---- merged heartbeats ----

    public void OnSlotLeft(PgId group, uint slot) => _host.FindGroup(group)?.OnSlotLeft(this, slot);

    public bool TryBind(in HeartbeatChange change) =>
        _host.FindGroup(change.Group) is { } group && group.TryFollow(this, in change);

    public void OnUnbound(PgId group, uint slot, long heardAt) =>
        _host.FindGroup(group)?.OnUnfollowed(this, slot, heardAt);
}
