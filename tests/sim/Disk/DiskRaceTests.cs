using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Disk;

/// <summary>Goal: of the machines that see one disk, never two run its OSD. Method: three start it at random moments,
/// and one of them may have been killed during an earlier start.</summary>
public sealed class DiskRaceTests
{
    private const long Second = Units.NanosPerSecond;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void One_machine_gets_the_disk(bool isMarked)
    {
        for (ulong seed = 1; seed <= 200; seed++) { Race(seed, isMarked); }
    }

    [Fact]
    public void A_machine_that_does_not_wait_would_be_noticed() => _ = Defect.MustBeNoticed(
        SabotageKind.DiskTakenAtOnce, "both run the OSD", () => One_machine_gets_the_disk(isMarked: true));

    /// <param name="isMarked">True: "a" has marked the disk, and the OSD was moved to "b". False: the disk is that of
    /// "a" only by the map, which the others cannot get.</param>
    private static void Race(ulong seed, bool isMarked)
    {
        using SimWorld world = new(seed);
        SimHost host = world.AddHost("shelf");
        SimDisk disk = host.AddDisk(96 * Units.MiB);
        SimSeat seat = host.Start().Seats[0];
        SimDiskPort port = disk.Open(seat);
        OsdInfo record = new() { RunsOn = "a", Host = isMarked ? "b" : "a" };
        List<string> running = [];
        string? overlap = null;

        seat.Do(() => PrepareAsync().Start());
        world.RunFor(30 * Second);
        Assert.True(overlap is null, $"seed {seed}: {overlap} both run the OSD");
        _ = Assert.Single(running);

        async ReactorTask PrepareAsync()
        {
            FormatOptions options = new()
            {
                Cluster = new Guid(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
                Kind = NodeKind.Osd,
                NodeId = 1,
                Device = new Guid(2, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
            };
            DeviceLabel label = (await LabelledDevice.FormatAsync(seat.Reactor, port, options)).Label!;
            if (isMarked) { _ = await new MachineMark("a").WriteAsync(port, label.Device); }
            foreach (string machine in (string[])["a", "b", "c"]) { RunOsdAsync(machine, label).Start(); }
        }

        async ReactorTask RunOsdAsync(string machine, DeviceLabel label)
        {
            // Starts within the time of one write are the hardest case.
            await seat.Reactor.Delay(world.Prng.Between(1, seed % 2 == 0 ? 8 * Second : Units.NanosPerMilli));
            DiskClaim claim = new(machine, Host: null, IsForced: false);
            OsdInfo? known = isMarked || machine == "a" ? record : null;
            bool wasCutShort = machine == "b" && isMarked && seed % 3 == 0;
            if (wasCutShort) { _ = await new MachineMark("b", IsPending: true).WriteAsync(port, label.Device); }
            try
            {
                await claim.TakeAsync(seat.Reactor, port, label, async () => known);
            }
            catch (OperatorException)
            {
                return;
            }
            running.Add(machine);
            if (running.Count > 1) { overlap = string.Join(" and ", running); }
            _ = await claim.WatchAsync(seat.Reactor, port, label);
            _ = running.Remove(machine);
        }
    }
}
