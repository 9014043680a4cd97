using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions;

/// <summary>Decides whether a peer may have a command carried out. Asked when the command is decided, not when it
/// arrives: its rights may have been taken away in between.</summary>
internal sealed class CommandAccess(MonFacts facts)
{
    private readonly CommandTargets _targets = new(facts);
    private readonly TenantRules _tenants = new(facts);

    private ClusterMap Map => facts.Map;

    /// <summary>Finds the rights of a peer.</summary>
    /// <param name="client">Null = everything is allowed: the peer is a node, or the cluster asks for no key.</param>
    /// <returns>Null, or the refusal of a peer that may do nothing.</returns>
    public MonVerdict? Find(Caller caller, out ClientInfo? client)
    {
        client = null;
        AuthMode mode = Map.Cluster!.Auth;
        if (mode is AuthMode.AuthOff) { return null; }
        // Such a node has greeted before its key was in the map, as during 'mon recover'. A refusal would end it.
        if (!caller.HasKey && mode is AuthMode.AuthRequired && caller.Role is not PeerRole.Client)
        {
            return Refuse(ControlStatus.StatusAgain, "the keys have changed: connect again");
        }
        if (!caller.HasKey)
        {
            return mode is AuthMode.AuthOptional ? null
                : Refuse(ControlStatus.StatusPermission, "this cluster requires a key: --key FILE");
        }
        if (caller.Role is not PeerRole.Client) { return null; }
        if (Sabotage.Is(SabotageKind.RightsOfArrival) && caller.EarlyRights is not null)
        {
            client = caller.EarlyRights;
            return null;
        }
        return Map.Clients.TryFind(caller.Key, out client) && client.Name == caller.Name ? null
            : Refuse(ControlStatus.StatusPermission,
                $"this cluster does not know the key {caller.Key} of {caller.Name} any more: 'fastblock auth ls' lists "
                    + "those that it knows");
    }

    /// <summary>Returns the part of the map that a peer may see.</summary>
    public MapView ViewOf(Caller caller) =>
        Find(caller, out ClientInfo? client) is not null ? MapView.Nothing : client is null ? MapView.All
            : MapView.Of(client, Map);

    /// <returns>Null if the command may be carried out, otherwise the refusal.</returns>
    /// <param name="client">As in <see cref="Find"/>.</param>
    public MonVerdict? WhyNot(ControlRequest request, Caller caller, ClientInfo? client)
    {
        bool isOfNode = caller is { HasKey: true, Role: not PeerRole.Client }
            && Map.Cluster!.Auth is not AuthMode.AuthOff;
        if (isOfNode) { return WhyNotNode(request, caller); }
        if (request.MonBackup is not null && !caller.HasKey && !Map.Cluster!.Authority.IsNone)
        {
            return Refuse(ControlStatus.StatusPermission,
                "the backup has the cluster's secrets, and only a connection with a key is encrypted: give --key FILE, "
                    + "which 'fastblock auth add NAME --may admin' makes");
        }
        if (request is { RepoAdd: not null } or { RepoAccess: not null } && !caller.IsProved
            && Map.Cluster!.Auth is not AuthMode.AuthOff)
        {
            return Refuse(ControlStatus.StatusPermission,
                "a repository has secrets, and only a connection with a key is encrypted: give --key FILE, "
                    + "which 'fastblock auth add NAME --may admin' makes");
        }
        if (client is null) { return null; }
        if (client.IsToken)
        {
            return request.HostJoin is not null || IsQuestion(request) ? null
                : Refuse(ControlStatus.StatusPermission, $"{client.Name} is a token: it serves 'fastblock join' alone");
        }
        if (HostAccess.Allows(Map, request, client) || IsWorkOnStandby(request, client)) { return null; }
        bool addsFollowed = request.MirrorChange is { } change && new FollowedPools(facts).Covers(change);
        if (addsFollowed && client.Has(AuthRight.Work)) { return null; }
        if (_tenants.WhyNotName(request, client) is { } foreign) { return foreign; }
        return WhyNotRight(request, client) ?? _tenants.WhyNot(request, client);
    }

    private bool IsWorkOnStandby(ControlRequest request, ClientInfo client) => client.Has(AuthRight.Work)
        && (request.ImageAcquire?.Image ?? request.ImageRenew?.Image ?? request.ImageRelease?.Image) is { } id
        && Map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.IsStandby;

    /// <summary>A weight takes from the images of all pools.</summary>
    private bool ChangesWeight(LimitRequest? request, ClientInfo client) => request is not null
        && (request.Set.Any(one => one.Kind is LimitKind.Weight)
            || (request.Unset.Contains(LimitKind.Weight)
                && Map.TryGetImage(request.Pool, request.Image, out ImageInfo? it)
                && it.Limits[LimitKind.Weight] is not null && client.Allows(AuthLevel.Read, it.Pool, it.Id)));

    private MonVerdict? WhyNotRight(ControlRequest request, ClientInfo client)
    {
        CommandRight right = ChangesWeight(request.ImageLimit, client) ? CommandRight.Admin
            : request.SeriesChange is { Change: not SeriesChange.Prepare } ? CommandRight.Admin
            : request.SeriesSnapshot is { Turn: not 0 } ? CommandRight.Work
            : AttachmentCommands.RightFor(Map, request) ?? RequestRules.Of(request.CommandCase).Right;
        return right switch
        {
            CommandRight.None => null,
            CommandRight.SeeServers when WhyNotImages(request, client, CommandRight.Manage) is null => null,
            CommandRight.SeeStatus or CommandRight.SeeServers =>
                Needs(client, AuthRight.SeeStatus, "see the status of the cluster"),
            CommandRight.AddOsds => Needs(client, AuthRight.AddOsds, "add OSDs"),
            CommandRight.Work => Needs(client, AuthRight.Work, "work with repositories"),
            CommandRight.Admin => IsQuestion(request) || client.IsAdmin ? null : Refuse(ControlStatus.StatusPermission,
                $"{client.Name} may not do this, being no administrator: "
                    + (ForTenant(client, "") ?? RightsAdvice.ForAdmin(client.Name))),
            CommandRight.Manage when request.Turn is not null && HostClients.HostOf(client.Name) is not null
                && WhyNotImages(request, client, right) is not null => Refusal(client, "restart hosts", "--may host"),
            CommandRight.Read when request.ImageOffer is { } offer =>
                WhyNotImages(request, client, right) ?? WhyNotNqn(offer, client),
            // A new mark keeps all others out, and stops the image's schedules.
            CommandRight.Write when request.ImageProgress is { Unfinished: not null } progress
                && Map.TryGetImage(new ImageId(progress.Image), out ImageInfo? image) && image.Unfinished is null =>
                WhyNotImages(request, client, CommandRight.Manage),
            CommandRight.Manage when request.ImageCreateShared?.Parent is { } parent =>
                WhyNotImages(request, client, right)
                    ?? WhyNotImages(new() { SnapshotList = new() { Image = parent.Image } }, client, CommandRight.Read),
            CommandRight.Backup => WhyNotBackup(request, client),
            CommandRight.Read or CommandRight.Write or CommandRight.Manage => WhyNotImages(request, client, right),
            _ => Refuse(ControlStatus.StatusPermission, $"{client.Name} is a client: only nodes may ask this"),
        };
    }

    /// <summary>True if a request changes nothing. Clients learn the newest revision from its answer.</summary>
    private static bool IsQuestion(ControlRequest request) => request.ClusterFlags is { Set: 0, Clear: 0 };

    /// <summary>A node speaks for itself alone.</summary>
    private static MonVerdict? WhyNotNode(ControlRequest request, Caller caller)
    {
        bool isAllowed = RequestRules.Of(request.CommandCase).Right switch
        {
            CommandRight.None => true,
            CommandRight.Monitor => caller.Role is PeerRole.Mon,
            CommandRight.Node => (request.OsdBoot?.Id ?? request.OsdHeartbeat?.Id ?? request.OsdStop?.Id
                    ?? request.PairPermit?.Osd) is not { } id
                || (caller.Role is PeerRole.Osd && id == caller.NodeId),
            _ => IsQuestion(request),
        };
        return isAllowed ? null
            : Refuse(ControlStatus.StatusPermission, $"{caller.Name} may not ask this: it has the key of a node");
    }

    private MonVerdict? Needs(ClientInfo client, AuthRight right, string doing) => client.Has(right) ? null
        : Refusal(client, doing, $"--may {GrantNames.WordFor(right)}");

    private MonVerdict? WhyNotImages(ControlRequest request, ClientInfo client, CommandRight right)
    {
        AuthLevel level = right switch
        {
            CommandRight.Manage => AuthLevel.Manage,
            CommandRight.Write => AuthLevel.Write,
            _ => request.ImageRenew is { Generation: > 0 } ? AuthLevel.Write : AuthLevel.Read,
        };
        List<CommandTarget> targets = _targets.Of(request);
        foreach (CommandTarget target in targets)
        {
            if (IsAllowed(client, level, target)) { continue; }
            // A subsystem that the client may not see is answered like one that does not exist.
            if (target.Subsystem is { } subsystem
                && !targets.Exists(one => one.Subsystem is not null && IsAllowed(client, AuthLevel.Read, one)))
            {
                if (request.HostSecrets is not null) { return Refusal(client, "serve *", "--write '*'"); }
                CommandTarget none = CommandTargets.NoVolumes;
                return IsAllowed(client, level, none) ? SubsystemCommands.NoSuchSubsystem(subsystem)
                    : Refusal(client, none.Doing, GrantNames.OptionFor(level, none.Name, ""));
            }
            bool isSecret = target.IsById && !IsAllowed(client, AuthLevel.Read, target);
            string known = target is { Image: null, Pool: { } id } && IsAllowed(client, AuthLevel.Read, target)
                && facts.Map.TryGetPool(id, out PoolInfo? pool) ? pool.Name : target.Name;
            string name = isSecret ? $"image {target.Image!.Value.Value}" : known;
            string[] parts = known.Split('/');
            string doing = target.Pool is null ? target.Doing : $"{target.Doing} {name}";
            return Refusal(client, doing, isSecret ? GrantNames.OptionFor(level, "POOL", "IMAGE")
                : GrantNames.OptionFor(level, parts[0], parts.Length > 1 ? parts[1] : ""));
        }
        return null;
    }

    private MonVerdict? WhyNotBackup(ControlRequest request, ClientInfo client)
    {
        foreach (CommandTarget target in _targets.Of(request))
        {
            if (client.AllowsBackup(target.Pool!.Value, target.Image)) { continue; }
            string name = IsAllowed(client, AuthLevel.Read, target) ? target.Name : "POOL/IMAGE";
            return Refusal(client, $"{target.Doing} {name}", $"--backup {name}");
        }
        return null;
    }

    /// <summary>An offer under the NQN of a subsystem uses up its number 1, and its hosts could take the image for one
    /// of theirs. The offer of volume 1 itself changes nothing.</summary>
    private MonVerdict? WhyNotNqn(ImageOfferRequest offer, ClientInfo client)
    {
        bool isAllowed = !Map.Fabrics.TryGetSubsystem(offer.Nqn, out SubsystemInfo? subsystem)
            || (subsystem.TryGetNamespace(1, out NamespaceInfo first)
                && first.IsSameAs(new(1, new ImageId(offer.Image), offer.Snapshot, HasLargeBlocks: offer.LargeBlocks)))
            || _targets.Volumes("", offer.Nqn).TrueForAll(volume => IsAllowed(client, AuthLevel.Manage, volume));
        return isAllowed ? null : Refuse(ControlStatus.StatusPermission,
            $"{offer.Nqn} is the NQN of a subsystem that {client.Name} may not manage: give another one with --nqn");
    }

    private static bool IsAllowed(ClientInfo client, AuthLevel level, CommandTarget target)
    {
        if (target.Pool is { } pool)
        {
            return target.Image is { } image ? client.Allows(level, pool, image) : client.Allows(level, pool);
        }
        foreach (AccessGrant grant in client.Grants)
        {
            if (grant.Level >= level && grant.Image is null) { return true; }
        }
        return client.IsAdmin;
    }

    private MonVerdict Refusal(ClientInfo client, string doing, string option) => Refuse(ControlStatus.StatusPermission,
        $"{client.Name} may not {doing}: {ForTenant(client, option) ?? RightsAdvice.Grant(client.Name, option)}");

    /// <returns>Null unless the right would lead a tenant out of its pool. No refusal advises that.</returns>
    private string? ForTenant(ClientInfo client, string option) =>
        Map.TryGetPool(TenantPart.OfKey(Map, client).Pool, out PoolInfo? pool)
            ? RightsAdvice.ForTenant(pool.Name, option) : null;
}
