using System;
using System.IO;
using System.Linq;

namespace Fastblock.Native.Linux;

/// <summary>The CPU time that the other programs of this host do not use.</summary>
internal static class SpareCpu
{
    /// <summary>The unit of /proc/stat, on x86-64 and arm64.</summary>
    private const double TickSeconds = 0.01;

    /// <returns>A running total over all cores; null if Linux does not tell.</returns>
    public static double? ReadSeconds()
    {
        try
        {
            return UnusedSeconds(File.ReadLines("/proc/stat").FirstOrDefault(""))
                + Environment.CpuUsage.TotalTime.TotalSeconds;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException) { return null; }
    }

    /// <summary>Adds the columns idle and iowait of the first line of /proc/stat.</summary>
    public static double? UnusedSeconds(string line) =>
        line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["cpu", ..] and { Length: > 5 } words
        && long.TryParse(words[4], out long idle) && long.TryParse(words[5], out long waiting)
            ? ((double)idle + waiting) * TickSeconds : null;
}
