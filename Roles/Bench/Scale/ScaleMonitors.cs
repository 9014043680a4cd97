using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Microsoft.Win32.SafeHandles;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>Three monitor processes on loopback, with settings and devices in a temporary folder.</summary>
internal sealed class ScaleMonitors(string program) : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fastblock-scale-");
    private readonly FreePorts _ports = new();
    private readonly List<ProcessId> _running = [];

    /// <summary>A signal ends the monitors from another thread.</summary>
    private readonly Lock _gate = new();

    public List<NetAddress> Addresses { get; } = [];

    private string Config => Path.Combine(_folder.FullName, "fastblock.toml");

    public void Start()
    {
        for (int i = 0; i < 3; i++) { Addresses.Add(new(IPAddress.Loopback, (ushort)_ports.Take(27_300 + i))); }
        File.WriteAllText(Config, $"""
            [cluster]
            mons = ["{string.Join("\", \"", Addresses)}"]
            key = "none"

            """);
        Guid cluster = Guid.NewGuid();
        for (int i = 0; i < Addresses.Count; i++)
        {
            string device = Path.Combine(_folder.FullName, $"mon{i}");
            _ = Time("mon", "mkfs", "--device", device, "--id", $"{i}", "--mons", string.Join(',', Addresses),
                "--cluster", $"{cluster}", "--size", "1G", "--auth", "optional");
            lock (_gate)
            {
                Errno status = ChildProcess.TryStart(program, ["mon", "--config", Config, "--device", device],
                    $"{device}.log", out ProcessId id);
                _running.Add(status is Errno.None ? id
                    : throw new OperatorException(ExitCode.Failed, $"{program}: {ErrnoText.Of(status)}"));
            }
        }
    }

    /// <summary>Runs a command of the program, which must succeed. It blocks.</summary>
    /// <returns>Its duration in milliseconds.</returns>
    public double Time(params string[] arguments) =>
        Time(new ProcessStartInfo(program, [.. arguments, "--config", Config]), string.Join(' ', arguments));

    private static double Time(ProcessStartInfo start, string name)
    {
        using SafeFileHandle nowhere = File.OpenNullHandle();
        start.StandardOutputHandle = nowhere;
        long began = Stopwatch.GetTimestamp();
        try
        {
            return Process.Run(start).ExitCode == 0 ? Stopwatch.GetElapsedTime(began).TotalMilliseconds
                : throw new OperatorException(ExitCode.Failed, $"'{name}' has failed");
        }
        catch (Win32Exception error) { throw new OperatorException(ExitCode.Failed, error.Message); }
    }

    /// <summary>Runs a shell command with the settings of this cluster, which must succeed. It blocks.</summary>
    public double RunShell(string command) => Time(new ProcessStartInfo("/bin/sh", ["-c", $"exec >&2; {command}"])
    {
        Environment = { ["FASTBLOCK_CONFIG"] = Config },
    }, command);

    /// <summary>Returns the processor time that each monitor has used.</summary>
    public long[] CpuNanos() => [.. _running.Select(id => ProcessMeter.TimeOf(id.Pid))];

    /// <summary>Returns the most memory that a monitor has ever used.</summary>
    public double PeakMib() => _running.SelectMany(id => ProcessMeter.TextOf(id.Pid, "status").Split('\n'))
        .Where(line => line.StartsWith("VmHWM:", StringComparison.Ordinal))
        .Select(line => double.Parse(line.AsSpan()[6..^3], CultureInfo.InvariantCulture) / 1024).DefaultIfEmpty().Max();

    public void Dispose()
    {
        lock (_gate)
        {
            foreach (ProcessId id in _running) { _ = ChildProcess.TrySignal(id, ChildProcess.SIGKILL); }
            _ports.Dispose();
            if (Directory.Exists(_folder.FullName)) { _folder.Delete(recursive: true); }
        }
    }
}
