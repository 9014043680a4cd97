using System;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The lanes of one transport, and the rules for having one. No library is opened before the first
/// attempt.</summary>
internal sealed class RdmaLanes : IIterationHook, IDisposable
{
    /// <summary>Start of each reason for which a connection is refused or ended.</summary>
    public const string Required = "RDMA is required";

    private readonly RingQueue<RdmaLane> _dirty = new();
    private readonly RdmaHub? _hub;

    /// <summary>Must be called before the reactor runs, or on it.</summary>
    public RdmaLanes(Reactor reactor, RdmaOptions options, Log log)
    {
        Reactor = reactor;
        Options = options;
        Troubles = new RdmaTroubles(reactor, options, Counters, log);
        if (options.Mode is RdmaMode.Off) { return; }
        _hub = options.CreateHub(reactor, log);
        reactor.AddIterationHook(this, HookStage.Network);
    }

    public RdmaOptions Options { get; }

    public RdmaCounters Counters { get; } = new();

    public RdmaTroubles Troubles { get; }

    internal Reactor Reactor { get; }

    internal RdmaHub Hub => _hub!;

    /// <summary>Why this reactor takes no lanes any more; null = it does. A pool that cannot be registered would end
    /// each connection with its first large payload.</summary>
    internal string? Refusal { get; set; }

    /// <summary>Number of lanes that are being made or freed. Each has slow calls waiting.</summary>
    internal int Unsettled { get; set; }

    /// <summary>True if the two ends of a connection try to add a lane.</summary>
    public static bool IsWanted(in Hello own, in Hello peer) =>
        !own.IsControl && !peer.IsControl && own.Rdma is not RdmaMode.Off && peer.Rdma is not RdmaMode.Off;

    /// <summary>True if a connection is of no use without a lane.</summary>
    public static bool IsRequired(in Hello own, in Hello peer) =>
        !own.IsControl && !peer.IsControl && (own.Rdma is RdmaMode.Require || peer.Rdma is RdmaMode.Require);

    /// <summary>Sends what the lanes have gathered. Those that lack a slot get their turn again after the
    /// others.</summary>
    public void OnIterationEnd()
    {
        for (int count = _dirty.Count; count > 0; count--)
        {
            RdmaLane lane = _dirty.PopFront();
            if (lane.Flush()) { _dirty.PushBack(lane); }
        }
    }

    /// <summary>Must be called after the event source was disposed.</summary>
    public void Dispose()
    {
        _hub?.Dispose();
        Counters.Dispose();
    }

    internal void AddDirty(RdmaLane lane) => _dirty.PushBack(lane);
}
