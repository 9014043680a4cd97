using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>Times and limits of framed connections.</summary>
internal sealed record TcpTransportOptions
{
    /// <summary>Options of monitors and OSDs. Wide buffers let more writes share a turn of the log and an answer.
    /// Clients have no such work to share, and would only copy more.</summary>
    public static TcpTransportOptions OfServers { get; } =
        new() { Streams = new TcpTransportOptions().Streams with { MaxWideStreams = 16 } };

    /// <summary>Options of the streams. The kernel doubles the time between two attempts to resend. Without a maximum,
    /// a link over a network that was down for a long time would come back that much later.</summary>
    public TcpStreamOptions Streams { get; init; } = new() { RetransmitMaxMillis = 1000 };

    /// <summary>Time for the peer's kernel to answer a connect. A new connect is quicker than the
    /// third attempt of the first.</summary>
    public long ConnectTimeoutNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Time from a connection, made or accepted, to a valid hello: the peer's program may be busy.</summary>
    public long HelloTimeoutNanos { get; init; } = 5 * Units.NanosPerSecond;

    /// <summary>Silence after which the peer is asked for a sign of life.</summary>
    public long PingIntervalNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Silence after which the peer counts as dead. It is counted in whole ping intervals
    /// in which this process ran.</summary>
    public long DeadAfterNanos { get; init; } = 5 * Units.NanosPerSecond;

    /// <summary>Maximum number of bytes of incomplete long messages, on all connections. Above it the oldest of
    /// them lose their connections.</summary>
    public long MaxArrivingBytes { get; init; } = 4L * NetLimits.MaxControlBytes;

    /// <summary>Maximum number of accepted connections that have not said hello yet. A further
    /// one ends the oldest of them.</summary>
    public int MaxGreeting { get; init; } = 256;

    /// <summary>Silence in a handshake after which a peer may lose its place to a newcomer.</summary>
    public long HandshakePauseNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Maximum number of them that come from one address while more than half of the places are
    /// taken.</summary>
    public int MaxGreetingOfAddress { get; init; } = 16;

    /// <summary>Number of channels with clients, and of those with servers, from which accepted connections keep
    /// their sockets. This bounds the memory of backlogs.</summary>
    public int MaxChannels { get; init; } = 64;

    /// <summary>Maximum number of connections; further ones are closed when accepted.</summary>
    public int MaxConnections { get; init; } = 64 * 1024;
}
