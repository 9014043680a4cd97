using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The counts of a <see cref="KeepRule"/> as a list.</summary>
internal static class KeepRules
{
    /// <summary>Names of the counts, as operators write them.</summary>
    public static readonly string[] Words = ["last", "hourly", "daily", "weekly", "monthly", "yearly"];

    public static uint[] CountsOf(KeepRule keep) =>
        [keep.Last, keep.Hourly, keep.Daily, keep.Weekly, keep.Monthly, keep.Yearly];

    public static KeepRule Of(uint[] counts) => new()
    {
        Last = counts[0],
        Hourly = counts[1],
        Daily = counts[2],
        Weekly = counts[3],
        Monthly = counts[4],
        Yearly = counts[5],
    };
}
