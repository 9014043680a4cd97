using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>The rights of a peer, or the refusal of one that may do nothing.</summary>
internal readonly union RightsOrRefusal(Rights, MonVerdict);

/// <summary>
/// Decides whether a peer may have a command carried out. Asked when the command is decided, not when it arrives: its
/// rights may have been taken away in between. The checks have this order:
/// <list type="number">
/// <item><see cref="Find"/> refuses an unknown key, and a peer without one if the cluster requires keys.</item>
/// <item>A node must meet the request's row in <see cref="Demands"/>. Nothing else is asked of it.</item>
/// <item>Secrets need an encrypted connection. Nothing else is asked of a peer that needs no key.</item>
/// <item>A key passes if the row exempts it. For a host, <see cref="HostAccess"/> says what is its own.</item>
/// <item>Any other request of a token is refused.</item>
/// <item><see cref="TenantRules.WhyNotName"/> refuses a name that is kept for others.</item>
/// <item>The key must meet the row, as <see cref="DemandCheck"/> judges it.</item>
/// <item><see cref="TenantRules.WhyNot"/> refuses a tenant some things that its rights would allow.</item>
/// </list>
/// The decision then gets the rights, and shows or changes only what they cover. At last <see cref="TenantGuard"/>
/// examines its changes.
/// </summary>
internal sealed class CommandAccess(MonFacts facts)
{
    private readonly Demands _demands = new(facts);
    private readonly TenantRules _tenants = new(facts);

    private ClusterMap Map => facts.Map;

    public RightsOrRefusal Find(Caller caller)
    {
        AuthMode mode = Map.Cluster!.Auth;
        if (mode is AuthMode.AuthOff || (mode is AuthMode.AuthOptional && !caller.HasKey))
        {
            return NoKeyNeeded.Instance;
        }
        if (caller.Role is not PeerRole.Client)
        {
            if (caller.HasKey) { return new NodeRights(caller); }
            // Such a node has greeted before its key was in the map, as during 'mon recover'. A refusal would end it.
            return Refuse(ControlStatus.StatusAgain, "the keys have changed: connect again");
        }
        if (!caller.HasKey) { return Forbid("this cluster requires a key: --key FILE"); }
        if (caller.EarlyRights is { } early && Sabotage.Is(SabotageKind.RightsOfArrival)) { return early; }
        if (Map.Clients.TryFind(caller.Key, out ClientInfo? key) && key.Name == caller.Name)
        {
            return new KeyRights(key);
        }
        return Forbid($"this cluster does not know the key {caller.Key} of {caller.Name} any more: 'fastblock auth ls' "
            + "lists those that it knows");
    }

    /// <summary>Returns the part of the map that a peer may see.</summary>
    public MapView ViewOf(Caller caller) => Find(caller) switch
    {
        KeyRights rights => MapView.Of(rights.Key, Map),
        NoKeyNeeded or NodeRights => MapView.All,
        MonVerdict => MapView.Nothing,
    };

    /// <returns>Null if the command may be carried out, otherwise the refusal.</returns>
    public MonVerdict? WhyNot(ControlRequest request, Caller caller) => Find(caller) switch
    {
        Rights rights => WhyNot(request, caller, rights),
        MonVerdict refusal => refusal,
    };

    /// <summary>The same for a peer whose rights have been found.</summary>
    public MonVerdict? WhyNot(ControlRequest request, Caller caller, Rights rights) => rights switch
    {
        NodeRights(var node) => WhyNotNode(_demands.Of(request, rights), node),
        NoKeyNeeded => WhyNotEncrypted(request, caller),
        KeyRights(var key) => WhyNotEncrypted(request, caller) ?? WhyNotKey(request, _demands.Of(request, rights), key),
    };

    private static MonVerdict? WhyNotNode(Demand demand, Caller node)
    {
        bool isAllowed = demand switch
        {
            KeyDemand any => any.AdmitsNodes,
            NodeDemand(var role, var id) => (role is null || role == node.Role) && (id is null || id == node.NodeId),
            _ => false,
        };
        return isAllowed ? null : Forbid($"{node.Name} may not ask this: it has the key of a node");
    }

    private MonVerdict? WhyNotEncrypted(ControlRequest request, Caller caller)
    {
        const string Advice = "only a connection with a key is encrypted: give --key FILE, which 'fastblock auth add "
            + "NAME --may admin' makes";
        ClusterInfo cluster = Map.Cluster!;
        return request switch
        {
            { MonBackup: not null } when !caller.HasKey && !cluster.Authority.IsNone =>
                Forbid($"the backup has the cluster's secrets, and {Advice}"),
            { RepoAdd: not null } or { RepoAccess: not null }
                when !caller.IsProved && cluster.Auth is not AuthMode.AuthOff =>
                Forbid($"a repository has secrets, and {Advice}"),
            _ => null,
        };
    }

    private MonVerdict? WhyNotKey(ControlRequest request, Demand demand, ClientInfo key)
    {
        // No tenant has a key that can be exempt, so the rules for tenants are not needed then.
        if (IsExempt(demand.Exempt, request, key)) { return null; }
        if (key.IsToken) { return Forbid($"{key.Name} is a token: it serves 'fastblock join' alone"); }
        return _tenants.WhyNotName(request, key)
            ?? new DemandCheck(Map, key).WhyNot(demand)
            ?? _tenants.WhyNot(request, key);
    }

    private bool IsExempt(Also exempt, ControlRequest request, ClientInfo key)
    {
        if (key.IsToken) { return exempt.HasFlag(Also.Token); }
        if (exempt.HasFlag(Also.AnyHost) && HostAccess.HostOf(key) is not null) { return true; }
        if (exempt.HasFlag(Also.OwnHost) && HostAccess.IsOwn(Map, request, key)) { return true; }
        if (exempt.HasFlag(Also.Worker) && key.Has(AuthRight.Work)) { return true; }
        return exempt.HasFlag(Also.ManagerOfAll) && key.Allows(AuthLevel.Manage, CommandTargets.NoPool);
    }
}
