using System;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>One reactor of a gateway, with its own connections to monitors and OSDs.</summary>
internal sealed class NvmfCore : IDisposable
{
    private const int KeepAliveSeconds = 60;

    public NvmfCore(ClientCore core, FrontEndProcess process, bool hasRdma, int budgetParts = 4,
        int connections = NvmfLimits.Connections)
    {
        Client = core;
        Volumes = core.Images with { Options = core.Images.Options with { ReadsAfterTakeover = true } };
        // Bounded by the budget and each connection's own limits; a limit here could cut an answer in two.
        Streams = new TcpStreams(core.Reactor, new TcpStreamOptions
        {
            MaxQueuedBytes = int.MaxValue,
            KeepAliveSeconds = KeepAliveSeconds,
        });
        Target = new TargetCore(core.Reactor, core.Index, Streams, budgetParts)
        {
            MaxConnections = connections,
            Rdma = hasRdma ? process.Session.Config.Net.ToRdmaOptions().CreateHub(core.Reactor, process.Log) : null,
        };
    }

    public ClientCore Client { get; }
    public TcpStreams Streams { get; }
    public TargetCore Target { get; }

    /// <summary>What this core's clients of volumes need.</summary>
    public ImageCore Volumes { get; }

    public void Dispose()
    {
        Streams.Dispose();
        Target.Rdma?.Dispose();
    }
}
