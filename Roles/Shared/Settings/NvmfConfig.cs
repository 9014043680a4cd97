using System.Collections.Generic;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [nvmf]: the gateway for NVMe over Fabrics.</summary>
internal sealed record NvmfConfig
{
    /// <summary>Addresses at which hosts connect.</summary>
    public IReadOnlyList<string> Listen { get; init; } = ["127.0.0.1:4420", "127.0.0.1:8009"];

    /// <summary>Networks whose hosts need no secret.</summary>
    public IReadOnlyList<string> TrustNetwork { get; init; } = [];

    /// <summary>Name of the gateway in the cluster; empty = that of the machine.</summary>
    public string Name { get; init; } = "";

    /// <summary>Cores that serve hosts, as bits; 0 = one reactor that the kernel may place.</summary>
    public ulong CoreMask { get; init; }

    public WaitStrategy Poll { get; init; } = WaitStrategy.Adaptive;

    /// <summary>HTTP endpoint for /metrics and /health; empty = none.</summary>
    public string MetricsAddress { get; init; } = "";

    public MetricsKeys MetricsKeys { get; init; } = new("nvmf");
}
