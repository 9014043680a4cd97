using System;
using System.Net;
using System.Net.Sockets;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>The HTTP endpoint of a role, as named by its option or setting.</summary>
internal static class MetricsEndpoint
{
    /// <summary>True if everybody who reaches the address may read the metrics.</summary>
    public static bool IsOpen(string address, MetricsKeys keys) => address.Length > 0 && keys.TokenFile.Length == 0
        && !IPAddress.IsLoopback(CommonOptions.Address(address, 0, "metrics address").Address);

    /// <summary>Starts to serve. Returns null, and serves nothing, if <paramref name="address"/> is empty.</summary>
    /// <param name="log">Gets a warning if everybody can read the metrics.</param>
    public static MetricsServer? TryServe(string address, MetricsRegistry registry,
        Func<(bool IsHealthy, string Text)> health, MetricsKeys keys, Log log)
    {
        if (address.Length == 0) { return null; }
        KeyMetrics.Register(registry);
        RdmaMetrics.Register(registry);
        NetAddress at = CommonOptions.Address(address, 0, "metrics address");
        MetricsAccess access = new(keys, log);
        if (IsOpen(address, keys))
        {
            log.Warn($"everybody who reaches {at} can read the metrics: set {keys.Section}.metrics_token_file");
        }
        try
        {
            return MetricsServer.Start(new IPEndPoint(at.Address, at.Port), registry, health, access);
        }
        catch (SocketException failure)
        {
            throw new OperatorException(ExitCode.WrongState, $"cannot serve metrics on {address}: {failure.Message}");
        }
    }
}
