using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Sizes of the stream layer.</summary>
internal sealed record TcpStreamOptions
{
    /// <summary>Size of each stream's receive buffer. One receive brings at most that much, so it is also the size of a
    /// batch: a dozen requests with 4 KiB each.</summary>
    public int StagingBytes { get; init; } = (int)(64 * Units.KiB);

    /// <summary>Maximum number of streams with a wide staging buffer. A stream gets one when its own runs full, and so
    /// works in larger batches. Its handler must then cope with more than <see cref="StagingBytes"/> at once.</summary>
    public int MaxWideStreams { get; init; }

    /// <summary>Time without a burst after which a stream gives its wide buffer back, at the next receive.</summary>
    public long WideNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Minimum size of the missing part at which a payload is received straight into its buffer. For less, the
    /// copy from the staging buffer is cheaper than cutting the batch short.</summary>
    public int DirectReceiveBytes { get; init; } = (int)(16 * Units.KiB);

    /// <summary>Bytes that a receive takes after a payload that is as large as the staging buffer: the next message's
    /// head, and not half of its payload, which would have to be copied.</summary>
    public int HeadBytes { get; init; } = (int)(2 * Units.KiB);

    /// <summary>Maximum number of bytes queued on one stream. A single longer message is accepted
    /// if nothing else is queued.</summary>
    public int MaxQueuedBytes { get; init; } = NetLimits.MaxSendQueueBytes;

    /// <summary>Maximum time that the kernel waits before it resends unacknowledged data; at least 1000, 0 = its own
    /// choice (two minutes). The kernel also gives the connection up that much sooner. So it is not for peers that
    /// decide for themselves how long to wait. Linux 6.15 and later; older ones ignore it.</summary>
    public int RetransmitMaxMillis { get; init; }

    /// <summary>Silence after which the kernel asks the peer for a sign of life. If none comes, the
    /// kernel ends the connection after about one and a half times as long. 0 = never, for protocols
    /// with heartbeats of their own.</summary>
    public int KeepAliveSeconds { get; init; }
}
