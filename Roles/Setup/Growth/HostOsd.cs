using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Setup.Growth;

/// <summary>An OSD that runs as a unit of the package, or that 'init' or 'join' has started without systemd. It holds
/// the host's lock.</summary>
/// <param name="mask">Cores of the successor; null = those of the OSD.</param>
internal sealed class HostOsd(HostLayout files, HostServers servers, string device, ulong? mask) : IOsdRunner
{
    private const string MaskOption = "--core-mask";

    private readonly IDisposable _lock = files.Lock();

    /// <param name="ids">The OSD, and its successor if it has one.</param>
    /// <returns>Null if the operator runs the OSD in another way.</returns>
    public static HostOsd? Find(HostLayout files, uint[] ids, string device, ulong? mask)
    {
        HostState state = new(files);
        HostServers servers = ThisHost.ServersOf(files, state);
        if (!Array.Exists(ids, id => IsOurs(Server.Osd(id)))) { return null; }
        if (state.Leaving.Length > 0)
        {
            throw new OperatorException(ExitCode.WrongState,
                "osd remake: this host is leaving: 'fastblock leave' finishes that, or with --cancel ends it");
        }
        return !files.IsSystem || Environment.IsPrivilegedProcess ? new HostOsd(files, servers, device, mask)
            : throw new OperatorException(ExitCode.Permission, "osd remake changes this host: run it as root");

        // An OSD of another cluster may have the same number.
        bool IsOurs(Server osd) => IsSame(servers.DeviceOf(osd))
            && (File.Exists(files.EnvironmentOf(osd))
                || (servers is SystemdServers && (state.Exists || servers.Running().Contains(osd))));

        // A disk of SPDK shows no label. Another device has none in the middle of its mkfs.
        bool IsSame(string other) => SpdkName.IsMeant(device) || SpdkName.IsMeant(other) ? other == device
            : ThisHost.LabelOf(other)?.Device == ThisHost.LabelOf(device)?.Device;
    }

    public void Start(OsdInfo osd)
    {
        Server server = Server.Osd(osd.Id.Value);
        if (new NoteFile(files.EnvironmentOf(server))[HostServers.DeviceVariable].Length > 0) { servers.Start(server); }
        else { servers.StartOsd(server, device); }
    }

    public void Stop(uint id) => servers.Stop(Server.Osd(id));

    public void RequireAlive(uint id) => servers.RequireAlive(Server.Osd(id));

    public void HandOver(uint id, OsdInfo successor)
    {
        servers.HandOver(Server.Osd(id), Server.Osd(successor.Id.Value));
        string to = files.EnvironmentOf(Server.Osd(successor.Id.Value));
        NoteFile environment = new(to);
        // That link ends with the old label.
        bool namesLink = environment[HostServers.DeviceVariable] == $"/dev/fastblock/osd-{id}";
        if (namesLink) { environment[HostServers.DeviceVariable] = ""; }
        if (mask is not null)
        {
            List<string> words = environment.ArgumentsOf(HostServers.OptionsVariable);
            int at = words.FindIndex(word => word.StartsWith(MaskOption, StringComparison.Ordinal));
            if (at >= 0) { words.RemoveRange(at, words[at] == MaskOption && at + 1 < words.Count ? 2 : 1); }
            environment.SetArguments(HostServers.OptionsVariable, [.. words, MaskOption, $"0x{mask:x}"]);
        }
        else if (successor.Shards > 1)
        {
            ClusterCalls.Tell($"osd.{successor.Id.Value} keeps the cores of osd.{id}. For others, put {MaskOption} "
                + $"into {HostServers.OptionsVariable} of {to}, and run 'fastblock restart'");
        }
        if (namesLink || mask is not null) { environment.Save(); }
    }

    public void Dispose() => _lock.Dispose();
}
