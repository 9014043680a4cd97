using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;

namespace Fastblock.Roles.Mon;

/// <summary>The control connections that a monitor opens to other monitors and to OSDs. Each serves one
/// errand.</summary>
internal sealed class NodeDialer(Reactor reactor, ITransport transport) : IControlChannelOwner
{
    /// <summary>Hello.Shard of control connections between monitors; raft's own use shard 0.</summary>
    public const ushort MonShard = 1;

    private readonly Dictionary<ControlChannel, Call> _calls = []; // looked up only

    /// <summary>Identity of this monitor; set when its device is open.</summary>
    public Hello Self { get; set; }

    /// <summary>Judges the monitors that answer; null = this monitor has no keys.</summary>
    public NodeKeys? Keys { get; set; }

    /// <summary>Begins to connect. The caller closes the channel, also if it does not come up.</summary>
    /// <param name="role">Role of the node that has to answer.</param>
    public Call Dial(PeerRole role, NetAddress address, ushort shard, long deadlineNanos)
    {
        Call call = new(new ControlChannel(reactor, transport, address, Self with { Shard = shard }, this), role);
        _calls.Add(call.Channel, call);
        reactor.Arm(call, deadlineNanos);
        return call;
    }

    /// <summary>Asks a monitor one question over a connection of its own.</summary>
    public async ReactorTask<ControlReply> AskMonAsync(NetAddress address, ControlRequest request, long deadlineNanos)
    {
        Call call = Dial(PeerRole.Mon, address, MonShard, deadlineNanos);
        ControlReply reply = await call.Up ? await call.Channel.RequestAsync(request, deadlineNanos)
            : ControlCodec.Reply(call.Detail.Length > 0 ? ControlStatus.StatusFailed : ControlStatus.StatusNoConnection,
                call.Detail);
        call.Channel.Close(Errno.ShutDown);
        return reply;
    }

    /// <summary>Checks who answers before anything is said: monitors hand each other the secret of the
    /// authority.</summary>
    void IControlChannelOwner.OnChannelUp(ControlChannel channel)
    {
        if (!_calls.TryGetValue(channel, out Call? call)) { return; }
        Hello peer = channel.PeerHello;
        string? refusal = peer.Role != call.Role ? $"no {call.Role} answers at {channel.Address}"
            : peer.Role is PeerRole.Mon ? Keys?.Judge(in peer) : null;
        call.Settle(refusal is null, reactor, refusal ?? "");
    }

    void IControlChannelOwner.OnPush(ControlChannel channel, ulong id, ControlPush push) { }

    void IControlChannelOwner.OnChannelClosed(ControlChannel channel, Errno reason, string detail)
    {
        if (_calls.Remove(channel, out Call? call)) { call.Settle(false, reactor, detail); }
    }

    /// <summary>A connection, and the signal whether it came up. The timer limits the wait.</summary>
    internal sealed class Call(ControlChannel channel, PeerRole role) : TimerEntry
    {
        public ControlChannel Channel { get; } = channel;
        public PeerRole Role { get; } = role;
        public ReactorSignal<bool> Up { get; } = new();

        /// <summary>Reason why it did not come up; empty = none is known.</summary>
        public string Detail { get; private set; } = "";

        public void Settle(bool up, Reactor reactor, string detail)
        {
            reactor.Disarm(this);
            if (Up.IsSet) { return; }
            Detail = detail;
            Up.Set(up);
        }

        public override void OnTimer(long nowNanos)
        {
            if (!Up.IsSet) { Up.Set(false); }
        }
    }
}
