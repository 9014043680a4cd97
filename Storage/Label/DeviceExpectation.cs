using System;

namespace Fastblock.Storage.Label;

/// <summary>Expected owner and shape of a device. Null = accept any.</summary>
internal sealed record DeviceExpectation
{
    public Guid? Cluster { get; init; }
    public NodeKind? Kind { get; init; }
    public uint? NodeId { get; init; }
}
