using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Settings.Toml;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Keeps the token for metrics off the network, on a host that init or join has set up.</summary>
internal static class HostMetrics
{
    /// <summary>Renews the host's certificate, and makes each role that has the host's token use it. A role whose
    /// metrics_tls_dir is in the configuration, even an empty one, stays as it is.</summary>
    /// <returns>Advice for the operator if the configuration has changed; else null.</returns>
    public static string? Secure(HostLayout files)
    {
        HostState state = new(files);
        if (!state.Exists || !File.Exists(files.Config)) { return null; }
        if (MetricsAccess.TryRead(files.MetricsToken, out _) is not { } token) { return null; }
        FastblockConfig config = ConfigReader.Load(files.Config);
        string before = SmallFile.ReadText(files.Config, TomlLimits.FileBytesMax);
        string after = HostConfig.WithTls(files, before, config.InFile);
        if (!after.Contains(files.MetricsTls, StringComparison.Ordinal)) { return null; }
        if (OpenSslLibrary.WhyMissing is { } missing) { throw new OperatorException(ExitCode.Failed, missing); }
        MetricsCertificate.Renew(files, token, AddressesOf(state, config));
        ThisHost.ServersOf(files, state).SetFileOwner(files.MetricsKey, mayWrite: false);
        if (after == before) { return null; }
        HostLayout.Write(files.Config, after, File.GetUnixFileMode(files.Config));
        return "metrics and the status page use HTTPS from the next start of each server. Give Prometheus "
            + $"{files.MetricsAuthority} as its ca_file";
    }

    /// <summary>Returns the host's address, and those at which the configuration has its metrics served.</summary>
    private static List<IPAddress> AddressesOf(HostState state, FastblockConfig config)
    {
        List<IPAddress?> addresses = [IPAddress.Loopback];
        if (NetAddress.TryParse(state.MonAddress, 0, out NetAddress? own)) { addresses.Add(own.Address); }
        foreach (string text in (string[])[config.Mon.MetricsAddress, config.Osd.MetricsAddress,
            config.Vhost.MetricsAddress, config.Nvmf.MetricsAddress, config.Worker.MetricsAddress])
        {
            if (!ListenPlace.TryParse(text, 0, out ListenPlace? place)) { continue; }
            if (place.Network is { } network) { addresses.Add(ListenPlace.OwnIn(network, ListenPlace.Own())); }
            else if (!place.First.IsWildcard) { addresses.Add(place.First.Address); }
        }
        return [.. addresses.OfType<IPAddress>().Distinct()];
    }
}
