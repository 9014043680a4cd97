using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The options that init and join share.</summary>
/// <param name="Disks">As in <see cref="DiskChoice"/>.</param>
/// <param name="Host">Null = not given, as for <paramref name="Network"/>.</param>
internal sealed record HostOptions(string Disks, string? Network, string? Host, string Rack, List<Server> FrontEnds,
    bool IsDetached)
{
    private static readonly Option<string[]> DisksOption = new("--disks")
    {
        Description = "Disks for OSDs: free (all that are empty and unused; the default without --yes), none, or a "
            + "list of empty disks and files.",
        HelpName = "free|none|PATH,...",
    };

    private static readonly Option<string?> NetworkOption = new("--network")
    {
        Description = "Network in which hosts and clients reach this host. Default: its only one; for join, the one "
            + "that leads to the monitors.",
        HelpName = "ADDR/BITS",
    };

    private static readonly Option<string?> HostOption = new("--host")
    {
        Description = "Name of this host in the cluster: its failure domain. Default: that of the machine.",
        HelpName = "NAME",
    };

    private static readonly Option<string?> RackOption = new("--rack")
    {
        Description = "Outer failure domain of the new OSDs. Default: that of this host's other OSDs.",
        HelpName = "NAME",
    };

    private static readonly Option<string[]> ServeOption = new("--serve")
    {
        Description = "Front ends to run here: vhost for virtual machines, nvmf for NVMe hosts.",
        HelpName = "vhost,nvmf",
    };

    private static readonly Option<bool> DetachOption = new("--no-systemd")
    {
        Description = "Run the servers as detached processes, as on a host without systemd.",
    };

    /// <summary>Device class of the new OSDs; empty = each detects its own.</summary>
    public string DeviceClass { get; init; } = "";

    public static void AddTo(Command command)
    {
        foreach (Option option in (Option[])[DisksOption, NetworkOption, HostOption, RackOption, ClassOption.Option,
            ServeOption, ThisHost.YesOption, DetachOption, ThisHost.RootOption])
        {
            command.Options.Add(option);
        }
    }

    public static HostOptions Of(ParseResult parsed)
    {
        string[] disks = parsed.GetValue(DisksOption) ?? [];
        if (disks.Length == 0 && parsed.GetValue(ThisHost.YesOption))
        {
            throw new OperatorException(ExitCode.Usage, "--yes needs --disks: free, none, or a list");
        }
        if (parsed.GetValue(HostOption) is { } host && !HostClients.IsValid(host))
        {
            throw new OperatorException(ExitCode.Usage, $"--host '{host}': {HostClients.NameRule}");
        }
        List<Server> frontEnds = [];
        foreach (string role in string.Join(',', parsed.GetValue(ServeOption) ?? [])
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            frontEnds.Add(role is "vhost" or "nvmf" ? new Server(role)
                : throw new OperatorException(ExitCode.Usage, $"--serve '{role}': the front ends are vhost and nvmf"));
        }
        return new HostOptions(disks.Length == 0 ? DiskChoice.Free : string.Join(',', disks),
            parsed.GetValue(NetworkOption), parsed.GetValue(HostOption), parsed.GetValue(RackOption) ?? "", frontEnds,
            parsed.GetValue(DetachOption))
        {
            DeviceClass = ClassOption.Of(parsed),
        };
    }
}
