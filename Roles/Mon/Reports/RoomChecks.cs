using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Describes copies that lack room: those that wait at present, and those that the loss of a host would
/// need.</summary>
internal sealed class RoomChecks(MonFacts facts, PgPlanner planner)
{
    /// <summary>Returns the details of <see cref="HealthCode.RecoveryNoRoom"/>.</summary>
    public async ReactorTask<List<string>> WaitingAsync()
    {
        List<string> texts = [];
        foreach ((PgInfo pg, OsdId osd, long bytes) in await planner.FindWaitingForRoomAsync())
        {
            texts.Add($"pg {pg.Id}: {SizeText.Format(bytes)} do not fit on shard {pg.Shard} of osd.{osd.Value}");
        }
        return texts;
    }

    /// <summary>Returns the details of <see cref="HealthCode.NoRoomForLoss"/>.</summary>
    public async ReactorTask<List<string>> LossesAsync() =>
        (await new RoomForecast(facts).FindLossesAsync()).ConvertAll(host => $"host {host}");
}
