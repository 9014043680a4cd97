using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Sessions;

/// <summary>One request to one server that is not a monitor, over its own connection.</summary>
internal sealed class OsdCall : IControlChannelOwner
{
    private readonly ReactorSignal<bool> _settled = new();
    private readonly ClusterMap _map;
    private readonly string _name;
    private string _whyNot = "";

    private OsdCall(ClusterMap map, string name) => (_map, _name) = (map, name);

    /// <summary>Connects, asks once and closes. Never throws: a failure becomes a status made here.</summary>
    /// <param name="name">The server, as in osd.3: another one at its address is not asked. Empty = any.</param>
    /// <param name="shard">Shard of an OSD that answers.</param>
    /// <param name="timeoutNanos">Limits the wait if it is shorter than the time left of the command.</param>
    public static ReactorTask<ControlReply> AskAsync(ClusterSession session, string name, NetAddress address,
        ControlRequest request, ushort shard = 0, long timeoutNanos = long.MaxValue) =>
        AskUntilAsync(session, name, address, request,
            session.Reactor.Clock.NowNanos + Math.Min(timeoutNanos, session.LeftNanos), shard);

    /// <summary>The same, with a deadline that may lie behind that of the command.</summary>
    public static async ReactorTask<ControlReply> AskUntilAsync(ClusterSession session, string name,
        NetAddress address, ControlRequest request, long deadline, ushort shard = 0)
    {
        OsdCall call = new(session.Mon.Map, name);
        ControlChannel channel = new(session.Reactor, session.Transport, address, new Hello
        {
            Role = PeerRole.Client,
            Shard = shard,
            Cluster = session.Mon.Map.Cluster?.Uuid ?? Guid.Empty,
            Instance = session.Instance,
        }, call);
        CallbackTimer timer = new(_ => call.Settle(false, "it did not answer in time"));
        session.Reactor.Arm(timer, deadline);
        bool isUp = await call._settled;
        session.Reactor.Disarm(timer);
        ControlReply reply = isUp ? await channel.RequestAsync(request, deadline)
            : ControlCodec.Reply(ControlStatus.StatusNoConnection,
                $"{(name.Length > 0 ? $"{name} at " : "")}{address}: {call._whyNot}");
        channel.Close(Errno.ShutDown);
        if (reply.Status is ControlStatus.StatusPermission) { reply.Text += session.Keys.Blame; }
        return reply;
    }

    /// <summary>Asks every shard of the OSDs that are up now, one after the other.</summary>
    /// <param name="onReply">Gets each reply; returns false to stop asking.</param>
    /// <param name="timeoutNanos">Limit for each reply.</param>
    /// <param name="only">The shards that are asked; null = all.</param>
    public static async ReactorTask AskAllAsync(
        ClusterSession session, ControlRequest request, Func<ControlReply, bool> onReply,
        long timeoutNanos = long.MaxValue, HashSet<(OsdId, int)>? only = null)
    {
        List<OsdInfo> osds = [.. session.Mon.Map.Osds]; // the map keeps changing during the wait for answers
        foreach (OsdInfo osd in osds)
        {
            if (!osd.Up || osd.PublicAddress is null) { continue; }
            for (int shard = 0; shard < osd.Shards; shard++)
            {
                if (only?.Contains((osd.Id, shard)) is false) { continue; }
                // An OSD that does not answer leaves time for the others.
                long patience = Math.Min(timeoutNanos, session.LeftNanos / 2);
                ControlReply reply = await AskAsync(session, NodeKeys.NameOf(PeerRole.Osd, osd.Id.Value),
                    osd.PublicAddress, request, (ushort)shard, patience);
                if (!onReply(reply)) { return; }
            }
        }
    }

    void IControlChannelOwner.OnChannelUp(ControlChannel channel)
    {
        Hello peer = channel.PeerHello;
        string found = NodeKeys.NameOf(peer.Role, peer.NodeId);
        bool isRight = _name.Length == 0 || (found == _name && DeviceOf(in peer) == peer.Instance);
        Settle(isRight, $"{found} with device {peer.Instance} answers there, and not {_name}");
    }

    void IControlChannelOwner.OnChannelClosed(ControlChannel channel, Errno reason, string detail) =>
        Settle(false, detail.Length > 0 ? detail : ErrnoText.Of(reason));

    void IControlChannelOwner.OnPush(ControlChannel channel, ulong id, ControlPush push) { }

    /// <summary>Returns the device that the map has for a node.</summary>
    private Guid DeviceOf(in Hello peer)
    {
        if (peer.Role is PeerRole.Osd)
        {
            return _map.TryGetOsd(new OsdId(peer.NodeId), out OsdInfo? osd) ? osd.Device : Guid.Empty;
        }
        foreach (MonInfo mon in _map.Cluster?.Mons ?? [])
        {
            if (mon.Id.Value == peer.NodeId && mon.Store != Guid.Empty) { return mon.Store; }
        }
        return peer.Instance; // the record of an older version
    }

    private void Settle(bool isUp, string whyNot)
    {
        if (_settled.IsSet) { return; }
        _whyNot = whyNot;
        _settled.Set(isUp);
    }
}
