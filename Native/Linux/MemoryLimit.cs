using System;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>The most memory that a process can have: the lowest of the limits of its machine, of its cgroups and of
/// its own. Other processes may share it.</summary>
/// <param name="Source">Name of that limit, for messages.</param>
internal sealed record MemoryLimit(long Bytes, string Source)
{
    private const string OfCgroup = "the memory limit of its cgroup";

    /// <summary>The memory that the process can use at full speed. Beyond memory.high of a cgroup, the kernel slows it
    /// down, but lets it live.</summary>
    public long PlannedBytes { get; private init; } = Bytes;

    /// <summary>True if <see cref="PlannedBytes"/> is the limit of the whole machine.</summary>
    public bool IsOfMachine => PlannedBytes == Bytes && Source.Contains("this machine", StringComparison.Ordinal);

    /// <summary>The limit of this process when it is first asked for.</summary>
    public static MemoryLimit Own => field ??= Read("");

    /// <summary>Reads the limit. Without any, or without /proc, it is <see cref="long.MaxValue"/>.</summary>
    /// <param name="root">Folder that holds proc and sys; empty = this machine's.</param>
    public static MemoryLimit Read(string root)
    {
        MemoryLimit lowest = new(long.MaxValue, "");
        string[] machine = LinesOf($"{root}/proc/meminfo"), own = LinesOf($"{root}/proc/self/limits");
        long high = long.MaxValue, hugePages = NumberAfter(machine, "Hugetlb:") ?? 0;
        Take((NumberAfter(machine, "MemTotal:") - hugePages) * Units.KiB,
            hugePages > 0 ? "the memory of this machine without its huge pages" : "the memory of this machine");
        if (LinesOf($"{root}/proc/sys/vm/overcommit_memory") is ["2"])
        {
            Take(NumberAfter(machine, "CommitLimit:") * Units.KiB, "the commit limit of this machine");
        }
        Take(NumberAfter(own, "Max address space"), "'ulimit -v'");
        Take(NumberAfter(own, "Max data size"), "'ulimit -d'");
        foreach (string line in LinesOf($"{root}/proc/self/cgroup"))
        {
            if (line.Split(':', 3) is not [_, string controllers, string group]) { continue; }
            if (controllers.Length == 0)
            {
                Take(LowestOf($"{root}/sys/fs/cgroup", group, "memory.max"), OfCgroup);
                high = LowestOf($"{root}/sys/fs/cgroup", group, "memory.high");
            }
            else if (Array.IndexOf(controllers.Split(','), "memory") >= 0)
            {
                Take(LowestOf($"{root}/sys/fs/cgroup/memory", group, "memory.limit_in_bytes"), OfCgroup);
            }
        }
        return lowest with { PlannedBytes = Math.Min(lowest.Bytes, high) };

        void Take(long? bytes, string source)
        {
            if (bytes > 0 && bytes < lowest.Bytes) { lowest = new MemoryLimit(bytes.Value, source); }
        }
    }

    /// <summary>Returns the lowest limit of a cgroup and its parents. A container may see its own group as the top,
    /// under another name.</summary>
    private static long LowestOf(string top, string group, string file)
    {
        long lowest = long.MaxValue;
        for (string? at = group; at is not null; at = Path.GetDirectoryName(at))
        {
            long? bytes = NumberAfter(LinesOf($"{top}{at}/{file}"), "");
            if (bytes > 0) { lowest = Math.Min(lowest, bytes.Value); }
        }
        return lowest;
    }

    /// <returns>Null if no line begins with the name and a number.</returns>
    private static long? NumberAfter(string[] lines, string name) =>
        Array.Find(lines, line => line.StartsWith(name, StringComparison.Ordinal)) is { } found
        && long.TryParse(found[name.Length..].TrimStart().Split(' ')[0], NumberStyles.None,
            CultureInfo.InvariantCulture, out long number) ? number : null;

    private static string[] LinesOf(string path)
    {
        try
        {
            return File.Exists(path) ? File.ReadAllLines(path) : [];
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
