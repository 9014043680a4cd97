using System;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Rdma;

/// <summary>An address at which hosts connect over RDMA; belongs to the first core. A request names its queue, and goes
/// to that queue's core before anything is allocated for it. A listener whose device is removed begins anew, until the
/// device is back.</summary>
internal sealed class RdmaListener(Gateway gateway, NetAddress address, Log log) : TimerEntry, IRdmaHandler
{
    private const long RetryNanos = Units.NanosPerSecond;

    private RdmaEndpoint? _endpoint;
    private Action<string?>? _onStarted;
    private bool _isLost;

    /// <summary>The address; once it is listened on, with the port that was chosen for port 0.</summary>
    public NetAddress Address { get; private set; } = address;

    /// <summary>The address as hosts are told it; null = they are refused for now.</summary>
    public PortRecord? Record { get; set; }

    private Reactor Reactor => gateway.First.Reactor;

    /// <param name="onStarted">Gets null, or why the address cannot be listened on. Then it is not tried again.</param>
    public void Start(Action<string?> onStarted)
    {
        _onStarted = onStarted;
        OnTimer(Reactor.NowNanos);
    }

    public void Close()
    {
        Reactor.Disarm(this);
        _endpoint?.Close();
    }

    public override void OnTimer(long nowNanos) =>
        _endpoint = gateway.First.Rdma!.Listen(new IPEndPoint(Address.Address, Address.Port), this);

    void IRdmaHandler.OnReady(RdmaEndpoint endpoint)
    {
        Address = Address with { Port = (ushort)endpoint.Own.Port };
        if (_isLost) { log.Info($"listening at {NetAddress.RdmaScheme}{Address} again"); }
        _isLost = false;
        _ = TryTellStart(null);
    }

    void IRdmaHandler.OnFailed(RdmaEndpoint endpoint, string? why)
    {
        endpoint.Close();
        if (TryTellStart(why)) { return; }
        if (!_isLost) { log.Warn($"hosts cannot connect over RDMA at {Address}, which is tried again: {why}"); }
        _isLost = true;
        Reactor.Arm(this, Reactor.NowNanos + RetryNanos);
    }

    void IRdmaHandler.OnRequest(RdmaEndpoint request, ReadOnlySpan<byte> data)
    {
        string peer = request.Peer.Address.ToString();
        byte reason = RdmaGreeting.Read(data, out ushort queueId, out int entries);
        if (reason == 0 && queueId > NvmfLimits.Queues) { reason = RdmaGreeting.InvalidQueue; }
        if (reason == 0 && request.OwnReads == 0) { reason = RdmaGreeting.InvalidReadDepth; }
        if (reason != 0)
        {
            gateway.First.Stats.ProtocolErrors++;
            gateway.OnRdmaFailed(peer, $"its request to connect is not one of NVMe (reason {reason})");
            request.Reject(RdmaGreeting.Refusal(reason));
            return;
        }
        TargetCore core = gateway.CoreOf(queueId);
        bool isOpen = Record is not null && gateway.IsServing;
        if (!isOpen || !core.TryCountRdma())
        {
            if (isOpen) { gateway.OnFull(NvmfLimits.RdmaConnections); }
            request.Reject(RdmaGreeting.Refusal(RdmaGreeting.NoResources));
            return;
        }
        RdmaQueue queue = new(gateway, core, queueId, Math.Min(entries, NvmfLimits.RdmaEntries))
        {
            Port = Record,
            // The kernel names no user of such a connection, so even this machine needs a trusted network.
            IsTrusted = gateway.Options.Trusted.Contains(request.Peer.Address),
        };
        MovedRequest moved = request.GiveAway();
        core.Reactor.Post(new Posted(() => queue.Start(moved, peer)));
    }

    private bool TryTellStart(string? failure)
    {
        if (_onStarted is not { } tell) { return false; }
        _onStarted = null;
        tell(failure);
        return true;
    }
}
