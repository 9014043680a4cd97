using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Splits;

/// <summary>Monitors with played OSDs.</summary>
public abstract class SplitFixture
{
    internal MonFixture Mon { get; } = new();

    internal PoolInfo Pool => Mon.Map.Pools.First();

    internal PgInfo[] Forking => [.. Mon.Map.Pgs.Where(pg => pg.State is PgState.Forking)];

    internal PgInfo Pg(int number) => Mon.Map.PgsOf(Pool.Id)[number]!;

    /// <param name="pgs">0 = auto.</param>
    internal ControlReply Set(uint pgs) =>
        Mon.Do(new() { PoolSet = new() { Name = "vol", Pgs = pgs, AutoPgs = pgs == 0 } });

    /// <summary>Lets the first splits begin.</summary>
    internal void Begin(uint pgs)
    {
        PlayedGroups.Settle(Mon);
        Assert.Equal("", Set(pgs).Text);
        Assert.True(Mon.Tick());
        Assert.NotEmpty(Forking);
    }

    /// <summary>Lets the OSDs that are up report, and the monitors act on that.</summary>
    /// <param name="forked">The only OSDs that report forking PGs; null = all do.</param>
    internal void Report(uint[]? forked = null, Action<OsdHeartbeatRequest>? change = null)
    {
        foreach (uint id in Mon.Map.Osds.Where(osd => osd.Up).Select(osd => osd.Id.Value).ToList())
        {
            OsdHeartbeatRequest beat = Mon.HeartbeatOf(id,
                pg => pg.State is PgState.Forking && forked?.Contains(id) == false ? null : Mon.StatOf(pg, id));
            change?.Invoke(beat);
            Mon.Do(new() { OsdHeartbeat = beat });
        }
        Mon.Tick();
    }

    /// <summary>Gives the automatic rule the time for several doublings.</summary>
    internal void Wait()
    {
        for (int i = 0; i < 4; i++)
        {
            Mon.Now += 3 * Units.NanosPerSecond;
            PlayedGroups.Settle(Mon);
        }
    }

    internal void Stop(uint osd) =>
        Mon.Do(new() { OsdStop = new() { Id = osd, DeviceUuid = MonFixture.BootOf(osd).DeviceUuid, Boots = 1 } });

    internal void Destroy(params uint[] osds)
    {
        Array.ForEach(osds, Stop);
        Report(forked: []);
        foreach (uint osd in osds)
        {
            Assert.Equal("", Mon.Do(new() { OsdRemove = new() { Id = osd, Force = true, AllowDataLoss = true } }).Text);
        }
    }

    internal string Detail(string code) => Mon.Health().Items.Single(item => item.Code == code).Details[0];
}
