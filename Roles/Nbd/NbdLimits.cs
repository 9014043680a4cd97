using Fastblock.Native.Base;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Nbd;

/// <summary>Limits on a client's requests and on the resources that it uses.</summary>
internal static class NbdLimits
{
    /// <summary>Largest read or write. Reported to clients. The protocol recommends that every server accept this
    /// size.</summary>
    public const uint MaxRequestBytes = ImageIo.MaxDataBytes;

    /// <summary>Size of the pieces into which big reads and writes are cut, at its multiples. Each piece is one PG
    /// request. A small budget has smaller pieces (<see cref="NbdShare"/>).</summary>
    public const int PieceBytes = (int)(512 * Units.KiB);

    /// <summary>Largest read that is answered as a whole. A bigger one is answered piece by piece if the client allows
    /// it.</summary>
    public const int WholeReadBytes = (int)Units.MiB;

    /// <summary>Size of the steps in which zeros that keep their space are written, one after the other. The server
    /// can stop between two steps.</summary>
    public const long ZeroStepBytes = 32 * Units.MiB;

    /// <summary>Maximum number of pieces of one big read in flight.</summary>
    public const int ReadWindow = 4;

    /// <summary>Maximum number of requests of one connection in flight; further ones stay in the socket.</summary>
    public const int MaxRequests = 256;

    /// <summary>Unsent bytes of one connection above which no further request is read from it.</summary>
    public const int MaxQueuedBytes = (int)(4 * Units.MiB);

    /// <summary>Buffer bytes that each connection may use at any time, even if clients that do not read their answers
    /// hold all others forever. Covers the requests of common clients. Shrinks with the budget.</summary>
    public const long GuaranteedBytes = 2 * Units.MiB;

    /// <summary>Buffer bytes of one connection above which its next request must wait.</summary>
    public const int MaxConnectionBytes = (int)(12 * Units.MiB);

    /// <summary>Maximum number of connections of one server; further ones are closed at once.</summary>
    public const int MaxConnections = 256;

    /// <summary>Maximum number of closed images whose debts with their limits are kept.</summary>
    public const int MaxDebts = 4096;

    /// <summary>Silence after which the kernel checks whether a client still exists.</summary>
    public const int KeepAliveSeconds = 60;

    /// <summary>Size of the buffer of zeros from which holes are sent.</summary>
    public const int ZeroBytes = (int)(64 * Units.KiB);

    /// <summary>Maximum length of an option's data. The names of an export and of a context have at most 4096 bytes
    /// each.</summary>
    public const int MaxOptionBytes = (int)(32 * Units.KiB);

    /// <summary>Largest option that is skipped. A longer one ends the connection.</summary>
    public const int MaxSkippedOptionBytes = (int)Units.MiB;

    /// <summary>Maximum number of options in one handshake: a client needs fewer than ten.</summary>
    public const int MaxOptions = 256;

    /// <summary>Maximum number of names in a list of exports.</summary>
    public const int MaxListed = 10_000;

    /// <summary>Further options that a client may send for each name in its list: tools ask about each.</summary>
    public const int OptionsPerListed = 4;

    /// <summary>Longest string in the protocol.</summary>
    public const int MaxNameBytes = 4096;

    /// <summary>Maximum number of extents in one block status answer.</summary>
    public const int MaxExtents = 4096;

    public const long HandshakeNanos = 30 * Units.NanosPerSecond;

    /// <summary>Maximum time, after a client's last command, for it to take each answer and finally to leave. One send
    /// can carry megabytes, and shows no progress until it is done.</summary>
    public const long FarewellNanos = 30 * Units.NanosPerSecond;

    /// <summary>Maximum time of the whole farewell when the server stops. Only clients with answers still on their way
    /// need it.</summary>
    public const long StopFarewellNanos = 2 * Units.NanosPerSecond;

    /// <summary>Maximum wait, when the server stops, for a client that has been sent everything. Such a client may not
    /// look at its socket for hours.</summary>
    public const long StopIdleNanos = 200 * Units.NanosPerMilli;

    /// <summary>Time after which the client may have given up its unread commands. The usual time-outs of clients are
    /// longer.</summary>
    public const long LongPauseNanos = 5 * Units.NanosPerSecond;

    /// <summary>Maximum wait of a handshake for the end of a writer, which may have left a moment ago.</summary>
    public const long WriterNanos = 3 * Units.NanosPerSecond;

    /// <summary>The same for a writer that has left. Its last writes may wait that long for a limit.</summary>
    public const long LeavingWriterNanos = 2 * FarewellNanos;

    public const long WriterPollNanos = 2 * Units.NanosPerMilli;

    /// <summary>Maximum time for an answer to reach a client's host, and for the reset to come back if the client
    /// has closed the connection.</summary>
    public const long LookNanos = 200 * Units.NanosPerMilli;

    /// <summary>Pause before the next attempt to get a buffer from an empty pool.</summary>
    public const long BufferRetryNanos = Units.NanosPerMilli;
}
