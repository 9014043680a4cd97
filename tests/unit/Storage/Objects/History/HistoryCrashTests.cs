using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Inspect;
using Fastblock.Tests.Sim.Harness;
using Xunit;
using Xunit.Sdk;

namespace Fastblock.Tests.Unit.Storage.Objects.History;

/// <summary>Goal: no power cut changes a snapshot, gives a page two owners, or loses a page. Method: the real log,
/// store, cleaner and trimmer on a device that loses its power, beside a model.</summary>
public sealed class HistoryCrashTests(ITestOutputHelper output)
{
    private const int Roomy = 8 * 1024 * 1024;

    /// <summary>Too small for the snapshots: room is short most of the time.</summary>
    private const int Tight = 1280 * 1024;

    /// <summary>FASTBLOCK_SEED and FASTBLOCK_SEEDS choose other seeds.</summary>
    public static TheoryData<ulong> Seeds()
    {
        TheoryData<ulong> seeds = [];
        for (ulong i = 0; i < Number("FASTBLOCK_SEEDS", 8); i++) { seeds.Add(Number("FASTBLOCK_SEED", 1) + i); }
        return seeds;

        static ulong Number(string name, ulong usual) =>
            ulong.TryParse(Environment.GetEnvironmentVariable(name), out ulong number) ? number : usual;
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Reaches("history: stored rows trimmed")]
    public void Many_lives_change_no_snapshot(ulong seed) => LiveOften(seed, seed % 7 < 3 ? Roomy : Tight, lives: 20);

    [Theory]
    [InlineData(11, Roomy)]
    [InlineData(12, Roomy)]
    [InlineData(13, Tight)]
    [InlineData(14, Tight)]
    [Reaches("history: freed as a whole")]
    [Reaches("history: a block is covered during its move")]
    public void The_power_is_cut_at_every_write_of_a_snapshots_life(ulong seed, int dataBytes)
    {
        int n = 1;
        while (CutAt(seed, dataBytes, n)) { n++; }
        Assert.InRange(n, 50, 2000);
    }

    [Theory]
    [InlineData(nameof(SabotageKind.UnknownSnapshotDead))]
    [InlineData(nameof(SabotageKind.EarlierRowIgnored))]
    [InlineData(nameof(SabotageKind.TrimWithoutOlderSnapshot))]
    [InlineData(nameof(SabotageKind.KeepsWithoutRoom))]
    [InlineData(nameof(SabotageKind.DiscardedHoleKept))]
    [InlineData(nameof(SabotageKind.KeptBlockDiscarded))]
    [InlineData(nameof(SabotageKind.RebuildWithoutHistories))]
    [InlineData(nameof(SabotageKind.HistoryNotFlushed))]
    [InlineData(nameof(SabotageKind.KeptPageStaysWithObject))]
    [InlineData(nameof(SabotageKind.CoveredPageOverwritten))]
    [InlineData(nameof(SabotageKind.VersionBeyondPendingRows))]
    public void A_defect_is_noticed(string kind)
    {
        bool isNoticed = false;
        Invariant.ThrowsOnThisThread = true;
        Sabotage.Use(Enum.Parse<SabotageKind>(kind));
        for (ulong seed = 100; seed < 130 && !isNoticed; seed++)
        {
            try
            {
                LiveOften(seed, seed % 4 < 2 ? Tight : Roomy, lives: 10);
                for (int n = 1; seed == 103 && CutAt(seed, Tight, n); n++) { }
            }
            catch (Exception wrong) when (wrong is XunitException or InvariantViolation)
            {
                isNoticed = true;
                output.WriteLine($"seed {seed}: {wrong.Message}");
            }
        }
        Sabotage.Use(SabotageKind.None);
        Invariant.ThrowsOnThisThread = false;
        Assert.True(isNoticed);
    }

    private static HistoryWorld NewWorld(ulong seed, int dataBytes, int groups) => new(
        new LoggedObjectWorld(seed, dataBytes: dataBytes, groups: groups)
        {
            BlocksPerObject = 64,
            Objects = 2,
            HasEqualCrcs = seed % 5 == 0,
        }.Begin())
    { Discards = seed % 3 != 0 };

    private static void LiveOften(ulong seed, int dataBytes, int lives)
    {
        using HistoryWorld world = NewWorld(seed, dataBytes, groups: 2);
        LoggedObjectWorld shard = world.Shard;
        for (int life = 1; life <= lives; life++)
        {
            shard.Device.CutAtWrite = shard.Device.Writes + 20 + shard.Prng.Below(600);
            for (int step = 0; step < 600 && !shard.Device.IsCut; step++)
            {
                world.Step();
                if (step % 10 == 0) { world.Store.CheckInvariants(); }
            }
            shard.Crash(onlyProcess: shard.Prng.Chance(200_000));
            shard.Device.CutAtWrite = int.MaxValue;
            Assert.Null(shard.Fsck().Find(row => row.Kind == "problem" && !IsOfRemovedSnapshot(world, row)));
            Assert.True(shard.TryOpen());
            if (life % 2 == 1) { world.Check(); } // otherwise the next life begins during the rebuild
            if (life % 5 == 0) { world.CheckTrimmed(); }
        }
        world.Live.Clear();
        world.CheckTrimmed();
    }

    /// <summary>A replay without a map also keeps blocks for removed snapshots, which a move may have overwritten.
    /// </summary>
    private static bool IsOfRemovedSnapshot(HistoryWorld world, InspectRow problem) =>
        problem.Fields[^1] is ("stamp", var stamp) && !world.Live.Exists(id => $"{id}" == stamp);

    /// <returns>False if the life has fewer than <paramref name="n"/> writes.</returns>
    private static bool CutAt(ulong seed, int dataBytes, int n)
    {
        using HistoryWorld world = NewWorld(seed, dataBytes, groups: 1);
        LoggedObjectWorld shard = world.Shard;
        for (int first = 0; first < 60; first += 6) { _ = shard.Write(0, 0, first, 6); }
        world.MoveHome();
        // With short room, payloads go into the log, and blocks overwrite their own pages.
        if (dataBytes == Tight) { world.Store.Budget.KeptFree = world.Store.Budget.Free; }
        shard.Device.CutAtWrite = shard.Device.Writes + n;
        foreach (Action step in Life(world, shard))
        {
            if (!shard.Device.IsCut) { step(); }
        }
        bool isCut = shard.Device.IsCut;
        world.Restart();
        world.Check();
        world.CheckTrimmed();
        world.Check();
        world.Live.Clear();
        world.CheckTrimmed();
        return isCut;
    }

    /// <summary>Rows over units, holes, patches and entries; a fold; a discard and a write during a move; and the
    /// removal of a middle, the oldest, the newest and the last snapshot.</summary>
    private static Action[] Life(HistoryWorld world, LoggedObjectWorld shard) =>
    [
        () => world.Take(),
        () => shard.Write(0, 0, 3, 2),
        () => shard.Write(0, 0, 59, 3),
        world.MoveHome,
        () => world.Take(),
        () => shard.Write(0, 0, 4, 4),
        () => world.Take(),
        () => shard.Write(0, 0, 6, 4),
        world.MoveHome,
        () => shard.Discard(0, 0, 1, 40),
        () => shard.Write(0, 0, 38, 6),
        shard.Settle,
        () => world.Take(),
        () => shard.Discard(0, 0, 39, 20),
        () => shard.Mover!.MoveHomeAsync(new PgId(0)).Forget(),
        world.MoveHome,
        () => shard.Write(0, 0, 0, 6),
        shard.Settle,
        () => world.Take(),
        () => shard.Write(0, 0, 0, 4),
        () => shard.Run(shard.Log!.WaitDurableAsync(shard.Log.LastSequence)),
        () => shard.Mover!.MoveHomeAsync(new PgId(0)).Forget(),
        shard.CommitAll,
        world.MoveHome,
        () => world.Remove(world.Live[4]),
        () => world.Remove(world.Live[2]),
        world.Trim,
        () => world.Remove(world.Live[0]),
        world.Trim,
        () => world.Remove(world.Live[1]),
        world.Trim,
        () => world.Remove(world.Live[0]),
        world.Trim,
    ];
}
