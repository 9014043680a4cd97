using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Inspect;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: an offline check of a device tells damage from what a server left that ended while its log was
/// cleaned. Method: end it at every write of a busy cleaner, check, and open it, which the check must have
/// allowed; then damage a block.</summary>
public sealed class FsckTests
{
    [Theory]
    [InlineData(21, true)]
    [InlineData(22, true)]
    [InlineData(23, false)]
    [InlineData(24, false)]
    public void A_server_that_ended_while_it_moved_blocks_home_left_no_damage(ulong seed, bool onlyProcess)
    {
        long moving = 0, rotten = 0;
        bool cut = true;
        for (int n = 1; cut; n++)
        {
            Assert.True(n < 3000);
            using LoggedObjectWorld world = Cleaned(seed, cutAfterWrites: n, onlyProcess, out cut);
            List<InspectRow> rows = world.Fsck();
            Assert.True(Problems(rows).Count == 0, $"ended at write {n}: {string.Join('\n', rows)}");
            Assert.Equal(0, Sum(rows, "damages"));
            Assert.Equal(0, Sum(rows, "left_over"));
            moving += Sum(rows, "moving");
            if (Sum(rows, "moving") > 0 && rotten < 5)
            {
                RequireRotIsFound(world);
                rotten++;
            }
            Assert.True(world.TryOpen());
            world.Check();
        }
        Assert.True(moving > 0, "no end left blocks at home that were not recorded");
        Assert.True(rotten > 0);
    }

    /// <summary>Every block of the data region in turn, until some are found bad: those that
    /// nothing in the log covers.</summary>
    private static void RequireRotIsFound(LoggedObjectWorld world)
    {
        long moving = Sum(world.Fsck(), "moving");
        int found = 0;
        for (int at = world.DataStart; at < world.DataEnd; at += Units.BlockBytes)
        {
            world.Device.Media[at + 100] ^= 1;
            List<InspectRow> rows = world.Fsck();
            List<InspectRow> problems = Problems(rows);
            Assert.Equal(problems.Count, Sum(rows, "damages"));
            // A block of an object, or a table with all that it vouches for; else a free one, or one
            // that the log brings again.
            if (problems.Count > 0) { found++; }
            if (problems.Count == 1)
            {
                Assert.Contains(problems[0].Fields, field => field is ("what", "BadBlock" or "BadPlacePage"));
            }
            world.Device.Media[at + 100] ^= 1;
        }
        Assert.True(found > 0, "no rotten block was found");
        Assert.Equal(moving, Sum(world.Fsck(), "moving"));
    }

    /// <summary>A ring that turns, and its server ended at the n-th write from then on.</summary>
    private static LoggedObjectWorld Cleaned(ulong seed, int cutAfterWrites, bool onlyProcess, out bool cut)
    {
        LoggedObjectWorld world = new(seed) { IsRoomShort = true };
        Assert.True(world.TryOpen());
        for (int step = 0; step < 200; step++) { world.Step(); }
        world.Device.CutAtWrite = world.Device.Writes + cutAfterWrites;
        for (int step = 0; step < 100 && !world.Device.IsCut; step++) { world.Step(); }
        cut = world.Device.IsCut;
        world.Crash(onlyProcess);
        world.Device.CutAtWrite = int.MaxValue;
        return world;
    }

    private static List<InspectRow> Problems(List<InspectRow> rows) => rows.FindAll(row => row.Kind == "problem");

    private static long Sum(List<InspectRow> rows, string field) =>
        rows.Where(row => row.Kind == "objects")
            .Sum(row => long.Parse(row.Fields.Single(f => f.Name == field).Value, null));
}
