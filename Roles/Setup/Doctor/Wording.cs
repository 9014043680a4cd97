using System;
using System.Collections.Generic;

namespace Fastblock.Roles.Setup.Doctor;

/// <summary>Lets one finding name all servers or disks that have it.</summary>
internal static class Wording
{
    /// <summary>Sorts items into groups with equal keys, in the order of their first items.</summary>
    public static List<List<T>> Groups<T>(List<T> items, Func<T, string> keyOf)
    {
        List<List<T>> groups = [];
        Dictionary<string, List<T>> known = [];
        foreach (T item in items)
        {
            if (!known.TryGetValue(keyOf(item), out List<T>? group)) { groups.Add(known[keyOf(item)] = group = []); }
            group.Add(item);
        }
        return groups;
    }

    /// <summary>Returns "a", "a and b" or "a, b and c".</summary>
    public static string Join(List<string> words) =>
        words.Count == 1 ? words[0] : $"{string.Join(", ", words[..^1])} and {words[^1]}";

    /// <summary>Returns "mon (pid 7) and osd (pids 8, 9)".</summary>
    public static string NamesOf(List<LocalServer> servers) => Join(Groups(servers, server => server.Role).ConvertAll(
        same => same.Count == 1 ? same[0].Name
            : $"{same[0].Role} (pids {string.Join(", ", same.ConvertAll(server => server.Pid))})"));
}
