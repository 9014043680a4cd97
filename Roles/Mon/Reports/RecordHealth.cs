using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Names the logs and the memory that records are about to fill.</summary>
internal static class RecordHealth
{
    /// <summary>Returns the details of <see cref="HealthCode.OsdRecords"/>: the fullest shard of each OSD.</summary>
    public static List<string> OfLogs(MonFacts facts)
    {
        List<string> found = [];
        foreach ((OsdInfo osd, OsdReport report) in Reporting(facts))
        {
            (int shard, ShardRecords most) = report.Records.Index().MaxBy(static one => one.Item.RecordBytes);
            if (most.RecordBytes <= RecordBudget.WarnFrom(most.LogBytes)) { continue; }
            found.Add($"osd.{osd.Id.Value}, shard {shard}: {SizeText.Format(most.RecordBytes)} of records, with "
                + $"{SizeText.Format(most.SessionBytes)} in {most.Sessions} sessions; "
                + Bounds(most.LogBytes, "new images", "new data"));
        }
        return found;
    }

    /// <summary>Returns the details of <see cref="HealthCode.OsdMemory"/>.</summary>
    public static List<string> OfMemory(MonFacts facts)
    {
        List<string> found = [];
        foreach ((string user, RecordMemory used) in RecordMemory.Count(facts))
        {
            if (used.Bytes <= used.WarnFrom) { continue; }
            found.Add($"{user}: about {SizeText.Format(used.Bytes)} of {SizeText.Format(used.LimitBytes)}, with "
                + $"{used.Sessions} sessions");
        }
        return found;
    }

    /// <summary>Returns the details of <see cref="HealthCode.MonStore"/>.</summary>
    public static List<string> OfStore(MonFacts facts)
    {
        (long records, long log, string monitor) = facts.SmallestStore();
        return records <= RecordBudget.WarnFrom(log) ? []
            : [$"{monitor}: {SizeText.Format(records)} of records; "
                + Bounds(log, "new snapshots and labels", "images and pools")];
    }

    private static string Bounds(long logBytes, string first, string second) =>
        $"{first} are refused from {SizeText.Format(RecordBudget.ForImages(logBytes))}, {second} from "
        + SizeText.Format(RecordBudget.FullFrom(logBytes));

    private static IEnumerable<(OsdInfo Osd, OsdReport Report)> Reporting(MonFacts facts)
    {
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            if (osd.Up && facts.TryGetReport(osd.Id, out OsdReport? report) && report!.Records.Count > 0)
            {
                yield return (osd, report);
            }
        }
    }
}
