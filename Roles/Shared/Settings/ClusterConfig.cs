using System.Collections.Generic;
using Fastblock.Roles.Shared.Access.KeyFiles;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [cluster]: settings with which every role finds the others.</summary>
internal sealed record ClusterConfig
{
    /// <summary>Addresses of the monitors, host:port. The default is where vstart puts
    /// the first monitor if it can.</summary>
    public IReadOnlyList<string> Mons { get; init; } = UsualMons;

    /// <summary>File with the present monitors, which count beside <see cref="Mons"/>; empty = none.</summary>
    public string MonsFile { get; init; } = "";

    /// <summary>File with the key of this client; empty = the usual places.</summary>
    public string Key { get; init; } = "";

    /// <summary>Places where a command looks for its key; null = <see cref="Key"/> alone. No setting.</summary>
    public KeyPlaces? KeyPlaces { get; init; }

    /// <summary>True if the process starts before any name of a monitor has an address. No setting.</summary>
    public bool StartsWithoutDns { get; init; }

    /// <summary>Monitors that no file and no option has named.</summary>
    public static IReadOnlyList<string> UsualMons { get; } = ["127.0.0.1:7300"];
}
