using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>The data that a plan covers, and the time to read it once.</summary>
internal sealed record PlanEstimate(long DataBytes, PlanRules Rules)
{
    private const long AssumedBytesPerSecond = 100 * Units.MiB, AnswerNanos = 5 * Units.NanosPerSecond;

    /// <summary>Lines for people, each after a line feed.</summary>
    public string Describe(bool isNew) =>
        $"\n{(isNew ? "the first" : "a full")} backup reads about {SizeText.Format(DataBytes)}, in "
        + $"{PeriodText.Format(RoundedSeconds * 1000)} at {SizeText.Format(Rate)}/s"
        + (Rules.BytesPerSecond > 0 ? "" : "; on a busy host up to a period and a half")
        + (Rules.VerifyMs == 0 ? "" : $"\nevery {PeriodText.Format(Rules.VerifyMs)}, a verification reads as much "
            + "from the repository, and the changes that it keeps")
        + (Rules.VerifyMs == 0 || Seconds < Rules.VerifyMs / 1000 ? "" : ": that never ends, so raise --verify-every");

    private long Rate => Rules.BytesPerSecond > 0 ? Rules.BytesPerSecond : AssumedBytesPerSecond;

    private long Seconds => (DataBytes / Rate) + 1;

    private long RoundedSeconds => Array.Find([86_400L, 3600, 60], unit => Seconds >= 3 * unit) is > 0 and long step
        ? (Seconds + step - 1) / step * step : Seconds;

    /// <returns>Null if the monitors or some OSDs give no answer.</returns>
    public static async ReactorTask<PlanEstimate?> TryMakeAsync(ClusterSession session, PlanRecord plan)
    {
        ClusterMap map = session.Mon.Map;
        RepeatedField<ulong>? members = plan.Group == 0 ? [plan.Image] : (await session.Snapshots.GroupsAsync("", ""))
            .GroupListResult?.Groups.FirstOrDefault(group => group.Id == plan.Group)?.Images;
        if (members is null) { return null; }
        List<ImageInfo> images = [.. map.Images.Where(image => image is { IsNamed: true, IsStandby: false }
            && (members is [0] ? image.Pool.Value == plan.Pool : members.Contains(image.Id.Value)))];
        (HashSet<ulong> wanted, ImageSums sums) = ([.. images.SelectMany(ChainOf)], new());
        ILookup<PoolId, ulong> ids = map.Images.ToLookup(image => image.Pool, image => image.Id.Value);
        foreach (PoolInfo pool in map.Pools.ToList())
        {
            foreach (ulong[] some in ids[pool.Id].Where(wanted.Contains).Chunk(ClusterLimits.MaxImagesAsked))
            {
                int missing = await ImageShowCommands.AskUsageAsync(session, pool,
                    new ImageUsageRequest { Image = some[0], Images = { some } },
                    usage => sums.Add(usage.Images), AnswerNanos);
                if (missing > 0) { return null; }
            }
        }
        return new(images.Sum(image => Math.Min(image.SizeBytes, ChainOf(image).Sum(id => sums.Of(id).AllocatedBytes))),
            plan.Rules);
    }

    public void WriteFields(Utf8JsonWriter json)
    {
        json.WriteNumber("estimated_bytes", DataBytes);
        json.WriteNumber("estimated_ms", Seconds * 1000);
    }

    /// <summary>The backup of a clone has the inherited data, too.</summary>
    private static IEnumerable<ulong> ChainOf(ImageInfo image) =>
        image.Ancestors.Select(link => link.Image).Append(image.Id.Value);
}
