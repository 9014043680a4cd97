using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Finds the NVMe hosts that the gateway of this machine serves now, and would not serve after a
/// restart.</summary>
/// <param name="map">Has the subsystems and gateways.</param>
/// <param name="ownHost">NQN of this machine as an NVMe host; empty = it has none.</param>
internal sealed class NvmeLockouts(ClusterMap map, string ownHost)
{
    /// <summary>Throws if a restart of this host's gateway would lock hosts out, and names each remedy.</summary>
    /// <param name="name">Name of this host in the cluster.</param>
    public static void RequireNone(ThisHost host, string name)
    {
        if (!host.Servers.Running().Contains(Server.Nvmf)) { return; }
        ClusterMap map = host.Cluster.Read(session => session.MapAsync());
        GatewayInfo? gateway = map.Fabrics.TryGetGateway(name, out GatewayInfo? named) ? named
            : map.Fabrics.Gateways.FirstOrDefault(one => one.IsAlive && one.Host == HostName.Full);
        if (gateway is null) { return; }
        string options = new NoteFile(host.Files.EnvironmentOf(Server.Nvmf))[HostServers.OptionsVariable];
        bool hasTrust = host.Cluster.Config().Nvmf.TrustNetwork.Count > 0
            || options.Contains(TrustedNetworks.OptionName, StringComparison.Ordinal);
        string file = Path.Combine(host.Files.Root, "etc/nvme/hostnqn");
        NvmeLockouts lockouts = new(map, File.Exists(file) ? File.ReadAllText(file).Trim() : "");
        List<string> lines = lockouts.At(gateway, hasTrust, host.Files.Config);
        if (lines.Count == 0) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"restart: no server was stopped, because gateway {gateway.Name} would lock out NVMe hosts:\n  "
            + string.Join("\n  ", lines));
    }

    /// <summary>Returns a line for each loss, with its remedy.</summary>
    /// <param name="hasTrust">True if the gateway will start with trusted networks. The monitors do not know the
    /// addresses of hosts, so these are taken to be right.</param>
    /// <param name="config">Path of the gateway's settings.</param>
    public List<string> At(GatewayInfo gateway, bool hasTrust, string config)
    {
        List<string> lines = [];
        if (gateway.NeedsProof) { return lines; } // it refuses those hosts already
        bool isLocal = gateway.RdmaAddresses.Count == 0
            && gateway.Addresses.All(one => IPAddress.IsLoopback(one.Address));
        if (!hasTrust && !isLocal)
        {
            foreach (SubsystemInfo subsystem in map.Fabrics.Subsystems) { AddHosts(lines, subsystem, gateway); }
        }
        if (lines.Count > 0)
        {
            lines.Add("or keep them all connected, as Cinder needs: name their network under [nvmf] in "
                + $"{config}, as in trust_network = [\"192.0.2.0/24\"]");
        }
        foreach (SubsystemInfo subsystem in map.Fabrics.Subsystems) { AddVolumes(lines, subsystem); }
        return lines;
    }

    private void AddVolumes(List<string> lines, SubsystemInfo subsystem)
    {
        string name = NameOf(subsystem);
        foreach (NamespaceInfo volume in subsystem.Namespaces.Where(one => one.IsReused))
        {
            lines.Add($"{map.FullName(volume.Image)} has the number of another image in subsystem {name}: unmount it, "
                + $"run 'fastblock subsystem remove {name} {volume.Nsid}', and add it with an unused --nsid or to a "
                + "new subsystem");
        }
    }

    private void AddHosts(List<string> lines, SubsystemInfo subsystem, GatewayInfo gateway)
    {
        string name = NameOf(subsystem);
        foreach (string host in subsystem.Hosts)
        {
            // Over TCP, the kernel vouches for this machine's own connections.
            bool isOwn = host == ownHost && gateway.RdmaAddresses.Count == 0;
            if (isOwn || subsystem.TryGetSecured(host, out _)) { continue; }
            lines.Add($"host {host} of subsystem {name} has no secret: run 'fastblock subsystem allow {name} "
                + $"{ShellText.Quote(host)} --new-secret', and connect it anew");
        }
        if (subsystem.AnyHost)
        {
            lines.Add($"subsystem {name} allows any host: run 'fastblock subsystem allow {name} HOSTNQN' for each, "
                + $"connect them anew, and run 'fastblock subsystem deny {name} any'");
        }
    }

    private string NameOf(SubsystemInfo subsystem) => ShellText.Quote(Nqns.Shorten(map.Cluster!.Uuid, subsystem.Nqn));
}
