using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary><c>fastblock doctor</c>: finds what makes this host slow or unfit (docs/operate/doctor.md).</summary>
internal static class DoctorCommand
{
    public static Command Create()
    {
        Option<bool> strict = new("--strict") { Description = "Exit with 1 if there is a finding." };
        Option<string[]> devices = new("--device")
        {
            Description = "A disk or file to check besides those of this host's OSDs. May be repeated.",
            HelpName = "PATH",
        };
        Option<string?> record = new("--record")
        {
            Description = "Also write all that was read and measured into this new folder.",
            HelpName = "DIR",
        };
        Option<string?> root = new("--root")
        {
            Description = "Check the host that was recorded in this folder, instead of this one.",
            HelpName = "DIR",
        };
        ManualCommand doctor = new("doctor",
            "Check this host and its ways to the cluster, and say what to do. Changes nothing.",
            "fastblock doctor", "fastblock doctor --device /dev/nvme1n1 --strict", "fastblock doctor --record host1");
        foreach (Option option in (Option[])[strict, devices, record, root]) { doctor.Options.Add(option); }
        return doctor.Does(parsed =>
        {
            string[] given = parsed.GetValue(devices) ?? [];
            (string? from, string? to) = (parsed.GetValue(root), parsed.GetValue(record));
            Require(given, from);
            if (to is not null) { HostFiles.RequireEmpty(to); }
            HostFiles files = new(from is null ? "" : Path.GetFullPath(from));
            FastblockConfig config = from is null ? CommonOptions.ConfigOf(parsed) : new FastblockConfig();
            DoctorReport report = Examine(files, config, given, CommonOptions.TimeoutOf(parsed));
            if (to is not null) { files.WriteRecord(to); }
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), report.WriteJson, report.WriteText);
            return parsed.GetValue(strict) && report.Findings.Count > 0 ? ExitCode.Failed : ExitCode.Ok;
        });
    }

    /// <summary>Runs all checks on this host.</summary>
    /// <param name="devices">Devices to check besides those of this host's OSDs.</param>
    /// <param name="clusterTimeout">Time for the cluster that <paramref name="config"/> names; null = there is none
    /// yet.</param>
    public static DoctorReport Examine(FastblockConfig config, IReadOnlyList<string> devices,
        TimeSpan? clusterTimeout) => Examine(new HostFiles(""), config, devices, clusterTimeout);

    /// <inheritdoc cref="Examine(FastblockConfig, IReadOnlyList{string}, TimeSpan?)"/>
    internal static DoctorReport Examine(HostFiles files, FastblockConfig config, IReadOnlyList<string> devices,
        TimeSpan? clusterTimeout)
    {
        HostSurvey host = new(files, config, devices, () => clusterTimeout is { } timeout
            ? ClusterProbe.Measure(config, timeout) : HostFiles.Failed + "there is no cluster yet");
        DoctorReport report = new();
        new SystemChecks(host, report).Run();
        new CoreChecks(host, report).Run();
        new DiskChecks(host, report).Run();
        new NetworkChecks(host, report).Run();
        new MapChecks(host, report).Run();
        return report;
    }

    private static void Require(string[] devices, string? root)
    {
        if (root is not null && !Directory.Exists(Path.Combine(root, "proc")))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"--root '{root}' is no record of a host: 'fastblock doctor --record DIR' makes one");
        }
        if (root is not null && devices.Length > 0)
        {
            throw new OperatorException(ExitCode.Usage, "--device names a disk of this host: omit it with --root");
        }
        if (Array.Find(devices, device => device.Length == 0 || (HostSurvey.IsPath(device) && !File.Exists(device)))
            is { } missing)
        {
            throw new OperatorException(ExitCode.NotFound, $"--device '{missing}': there is no such disk or file");
        }
    }
}
