using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>Plans the clients and the NVMe subsystems of a restore. None of them gets an image that the described
/// cluster did not have, and no restored image goes to a client or a subsystem that only has the old name.</summary>
internal sealed class SiteAccess(CopyRun run, SiteTargets targets, SitePlan plan)
{
    private SiteView Site => targets.Site;

    /// <summary>True if an earlier run has made all settings. Access that is missing now was taken away since.
    /// </summary>
    private bool IsRepeated => plan.Kept.Count > 0;

    /// <param name="open">The images that this run makes or finishes.</param>
    public async ReactorTask AddClientsAsync(HashSet<ImageSpec> open)
    {
        Dictionary<string, AuthClient> present = [];
        _ = MonCalls.Accepted(await run.Calls.PagesAsync(new() { AuthList = new() { Paged = true } }, reply =>
        {
            foreach (AuthClient client in reply.AuthListResult.Clients) { present[client.Name] = client; }
            return reply.AuthListResult is { More: true, Clients: [.., { } last] }
                ? new() { AuthList = new() { Paged = true, After = last.Name } } : null;
        }), "clients");
        List<ImageSpec> strangers = [.. targets.Map.Images.Where(one => one.IsNamed)
            .Select(one => ImageSpec.Parse(targets.Map.FullName(one.Id))).Where(name => !open.Contains(name))
            .DistinctBy(name => name.Pool)];
        foreach (AuthRecord client in Site.Description.Clients.Where(one => one.Keys.Count > 0))
        {
            AddClient(client, present.GetValueOrDefault(client.Name), strangers);
        }
        if (targets.IsMirror) { NoteFurtherRights(present.Values, open); }
    }

    public void AddSubsystems()
    {
        HashSet<ulong> shared = [.. Site.Description.Subsystems.SelectMany(one => one.Namespaces)
            .CountBy(volume => volume.Image).Where(one => one.Value > 1).Select(one => one.Key)];
        foreach (SubsystemRecord old in Site.Description.Subsystems)
        {
            // A short name gets a new NQN. Under the old one, a host that still runs would go on with older data.
            string name = Nqns.Shorten(Site.Cluster, old.Nqn);
            _ = targets.Map.Fabrics.TryGetSubsystem(Nqns.Resolve(targets.Map.Cluster!.Uuid, name)!,
                out SubsystemInfo? present);
            if (present is not null && present.Serial != old.Serial)
            {
                plan.FailSetting($"subsystem {name}: this cluster has another one of that name");
                continue;
            }
            if (present is null && IsRepeated)
            {
                plan.Notes.Add($"subsystem {name} is not made, since it may have been removed after an earlier run");
                continue;
            }
            if (present is null) { AddCreation(old, name); }
            else if (targets.IsMirror && !HasSameHosts(old, present))
            {
                plan.Notes.Add($"subsystem {name} lets in other hosts here than at the other site");
            }
            if (!IsRepeated) { AddSecuredHosts(old, name, present); }
            foreach (NamespaceRecord volume in old.Namespaces)
            {
                if (present?.TryGetNamespace(volume.Nsid, out _) is true) { continue; }
                AddVolume(name, volume, shared.Contains(volume.Image));
            }
        }
    }

    /// <summary>A switch takes no right away, though the other site may have revoked it.</summary>
    private void NoteFurtherRights(IEnumerable<AuthClient> present, HashSet<ImageSpec> open)
    {
        HashSet<string> pools = [.. open.Select(image => image.Pool)];
        ILookup<string, AuthRecord> described = Site.Description.Clients.ToLookup(client => client.Name);
        foreach (AuthClient client in present.OrderBy(one => one.Name, StringComparer.Ordinal))
        {
            AuthRecord? same = described[client.Name]
                .FirstOrDefault(one => client.Keys.All(key => one.Keys.Any(other => other.PublicKey == key)));
            List<AuthGrantName?> known = [.. same?.Grants.Select(NameOf) ?? []];
            bool isOfHost = (client.May & (ulong)(AuthRight.Host | AuthRight.Work)) != 0;
            // Namesakes with other keys have their note already.
            ulong may = described[client.Name].FirstOrDefault()?.May ?? 0;
            bool isAdminOnlyHere = (client.May & ~may & (ulong)AuthRight.Admin) != 0;
            bool hasMore = isAdminOnlyHere || client.Grants.Any(grant => Reaches(grant) && !known.Contains(grant));
            if (!hasMore || isOfHost) { continue; }
            plan.Notes.Add($"client {client.Name} keeps a key or a right to these volumes that the other site lacks");
        }

        bool Reaches(AuthGrantName grant) => grant.Image.Length > 0 ? open.Contains(new(grant.Pool, grant.Image))
            : grant.Pool == "*" || pools.Contains(grant.Pool);
    }

    /// <param name="strangers">For each pool that has any, an image that this run does not restore.</param>
    private void AddClient(AuthRecord client, AuthClient? present, List<ImageSpec> strangers)
    {
        List<AuthGrantName> grants = [.. client.Grants.Select(NameOf).OfType<AuthGrantName>()];
        long leftMillis = client.EndsMs == 0 ? 0 : client.EndsMs - run.Reactor.Clock.WallMillis;
        if (client.EndsMs != 0 && leftMillis <= 0) { return; }
        if (present is not null)
        {
            AddRights(client, present, grants.FindAll(one => one.Image.Length > 0 && !present.Grants.Contains(one)));
            if (targets.IsMirror && grants.Exists(one => one.Image.Length == 0 && !present.Grants.Contains(one)))
            {
                plan.Notes.Add($"client {client.Name} exists here, and gets no further right to a whole pool");
            }
        }
        else if (strangers.Find(image => grants.Exists(one => Covers(one, image))) is { } stranger)
        {
            plan.FailSetting($"client {client.Name}: it would get {stranger}, which this cluster has already");
        }
        else if (IsRepeated && (client.May != 0 || grants.Exists(one => one.Image.Length == 0)))
        {
            plan.Notes.Add($"client {client.Name} is not added, since it may have been removed after an earlier run");
        }
        else if (client.May == 0 && grants.Count == 0)
        {
            plan.Notes.Add($"client {client.Name} had rights only to images that this run does not restore");
        }
        else
        {
            bool isWide = client.May != 0 || grants.Exists(one => one.Pool == "*");
            _ = PublicKey.TryRead(client.Keys[0].PublicKey.Span, out PublicKey key);
            plan.Add(isWide ? SitePlan.Privileged : "clients", isWide ? $"{client.Name} (key {key})" : client.Name,
                () => MakeAsync(client, grants, leftMillis));
        }

        static bool Covers(AuthGrantName grant, ImageSpec image) =>
            grant.Image.Length == 0 && (grant.Pool == "*" || grant.Pool == image.Pool);
    }

    private void AddRights(AuthRecord client, AuthClient present, List<AuthGrantName> missing)
    {
        if (!client.Keys.Any(key => present.Keys.Contains(key.PublicKey)))
        {
            bool areAdmins = (client.May & present.May & (ulong)AuthRight.Admin) != 0;
            string text = $"client {client.Name} exists with another key, which stays";
            if (areAdmins) { plan.Notes.Add(text); }
            else { plan.FailSetting(text); }
        }
        else if (missing.Count > 0)
        {
            plan.Ask("rights", client.Name,
                () => new() { AuthRights = new() { Name = client.Name, Grants = { missing }, Add = true } });
        }
    }

    private async ReactorTask MakeAsync(AuthRecord client, List<AuthGrantName> grants, long leftMillis)
    {
        // An image whose creation was refused must not cost the client its other rights.
        IEnumerable<AuthGrantName> usable =
            grants.Where(one => one.Image.Length == 0 || targets.Map.TryGetImage(one.Pool, one.Image, out _));
        AuthAddRequest request = new()
        {
            Name = client.Name,
            PublicKey = client.Keys[0].PublicKey,
            May = client.May,
            Grants = { usable },
            ForMs = leftMillis,
        };
        _ = await run.Calls.AskAsync(new() { AuthAdd = request }, "refused");
        if (client.Keys is not [_, .., AuthKey next]) { return; }
        _ = await run.Calls.AskAsync(new() { AuthRotate = new() { Name = client.Name, PublicKey = next.PublicKey } },
            "its second key was refused");
    }

    /// <returns>Null if its pool is gone, or its image is not one of this run.</returns>
    private AuthGrantName? NameOf(AuthGrant grant)
    {
        AuthGrantName name = new() { Level = grant.Level, Backup = grant.Backup, Pool = "*" };
        if (grant.AllPools) { return name; }
        if (!Site.Pools.TryGetValue(grant.Pool, out PoolRecord? pool)) { return null; }
        name.Pool = pool.Name;
        if (grant.Image == 0) { return name; }
        return targets.Open.Contains(grant.Image) ? new(name) { Image = Site.Images[grant.Image].Name } : null;
    }

    private static bool HasSameHosts(SubsystemRecord described, SubsystemInfo present)
    {
        SubsystemRecord own = SubsystemRecord.Parser.ParseFrom(present.ToBytes());
        return own.AnyHost == described.AnyHost && HostsOf(own).SetEquals(HostsOf(described));

        static HashSet<string> HostsOf(SubsystemRecord one) => [.. one.Hosts, .. one.Secured.Select(host => host.Host)];
    }

    private void AddCreation(SubsystemRecord old, string name) => plan.Ask("subsystems", name, () => new()
    {
        SubsystemCreate = new()
        {
            Subsystem = name,
            Serial = old.Serial,
            Hosts = { old.Hosts },
            AnyHost = old.AnyHost,
            AllowedBy = old.AllowedBy,
            Narrow = old.Narrow,
            Pool = Site.Pools.GetValueOrDefault(old.Pool)?.Name ?? "",
        },
    });

    private void AddSecuredHosts(SubsystemRecord old, string name, SubsystemInfo? present)
    {
        foreach (SecuredHostRecord host in old.Secured)
        {
            if (present?.TryGetSecured(host.Host, out _) is true) { continue; }
            string command = $"'fastblock subsystem allow {ShellText.Quote(name)} {ShellText.Quote(host.Host)}'";
            // A plain secret would let the host in with less protection than it had.
            if (host.Tls || host.ControllerSecret)
            {
                plan.Notes.Add($"a host had a TLS key or a controller's secret: give them again with {command}");
                continue;
            }
            HostSecretRecord secret = new() { Host = host.Host, Secret = ChapSecret.Generate() };
            plan.Ask("NVMe hosts, with new secrets that 'subsystem allow' prints", host.Host,
                () => new() { HostSecret = new() { Subsystem = name, Host = secret, IfNone = true } });
        }
    }

    private void AddVolume(string subsystem, NamespaceRecord volume, bool isShared)
    {
        if (!targets.Open.Contains(volume.Image)) { return; }
        ImageSpec image = Site.NameOf(Site.Images[volume.Image]);
        if ((volume.Snapshot & ~(NamespaceInfo.LargeBlocks | NamespaceInfo.ReadOnly)) != 0)
        {
            plan.Notes.Add($"volume {volume.Nsid} of subsystem {subsystem} was a snapshot of {image}, and is left out");
            return;
        }
        NamespaceAddRequest request = new()
        {
            Subsystem = subsystem,
            Pool = image.Pool,
            Image = image.Image,
            Nsid = volume.Nsid,
            Shared = isShared,
            SmallBlocks = (volume.Snapshot & NamespaceInfo.LargeBlocks) == 0,
        };
        if (!request.SmallBlocks) { request.Nsid |= NamespaceInfo.LargeBlocksAsked; }
        if ((volume.Snapshot & NamespaceInfo.ReadOnly) != 0) { request.Nsid |= NamespaceInfo.ReadOnlyAsked; }
        plan.Ask("volumes of subsystems", $"{image}", () => new() { NamespaceAdd = request });
    }
}
