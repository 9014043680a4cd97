using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Finds the NVMe hosts that the gateway of this machine serves now, and would not serve after a
/// restart.</summary>
/// <param name="map">Has the subsystems and gateways.</param>
/// <param name="ownHost">NQN of this machine as an NVMe host; empty = it has none.</param>
internal sealed class NvmeLockouts(ClusterMap map, string ownHost)
{
    private const ushort PortDefault = 4420;

    /// <summary>Throws if a start of this host's gateway would lock hosts out, and names each remedy.</summary>
    /// <param name="name">Name of this host in the cluster.</param>
    public static void RequireNone(ThisHost host, string name)
    {
        ClusterMap map = host.Cluster.Read(session => session.GatewaysAsync());
        GatewayInfo? gateway = map.Fabrics.TryGetGateway(name, out GatewayInfo? named) ? named
            : map.Fabrics.Gateways.FirstOrDefault(one => one.IsAlive && one.Host == HostName.Full);
        List<string> options =
            new NoteFile(host.Files.EnvironmentOf(Server.Nvmf)).ArgumentsOf(HostServers.OptionsVariable);
        NvmfConfig config = host.Cluster.Config().Nvmf;
        NvmeLockouts lockouts = new(map, OwnHostOf(host.Files));
        bool hasStrangers = HasStrangers(FrontEndLine.Of(host, Server.Nvmf), config);
        List<string> lines = [];
        if (ImageIn(options) is not null)
        {
            bool isOlder = UpgradeCheck.RunsOlder(host, Server.Nvmf.Role);
            if (isOlder) { lines = OfImage(options, config, host.Files.EnvironmentOf(Server.Nvmf), hasStrangers); }
        }
        else if (gateway is not null)
        {
            lines = lockouts.At(gateway, HasTrust(options, config), host.Files.Config, hasStrangers);
        }
        if (lines.Count == 0) { return; }
        throw new OperatorException(ExitCode.WrongState,
            "restart: no server was stopped, because this host's gateway would lock out NVMe hosts:\n  "
            + string.Join("\n  ", lines));
    }

    /// <summary>Returns a line for each loss at a gateway of 0.4.0 that the operator has started.</summary>
    public static List<string> OfProcess(ThisHost host, FrontEndLine process, NvmfConfig config)
    {
        bool hasStrangers = HasStrangers(process, config);
        if (ImageIn(process.Options) is not null)
        {
            return OfImage(process.Options, config, "its command line", hasStrangers);
        }
        ClusterMap map = host.Cluster.Read(session => session.GatewaysAsync());
        NvmeLockouts lockouts = new(map, OwnHostOf(host.Files));
        string? name = process.ValuesOf("--name").LastOrDefault();
        IEnumerable<GatewayInfo> gateways = map.Fabrics.Gateways
            .Where(one => name is null ? one.IsAlive && one.Host == HostName.Full : one.Name == name);
        bool hasTrust = HasTrust(process.Options, config);
        return [.. gateways.SelectMany(one => lockouts.At(one, hasTrust, "its configuration", hasStrangers))
            .Distinct()];
    }

    /// <summary>Returns a line for each loss at a gateway of 0.4.0 that serves a single image.</summary>
    /// <param name="file">Path of the file with its options.</param>
    /// <param name="hasStrangers">See <see cref="HasStrangers"/>.</param>
    public static List<string> OfImage(List<string> options, NvmfConfig config, string file, bool hasStrangers = false)
    {
        List<string> lines = [];
        string? image = ImageIn(options);
        if (FrontEndLine.ValuesOf(options, "--nqn").Count == 0)
        {
            lines.Add($"{image} would get another NQN: add --nqn to {file}, with the one that 'nvme list-subsys' shows "
                + "on its hosts");
        }
        bool isLocal = !hasStrangers && ListenOf(options, config).All(one =>
            one.StartsWith("127.", StringComparison.Ordinal) || one.StartsWith("[::1]", StringComparison.Ordinal));
        if (!isLocal && !HasTrust(options, config) && FrontEndLine.ValuesOf(options, "--secret-file").Count == 0)
        {
            lines.Add($"the hosts of {image} have no secret: add {TrustedNetworks.OptionName} ADDR/BITS to {file}, or "
                + "add --secret-file FILE and connect them anew");
        }
        return lines;
    }

    /// <summary>Returns a line for each loss, with its remedy.</summary>
    /// <param name="hasTrust">True if the gateway will start with trusted networks. The monitors do not know the
    /// addresses of hosts, so these are taken to be right.</param>
    /// <param name="config">Path of the gateway's settings.</param>
    /// <param name="hasStrangers">See <see cref="HasStrangers"/>.</param>
    public List<string> At(GatewayInfo gateway, bool hasTrust, string config, bool hasStrangers = false)
    {
        List<string> lines = [];
        if (gateway.NeedsProof) { return lines; } // it refuses those hosts already
        // Over TCP, the kernel vouches for the connections of root and of the gateway's own user.
        bool isVouched = gateway.RdmaAddresses.Count == 0 && !hasStrangers;
        bool isLocal = isVouched && gateway.Addresses.All(one => IPAddress.IsLoopback(one.Address));
        if (!hasTrust && !isLocal)
        {
            foreach (SubsystemInfo subsystem in map.Fabrics.Subsystems) { AddHosts(lines, subsystem, isVouched); }
        }
        if (lines.Count > 0)
        {
            lines.Add("or keep them all connected, as Cinder needs: name their network under [nvmf] in "
                + $"{config}, as in trust_network = [\"192.0.2.0/24\"]");
        }
        foreach (SubsystemInfo subsystem in map.Fabrics.Subsystems) { AddVolumes(lines, subsystem); }
        return lines;
    }

    /// <summary>True if another user of this machine, such as that of QEMU, is connected over loopback.</summary>
    internal static bool HasStrangers(FrontEndLine gateway, NvmfConfig config) =>
        ListenOf(gateway.Options, config).Any(text => NetAddress.TryParse(text.Trim(), PortDefault, out NetAddress? at)
            && LoopbackUsers.StrangersAt(gateway, at, TrustedNetworks.Of([], [])).Count > 0);

    private static IReadOnlyList<string> ListenOf(List<string> options, NvmfConfig config) =>
        FrontEndLine.ValuesOf(options, "--listen") is { Count: > 0 } given ? given : config.Listen;

    private static bool HasTrust(List<string> options, NvmfConfig config) =>
        config.TrustNetwork.Count > 0 || FrontEndLine.ValuesOf(options, TrustedNetworks.OptionName).Count > 0;

    private static string OwnHostOf(HostLayout files)
    {
        string file = Path.Combine(files.Root, "etc/nvme/hostnqn");
        return File.Exists(file) ? File.ReadAllText(file).Trim() : "";
    }

    /// <summary>Returns the argument POOL/IMAGE of a gateway; null = it serves the subsystems.</summary>
    internal static string? ImageIn(List<string> options)
    {
        bool isValue = false;
        foreach (string word in options)
        {
            bool isOption = word.StartsWith('-');
            if (!isOption && !isValue) { return word; }
            isValue = isOption && word is not ("--read-only" or "--json") && !word.Contains('=');
        }
        return null;
    }

    private void AddVolumes(List<string> lines, SubsystemInfo subsystem)
    {
        string name = NameOf(subsystem);
        foreach (NamespaceInfo volume in subsystem.Namespaces.Where(one => one.IsReused))
        {
            // Nova keeps the NQN, so only Cinder's driver may move such a volume.
            string remedy = name.Contains("cinder-", StringComparison.Ordinal)
                ? "upgrade Cinder's driver and its fastblock, then migrate the guest, or detach and attach the volume"
                : $"unmount it, run 'fastblock subsystem remove {name} {volume.Nsid}', and add it with an unused "
                    + "--nsid or to a new subsystem";
            lines.Add($"{map.FullName(volume.Image)} has the number of another image in subsystem {name}: {remedy}");
        }
    }

    private void AddHosts(List<string> lines, SubsystemInfo subsystem, bool isVouched)
    {
        string name = NameOf(subsystem);
        foreach (string host in subsystem.Hosts)
        {
            bool isOwn = host == ownHost && isVouched;
            if (isOwn || subsystem.TryGetSecured(host, out _)) { continue; }
            lines.Add($"host {host} of subsystem {name} has no secret: run 'fastblock subsystem allow {name} "
                + $"{ShellText.Quote(host)} --new-secret', and connect it anew");
        }
        if (subsystem.AnyHost)
        {
            lines.Add($"subsystem {name} allows any host: run 'fastblock subsystem allow {name} HOSTNQN "
                + $"--new-secret' for each, connect them anew, and run 'fastblock subsystem deny {name} any'");
        }
    }

    private string NameOf(SubsystemInfo subsystem) => ShellText.Quote(Nqns.Shorten(map.Cluster!.Uuid, subsystem.Nqn));
}
