using System.Collections.Generic;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Nbd;

/// <summary>Options of `fastblock nbd`.</summary>
internal sealed record NbdServeOptions() : FrontEndOptions("nbd")
{
    public required ImageSpec Image { get; init; }

    /// <summary>Addresses to listen on, at least one.</summary>
    public required IReadOnlyList<StreamAddress> Listen { get; init; }

    public bool ReadOnly { get; init; }

    /// <summary>Name of the snapshot with which the dirty bitmap begins; null = there is no bitmap.</summary>
    public string? ChangedSince { get; init; }

    /// <summary>True to fence a living owner.</summary>
    public bool TakeOver { get; init; }

    public required string ExportName { get; init; }

    public int WritingConnections { get; init; } = 1;

    public TrustedNetworks Trusted { get; init; } = TrustedNetworks.None;

    /// <summary>True if even trusted clients must use TLS.</summary>
    public bool RequiresTls { get; init; }

    /// <summary>Folder of the keys for TLS, or empty.</summary>
    public string TlsDir { get; init; } = "";
}
