using System.Collections.Generic;
using System.Linq;
using System.Net;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>Options of `fastblock nvmf`.</summary>
internal sealed record NvmfServeOptions() : FrontEndOptions("nvmf")
{
    /// <summary>The only image to serve, without any record; null = what the cluster's records say.</summary>
    public ImageSpec? Image { get; init; }

    /// <summary>Name of that image's subsystem; empty = one that is made from the image's.</summary>
    public string Nqn { get; init; } = "";

    /// <summary>True if no host may write to that image.</summary>
    public bool ReadOnly { get; init; }

    /// <summary>True if hosts see that image in blocks of 4,096 bytes.</summary>
    public bool HasLargeBlocks { get; init; }

    /// <summary>The secret that every host of that image needs; null = none.</summary>
    public ImageHostSecret? Secret { get; init; }

    /// <summary>Networks whose hosts need no secret.</summary>
    public TrustedNetworks Trusted { get; init; } = TrustedNetworks.None;

    /// <summary>Name of the gateway in the cluster.</summary>
    public required string Name { get; init; }

    /// <summary>TCP addresses to listen on.</summary>
    public required IReadOnlyList<NetAddress> Listen { get; init; }

    /// <summary>The same for RDMA. Both lists together have at least one.</summary>
    public IReadOnlyList<NetAddress> RdmaListen { get; init; } = [];

    /// <summary>True if the gateway listens for other machines, and trusts no network.</summary>
    public bool NeedsProof =>
        Trusted.IsEmpty && (RdmaListen.Count > 0 || Listen.Any(one => !IPAddress.IsLoopback(one.Address)));

    public WaitStrategy Poll { get; init; } = WaitStrategy.Adaptive;

    /// <summary>Path of the management socket; empty = none.</summary>
    public string RpcSocket { get; init; } = "";
}
