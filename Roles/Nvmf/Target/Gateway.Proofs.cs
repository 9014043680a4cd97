using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport.Tls;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Target;

/// <content>Hosts that have to prove who they are. Until then a connection has no part in the decisions about paths,
/// and cannot disturb the host whose name it uses.</content>
internal sealed partial class Gateway
{
    private const string NoSecret = "it has no secret, and is in no trusted network: 'fastblock subsystem allow NAME "
        + "HOSTNQN --new-secret' makes one, or --secret-file for a single image; or set trust_network";

    private readonly Dictionary<string, SubsystemSecrets> _secrets = new(StringComparer.Ordinal);

    private readonly TlsKeys _tlsKeys = new();

    /// <summary>What TLS needs; null as long as no host has a key for it.</summary>
    public ITlsContextSource? TlsContexts { get; private set; }

    /// <summary>Sets the secrets of a subsystem, as the monitors have them.</summary>
    public void SetSecrets(string subsystem, SubsystemSecrets secrets)
    {
        _secrets[subsystem] = secrets;
        foreach (NvmfController controller in _controllers.Values)
        {
            if (controller.Host.Subsystem == subsystem
                && secrets.Hosts.TryGetValue(controller.Host.Host, out HostSecrets? now) && now.Host is not null)
            {
                controller.NewSecrets = now;
            }
        }
        _tlsKeys.Set(subsystem, secrets);
        bool isWanted = false;
        foreach (HostSecrets one in secrets.Hosts.Values) { isWanted |= one.Tls is not null; }
        if (!isWanted || TlsContexts is not null) { return; }
        string whyNot = OpenSslLibrary.WhyMissing ?? "";
        TlsContexts = whyNot.Length > 0 ? null
            : TlsContext.TryCreate(new TlsServerOptions { Psks = _tlsKeys, OnlyTls13 = true }, out whyNot);
        if (TlsContexts is null) { _log.Warn($"hosts cannot connect by TLS: {whyNot}"); }
    }

    /// <summary>Called when a host could not begin with TLS.</summary>
    public void OnTlsFailed(NvmeQueue queue, string why)
    {
        queue.Core.Stats.Unproved++;
        if (_refusedLines.ShouldSay(First.Reactor.NowNanos, out _))
        {
            _log.Warn($"a host at {queue.Peer} was refused: TLS: {why}");
        }
    }

    /// <summary>True until the gateway stops.</summary>
    public bool IsServing => !_isStopping;

    /// <inheritdoc cref="LacksSecretsOf(SubsystemInfo)"/>
    public bool LacksSecretsOf(string subsystem) => SubsystemOf(subsystem) is { } known && LacksSecretsOf(known);

    /// <summary>True if the gateway lacks the subsystem's newest secrets.</summary>
    public bool LacksSecretsOf(SubsystemInfo subsystem) => subsystem.SecretsVersion > 0
        && (!_secrets.TryGetValue(subsystem.Nqn, out SubsystemSecrets? known)
            || known.Version < subsystem.SecretsVersion);

    /// <summary>Called when a host has proved who it is: lets it in.</summary>
    public void OnProved(NvmeQueue queue)
    {
        QueueSeat seat = queue.Seat;
        if (seat.QueueId == 0)
        {
            Enter(seat.Controller);
            return;
        }
        First.Reactor.Post(new Posted(() =>
        {
            if (TryUseQueue(seat.Controller, seat.QueueId)) { return; }
            queue.Core.Reactor.Post(new Posted(queue.Abort)); // the host has another one with this number
        }));
    }

    /// <summary>Any core: called when a host has failed to prove who it is.</summary>
    public void OnUnproved(NvmeQueue queue, string why)
    {
        queue.Core.Stats.Unproved++;
        First.Reactor.Post(new Posted(() => SayRefused(queue.Peer, queue.Seat.Controller.Host, why)));
    }

    /// <summary>Finds what a host has to know.</summary>
    /// <param name="secrets">Null if the host is believed.</param>
    /// <returns>Status of the Connect.</returns>
    private ushort FindSecrets(NvmeQueue queue, SubsystemInfo subsystem, ConnectData data, out HostSecrets? secrets)
    {
        secrets = null;
        if (queue.Proved.Host.Length > 0 && queue.Proved.Host != data.Host)
        {
            SayRefused(queue.Peer, data, $"it has the TLS key of {queue.Proved.Host}");
            return NvmeStatus.ConnectHost;
        }
        if (subsystem.Nqn == Nqns.Discovery) { return NvmeStatus.Success; } // its log hides what the peer cannot use
        if (Options.SecretOfAll is null && !subsystem.TryGetSecured(data.Host, out _))
        {
            if (queue.IsTrusted || Sabotage.Is(SabotageKind.NvmeHostBelieved)) { return NvmeStatus.Success; }
            SayRefused(queue.Peer, data, NoSecret);
            // Not for good: Linux then keeps the disks of a host that reconnects, until its network is trusted.
            return NvmeStatus.ConnectHost & ~NvmeStatus.DoNotRetry;
        }
        secrets = Options.SecretOfAll;
        if (secrets is null
            && (LacksSecretsOf(subsystem) || !_secrets[subsystem.Nqn].Hosts.TryGetValue(data.Host, out secrets)))
        {
            SayRefused(queue.Peer, data, "the monitors have not told its secret yet");
            return NvmeStatus.ConnectBusy;
        }
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            SayRefused(queue.Peer, data, $"its secret cannot be checked: {missing}");
            return NvmeStatus.ConnectBusy;
        }
        if (secrets.Tls is null || queue.Proved.Subsystem == subsystem.Nqn) { return NvmeStatus.Success; }
        SayRefused(queue.Peer, data, "it has to connect by TLS: 'nvme connect -t tcp --tls'");
        return NvmeStatus.ConnectHost;
    }

    /// <summary>True if a host has got its first secret or TLS key since it connected. Anybody may have used its name
    /// until then.</summary>
    private static bool LacksProof(NvmfController controller, SubsystemInfo subsystem)
    {
        if (!subsystem.TryGetSecured(controller.Host.Host, out SecuredHost needed)) { return false; }
        if (Sabotage.Is(SabotageKind.BelievedHostStays)) { return false; }
        bool lacksSecret = needed.HasSecret && controller.FirstSecrets?.Host is null;
        bool lacksTls = needed.HasTls && controller.FirstSecrets?.Tls is null;
        return lacksSecret || lacksTls;
    }

    /// <summary>Gives a controller its volumes.</summary>
    private void Enter(NvmfController controller)
    {
        ConnectData host = controller.Host;
        controller.Path = Keeper.Paths.Connect(new PathHost(host.Subsystem, host.Host, host.HostId),
            controller.Address, controller);
        controller.Views = ViewsOf(controller);
        _log.Info($"host {host.Host} at {controller.Address} has controller {controller.Id} of {host.Subsystem}");
    }

    private bool TryUseQueue(NvmfController controller, ushort queueId)
    {
        if (controller.IsDead || (controller.QueuesInUse >> queueId & 1) != 0) { return false; }
        controller.QueuesInUse |= 1UL << queueId;
        Keeper.Paths.QueueMade(controller.Path!);
        return true;
    }
}
