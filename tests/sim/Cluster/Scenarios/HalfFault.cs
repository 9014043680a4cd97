namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The faults of <see cref="HalvesScenario"/>. Seeds take them in turn.</summary>
internal enum HalfFault
{
    /// <summary>Each device takes 30 ms or more: no OSD is to blame.</summary>
    AllSlow,
    SlowDevice,
    HungDevice,

    /// <summary>An OSD runs for 5 ms of each 100.</summary>
    Starved,

    /// <summary>An OSD is killed, paused or cut off again and again.</summary>
    Flapping,

    /// <summary>The clients do not reach one OSD, in one direction or both.</summary>
    ClientCut,
    ClientLosesLarge,
    HostLosesLarge,

    /// <summary>All packets of one host are late.</summary>
    SlowHost,

    /// <summary>The link between two OSDs is cut, or loses large packets.</summary>
    OsdLink,
    OwnerWithoutMonitors,

    /// <summary>Devices serve one request at a time, and the clients read from one of them as fast as they
    /// can.</summary>
    Flood,

    /// <summary>For ten minutes a device is slow whenever its OSD leads.</summary>
    Relapses,

    /// <summary>One device hangs, and another OSD dies.</summary>
    TwoAtOnce,
}
