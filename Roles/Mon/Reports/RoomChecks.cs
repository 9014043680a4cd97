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
    /// <summary>Time for which a forecast holds while the map stays as it is. Every heartbeat changes the
    /// reports.</summary>
    internal const long ForecastNanos = 2 * Units.NanosPerSecond;

    /// <summary>Each such number of PGs lets it hold for that time, whatever changes. Commands wait for a new one.
    /// </summary>
    private const int ManyPgs = 512;

    private readonly RoomForecast _forecast = new(facts);
    private List<string> _losses = [];
    private (ulong Epoch, long Nanos) _made = (0, long.MinValue);

    /// <summary>Returns the details of <see cref="HealthCode.RecoveryNoRoom"/>.</summary>
    public async ReactorTask<List<string>> WaitingAsync()
    {
        List<string> texts = [];
        foreach ((PgInfo pg, OsdId osd, long bytes) in await planner.FindWaitingForRoomAsync())
        {
            int shard = facts.Map.ShardOf(pg, osd);
            texts.Add(bytes == 0 ? $"pg {pg.Id}: shard {shard} of osd.{osd.Value} is too full for one more replica"
                : $"pg {pg.Id}: {SizeText.Format(bytes)} do not fit on shard {shard} of osd.{osd.Value}");
        }
        return texts;
    }

    /// <summary>Returns the details of <see cref="HealthCode.NoRoomForLoss"/>.</summary>
    /// <remarks>While no forecast is possible, the last one of this leadership stands.</remarks>
    public async ReactorTask<List<string>> LossesAsync(long nowNanos)
    {
        if (_made.Nanos < facts.SinceNanos) { _losses = []; }
        else if (_made.Epoch == facts.Map.Epoch.Value && nowNanos - _made.Nanos < ForecastNanos) { return _losses; }
        else if (nowNanos - _made.Nanos < facts.Map.PgCount / ManyPgs * ForecastNanos) { return _losses; }
        if (!_forecast.IsPossible) { return _losses; }
        _losses = (await _forecast.FindLossesAsync()).ConvertAll(host => $"host {host}");
        _made = (facts.Map.Epoch.Value, nowNanos);
        return _losses;
    }
}
