using System.Collections.Generic;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Rdma;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [net]: OSDs, and every role that opens images.</summary>
internal sealed record NetConfig
{
    public RdmaMode Rdma { get; init; }

    /// <summary>Names of the RDMA devices that may be used; empty = all.</summary>
    public IReadOnlyList<string> RdmaDevices { get; init; } = [];

    /// <summary>Traffic class of connections over RDMA; 0 = the system chooses.</summary>
    public byte RdmaTrafficClass { get; init; }

    public RdmaOptions ToRdmaOptions() =>
        new() { Mode = Rdma, Devices = string.Join(',', RdmaDevices), TrafficClass = RdmaTrafficClass };
}
