using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Local;

/// <summary>The configuration that init and join write. It names no host, so it is the same on all of them.</summary>
internal static class HostConfig
{
    public const ushort PagePort = 9700;

    /// <param name="between">Network between OSDs; null = the same.</param>
    public static string TextOf(HostLayout files, Subnet network, Subnet? between)
    {
        string Place(string ports) => $"\"{ListenPlace.TextOf(network, ports)}\"";
        string Metrics(string ports) => $"metrics_address = {Place(ports)}\n{TokenLine(files)}\n{TlsLine(files)}";
        string cluster = between is null ? "" : $"cluster_address = \"{ListenPlace.TextOf(between, "7500-7599")}\"\n";
        return $"""
            # The settings of this host: see 'man fastblock.toml'. 'join' changes its network if the host has
            # moved to another one. It and 'restart' add a missing metrics_tls_dir. Nothing else changes this file.
            # A network stands for this host's address in it, and a range of ports for the first free one.

            [cluster]
            mons_file = "{files.Mons}"

            [mon]
            {Metrics($"{PagePort}")}

            [osd]
            public_address = {Place("7400-7499")}
            {cluster}{Metrics("9710-9809")}

            [vhost]
            socket_dir = "{Path.Combine(files.Lib, "vhost")}"
            {Metrics("9701")}

            [nvmf]
            listen = [{Place("4420")}, {Place("8009")}]
            {Metrics("9702")}

            [worker]
            {Metrics("9703")}

            """;
    }

    /// <summary>Returns a configuration in which the host's certificate follows each mention of its token.</summary>
    /// <param name="settings">Full names of the settings in the text. None of them is added again.</param>
    public static string WithTls(HostLayout files, string text, string[] settings)
    {
        List<string> lines = [];
        string section = "";
        foreach (string line in text.Split('\n'))
        {
            lines.Add(line);
            if (line.Trim() is ['[', .. string header]) { section = header.Split(']')[0].Trim(); }
            bool hasToken = line.Trim().StartsWith(TokenLine(files), StringComparison.Ordinal);
            bool lacksTls = Array.IndexOf(settings, $"{section}.metrics_token_file") >= 0
                && Array.IndexOf(settings, $"{section}.metrics_tls_dir") < 0;
            if (hasToken && lacksTls) { lines.Add(TlsLine(files)); }
        }
        return string.Join('\n', lines);
    }

    private static string TokenLine(HostLayout files) => $"metrics_token_file = \"{files.MetricsToken}\"";

    private static string TlsLine(HostLayout files) => $"metrics_tls_dir = \"{files.MetricsTls}\"";
}
