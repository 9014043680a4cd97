using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>Takes the requests of peers to the leading monitor. Those that arrive while a connection is being made
/// share it. An overloaded leader looks unreachable to all peers, and a handshake for each of their requests would keep
/// it overloaded.</summary>
internal sealed class LeaderRelay(NodeDialer dialer, MonCounters counters)
{
    /// <summary>Looked up only.</summary>
    private readonly Dictionary<Senders, Batch> _connecting = [];

    public async ReactorTask<ControlReply> AskAsync(NetAddress leader, Senders senders, ControlRequest request,
        long deadlineNanos)
    {
        if (_connecting.GetValueOrDefault(senders) is not { Unanswered: < RpcLimits.MaxOutstanding } batch
            || batch.Call.Channel.Address != leader)
        {
            _connecting[senders] = batch =
                new(dialer.Dial(PeerRole.Mon, leader, NodeDialer.MonShard, deadlineNanos));
            counters.RelayConnections++;
        }
        ReactorSignal<bool> up = new();
        batch.Waiters.Add(up);
        if (++batch.Unanswered == 1) { ConnectAsync(senders, batch).Start(); }
        ControlReply reply = await up ? await batch.Call.Channel.RequestAsync(request, deadlineNanos)
            : ControlCodec.Reply(ControlStatus.StatusNoConnection, batch.Call.Detail);
        if (--batch.Unanswered == 0) { batch.Call.Channel.Close(Errno.ShutDown); }
        return reply;
    }

    private async ReactorTask ConnectAsync(Senders senders, Batch batch)
    {
        bool isUp = await batch.Call.Up;
        if (_connecting.GetValueOrDefault(senders) == batch) { _ = _connecting.Remove(senders); }
        batch.Waiters.ForEach(waiter => waiter.Set(isUp));
    }

    /// <summary>Peers that may share a connection. Large messages can fill its queue, so a client shares none with
    /// another tenant, or with the heartbeats of OSDs.</summary>
    internal readonly record struct Senders(TenantPart Part, PeerRole Role);

    private sealed class Batch(NodeDialer.Call call)
    {
        public NodeDialer.Call Call => call;
        public List<ReactorSignal<bool>> Waiters { get; } = [];
        public int Unanswered { get; set; }
    }
}
