using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Mon;
using Xunit;

namespace Fastblock.Tests.Sim.Tails;

/// <summary>Goal: monitors that wait for a third one say so, and giving that one up loses no change.</summary>
public sealed class MonitorTailTests
{
    private const long Second = Units.NanosPerSecond;

    [Fact]
    public void Only_the_monitor_with_the_longest_log_gives_an_awaited_one_up()
    {
        using MonWorld world = new(seed: 1, mons: 3);
        world.Options = world.Options with { OrderPollNanos = Second };
        world.StartAll();
        world.RequireMembers([.. world.Mons]);
        MonNode newest = world.Mons[0], lagging = world.Mons[1], lost = world.Mons[2];
        lagging.CutPower();
        Assert.Equal(0U, world.NewOsd(0).OsdNewResult.Id);
        world.Sim.RunFor(Second);
        newest.CutPower();
        lost.CutPower();
        Assert.True(new LastBatch(newest.Host.Disks[0], LayoutOf(newest)).TryCorrupt(TailPart.Head, bit: 9));
        newest.Start();
        world.Sim.RunFor(Second);
        newest.Kill(); // the next start finds no tail, but the doubt

        newest.Start();
        lagging.Start();
        world.Sim.RunFor(8 * Second);
        Assert.Null(world.Leader);
        Assert.Contains(newest.Lines, NamesLost);
        Assert.DoesNotContain(lagging.Lines, NamesLost);

        Assert.Equal(AloneState.Incomplete, OrderAlone(world, lagging));
        Assert.Equal(AloneState.HasMajority, OrderAlone(world, newest));
        Assert.Equal(1U, world.NewOsd(1).OsdNewResult.Id);

        static bool NamesLost(string line) => line.Contains("the monitors wait for mon.2,", StringComparison.Ordinal);
    }

    private static AloneState OrderAlone(MonWorld world, MonNode mon)
    {
        Assert.Equal(Errno.None, mon.OnDevice(new MonOrder(AloneState.Wanted, "").WriteAsync));
        world.Sim.RunFor(8 * Second);
        return mon.OnDevice(MonOrder.ReadAsync)!.Alone;
    }

    private static ShardLayout LayoutOf(MonNode mon) => mon.OnDevice(async (device, _) =>
    {
        Reactor reactor = mon.Host.Process!.Seats[0].Reactor;
        DeviceLabel label = (await LabelledDevice.ReadLabelAsync(device)).Label!;
        DevicePartition part = new(reactor, device, label.PartOffset(0), label.PartBytes);
        return (await ShardLayout.OpenAsync(reactor, part, label, 0)).Layout!;
    });
}
