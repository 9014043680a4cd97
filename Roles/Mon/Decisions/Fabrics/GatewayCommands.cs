using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;
using static Fastblock.Roles.Mon.Decisions.Common.RequestChecks;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Registers gateways of NVMe over Fabrics. A gateway keeps its number over restarts: the ids of its
/// controllers are made from the number. A name and the same addresses identify a gateway that was started
/// again. The name belongs to the key that the gateway came with.</summary>
internal sealed class GatewayCommands(MonFacts facts)
{
    /// <summary>Numbers that a key for single pools may take.</summary>
    private const int MostOfKey = ClusterLimits.MaxGateways / 2;

    private FabricsMap Fabrics => facts.Map.Fabrics;

    /// <summary>Registers a gateway, renews it, or notes its end.</summary>
    public MonVerdict Announce(ControlRequest asked, Rights rights, string keyName, long nowNanos, long wallMillis)
    {
        GatewayAnnounceRequest request = asked.GatewayAnnounce;
        List<NetAddress> addresses = [], rdma = [];
        if (WhyNot(request, out Guid instance, addresses, rdma) is { } why) { return Invalid(why); }
        bool isKnown = Fabrics.TryGetGateway(request.Name, out GatewayInfo? known);
        bool isRenewal = isKnown && known!.Instance == instance;
        if (request.Stopping && !isRenewal) { return Answer(new ControlReply()); }
        if (isKnown && !MayUse(rights, known!))
        {
            return Refuse(ControlStatus.StatusExists, $"gateway {request.Name} has another key: give this one another "
                + $"name, or have an administrator run 'fastblock subsystem forget {request.Name}'");
        }
        if (!isRenewal && Fabrics.TryGetGatewayOf(instance, out GatewayInfo? other) && !MayUse(rights, other))
        {
            return Invalid("that is the uuid of another gateway");
        }
        bool isSamePlace = isKnown && AreSame(known!.Addresses, addresses) && AreSame(known.RdmaAddresses, rdma);
        if (isKnown && !isRenewal && WhyTaken(known!, instance, isSamePlace, nowNanos) is { } taken) { return taken; }
        GatewayInfo? before = isKnown ? known : FindNumber(rights);
        if (before is null)
        {
            return Refuse(ControlStatus.StatusFailed, (Fabrics.Gateways.Count < ClusterLimits.MaxGateways
                ? $"this key has {MostOfKey}" : $"there are {ClusterLimits.MaxGateways}") + " gateways, which is the "
                + "limit; 'fastblock subsystem forget NAME' forgets one that is gone for good");
        }
        GatewayInfo now = before with
        {
            Name = request.Name,
            Instance = instance,
            Addresses = addresses,
            RdmaAddresses = rdma,
            Host = request.Host,
            Client = rights is KeyRights(var own) ? own.Name : "",
            NeedsProof = request.NeedsProof && facts.Map.Cluster!.HasOwnLevel,
            IsAlive = !request.Stopping,
            IsStopped = request.Stopping,
        };
        if (!isRenewal) { now = now with { Earlier = EarlierOf(before), StartedMillis = wallMillis }; }
        if (request.Stopping) { facts.Gateways.Forget(now.Number); }
        else
        {
            ulong served = request.HasServedEpoch ? request.ServedEpoch : asked.KnownEpoch;
            if (!isRenewal) { facts.Gateways.Forget(now.Number); }
            facts.Gateways.Heard(now.Number, nowNanos, Math.Min(served, facts.Store.Revision));
            facts.Servers.Saw(instance, keyName, $"nvmf.{now.Name}", now.Host, request.Version, nowNanos);
        }
        ControlReply reply = new()
        {
            GatewayAnnounceResult = new GatewayAnnounceResult
            {
                Number = now.Number,
                TtlMs = (uint)(facts.Options.OwnerTtlNanos / Units.NanosPerMilli),
            },
        };
        if (isRenewal && now.ToBytes().AsSpan().SequenceEqual(known!.ToBytes())) { return Answer(reply); }
        MonChanges changes = new(facts.Store);
        changes.Put(now);
        return Do(changes, reply);
    }

    /// <summary>Deletes the record of a gateway that does not come back.</summary>
    public MonVerdict Forget(GatewayForgetRequest request, long nowNanos)
    {
        if (!Fabrics.TryGetGateway(request.Name, out GatewayInfo? gateway))
        {
            return Refuse(ControlStatus.StatusNotFound,
                $"there is no gateway '{request.Name}': 'fastblock subsystem ls' lists them");
        }
        if (IsAlive(gateway, nowNanos))
        {
            return Refuse(ControlStatus.StatusWrongState, $"gateway {gateway.Name} is running: stop it first");
        }
        MonChanges changes = new(facts.Store);
        changes.Delete(MapKeys.Gateway(gateway.Number));
        new Withdrawals(facts).NoteForgotten(changes, gateway);
        facts.Gateways.Forget(gateway.Number);
        return Do(changes);
    }

    /// <summary>True if a client may change the record of a gateway. Administrators, and the host of its name, could
    /// also have it forgotten.</summary>
    private bool MayUse(Rights rights, GatewayInfo gateway)
    {
        if (rights is not KeyRights(var key) || key.IsAdmin || key.Name == gateway.Client) { return true; }
        bool isOfHost = key.Has(AuthRight.Host) && HostClients.HostOf(key.Name) == gateway.Name;
        return isOfHost || !facts.Map.Clients.TryGet(gateway.Client, out _);
    }

    private bool IsAlive(GatewayInfo gateway, long nowNanos) =>
        gateway.IsAlive && !facts.Gateways.IsSilent(gateway.Number, nowNanos);

    private static string? WhyNot(GatewayAnnounceRequest request, out Guid instance, List<NetAddress> addresses,
        List<NetAddress> rdma)
    {
        bool hasInstance = UuidBytes.TryRead(request.Instance, out instance) && instance != Guid.Empty;
        if (!Names.IsValid(request.Name)) { return $"'{request.Name}' is not a name of a gateway: {Names.Rule}"; }
        if (!hasInstance || !IsText(request.Host)) { return "a gateway needs a uuid and the name of its machine"; }
        if (request.Addresses.Count + request.RdmaAddresses.Count is 0 or > ClusterLimits.MaxGatewayAddresses)
        {
            return $"a gateway has 1 to {ClusterLimits.MaxGatewayAddresses} addresses";
        }
        return WhyNot(request.Addresses, addresses) ?? WhyNot(request.RdmaAddresses, rdma);
    }

    private static string? WhyNot(IEnumerable<string> texts, List<NetAddress> addresses)
    {
        foreach (string text in texts)
        {
            if (!NetAddress.TryParse(text, 0, out NetAddress? address) || address.Port == 0 || address.IsWildcard)
            {
                return $"'{text}' is not an address with a port that hosts can connect to";
            }
            addresses.Add(address);
        }
        return null;
    }

    /// <summary>Refuses the name of a gateway to another process, unless the other one was started again.</summary>
    private MonVerdict? WhyTaken(GatewayInfo known, Guid instance, bool isSamePlace, long nowNanos)
    {
        if (known.Is(instance))
        {
            return Refuse(ControlStatus.StatusPermission,
                $"another process runs as gateway {known.Name}, at {string.Join(" and ", known.AddressTexts())}");
        }
        if (!IsAlive(known, nowNanos) || isSamePlace) { return null; }
        return Refuse(ControlStatus.StatusExists,
            $"gateway {known.Name} is running at {string.Join(" and ", known.AddressTexts())}: give this one another "
            + "name; should the other one be dead, try again in "
            + $"{facts.Options.OwnerTtlNanos / Units.NanosPerSecond} s");
    }

    private static bool AreSame(IReadOnlyList<NetAddress> one, List<NetAddress> other)
    {
        if (one.Count != other.Count) { return false; }
        foreach (NetAddress address in one)
        {
            if (!other.Contains(address)) { return false; }
        }
        return true;
    }

    private static List<Guid> EarlierOf(GatewayInfo before)
    {
        List<Guid> earlier = [.. before.Earlier];
        if (before.Instance != Guid.Empty) { earlier.Insert(0, before.Instance); }
        if (earlier.Count > GatewayInfo.EarlierKept) { earlier.RemoveAt(GatewayInfo.EarlierKept); }
        return earlier;
    }

    /// <summary>Returns a new record with the lowest free number. If all numbers are taken, the one of the gateway that
    /// stopped longest ago is used again, unless it belongs to another key.</summary>
    private GatewayInfo? FindNumber(Rights rights)
    {
        GatewayInfo? oldest = null;
        bool hasEnough = rights is KeyRights(var client) && !TenantPart.ServesAll(client)
            && Fabrics.Gateways.Count(one => one.Client == client.Name) >= MostOfKey;
        for (uint number = 1; number <= ClusterLimits.MaxGateways; number++)
        {
            bool isTaken = Fabrics.TryGetGateway(number, out GatewayInfo? gateway);
            if (!isTaken && !hasEnough) { return new GatewayInfo { Number = number }; }
            bool isFree = isTaken && gateway!.IsStopped && MayUse(rights, gateway);
            if (isFree && (oldest is null || gateway!.Changed < oldest.Changed)) { oldest = gateway; }
        }
        return oldest is null ? null : new GatewayInfo { Number = oldest.Number };
    }
}
