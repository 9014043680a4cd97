using System;
using System.Collections.Generic;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.FrontEnd;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>One reactor of a gateway, with its own connections to monitors and OSDs.</summary>
internal sealed class NvmfCore : IDisposable
{
    private const int KeepAliveSeconds = 60;

    private readonly ClientCore? _own; // the first one belongs to the command

    private NvmfCore(ClusterSession session, ClientCore? own, int index, bool isShared, Log log, bool hasRdma)
    {
        _own = own;
        Reactor reactor = own?.Reactor ?? session.Reactor;
        MonImageAuthority authority = own?.Authority
            ?? new MonImageAuthority(reactor, session.Mon, session.Instance) { Processes = OwnerProcesses.Instance };
        ImageClientOptions options = session.ImageOptions with { ReadsAfterTakeover = true, IsShared = isShared };
        Volumes = new VolumeCore(reactor, own?.Transport ?? session.Transport, authority, options);
        // Bounded by the budget and each connection's own limits; a limit here could cut an answer in two.
        Streams = new TcpStreams(reactor, new TcpStreamOptions
        {
            MaxQueuedBytes = int.MaxValue,
            KeepAliveSeconds = KeepAliveSeconds,
        });
        Target = new TargetCore(reactor, index, Streams)
        {
            Rdma = hasRdma ? session.Config.Net.ToRdmaOptions().CreateHub(reactor, log) : null,
        };
    }

    public Reactor Reactor => Target.Reactor;
    public TcpStreams Streams { get; }
    public TargetCore Target { get; }

    /// <summary>What this core's clients of volumes need.</summary>
    public VolumeCore Volumes { get; }

    /// <summary>Creates the cores of a mask, the first one last: threads that a bound thread creates would be bound,
    /// too.</summary>
    public static List<NvmfCore> CreateAll(ClusterSession session, ulong mask, WaitStrategy poll, Log log, bool hasRdma)
    {
        List<NvmfCore> cores = [];
        int first = mask == 0 ? -1 : BitOperations.TrailingZeroCount(mask);
        for (ulong left = mask; left != 0; left &= left - 1)
        {
            if (BitOperations.TrailingZeroCount(left) == first) { continue; }
            int index = cores.Count + 1;
            ClientCore own = new(session, BitOperations.TrailingZeroCount(left), $"nvmf-{index}", poll,
                FrontEndBuffers.Classes);
            NvmfCore core = new(session, own, index, isShared: true, log, hasRdma);
            cores.Add(core);
            own.Start();
            core.Reactor.Post(new Posted(own.Mon.Start));
        }
        if (first >= 0) { _ = CoreSet.PinThisThread(first); }
        cores.Insert(0, new NvmfCore(session, null, 0, isShared: cores.Count > 0, log, hasRdma));
        return cores;
    }

    /// <summary>Stops the client of the monitors, on this core's reactor.</summary>
    public void Stop() => _own?.Mon.Stop();

    public void Dispose()
    {
        if (_own is null) { return; }
        _own.Dispose(); // ends the ring before the memory that it points to
        Streams.Dispose();
        Target.Rdma?.Dispose();
    }
}
