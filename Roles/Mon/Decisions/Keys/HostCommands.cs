using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Settings;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Keys;

/// <summary>Decides tokens, and the hosts that join with them (docs/design/monitors.md, "Hosts and tokens").</summary>
internal sealed class HostCommands(MonFacts facts, AuthCommands auth)
{
    private const int MinMetricsToken = 16;
    private const int MaxSettingsBytes = 512;

    private ClusterMap Map => facts.Map;

    public MonVerdict Token(HostTokenRequest request, long wallMillis)
    {
        if (request.Replaces.Length > 0 && !IsTaken(request.Replaces))
        {
            return Refuse(ControlStatus.StatusNotFound,
                $"there is no host '{request.Replaces}' to replace: 'fastblock osd tree' and 'fastblock auth ls' list "
                    + "the hosts");
        }
        _ = PublicKey.TryRead(request.PublicKey.Span, out PublicKey key);
        AuthRecord token = RecordOf($"token.{key}", request.PublicKey, wallMillis);
        if (auth.WhyNotNew(token.Name, request.PublicKey) is { } refusal) { return refusal; }
        token.May = (ulong)AuthRight.Join;
        token.Replaces = request.Replaces;
        token.NoMonitor = request.NoMonitor;
        token.EndsMs = wallMillis + HostClients.TokenMillis;
        MonChanges changes = new(facts.Store);
        changes.Put(token);
        // A command that runs on no host knows none. The stored one may have been replaced since.
        string present = request.MetricsToken.Length > 0 ? request.MetricsToken : facts.Options.MetricsToken();
        if (IsMetricsToken(present) && TryReadSettings(out HostSettingsRecord settings)
            && settings.MetricsToken != present)
        {
            settings.MetricsToken = present;
            changes.Put(StoreKeys.HostSettings, settings.ToByteArray());
        }
        return auth.Done(changes);
    }

    /// <summary>True if a host's right to add a monitor has ended: its monitor has joined, or others have taken the
    /// places. A new monitor gets all secrets of the cluster, so the right must not last.</summary>
    public static bool HasSpentMonitor(ClusterInfo cluster, ClientInfo host)
    {
        if (host.NewMon == 0) { return false; }
        MonInfo? own = cluster.FindMon(mon => mon.Address.ToString() == host.MonAddress);
        return own is null ? MonsFile.MembersOf(cluster).Count >= HostClients.Monitors
            : own.State is MonRecordState.MonMember && own.Id.Value >= host.NewMon;
    }

    /// <summary>Makes a host's client, and ends the token in the same transaction.</summary>
    /// <param name="rights">Those of a token, of the host itself or of an administrator.</param>
    public MonVerdict Join(HostJoinRequest request, Rights rights, long wallMillis)
    {
        if (WhyNot(request, out string wanted) is { } wrong) { return Invalid(wrong); }
        string name = HostClients.NameOf(request.Host);
        ClientInfo? token = rights is KeyRights({ IsToken: true } given) ? given : null;
        bool isAdmin = rights.IsAdmin;
        bool isMember = PublicKey.TryRead(request.PublicKey.Span, out PublicKey key)
            && Map.Clients.TryFind(key, out ClientInfo? holder) && holder.Name == name;
        _ = Map.Clients.TryGet(name, out ClientInfo? old);
        if (token is not null && WhyNotToken(token, request.Host, wallMillis) is { } refused) { return refused; }
        bool replaces = token is { Replaces.Length: > 0 };
        // An administrator may make the key for a host whose OSDs were set up by hand.
        bool isNameTaken = old is not null || (!isAdmin && IsTaken(request.Host));
        if (!isMember && !replaces && isNameTaken)
        {
            return Refuse(ControlStatus.StatusExists, $"the cluster has a host {request.Host} already: give this "
                + "machine a name of its own, or --host NAME. If it is that host, installed anew, join with the token "
                + $"of 'fastblock token --replace {request.Host}'");
        }
        if (!isMember && (old is null ? auth.WhyNotNew(name, request.PublicKey) : auth.WhyNotKey(request.PublicKey))
            is { } unfit)
        {
            return unfit;
        }
        if (!isMember && old is { IsAdmin: true })
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"{name} is an administrator, whose key no token replaces: 'fastblock auth rm {name}' first");
        }
        MonChanges changes = new(facts.Store);
        AuthRecord record = RecordOf(name, request.PublicKey, wallMillis);
        bool noMonitor = token is { NoMonitor: true };
        if (isMember) { _ = facts.Store.TryGetClient(name, out record); }
        else
        {
            record.May = (ulong)(AuthRight.Host | AuthRight.SeeStatus);
            record.Grants.Add(new AuthGrant { Level = AuthLevel.Manage, AllPools = true });
            record.MonAddress = noMonitor ? "" : old?.MonAddress ?? "";
        }
        bool isTrusted = isAdmin;
        if (token is not null || isAdmin)
        {
            if (!noMonitor) { isTrusted |= GrantMonitor(changes, record, request.MonStore, wanted, isAdmin, replaces); }
            if (token is not null) { changes.Delete(MapKeys.Client(token.Name)); }
            changes.Put(record);
        }
        HostJoinResult result = new() { Settings = SettingsOf(changes, request), MonAddress = record.MonAddress };
        result.NoNewMonitor = record.NewMon == 0;
        result.HasWorkerKey = SettleWorker(changes, request, isTrusted, replaces && !isMember, wallMillis);
        return Do(changes, new ControlReply { HostJoinResult = result });
    }

    private static MonVerdict? WhyNotToken(ClientInfo token, string host, long wallMillis)
    {
        if (wallMillis >= token.EndsMillis) { return Forbid("the token is older than an hour"); }
        bool isForOther = token.Replaces.Length > 0 && token.Replaces != host;
        return isForOther ? WrongState($"the token is for the host {token.Replaces}, not for {host}") : null;
    }

    /// <param name="monAddress">The address of the request as records have it.</param>
    private static string? WhyNot(HostJoinRequest request, out string monAddress)
    {
        monAddress = "";
        if (!HostClients.IsValid(request.Host)) { return $"this is not a name of a host: {HostClients.NameRule}"; }
        if (request.MonAddress.Length > 0)
        {
            if (!NetAddress.TryParse(request.MonAddress, 0, out NetAddress? address) || address.Port == 0)
            {
                return "the monitor's address is not an address with a port";
            }
            monAddress = address.ToString();
        }
        const string Wrong = "the settings of a host are its networks and a token for the metrics";
        if (request.Settings is not { } settings || settings.CalculateSize() > MaxSettingsBytes) { return Wrong; }
        bool hasNetworks = Subnet.TryParse(settings.Network, out _)
            && (settings.ClusterNetwork.Length == 0 || Subnet.TryParse(settings.ClusterNetwork, out _));
        return hasNetworks && IsMetricsToken(settings.MetricsToken) ? null : Wrong;
    }

    private static bool IsMetricsToken(string token) =>
        token.Length is >= MinMetricsToken and <= MaxSettingsBytes
        && !token.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>Notes where a host runs its monitor, and lets it add one if the cluster or the host lacks that.
    /// </summary>
    /// <param name="replaces">True if the token was made for this host. Only such a one replaces a monitor.</param>
    /// <returns>True if it may add one.</returns>
    private bool GrantMonitor(MonChanges changes, AuthRecord host, ByteString store, string wanted, bool isAdmin,
        bool replaces)
    {
        ClusterInfo cluster = Map.Cluster!;
        bool hasStore = UuidBytes.TryRead(store, out Guid uuid) && uuid != Guid.Empty
            && cluster.FindMon(mon => mon.Store == uuid) is not null;
        bool isListed = cluster.FindMon(mon => mon.Address.ToString() == host.MonAddress) is not null;
        if (!isListed && MayRunMonitor(host.Name, wanted, isAdmin)) { host.MonAddress = wanted; }
        bool isWanted = HostClients.LacksMonitors(cluster) || (isListed && replaces);
        // An administrator needs no such right to add the monitor.
        if (hasStore || isAdmin || host.MonAddress.Length == 0 || !isWanted) { return false; }
        uint next = 1;
        foreach (MonInfo mon in cluster.Mons) { next = Math.Max(next, mon.Id.Value + 1); }
        host.NewMon = (uint)changes.Take(StoreKeys.NextMon, next, count: 0);
        return true;
    }

    /// <summary>Makes the client of a host's worker, which gets the secrets of all repositories.</summary>
    /// <param name="isTrusted">True if the caller can get them anyway: as an administrator, or by a monitor.</param>
    /// <param name="isReplaced">True if the host has lost its keys, which end now.</param>
    /// <returns>True if the client has the key of the request.</returns>
    private bool SettleWorker(MonChanges changes, HostJoinRequest request, bool isTrusted, bool isReplaced,
        long wallMillis)
    {
        ByteString key = request.WorkerKey;
        ClientInfo? old = HostClients.WorkerOf(Map.Clients, request.Host);
        if (old is not null && old.Keys.Any(known => known.PublicKey == key)) { return true; }
        AuthRecord record = RecordOf(HostClients.WorkerNameOf(request.Host), key, wallMillis);
        record.May = (ulong)AuthRight.Work;
        bool isTaken = isTrusted && key != request.PublicKey
            && (old is null ? auth.WhyNotNew(record.Name, key) : auth.WhyNotKey(key)) is null;
        if (isTaken) { changes.Put(record); }
        else if (isReplaced && old is not null) { changes.Delete(MapKeys.Client(old.Name)); }
        return isTaken;
    }

    /// <summary>True if a client or an OSD has this host's name. A host may remove its own OSDs, so a token does not
    /// give it those of another one.</summary>
    private bool IsTaken(string host) =>
        Map.Clients.TryGet(HostClients.NameOf(host), out _) || Map.Osds.Exists(osd => osd.Host == host);

    /// <summary>True if a host gets the right to a monitor at this address. It may remove that monitor, too, so only an
    /// administrator can name one that exists.</summary>
    private bool MayRunMonitor(string host, string address, bool isAdmin)
    {
        if (address.Length == 0) { return false; }
        foreach (ClientInfo client in Map.Clients.All)
        {
            if (client.MonAddress == address && client.Name != host) { return false; }
        }
        foreach (MonInfo mon in Map.Cluster!.Mons)
        {
            if (mon.Address.ToString() == address) { return isAdmin; }
        }
        return HostClients.LacksMonitors(Map.Cluster);
    }

    /// <summary>Returns the settings that all hosts share. The first host brings them.</summary>
    private HostSettingsRecord SettingsOf(MonChanges changes, HostJoinRequest request)
    {
        if (TryReadSettings(out HostSettingsRecord known)) { return known; }
        changes.Put(StoreKeys.HostSettings, request.Settings.ToByteArray());
        return request.Settings;
    }

    private bool TryReadSettings(out HostSettingsRecord settings)
    {
        settings = new HostSettingsRecord();
        return facts.Store.TryGet(StoreKeys.HostSettings, out StoreValue value)
            && ProtoReader.TryParse(HostSettingsRecord.Parser, value.Bytes, out settings);
    }

    private static AuthRecord RecordOf(string name, ByteString key, long wallMillis) => new()
    {
        Name = name,
        CreatedMs = wallMillis,
        Keys = { new AuthKey { PublicKey = key, CreatedMs = wallMillis } },
    };
}
