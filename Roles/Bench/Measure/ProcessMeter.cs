using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Bench.Measure;

/// <summary>Measures this process and the servers that it uses, from /proc: CPU time and bytes written to devices. CPU
/// time covers user and system time of all threads. Its resolution is 10 ms, so a run should last at least a second.
/// Only processes on this machine are seen.</summary>
internal sealed class ProcessMeter
{
    /// <summary>USER_HZ of Linux: the unit of utime and stime in proc(5).</summary>
    private const long NanosPerTick = Units.NanosPerSecond / 100;

    /// <summary>Field in proc(5) for bytes sent to the storage layer, without those that stay in the page
    /// cache.</summary>
    private const string WrittenPrefix = "write_bytes: ";

    private readonly Dictionary<int, (long CpuNanos, long WrittenBytes)> _before = [];
    private readonly IReadOnlyList<int> _wanted;

    private ProcessMeter(IReadOnlyList<int> wanted) => _wanted = wanted;

    /// <summary>Starts to measure.</summary>
    /// <param name="pids">Processes in addition to this one; empty = all that run the same executable.</param>
    public static ProcessMeter Start(IReadOnlyList<int> pids)
    {
        ProcessMeter meter = new(pids);
        foreach (int pid in meter.Processes()) { meter._before[pid] = (TimeOf(pid), WrittenBy(pid)); }
        return meter;
    }

    /// <summary>Returns the resources used since the start. A process that died meanwhile is not counted.</summary>
    public ProcessUsage Stop()
    {
        ProcessUsage sum = default;
        foreach (int pid in Processes())
        {
            (long cpu, long written) = _before.GetValueOrDefault(pid);
            sum = new ProcessUsage(sum.Processes + 1, sum.CpuNanos + Math.Max(0, TimeOf(pid) - cpu),
                sum.WrittenBytes + Math.Max(0, WrittenBy(pid) - written));
        }
        return sum;
    }

    private List<int> Processes()
    {
        if (_wanted.Count > 0) { return [Environment.ProcessId, .. _wanted]; }
        List<int> found = [];
        string? own = Environment.ProcessPath;
        foreach (string folder in Directory.GetDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder), NumberStyles.None, CultureInfo.InvariantCulture, out int pid))
            {
                continue;
            }
            try
            {
                if (pid == Environment.ProcessId
                    || File.ResolveLinkTarget($"/proc/{pid}/exe", returnFinalTarget: false)?.FullName == own)
                {
                    found.Add(pid);
                }
            }
            catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
            {
                // The process has ended meanwhile, or belongs to another user.
            }
        }
        return found;
    }

    public static long TimeOf(int pid)
    {
        string stat = TextOf(pid, "stat");
        if (stat.Length == 0) { return 0; }
        string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        long user = long.Parse(fields[14 - 3], CultureInfo.InvariantCulture),
            system = long.Parse(fields[15 - 3], CultureInfo.InvariantCulture);
        return (user + system) * NanosPerTick;
    }

    private static long WrittenBy(int pid)
    {
        foreach (string line in TextOf(pid, "io").Split('\n'))
        {
            if (line.StartsWith(WrittenPrefix, StringComparison.Ordinal))
            {
                return long.Parse(line.AsSpan(WrittenPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture);
            }
        }
        return 0;
    }

    /// <returns>Empty if the process has ended, or this process may not read its files.</returns>
    public static string TextOf(int pid, string file)
    {
        try
        {
            return File.ReadAllText($"/proc/{pid}/{file}");
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
