using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Does for a map service in a container what fastblock-mapped.service and its guard do on a host. Devices
/// that outlive their service would hang the shutdown.</summary>
internal sealed class HostShutdown(string socket, Log log)
{
    private const int AskSeconds = 5;

    /// <summary>The programs whose failure is logged already.</summary>
    private readonly HashSet<string> _failed = [];

    /// <summary>Removes devices if the host is shutting down. In doubt they stay, for the next service.</summary>
    /// <param name="stalled">Subsystems of the only devices to remove, whose I/O stands still; null = all.</param>
    /// <returns>The number of removed devices.</returns>
    public int UnmapIfBegun(List<string>? stalled)
    {
        try
        {
            if (stalled is [] || !HasBegun()) { return 0; }
            log.Info($"the host is shutting down: removing {string.Join(", ", stalled ?? ["all devices"])}");
            return MapShutdown.Run(socket, stalled is null ? TimeSpan.MaxValue : TimeSpan.FromSeconds(1), stalled);
        }
        catch (Exception failure) when (failure is OperatorException or IOException)
        {
            log.Warn($"devices are left, and may hold up the shutdown: {failure.Message}");
            return 0;
        }
    }

    /// <summary>Containers usually outlive all units, and get their signal from systemd's last program. But kubelet's
    /// graceful shutdown ends them first, while only logind knows.</summary>
    public bool HasBegun() => NvmeSysfs.Read("/proc/1/comm").StartsWith("systemd-shutdow", StringComparison.Ordinal)
        || Ask("systemctl", "is-system-running") == "stopping"
        || Ask("busctl", "get-property", "org.freedesktop.login1", "/org/freedesktop/login1",
            "org.freedesktop.login1.Manager", "PreparingForShutdown") == "b true";

    /// <summary>Runs a program of the host.</summary>
    /// <returns>Its answer; null = none.</returns>
    private string? Ask(params string[] command)
    {
        try
        {
            ProcessTextOutput said = Process.RunAndCaptureText("nsenter", ["--target=1", "--mount", .. command],
                TimeSpan.FromSeconds(AskSeconds));
            string? answer = FirstLineOf(said.StandardOutput);
            return answer is null or "offline" or "unknown"
                ? Fail(command[0], FirstLineOf(said.StandardError) ?? answer) : answer;
        }
        catch (Win32Exception failure) { return Fail(command[0], failure.Message); }
        catch (TimeoutException) { return Fail(command[0], $"no answer within {AskSeconds} s"); }
    }

    private static string? FirstLineOf(string text) => text.Length == 0 ? null : text.Split('\n')[0];

    private string? Fail(string program, string? why)
    {
        lock (_failed)
        {
            if (_failed.Add(program)) { log.Warn($"a shutdown of the host may go unnoticed: {program}: {why}"); }
        }
        return null;
    }
}
