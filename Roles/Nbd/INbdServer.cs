using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nbd;

/// <summary>Services that a connection needs from its server.</summary>
internal interface INbdServer
{
    Reactor Reactor { get; }
    Log Log { get; }

    /// <summary>Null if each client chooses its export.</summary>
    NbdExport? Export { get; }

    /// <summary>Buffer bytes that all NBD connections share. The rest of the pool is for the connections to the
    /// OSDs.</summary>
    ByteBudget Budget { get; }
    NbdShare Share { get; }
    NbdStats Stats { get; }

    /// <summary>Null if clients cannot have TLS.</summary>
    NbdTls? Tls { get; }

    /// <summary>Limits the lines about refused clients.</summary>
    LogLineLimit Refusals { get; }

    /// <summary>Zeros for holes, in answers that cannot express holes.</summary>
    PooledBuffer Zeros { get; }

    /// <summary>Called when the connection has ended and none of its I/O is in flight.</summary>
    void OnConnectionEnded(NbdConnection connection);
}
