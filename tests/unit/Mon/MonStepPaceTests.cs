using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Whatever looks at every PG rests on the way: a loop that was forgotten is one in which a
/// monitor hears no heartbeat.</summary>
public sealed class MonStepPaceTests
{
    private const int Pgs = 2048;
    private const int ItemsPerStep = 64;

    public static TheoryData<string> Works => ["status", "health", "df", "pg_stats", "tick", "pool"];

    [Theory]
    [MemberData(nameof(Works))]
    public void Work_over_all_pgs_rests(string work)
    {
        MonFixture mon = new MonFixture().WithOsds(6).WithPool(pgs: Pgs);
        while (mon.Tick()) { }
        ControlRequest? request = work is "tick" ? null : RequestFor();
        Assert.InRange(CountRests(mon, request), Pgs / ItemsPerStep, long.MaxValue);

        ControlRequest RequestFor() => work switch
        {
            "status" => new() { Status = new StatusRequest() },
            "health" => new() { Health = new HealthRequest() },
            "df" => new() { Df = new DfRequest() },
            "pg_stats" => new() { PgStats = new PgStatsRequest() },
            _ => new() { PoolCreate = new PoolCreateRequest { Name = work, PgCount = Pgs } },
        };
    }

    /// <summary>A cluster network that fell apart: each OSD misses half of the others.</summary>
    [Theory]
    [InlineData("tick")]
    [InlineData("health")]
    [InlineData("boot")]
    public void What_osds_say_of_one_another_is_compared_in_steps(string work)
    {
        const int Osds = 200;
        MonFixture mon = new MonFixture().WithOsds(Osds);
        mon.Now += 10 * Units.NanosPerSecond;
        for (uint id = 0; id < Osds; id++)
        {
            OsdHeartbeatRequest beat = mon.HeartbeatOf(id);
            for (uint other = 0; other < Osds; other++)
            {
                (id % 2 == other % 2 ? beat.HeardPeers : beat.SilentPeers).Add(other);
            }
            mon.Do(new ControlRequest { OsdHeartbeat = beat });
        }
        Assert.True(mon.Map.TryGetOsd(new OsdId(0), out OsdInfo? osd));
        MonChanges down = new(mon.Store);
        down.Put(osd with { Up = false, Unreachable = true });
        mon.Apply(down);
        ControlRequest? request = work switch
        {
            "tick" => null,
            "health" => new() { Health = new HealthRequest() },
            _ => new() { OsdBoot = MonFixture.BootOf(0) },
        };
        Assert.InRange(CountRests(mon, request), Osds / 10, long.MaxValue);
    }

    /// <param name="request">Null = a tick.</param>
    private static long CountRests(MonFixture mon, ControlRequest? request)
    {
        ManualClock clock = new();
        using BufferPool buffers = new([(4096, 4)]);
        Reactor reactor = new(0, clock, new Prng(1), new NullEventSource(), buffers);
        WorkSteps steps = new(reactor, ItemsPerStep, restNanos: 0, static () => true);
        MonFacts facts = new(mon.Store, mon.Options) { OsdReports = mon.Facts.OsdReports, Steps = steps };
        MonUpkeep upkeep = new(facts);
        RequestDispatcher commands = new(facts, upkeep, new MonReports(facts, upkeep), new Prng(2));
        bool done = false;
        RunAsync().Start();
        for (int turn = 0; !done; turn++)
        {
            Assert.InRange(turn, 0, 100_000);
            _ = reactor.RunOnce();
        }
        return steps.Rests;

        async ReactorTask RunAsync()
        {
            if (request is null) { _ = await upkeep.TickAsync(mon.Now); }
            else { _ = await commands.EvaluateAsync(request, mon.Caller, mon.Now, 1000); }
            done = true;
        }
    }
}
