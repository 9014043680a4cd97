using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [map]: the service behind the block devices of this machine.</summary>
internal sealed record MapConfig
{
    /// <summary>Name under which images are attached; empty = that of the machine.</summary>
    public string Host { get; init; } = "";

    /// <summary>Port on 127.0.0.1. No other user can take one below 1024 while the service restarts.</summary>
    public ushort Port { get; init; } = 294;

    /// <summary>Folder that outlives a reboot.</summary>
    public string StateDir { get; init; } = "/var/lib/fastblock-map";

    /// <summary>I/O queues of each device.</summary>
    public int Queues { get; init; } = 2;

    /// <summary>Cores that serve devices, as bits; 0 = one reactor that the kernel may place.</summary>
    public ulong CoreMask { get; init; }

    public WaitStrategy Poll { get; init; } = WaitStrategy.Adaptive;

    /// <summary>HTTP endpoint for /metrics and /health; empty = none.</summary>
    public string MetricsAddress { get; init; } = "";
    public MetricsKeys MetricsKeys { get; init; } = new("map");
}
