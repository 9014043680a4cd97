using Fastblock.Native.Base;

namespace Fastblock.Storage.Objects;

/// <summary>Tells background work whether a shard serves load.</summary>
internal sealed class LoadWatch(ObjectStore store)
{
    private const long SampleNanos = 100 * Units.NanosPerMilli;

    private long _sampledNanos = store.Reactor.NowNanos;
    private long _sampledRequests;
    private long _busyNanos = store.Reactor.NowNanos;

    /// <summary>True if no load has been seen for <see cref="ObjectStoreOptions.IdleNanos"/>.</summary>
    public bool IsIdle()
    {
        Sample();
        return store.Reactor.NowNanos - _busyNanos >= store.Options.IdleNanos;
    }

    /// <summary>Judges the rate since the last sample. Call it about once a second, or a long quiet time hides new
    /// load.</summary>
    public void Sample()
    {
        long now = store.Reactor.NowNanos;
        if (now - _sampledNanos < SampleNanos) { return; }
        long requests = store.Statistics.Reads + store.Statistics.BlocksApplied + store.Statistics.BlocksInstalled;
        long allowed = (now - _sampledNanos) / Units.NanosPerMilli * store.Options.IdleRequestsPerSecond / 1000;
        if (requests - _sampledRequests > allowed) { _busyNanos = now; }
        (_sampledNanos, _sampledRequests) = (now, requests);
    }
}
