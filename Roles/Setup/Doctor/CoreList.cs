using System.Collections.Generic;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Lists of cores as the kernel writes them: "0-3,8".</summary>
internal static class CoreList
{
    /// <summary>Most cores that a kernel can be built for.</summary>
    private const int MaxCores = 8192;

    /// <returns>The cores in ascending order; none if the text is damaged.</returns>
    public static List<int> Parse(string? text)
    {
        List<int> cores = [];
        foreach (string range in text?.Split(',') ?? [])
        {
            string[] ends = range.Split('-');
            long first = HostFiles.NumberOf(ends[0]) ?? -1, last = HostFiles.NumberOf(ends[^1]) ?? -1;
            if (ends.Length > 2 || first <= (cores.Count > 0 ? cores[^1] : -1) || last < first || last >= MaxCores)
            {
                return [];
            }
            for (int core = (int)first; core <= last; core++) { cores.Add(core); }
        }
        return cores;
    }

    /// <summary>Returns "core 3" or "cores 0-3,8" for cores in ascending order.</summary>
    public static string Format(List<int> cores)
    {
        List<string> ranges = [];
        for (int first = 0, last = 0; first < cores.Count; first = ++last)
        {
            while (last + 1 < cores.Count && cores[last + 1] == cores[last] + 1) { last++; }
            ranges.Add(last == first ? $"{cores[first]}" : $"{cores[first]}-{cores[last]}");
        }
        return (cores.Count == 1 ? "core " : "cores ") + string.Join(',', ranges);
    }
}
