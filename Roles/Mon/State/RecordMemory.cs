using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>The memory that records take under one limit: that of a host, or of an OSD's cgroup.</summary>
internal readonly record struct RecordMemory(long Bytes, long Sessions, long LimitBytes)
{
    /// <summary>Bytes beyond which health warns.</summary>
    public long WarnFrom => LimitBytes / 2;

    /// <summary>Adds up the reports of the OSDs that are up, by <see cref="UserOf"/>.</summary>
    public static SortedDictionary<string, RecordMemory> Count(MonFacts facts)
    {
        SortedDictionary<string, RecordMemory> users = new(StringComparer.Ordinal);
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            if (UserOf(facts, osd) is not { } user) { continue; }
            OsdReport report = facts.OsdReports.Of(osd.Id);
            RecordMemory sum = users.GetValueOrDefault(user);
            users[user] = new RecordMemory(sum.Bytes + report.Records.Sum(static one => one.MemoryBytes),
                sum.Sessions + report.Records.Sum(static one => one.Sessions), report.Memory.Bytes);
        }
        return users;
    }

    /// <summary>Names the owner of an OSD's limit, as in "host a" or "osd.3"; null = no limit is known.</summary>
    public static string? UserOf(MonFacts facts, OsdInfo osd) =>
        !osd.Up || !facts.TryGetReport(osd.Id, out OsdReport? report) || report!.Memory.Bytes == 0 ? null
        : report.Memory.IsOfMachine ? $"host {(osd.RunsOn.Length > 0 ? osd.RunsOn : osd.Host)}" : $"osd.{osd.Id.Value}";
}
