using System.Collections.Generic;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [nbd]: the NBD server.</summary>
internal sealed record NbdConfig
{
    /// <summary>TCP addresses and paths of unix sockets (they contain a slash) to listen on.</summary>
    public IReadOnlyList<string> Listen { get; init; } = ["127.0.0.1:10809"];

    /// <summary>Cores that serve clients, as bits; 0 = one reactor that the kernel may place.</summary>
    public ulong CoreMask { get; init; }

    /// <summary>HTTP endpoint for /metrics and /health; empty = none.</summary>
    public string MetricsAddress { get; init; } = "";

    public MetricsKeys MetricsKeys { get; init; } = new("nbd");

    /// <summary>Networks whose clients are served without a key, as ADDR/BITS.</summary>
    public IReadOnlyList<string> TrustNetwork { get; init; } = [];

    /// <summary>"offer" or "require". Only the NBD server checks it, so that no other server fails for it.</summary>
    public string Tls { get; init; } = "offer";

    /// <summary>Folder with the keys for TLS; empty = no TLS.</summary>
    public string TlsDir { get; init; } = "";

    /// <summary>NAME:read or NAME:write for each client with TLS; empty = all whose keys are right may
    /// write.</summary>
    public IReadOnlyList<string> TlsClients { get; init; } = [];
}
