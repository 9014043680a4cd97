using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Room;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Life;

/// <summary>What the monitors decide when an OSD is made anew, or has grown.</summary>
public sealed class OsdRemakeTests
{
    private const string Damaged = "osd.2 has damaged blocks", Behind = "osd.2 is not up to date";
    private const string Silent = "has not reported lately";

    private RoomWorld _world = null!;

    private MonFixture Mon => _world.Mon;

    [Fact]
    public void Data_that_can_move_are_never_destroyed_and_the_successor_inherits_the_place()
    {
        Begin(4);
        _ = Mon.Do(new() { OsdMove = new() { Ids = { 0u }, Rack = "r", SetRack = true, DeviceClass = "own" } });
        _ = Mon.Do(new() { ConfigSet = new() { Target = "osd.0", Name = "osd.slow_op_ms", Value = "777" } });
        OsdInfo old = Osd(0);
        Assert.NotEqual(0u, Ask(0, checks: true).OsdRemakeResult.Moving);
        Assert.True(Osd(0).In);
        RequireWait(0, "have to move");
        Assert.False(Osd(0).In);
        RequireRefusal(Ask(1, mayDestroy: false), "no other place");
        RequireWait(1, "osd.0 is out");
        _world.Settle();
        RequireWait(0, "still up");
        _world.Stop(0);
        Assert.Equal(new OsdRemakeResult(), Ask(0, mayDestroy: false).OsdRemakeResult);

        Assert.Equal(4u, Mon.Do(new() { OsdNew = MonFixture.NewOsd(100, "other") }).OsdNewResult.Id);
        OsdInfo made = Osd(4);
        Assert.Equal((old.Id, old.Host, "r", "own", 2 * old.Weight, true),
            (made.Predecessor!.Value, made.Host, made.Rack, made.DeviceClass, made.Weight, made.In));
        Assert.Equal(ControlStatus.StatusNotFound, Ask(0).Status);
        Setting kept = Assert.Single(Mon.Do(new() { ConfigList = new() { Target = "osd" } }).ConfigListResult.Stored);
        Assert.Equal(("osd.4", "777"), (kept.Source, kept.Value));
    }

    [Fact]
    public void No_copies_are_destroyed_that_recovery_would_not_bring_back()
    {
        Begin(3);
        _world.PgSize = _ => 25;
        _world.Report();
        RequireRefusal(Ask(0), "has 800 MiB of copies");
        _world.PgSize = _ => 23;
        _world.Report();
        RequireWait(0, "still up");
    }

    [Fact]
    public void Two_commands_that_were_both_told_to_go_on_destroy_one_copy()
    {
        Begin(3);
        RequireRefusal(Ask(0, mayDestroy: false), "--allow-less-safety");
        Assert.All((uint[])[0, 1],
            id => Assert.Equal(new OsdRemakeResult { Destroyed = 32 }, Ask(id, checks: true).OsdRemakeResult));
        _world.Stop(0);
        _world.Change = beat =>
        {
            foreach (PgStat stat in beat.Pgs)
            {
                stat.Role = beat.Id == 2 ? PgRole.Leader : PgRole.Follower;
                stat.MembersSeen.Add([1, 2]);
            }
        };
        _world.Report();
        RequireWait(1, "osd.0 is down");
        Assert.Equal(new OsdRemakeResult { Destroyed = 32 }, Ask(0).OsdRemakeResult);
        RequireWait(1, "not clean");
        _world.Settle();
        _world.Stop(1);
        RequireWait(1, "not clean");
    }

    [Theory]
    [InlineData(Damaged)]
    [InlineData(Behind)]
    [InlineData(Silent)]
    public void No_copy_is_destroyed_while_another_is_in_doubt(string trouble)
    {
        Begin(3);
        _world.Change = beat =>
        {
            if (trouble == Damaged && beat.Id == 2) { beat.Pgs[^1].DamagedBlocks = 1; }
            if (trouble == Behind) { _ = beat.Pgs[^1].MembersSeen.Remove(2); }
        };
        _world.Report();
        Mon.Now += trouble == Silent ? StopCheck.FreshNanos + 1 : 0;
        RequireWait(0, trouble);
    }

    [Fact]
    public void Lack_of_room_needs_the_option_and_an_only_copy_always_moves()
    {
        Begin(4);
        _world.PgSize = _ => 30;
        _world.Report();
        RequireRefusal(Ask(0, mayDestroy: false), "no free space");
        RequireWait(0, "still up");
        Assert.True(Osd(0).In);

        Begin(3);
        _ = Mon.Do(new() { PoolCreate = new() { Name = "single", Replicas = 1, PgCount = 8 } });
        _world.Settle();
        RequireWait(0, "have to move");
        _world.Settle();
        Assert.Equal(new OsdRemakeResult { Destroyed = 32 }, Ask(0, checks: true).OsdRemakeResult);
        _world.PutOut(1);
        RequireRefusal(Ask(2), "the only copy");
        Assert.Equal(ControlStatus.StatusInvalid, Mon.Do(new() { OsdRemake = new() }).Status);
    }

    [Fact]
    public void The_weight_follows_each_growth_once()
    {
        Begin(3);
        _ = Mon.Do(new() { OsdReweight = new() { Id = 0, Weight = 100 } });
        Assert.Equal((200ul, 200ul, 300ul), (Boot(2 * Units.GiB), Boot(2 * Units.GiB), Boot(3 * Units.GiB)));
        Assert.InRange(Boot(long.MaxValue), 300ul, ClusterLimits.MaxWeight);

        ulong Boot(long bytes)
        {
            OsdBootRequest boot = MonFixture.BootOf(0);
            (boot.FormattedBytes, boot.GrownBytes) = (Units.GiB, bytes);
            _ = Mon.Do(new() { OsdBoot = boot });
            return Osd(0).Weight;
        }
    }

    private static void RequireRefusal(ControlReply reply, string text)
    {
        Assert.Equal(ControlStatus.StatusWrongState, reply.Status);
        Assert.Contains(text, reply.Text, StringComparison.Ordinal);
    }

    private void Begin(int osds)
    {
        _world = new RoomWorld([.. Enumerable.Repeat(1000L, osds)]);
        Mon.Now += StopCheck.SettleNanos;
        _world.Report();
    }

    private OsdInfo Osd(uint id) => Mon.Map.Osds.Single(osd => osd.Id.Value == id);

    private void RequireWait(uint id, string text)
    {
        Assert.Contains(text, Ask(id).OsdRemakeResult.Wait, StringComparison.Ordinal);
        Assert.True(Mon.Map.TryGetOsd(new OsdId(id), out _));
    }

    /// <summary>Asks for the replacement on a device of twice the size.</summary>
    private ControlReply Ask(uint id, bool mayDestroy = true, bool checks = false)
    {
        OsdRemakeRequest request = new() { Id = id, AllowLessSafety = mayDestroy, Commit = true };
        request.Successor = MonFixture.NewOsd(100 + id, "");
        (request.Successor.CheckOnly, request.UsedBytes) = (checks, request.Successor.SizeBytes / 2);
        return Mon.Do(new ControlRequest { OsdRemake = request });
    }
}
