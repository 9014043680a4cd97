using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The steps that init and join share. Each looks at what is there and does what is missing, so the commands
/// go on where they were killed, and may be repeated to add disks.</summary>
internal sealed class HostSetup(ThisHost host, HostOptions wishes)
{
    /// <summary>Time limit of each wait.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private const int MonitorAttempts = 3;

    private readonly HostWorker _worker = new(host);
    private List<Disk> _disks = [];

    private HostLayout Files => host.Files;
    private HostState State => host.State;

    /// <summary>Checks the host, shows the plan, and has it confirmed. Only then it writes the first note.</summary>
    /// <param name="cluster">Null = the cluster does not exist yet.</param>
    /// <param name="network">Finds the network of a host that has not begun.</param>
    /// <param name="plan">Follows the name of the host.</param>
    public void Begin(Guid? cluster, Func<HostNetwork> network, string plan)
    {
        bool isNew = !State.Exists;
        if (isNew)
        {
            Name();
            State.MonAddress = new NetAddress(network().Address, MonNames.PortDefault).ToString();
        }
        else
        {
            RefuseOther();
            HostMove.Follow(host, Address, wishes.Network, network);
            _ = Network();
        }
        if (!File.Exists(Files.Config)) { Examine(); }
        _disks = DiskChoice.Of(wishes.Disks, Files.Root, cluster, Console.Error, mayFindNone: !isNew);
        List<string> fresh = _disks.FindAll(disk => disk.IsNew).ConvertAll(disk => disk.Path);
        int formatted = fresh.Count;
        if (formatted > 0) { ExamineDisks(fresh); }
        if (isNew || formatted > 0)
        {
            host.Confirm(
                $"{State.Host} ({Address.Address}) {plan}, with {formatted} new OSD{(formatted == 1 ? "" : "s")}");
        }
        List<Server> known = State.FrontEnds;
        State.FrontEnds = [.. known, .. wishes.FrontEnds.FindAll(server => !known.Contains(server))];
        State.Save();
    }

    /// <summary>Address of this host, with the port of a monitor.</summary>
    public NetAddress Address => NetAddress.TryParse(State.MonAddress, 0, out NetAddress? address) ? address
        : throw new OperatorException(ExitCode.WrongState, $"{Files.State} is damaged: MON_ADDRESS is no address");

    /// <summary>Returns the network around <see cref="Address"/>: the one that --network names, or that of the
    /// interface.</summary>
    public Subnet Network()
    {
        HostNetwork? found = wishes.Network is { } named ? HostNetwork.Named(named, "--network", ListenPlace.Own())
            : HostNetwork.Around(Address.Address, ListenPlace.Own());
        return found is not null && found.Network.Contains(Address.Address) ? found.Network
            : throw new OperatorException(ExitCode.WrongState, $"{host.Doing} has begun here with the address "
                + $"{Address.Address}: go on with its network, or begin anew after 'fastblock leave --force'");
    }

    /// <summary>Returns the request by which this host's key becomes known.</summary>
    public ControlRequest JoinRequest(KeyFile key, HostSettingsRecord settings) => new()
    {
        HostJoin = new HostJoinRequest
        {
            Host = State.Host,
            PublicKey = KeyBytes.Of(new SigningKey(key.Secret).Public),
            MonAddress = State.MonAddress,
            MonStore = UuidBytes.ToBytes(ThisHost.LabelOf(host.Servers.DeviceOf(Server.Mon))?.Device ?? Guid.Empty),
            Settings = settings,
            WorkerKey = _worker.Offer(key, hasDisks: _disks.Count + host.Servers.Osds().Count > 0),
        },
    };

    /// <summary>Returns settings for a cluster that has none yet.</summary>
    public HostSettingsRecord Propose(Subnet? between)
    {
        byte[] secret = new byte[16];
        KernelSecrets.Instance.Fill(secret);
        return new HostSettingsRecord
        {
            Network = Network().ToString(),
            ClusterNetwork = between?.ToString() ?? "",
            MetricsToken = File.Exists(Files.MetricsToken)
                ? SmallFile.ReadText(Files.MetricsToken, MetricsAccess.FileBytesMax).Trim()
                : Convert.ToHexStringLower(secret),
        };
    }

    /// <summary>Writes the files that servers need. A configuration that is there stays: the operator may have changed
    /// it.</summary>
    /// <param name="mons">Monitors to begin with.</param>
    public void Configure(HostSettingsRecord settings, IReadOnlyList<string> mons)
    {
        HostLayout.MakeFolder(Files.Lib);
        host.Servers.SetFileOwner(Files.Lib, mayWrite: true);
        if (!File.Exists(Files.MetricsToken))
        {
            HostLayout.Write(Files.MetricsToken, settings.MetricsToken + "\n", HostLayout.ForServers);
        }
        host.Servers.SetFileOwner(Files.MetricsToken, mayWrite: false);
        if (MonsFile.Read(Files.Mons).Count == 0 || !File.Exists(Files.Config)) { MonsFile.Write(Files.Mons, mons); }
        if (!File.Exists(Files.Config)) { WriteConfig(settings); }
        if (HostMetrics.Secure(Files) is { } advice) { ClusterCalls.Tell(advice); }
    }

    private void WriteConfig(HostSettingsRecord settings)
    {
        // A host behind a router has networks of its own.
        Subnet network = Subnet.TryParse(settings.Network, out Subnet? shared)
            && Address.Address.Equals(ListenPlace.OwnIn(shared, ListenPlace.Own())) ? shared : Network();
        _ = Subnet.TryParse(settings.ClusterNetwork, out Subnet? between);
        HostLayout.Write(Files.Config, HostConfig.TextOf(Files, network, between), HostLayout.ForAll);
    }

    /// <summary>Starts this host's monitor, if it has a store. The others may need it for a majority.</summary>
    public void StartMonitor()
    {
        if (!File.Exists(Files.MonStore)) { return; }
        host.Servers.SetFileOwner(Files.MonStore, mayWrite: true);
        host.Servers.Start(Server.Mon);
    }

    /// <summary>Gives this host a monitor if the cluster lacks one. A store gets its name only when it is complete.
    /// </summary>
    /// <param name="mayAdd">False if the cluster has not given this host the right.</param>
    public void AddMonitor(bool mayAdd)
    {
        for (int attempt = 1; ; attempt++)
        {
            ClusterMap map = host.Cluster.Map();
            MonInfo? listed = host.MonitorIn(map);
            string store = host.Servers.DeviceOf(Server.Mon);
            DeviceLabel? old = ThisHost.LabelOf(store);
            foreach (MonInfo mon in map.Cluster!.Mons)
            {
                if (mon.Store == old?.Device) { return; }
            }
            if (listed is null && !HostClients.LacksMonitors(map.Cluster)) { return; }
            // A store that cannot be read now, or whose file system is not mounted, may be that of a sound monitor.
            if (store != Files.MonStore || (listed is not null && Path.Exists(store)))
            {
                ClusterCalls.Tell($"{store} is not the store of a monitor of this cluster, or cannot be read. For a "
                    + "new monitor, repeat the command without " + (store == Files.MonStore ? "that file"
                        : $"FASTBLOCK_DEVICE in {Files.EnvironmentOf(Server.Mon)}"));
                return;
            }
            if (!mayAdd)
            {
                string lack = listed is null ? "the cluster lacks a monitor" : $"mon.{listed.Id.Value} has no store";
                ClusterCalls.Tell($"{lack}. For a new one here, join with the token of 'fastblock token --replace "
                    + $"{State.Host}'");
                return;
            }
            if (listed is not null)
            {
                ClusterCalls.Tell($"mon.{listed.Id.Value} has no store here, and is made again");
                host.RemoveMonitor(listed);
            }
            if (old is not null && old.Cluster != map.Cluster.Uuid) { throw Foreign(); }
            host.Servers.Stop(Server.Mon);
            if (old is not null) { SetStoreAside(); }
            HostLayout.Delete(Files.MonStore);
            try
            {
                host.Run(["mon", "add", "--device", HostLayout.DraftOf(Files.MonStore), "--address", State.MonAddress,
                    .. Files.NewMonStoreSize, "--key", Files.HostKey]);
                HostLayout.Complete(Files.MonStore);
            }
            catch (OperatorException) when (attempt < MonitorAttempts)
            {
                // Another host may have added the third monitor, or a request of a killed command this one.
            }
        }
    }

    /// <summary>Keeps the store of a removed monitor. After a split brain it may have changes that no other has.
    /// </summary>
    private void SetStoreAside()
    {
        DurableFile.Rename(Files.MonStore, Files.OldMonStore);
        ClusterCalls.Tell($"the store of a removed monitor is kept as {Files.OldMonStore}. It has the cluster's "
            + "secrets: delete it once you miss no change that this monitor has taken");
    }

    /// <summary>Starts the monitor, the OSDs and the front ends, and waits until the cluster has them.</summary>
    public HostReport Finish(HostJoinResult joined)
    {
        host.Servers.SetFileOwner(Files.HostKey, mayWrite: false);
        ClusterMap before = host.Cluster.Map();
        host.ForgetRemovedOsds(before);
        MonInfo? mon = host.MonitorIn(before);
        if (mon is not null && File.Exists(Files.MonStore))
        {
            StartMonitor();
            ServerWaits.ForMonitor(host, mon.Id.Value);
            ClusterCalls.Tell($"mon.{mon.Id.Value} runs at {mon.Address}");
        }
        // The operator has named monitors, and they have proved who they are. An OSD's map may know none of them.
        foreach (Server osd in host.GivenMons is null ? [] : host.Servers.Osds())
        {
            if (!before.Osds.Exists(one => one.Id.Value == osd.Id && one is { Up: false, Boots: > 0 })) { continue; }
            if (!host.Answers(osd, out _)) { continue; }
            host.Servers.Stop(osd);
            host.Servers.AllowNewMonitors(osd);
        }
        foreach (Disk disk in _disks) { AddOsd(disk); }
        ClusterMap map = host.Cluster.Map();
        List<(uint Id, string Device)> osds = [];
        foreach (Server osd in host.Servers.Osds())
        {
            string device = host.Servers.DeviceOf(osd);
            if (!host.Answers(osd, out DeviceLabel? label) || label is null || WhyNotHere(map, label) is not null)
            {
                continue;
            }
            host.Servers.StartOsd(osd, device);
            if (map.TryGetOsd(new OsdId(label.NodeId), out OsdInfo? info) && !info.In)
            {
                ClusterCalls.Tell($"{osd.Name} is out, and holds nothing until 'fastblock osd in {osd.Id}'");
            }
            osds.Add((label.NodeId,
                new FileInfo(device).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? device));
        }
        foreach ((uint id, string _) in osds) { ServerWaits.ForOsd(host, Server.Osd(id), id, bootsBefore: 0); }
        foreach (Server frontEnd in State.FrontEnds)
        {
            if (frontEnd == Server.Nvmf && host.Servers is SystemdServers systemd) { systemd.NameGateway(State.Host); }
            host.Servers.Start(frontEnd);
            ServerWaits.ForFrontEnd(host, frontEnd);
        }
        _worker.Settle(joined.HasWorkerKey, isWanted: mon is not null && osds.Count > 0);
        map = host.Cluster.Map();
        host.NoteMonitors(map);
        return new HostReport(host, map, mon, osds);
    }

    private void AddOsd(Disk disk)
    {
        ClusterMap map = host.Cluster.Map();
        if (Disk.Examine(disk.Path, map.Cluster!.Uuid).Label is null)
        {
            string rack = wishes.Rack.Length > 0 ? wishes.Rack
                : map.Osds.Find(osd => osd.Host == State.Host)?.Rack ?? "";
            ForgetFormerOsds(disk);
            host.Run("osd", "mkfs", "--device", disk.Path, "--host", State.Host, "--rack", rack,
                "--class", wishes.DeviceClass, "--key", Files.HostKey);
            map = host.Cluster.Map();
        }
        DeviceLabel? label = ThisHost.LabelOf(disk.Path);
        if (WhyNotHere(map, label) is { } why)
        {
            ClusterCalls.Tell(wishes.Disks == DiskChoice.Free ? $"{disk.Path} {why}"
                : throw new OperatorException(ExitCode.WrongState, $"{host.Doing}: {disk.Path} {why}"));
            return;
        }
        host.Servers.StartOsd(Server.Osd(label!.NodeId), disk.Path);
        ClusterCalls.Tell($"osd.{label.NodeId} is on {disk.Path}");
    }

    /// <summary>Forgets a dead OSD in whose place an empty disk has come. The cluster may still list it.</summary>
    private void ForgetFormerOsds(Disk empty)
    {
        foreach (Server former in host.Servers.Osds())
        {
            // Disks may also have swapped their names.
            if (host.Servers.DeviceOf(former) != empty.Path
                || _disks.Exists(disk => ThisHost.LabelOf(disk.Path)?.NodeId == former.Id))
            {
                continue;
            }
            host.Servers.Stop(former);
            HostLayout.Delete(Files.EnvironmentOf(former));
            ClusterCalls.Tell($"{former.Name} is forgotten here: {empty.Path} is another disk now");
        }
    }

    /// <returns>Null if this host may run the OSD with a label, otherwise the reason. Two hosts may see one disk.
    /// </returns>
    private string? WhyNotHere(ClusterMap map, DeviceLabel? label)
    {
        if (label is null || !IsListed(map, label) || !map.TryGetOsd(new OsdId(label.NodeId), out OsdInfo? osd))
        {
            return "has the label of an OSD that the cluster has removed. If its data is not needed any more, "
                + "'blkdiscard' clears a disk";
        }
        return osd.Up && osd.Host != State.Host && !host.Servers.Running().Contains(Server.Osd(label.NodeId))
            ? $"is the disk of osd.{label.NodeId}, which runs on {osd.Host}" : null;
    }

    private static bool IsListed(ClusterMap map, DeviceLabel label) => label.Kind is NodeKind.Osd
        && map.TryGetOsd(new OsdId(label.NodeId), out OsdInfo? osd) && osd.Device == label.Device;

    /// <summary>Names a new host. Refuses one with files that these commands have not written.</summary>
    private void Name()
    {
        if (File.Exists(Files.MonStore)) { throw Foreign(); }
        if (Array.Find([Files.Config, Files.HostKey], File.Exists) is { } there)
        {
            throw new OperatorException(ExitCode.Exists, $"{host.Doing}: {there} exists, so this host was set up by "
                + "hand: go on by hand, or move the file away");
        }
        State.Host = wishes.Host ?? (HostClients.IsValid(HostName.Full) ? HostName.Full
            : throw new OperatorException(ExitCode.Usage,
                $"{host.Doing}: '{HostName.Full}' cannot be the name of a host: with --host NAME, "
                    + $"{HostClients.NameRule}"));
        State.IsDetached = wishes.IsDetached || !Files.IsSystem || !SystemdServers.IsPresent;
        if (!State.IsDetached && !SystemdServers.HasUnits)
        {
            throw new OperatorException(ExitCode.NotFound, $"{host.Doing}: systemd does not know {Server.Mon.Unit}: "
                + "install the package, or give --no-systemd");
        }
    }

    /// <summary>Refuses options that contradict an earlier run.</summary>
    private void RefuseOther()
    {
        if (State.Leaving.Length > 0)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{host.Doing}: this host is leaving: 'fastblock leave' finishes that, or with --cancel ends it");
        }
        if (wishes.Host is { } name && name != State.Host)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{host.Doing}: this host has the name {State.Host} until 'fastblock leave'");
        }
    }

    private OperatorException Foreign() => new(ExitCode.Exists, $"{host.Doing}: {Files.MonStore} is the store of a "
        + "monitor that was made earlier: 'fastblock inspect' names its cluster. Move it away if that one has ended");

    /// <summary>Shows the findings of the doctor. Only a host that cannot work is refused.</summary>
    private void Examine()
    {
        if (OpenSslLibrary.WhyMissing is { } missing) { throw new OperatorException(ExitCode.Failed, missing); }
        DoctorReport report = DoctorCommand.Examine(new FastblockConfig(), [], clusterTimeout: null);
        // No server of this host runs yet, and its disks are not chosen.
        _ = report.Findings.RemoveAll(finding => finding.Code is DoctorReport.Limits || IsAboutDisks(finding));
        report.WriteFindings(Console.Error);
        if (report.Findings.Exists(finding => finding.Code == DoctorReport.Kernel))
        {
            throw new OperatorException(ExitCode.WrongState, $"{host.Doing}: this host cannot run fastblock as it is");
        }
    }

    private static void ExamineDisks(List<string> disks)
    {
        DoctorReport report = DoctorCommand.Examine(new FastblockConfig(), disks, clusterTimeout: null);
        _ = report.Findings.RemoveAll(finding => !IsAboutDisks(finding));
        report.WriteFindings(Console.Error);
    }

    private static bool IsAboutDisks(DoctorReport.Finding finding) =>
        finding.Code is DoctorReport.DiskSync or DoctorReport.DiskHealth;
}
