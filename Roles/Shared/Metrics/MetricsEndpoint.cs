using System;
using System.Net;
using System.Net.Sockets;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>The HTTP endpoint of a role, as named by its option or setting.</summary>
internal static class MetricsEndpoint
{
    /// <summary>True if other machines reach the address, and there is no token. Then everybody may read the
    /// metrics, or nobody while the cluster requires keys.</summary>
    public static bool IsOpen(string address, MetricsKeys keys) => address.Length > 0 && keys.TokenFile.Length == 0
        && !IPAddress.IsLoopback(ListenPlace.Here(address, 0, "metrics address").First.Address);

    /// <summary>Starts to serve. Returns null, and serves nothing, if <paramref name="address"/> is empty.</summary>
    /// <param name="log">Gets a warning if the address <see cref="IsOpen"/>.</param>
    public static MetricsServer? TryServe(string address, MetricsRegistry registry,
        Func<(bool IsHealthy, string Text)> health, MetricsKeys keys, Log log, Func<string, PageAnswer?>? pages = null)
    {
        if (address.Length == 0) { return null; }
        KeyMetrics.Register(registry);
        RdmaMetrics.Register(registry);
        (NetAddress at, ushort lastPort, _) = ListenPlace.Here(address, 0, "metrics address");
        bool isOpen = IsOpen(address, keys);
        MetricsAccess access = new(keys, log, isOpen);
        if (isOpen)
        {
            log.Warn($"everybody who reaches {at} can read the metrics, or nobody if the cluster requires keys: "
                + $"set {keys.Section}.metrics_token_file");
        }
        for (int port = at.Port; ; port++)
        {
            try
            {
                return MetricsServer.Start(new IPEndPoint(at.Address, port), registry, health, access, pages);
            }
            catch (SocketException failure)
            {
                if (port < lastPort && failure.SocketErrorCode is SocketError.AddressAlreadyInUse) { continue; }
                throw new OperatorException(ExitCode.WrongState,
                    $"cannot serve metrics on {address}: {failure.Message}");
            }
        }
    }
}
