using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Room;

/// <summary>A monitor whose OSDs report their sizes and what their replicas take. All figures are in MiB.</summary>
internal sealed class RoomWorld
{
    private readonly long[] _sizes;

    /// <param name="sizes">Size of each OSD. Their weights are equal, whatever it is.</param>
    public RoomWorld(long[] sizes, int perHost = 1, bool isByHost = true)
    {
        _sizes = sizes;
        Mon = new MonFixture().WithOsds(sizes.Length, perHost);
        PoolCreateRequest pool = new() { Name = "vol", PgCount = 32 };
        if (!isByHost) { pool.FailureDomain = FailureDomainKind.FailureDomainOsd; }
        Assert.Equal(ControlStatus.StatusOk, Mon.Do(new ControlRequest { PoolCreate = pool }).Status);
        Settle();
    }

    public MonFixture Mon { get; }

    public Func<PgInfo, long> PgSize { get; set; } = _ => 0;

    /// <summary>Changes each heartbeat before it is sent.</summary>
    public Action<OsdHeartbeatRequest>? Change { get; set; }

    public int Degraded => Mon.Map.Pgs.Count(Mon.Upkeep.Planner.MissesReplica);

    public long UsedOn(uint osd, int? shard = null) =>
        Mon.Map.Pgs.Where(pg => (shard ?? pg.Shard) == pg.Shard && pg.Voters.Any(voter => voter.Osd.Value == osd))
            .Sum(PgSize);

    public List<string> Details(string code) =>
        [.. Mon.Health().Items.Where(item => item.Code == code).SelectMany(item => item.Details)];

    public void PutOut(uint osd) => _ = Mon.Do(new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { osd } } });

    public void Lose(uint osd)
    {
        Report();
        PutOut(osd);
        Stop(osd);
    }

    public void Stop(uint osd)
    {
        OsdStopRequest stop = new() { Id = osd, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(osd)), Boots = 1 };
        _ = Mon.Do(new ControlRequest { OsdStop = stop });
    }

    /// <summary>Runs until nothing changes. Groups do at once what their targets say.</summary>
    public void Settle()
    {
        for (int round = 0; round < 1000; round++)
        {
            Report(carriesOut: true);
            bool changed = Mon.Tick();
            Report();
            if (!Mon.Tick() && !changed) { return; }
        }
        Assert.Fail("it never ends");
    }

    public void Report(bool carriesOut = false)
    {
        foreach (uint id in Mon.Map.Osds.Where(osd => osd.Up).Select(osd => osd.Id.Value).ToList())
        {
            OsdHeartbeatRequest beat = Mon.HeartbeatOf(id, pg =>
            {
                PgStat stat = Mon.StatOf(pg, id);
                stat.UsedBytes = stat.UsedBytes > 0 ? PgSize(pg) * Units.MiB : 0;
                if (carriesOut && stat.Role is PgRole.Leader && !pg.IsSettled)
                {
                    stat.Membership = new PgMembership(2, pg.Reported!.Index + 10) { Voters = pg.Members }.ToRecord();
                }
                return stat;
            });
            (beat.SizeBytes, beat.UsedBytes) = (_sizes[id] * Units.MiB, UsedOn(id) * Units.MiB);
            Change?.Invoke(beat);
            _ = Mon.Do(new ControlRequest { OsdHeartbeat = beat });
        }
    }
}
