using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>The connection to one shard for questions about damaged blocks and scrubs. It is opened for the first
/// question, and closed after a while without any. Many questions may be pending, but only as many are sent as the
/// peer takes. A read needs the answers of all replicas, and might never get them if each refused different
/// questions.</summary>
internal sealed class RepairLink : IConnectionHandler
{
    /// <summary>Time within which a peer that is alive answers, or says that it cannot now.</summary>
    private const long AnswerNanos = Units.NanosPerSecond;

    /// <summary>Time without questions after which the connection is closed. Marks of a scrub usually follow each other
    /// faster.</summary>
    private const long IdleNanos = 30 * Units.NanosPerSecond;

    private readonly PgShard _shard;
    private readonly OsdId _peer;
    private readonly int _peerShard;
    private readonly SortedDictionary<uint, RepairCall> _calls = [];
    private readonly Queue<RepairCall> _unsent = new();
    private readonly CallbackTimer _idle;
    private int _sent;
    private IConnection? _connection;
    private long _connectedNanos;
    private uint _lastTag;

    public RepairLink(PgShard shard, OsdId peer, int peerShard)
    {
        (_shard, _peer, _peerShard) = (shard, peer, peerShard);
        _idle = new CallbackTimer(_ => HangUp());
    }

    /// <summary>Asks a question. The answer is in the call, whose payload the caller has to release.</summary>
    public async ReactorTask<(Errno Status, RepairCall Call)> AskAsync(RepairMessage message)
    {
        RepairCall call = new(this, message with { Tag = ++_lastTag }, _shard.Reactor.NowNanos);
        _calls.Add(call.Message.Tag, call);
        _unsent.Enqueue(call);
        _shard.Reactor.Disarm(_idle);
        _shard.Reactor.Arm(call, call.AskedNanos + AnswerNanos);
        if (_connection is null) { Connect(); }
        else if (_connection.IsOutdated && !Sabotage.Is(SabotageKind.OutdatedConnectionKept)) { Renew(_connection); }
        else { SendMore(); }
        Errno status = await call.Done;
        return (status, call);
    }

    public void OnTimedOut(RepairCall call)
    {
        // The connection may be dead, so the next question uses a new one. The connection stays if the peer was heard
        // since, or if the question used an earlier connection.
        IConnection? silent = _connection is not null
            && Math.Max(_connectedNanos, _connection.HeardNanos) <= call.AskedNanos ? _connection : null;
        if (silent is not null) { _connection = null; }
        Finish(call, Errno.TimedOut);
        silent?.Close(Errno.TimedOut);
    }

    public void OnUp(IConnection connection)
    {
        if (connection.PeerHello is not { Role: PeerRole.Osd } peer || peer.NodeId != _peer.Value)
        {
            connection.Close(Errno.Stale); // another server has this address now
            return;
        }
        _unsent.Clear();
        _sent = 0;
        foreach (RepairCall call in _calls.Values)
        {
            call.IsSent = false;
            _unsent.Enqueue(call);
        }
        SendMore();
    }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (frame.Type != FrameType.RepairReply
            || !RepairAnswer.TryRead(frame.Body, frame.PayloadBytes, out RepairAnswer answer))
        {
            connection.Close(Errno.Protocol);
            return;
        }
        // the asker has given up meanwhile
        if (!_calls.TryGetValue(answer.Tag, out RepairCall? call) || answer.Op != call.Message.Op) { return; }
        (call.Crc, call.Version) = (answer.Crc, answer.Version);
        call.IsStored = answer.IsStored;
        call.Items = answer.Items.ToArray();
        if (frame.PayloadBytes > 0)
        {
            frame.Payload!.Retain();
            call.Payload = frame.Payload;
        }
        Finish(call, answer.Status);
    }

    public void OnClosed(IConnection connection, Errno reason, string detail)
    {
        if (connection == _connection) { _connection = null; }
        else if (_connection is not null) { return; } // an earlier connection
        foreach (RepairCall call in new List<RepairCall>(_calls.Values)) { Finish(call, Errno.NotConnected); }
    }

    private void Connect()
    {
        // the question times out
        if (!_shard.Map.TryGetOsd(_peer, out OsdInfo? osd) || osd.ClusterAddress is null) { return; }
        _connectedNanos = _shard.Reactor.NowNanos;
        _connection = _shard.Transport.Connect(osd.ClusterAddress,
            _shard.Host.HelloTo(_peerShard) with { Features = HelloFeatures.RepairLink }, this);
    }

    /// <summary>Replaces the connection. Pending questions are asked again when the new one is up.</summary>
    private void Renew(IConnection old)
    {
        _connection = null;
        Connect();
        old.Close(Errno.Stale);
    }

    private void HangUp()
    {
        IConnection? connection = _connection;
        _connection = null;
        connection?.Close(Errno.ShutDown);
    }

    private void SendMore()
    {
        Span<byte> body = stackalloc byte[RepairMessage.SizeBytes];
        while (_unsent.TryPeek(out RepairCall? call))
        {
            bool isPending = _calls.ContainsKey(call.Message.Tag);
            if (isPending && (_connection is not { IsUp: true } || _sent == RepairServer.MaxUnderWay)) { return; }
            _ = _unsent.Dequeue();
            if (!isPending) { continue; }
            call.IsSent = true;
            _sent++;
            call.Message.Write(body);
            _ = _connection!.TrySend(FrameType.RepairRequest, body); // what is not sent is not answered
        }
    }

    private void Finish(RepairCall call, Errno status)
    {
        if (!_calls.Remove(call.Message.Tag)) { return; }
        _shard.Reactor.Disarm(call);
        _sent -= call.IsSent ? 1 : 0;
        SendMore();
        if (_calls.Count == 0 && _connection is not null)
        {
            _shard.Reactor.Arm(_idle, _shard.Reactor.NowNanos + IdleNanos);
        }
        call.Done.Set(status);
    }
}
