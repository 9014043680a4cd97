using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;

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

    /// <summary>Rule for clients of other machines; null = they are served, or <see cref="Tls"/> decides.</summary>
    NbdStrangers? Strangers { get; }

    /// <summary>Zeros for holes, in answers that cannot express holes.</summary>
    PooledBuffer Zeros { get; }

    /// <summary>Called when the connection has ended and none of its I/O is in flight.</summary>
    void OnConnectionEnded(NbdConnection connection);
}
