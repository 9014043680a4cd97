using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Takes a host out of its cluster: the data, the OSDs, the monitor, the key, and last the files. Each step
/// may be repeated.</summary>
internal sealed class HostRemoval(ThisHost host)
{
    // Values of HostState.Leaving, in their order. The last host of a cluster goes from Begun to Ended.
    private const string Begun = "begun";
    private const string Emptied = "emptied";
    private const string Ended = "ended";

    private readonly string _name = host.State.Host;

    private HostLayout Files => host.Files;
    private HostState State => host.State;
    private ClusterCalls Cluster => host.Cluster;

    /// <summary>Advice for the operator, after the end.</summary>
    public List<string> Notes { get; } = [];

    /// <returns>The OSDs that were removed.</returns>
    public List<Server> Run()
    {
        if (!File.Exists(Files.HostKey) && State.Leaving is not (Emptied or Ended))
        {
            throw new OperatorException(ExitCode.WrongState, $"leave: this host has no key {Files.HostKey}: finish "
                + "'fastblock init' or 'join', or forget the cluster with 'fastblock leave --force'");
        }
        if (State.Leaving is not (Emptied or Ended))
        {
            ControlRequest question = new() { ClusterFlags = new() { OnlyServers = true } };
            if (Cluster.TryKey(question, out _).Status is ControlStatus.StatusPermission)
            {
                throw new OperatorException(ExitCode.Permission, "leave: the cluster does not know this host's key, "
                    + "as after 'host rm': 'fastblock leave --force' stops its servers and forgets the cluster");
            }
            Begin();
            Drain();
            RemoveOsds();
            RemoveServers();
        }
        if (State.Leaving is Emptied && File.Exists(Files.HostKey))
        {
            // A refusal of the key means that an earlier run has removed it.
            ControlReply reply = Cluster.TryKey(
                new ControlRequest { AuthRemove = new AuthRemoveRequest { Name = HostClients.NameOf(_name) } }, out _);
            if (reply.Status is not (ControlStatus.StatusPermission or ControlStatus.StatusNotFound))
            {
                ClusterSession.Require(reply, "leave");
            }
        }
        List<Server> osds = State.LeavingOsds;
        Forget(keepsStore: false);
        return osds;
    }

    /// <summary>Takes back a leave that has not finished. Removed servers stay removed.</summary>
    public void Cancel()
    {
        if (State.Leaving is not Begun)
        {
            throw new OperatorException(ExitCode.WrongState,
                State.Leaving.Length == 0 ? "leave: this host is not leaving"
                : "leave: the servers of this host are removed already: finish 'fastblock leave', then join again");
        }
        GiveUp(OwnOsds(Cluster.Map()));
        Notes.Add("'fastblock join' starts the servers that were stopped, and makes again those that were removed.");
    }

    /// <summary>Stops all servers and deletes the configuration. The cluster is not asked, and no disk is touched.
    /// </summary>
    /// <param name="keepsStore">True if the cluster may still need this host's monitor.</param>
    public void Forget(bool keepsStore)
    {
        HostServers servers = host.Servers;
        List<Server> all = [Server.Worker, Server.Nvmf, Server.Vhost, .. servers.Osds(), Server.Mon];
        if (servers.Running().Contains(Server.Map)) { servers.Stop(Server.Map); }
        all.ForEach(servers.Stop);
        // that of an init that was killed
        new DetachedServers(Files, _name).Stop(Server.Mon, ["mon", "--config", Files.Config]);
        HostLayout.Delete(Files.WorkerKey);
        HostLayout.Delete(Files.OldMonStore);
        if (!keepsStore) { HostLayout.Delete(Files.MonStore); }
        else if (File.Exists(Files.MonStore)) { Notes.Add($"{Files.MonStore} is kept: it has the cluster's secrets."); }
        (servers as SystemdServers)?.UnnameGateway(_name);
        if (State.Leaving is Ended && ThisHost.KeyIn(Files.AdminKey)?.Cluster == ThisHost.KeyIn(Files.HostKey)?.Cluster)
        {
            HostLayout.Delete(Files.AdminKey);
        }
        else if (File.Exists(Files.AdminKey))
        {
            Notes.Add($"{Files.AdminKey} is kept. If it is the only administrator's key, move it to a "
                + "host that stays.");
        }
        foreach (Server osd in servers.Osds()) { HostLayout.Delete(Files.EnvironmentOf(osd)); }
        MetricsCertificate.Delete(Files);
        foreach (string path in (string[])[Files.HostKey, Files.MetricsToken, Files.Config, Files.Mons, Files.Restart])
        {
            HostLayout.Delete(path);
        }
        State.Delete();
    }

    /// <summary>Refuses what cannot be done, asks the operator, and puts the OSDs out.</summary>
    private void Begin()
    {
        ClusterMap map = Cluster.Map();
        host.NoteMonitors(map);
        List<Server> osds = OwnOsds(map);
        // Without a place the data would never move. Other obstacles pass, and must not undo hours of moving.
        if (RoomElsewhere.WhyNoPlace(map, _name) is { } cramped)
        {
            GiveUp(osds);
            throw Refusal(cramped);
        }
        if (WhyNot(map) is { } why) { throw Refusal(why); }
        if (State.Leaving.Length == 0)
        {
            string names = string.Join(", ", osds.ConvertAll(osd => osd.Name));
            host.Confirm(IsLast(map) ? $"{_name} is the last host: its cluster ends"
                : $"{_name} leaves cluster {map.Cluster!.Uuid}"
                    + (host.MonitorIn(map) is { } mon ? $", which loses the monitor mon.{mon.Id.Value}" : "")
                    + (osds.Count > 0 ? $": the data of {names} move to other hosts" : ""));
        }
        List<Server> earlier = State.LeavingOsds;
        (State.Leaving, State.LeavingOsds) = (Begun, [.. earlier, .. osds.FindAll(osd => !earlier.Contains(osd))]);
        List<Server> putOut = State.PutOut;
        State.PutOut = osds.FindAll(osd => putOut.Contains(osd)
            || (map.TryGetOsd(new OsdId(osd.Id!.Value), out OsdInfo? info) && info.In));
        State.Save();
        Mark(osds, isIn: false);
    }

    private OperatorException Refusal(string why) => new(ExitCode.WrongState, $"leave: {_name} cannot leave: {why}"
        + (State.Leaving.Length == 0 ? "" : ". Then repeat the command, or stay with 'fastblock leave --cancel'"));

    private List<Server> OwnOsds(ClusterMap map) =>
        map.Osds.FindAll(osd => osd.Host == _name).ConvertAll(osd => Server.Osd(osd.Id.Value));

    private string? WhyNot(ClusterMap map)
    {
        if (RoomElsewhere.PgsOn(map, _name) > 0 && map.Cluster!.Has(ClusterFlag.Norebalance))
        {
            return "no data move until 'fastblock cluster unset norebalance'";
        }
        if (IsLast(map) && (map.PoolCount > 0 || map.Osds.Exists(osd => osd.Host != _name)))
        {
            return "it has the only monitor. Add one first: run 'fastblock join' with a new token on another host";
        }
        foreach (Server osd in host.Servers.Osds())
        {
            if (map.TryGetOsd(new OsdId(osd.Id!.Value), out OsdInfo? other) && other.Host != _name
                && ThisHost.LabelOf(host.Servers.DeviceOf(osd))?.Device == other.Device)
            {
                return $"{osd.Name} is here, but counts for {other.Host}: 'fastblock osd move {osd.Id} --host {_name}'";
            }
        }
        if (WhyInUse() is { } used) { return used; }
        // Later, the room would count data that have been copied already.
        if (State.Leaving.Length > 0) { return null; }
        ControlRequest usage = new() { Df = new DfRequest { LeavingHost = _name } };
        return WhyNoMajority(map) ?? RoomElsewhere.WhyNoRoom(map, Cluster.Ask(usage).DfResult, _name);
    }

    /// <returns>Null unless an image is open with this host's key, or by one of its front ends.</returns>
    private string? WhyInUse()
    {
        ClusterMap map = Cluster.Read(asking => asking.MapAsync());
        foreach (SessionStatus session in Cluster.Read(asking => asking.Images.RequireSessionsAsync()))
        {
            bool hasOurKey = !session.Reader && map.TryGetImage(new ImageId(session.Image), out ImageInfo? image)
                && image.OwnerClient == HostClients.NameOf(_name);
            if (session.Alive && (hasOurKey || IsOwnFrontEnd(session.Description)))
            {
                return $"{session.PoolName}/{session.ImageName} is in use by {session.Description}. "
                    + "Move its users to other hosts, or stop that process";
            }
        }
        return null;
    }

    /// <summary>Looks at the process, too, since machines may have the same name.</summary>
    private bool IsOwnFrontEnd(string description) =>
        ClientDescription.LocalPidIn(description) is int pid && DetachedServers.IsFrontEnd(pid, Files);

    /// <returns>Null if the other monitors can do without that of this host.</returns>
    private string? WhyNoMajority(ClusterMap map)
    {
        if (host.MonitorIn(map) is not { IsMember: true } own || IsLast(map)) { return null; }
        ClusterInfo after = map.Cluster! with { Mons = [.. map.Cluster.Mons.Where(mon => mon != own)] };
        if (map.Pools.FirstOrDefault(pool => pool.HasPairs) is { } pairs && TieBreaker.WhyMissing(map.Cluster!) is null
            && TieBreaker.WhyMissing(after) is not null)
        {
            return $"pool {pairs.Name} has 2 replicas, and survives the failure of a host only with monitors on three. "
                + $"To leave anyway, first 'fastblock mon rm {own.Id.Value}'";
        }
        List<MonStatus> others = [.. Cluster.Ask(new ControlRequest { Status = new() }).StatusResult.Mons];
        others = others.FindAll(mon => mon.Id != own.Id.Value && mon.State is MonRecordState.MonMember);
        int alive = others.FindAll(mon => mon.InQuorum).Count;
        return alive > others.Count / 2 ? null : $"without mon.{own.Id.Value} only {alive} of {others.Count} monitors "
            + "would take part: start those that are down, or remove them first";
    }

    /// <summary>True if this host has the only monitor that votes.</summary>
    private bool IsLast(ClusterMap map) =>
        host.MonitorIn(map) is { IsMember: true } && MonsFile.MembersOf(map.Cluster!).Count == 1;

    /// <summary>Takes back a leave that has begun, so that the OSDs that are left get their share again.</summary>
    private void GiveUp(List<Server> osds)
    {
        if (State.Leaving.Length == 0) { return; }
        Mark(State.PutOut.FindAll(osds.Contains), isIn: true);
        (State.Leaving, State.PutOut) = ("", []);
        State.LeavingOsds = State.LeavingOsds.FindAll(osd => !osds.Contains(osd));
        State.Save();
    }

    private void Mark(List<Server> osds, bool isIn)
    {
        if (osds.Count == 0) { return; }
        OsdMarkRequest request = new() { In = isIn, Ids = { osds.ConvertAll(osd => osd.Id!.Value) } };
        _ = Cluster.Ask(new ControlRequest { OsdMark = request });
    }

    private void Drain()
    {
        bool isCramped = false;
        Cluster.Until("the data to move", async session =>
        {
            ClusterMap map = await Cluster.MapAsync(session);
            int pgs = RoomElsewhere.PgsOn(map, _name);
            // Another host may be leaving, too.
            isCramped = RoomElsewhere.WhyNoPlace(map, _name) is not null;
            return pgs == 0 || isCramped ? null : $"{pgs} PGs are left{await ProgressAsync(session)}";
        });
        if (!isCramped) { return; }
        Begin();
        Drain();
    }

    private async ReactorTask<string> ProgressAsync(ClusterSession session)
    {
        StatusResult status = (await Cluster.AskAsync(session, new ControlRequest { Status = new() })).StatusResult;
        string text = status.Recovery is { BytesLeft: > 0 } recovery
            ? $", {SizeText.Format(recovery.BytesLeft)} to copy" : "";
        foreach (HealthItem item in status.Health?.Items ?? [])
        {
            if (item.Code is "OSD_DOWN" or "OSD_NEARFULL" or "OSD_FULL" or "RECOVERY_STALLED" or "PG_NO_QUORUM"
                or "RECOVERY_NO_ROOM")
            {
                text += $"; {item.Summary}";
            }
        }
        return text;
    }

    private void RemoveOsds()
    {
        HostServers servers = host.Servers;
        foreach (Server osd in State.LeavingOsds)
        {
            OsdId id = new(osd.Id!.Value);
            string device = servers.DeviceOf(osd);
            servers.Stop(osd);
            Guid cluster = Guid.Empty;
            Cluster.Until($"{osd.Name} to be removed", async session =>
            {
                ClusterMap map = await Cluster.MapAsync(session);
                cluster = map.Cluster!.Uuid;
                if (!map.TryGetOsd(id, out _)) { return null; }
                ControlReply reply = await ClusterCalls.TryAsync(session,
                    new ControlRequest { OsdRemove = new OsdRemoveRequest { Id = id.Value } });
                if (reply.Status is ControlStatus.StatusWrongState) { return reply.Text; }
                ClusterSession.Require(reply, "leave");
                return null;
            });
            // With its label, the disk would not be free, and udev would go on starting its OSD.
            if (ThisHost.LabelOf(device) is { } label && (label.Cluster, label.NodeId) == (cluster, id.Value)
                && DiskPatience.OtherUseOf(device) is null)
            {
                Disk.Clear(device);
            }
            HostLayout.Delete(Files.EnvironmentOf(osd));
            ClusterCalls.Tell($"{osd.Name} is removed");
        }
    }

    /// <summary>Removes the gateway and the monitor. Afterwards only the host's keys are left.</summary>
    private void RemoveServers()
    {
        // The data may have moved for hours.
        if (WhyInUse() is { } used) { throw Refusal(used); }
        host.Servers.Stop(Server.Worker);
        host.Servers.Stop(Server.Vhost);
        host.Servers.Stop(Server.Nvmf);
        Cluster.Until("the gateway to be forgotten", async session =>
        {
            ControlReply reply = await ClusterCalls.TryAsync(session,
                new ControlRequest { GatewayForget = new GatewayForgetRequest { Name = _name } });
            return reply.Status is ControlStatus.StatusWrongState ? reply.Text : null;
        });
        ClusterMap map = Cluster.Map();
        bool isLast = IsLast(map);
        if (isLast && WhyNot(map) is { } why) { throw Refusal(why); }
        if (!isLast && host.MonitorIn(map) is { } mon)
        {
            host.RemoveMonitor(mon);
            ClusterCalls.Tell($"mon.{mon.Id.Value} is removed");
            map = Cluster.Map();
        }
        host.NoteMonitors(map);
        if (!isLast) { RenewAdminKey(map); }
        if (!isLast && HostClients.LacksMonitors(map.Cluster!))
        {
            Notes.Add($"The cluster has {map.Cluster!.Mons.Count} of {HostClients.Monitors} monitors. "
                + "A host without one "
                + "gets it from 'fastblock join --disks none' with a new token.");
        }
        State.Leaving = isLast ? Ended : Emptied;
        State.Save();
    }

    /// <summary>Writes the present monitors into the administrator's key, which may know this host's alone.</summary>
    private void RenewAdminKey(ClusterMap map)
    {
        if (ThisHost.KeyIn(Files.AdminKey) is not { } key || key.Cluster != map.Cluster!.Uuid) { return; }
        HostLayout.Write(Files.AdminKey, KeyText.ToPem(key with { Mons = MonsFile.MembersOf(map.Cluster) }),
            HostLayout.ForOwner);
    }
}
