using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>How a transport uses RDMA.</summary>
internal sealed class RdmaOptions
{
    public RdmaMode Mode { get; init; }

    /// <inheritdoc cref="RdmaHub.AllowedDevices"/>
    public string Devices { get; init; } = "";

    /// <inheritdoc cref="RdmaHub.TrafficClass"/>
    public byte TrafficClass { get; init; }

    /// <summary>Null = those of the installed libraries.</summary>
    public RdmaFunctions? Functions { get; init; }

    /// <summary>Size of the shared receive queue of a reactor and device: 32 MiB, for 384 lanes.</summary>
    public int ReceiveSlots { get; init; } = 4096;

    /// <summary>Number of messages that the lanes of a reactor and device have under way together: 8 MiB.</summary>
    public int SendSlots { get; init; } = 1024;

    /// <summary>Number of lanes being made or freed from which further attempts of clients are put off. For OSDs it is
    /// twice as many.</summary>
    public int MaxUnsettled { get; init; } = 128;

    /// <summary>Pause after the first failure with a peer. It doubles with each further one.</summary>
    public long RetryNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Time in which a lane has to be ready. The first one on a device waits until its slots are locked in
    /// memory.</summary>
    public long SetUpNanos { get; init; } = 10 * Units.NanosPerSecond;

    public RdmaHub CreateHub(Reactor reactor, Log log) =>
        new(reactor, log, Functions) { AllowedDevices = Devices, TrafficClass = TrafficClass };
}
