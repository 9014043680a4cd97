using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: a payload that is written together with its record counts only if both have arrived. Method: the
/// device holds its requests, and the test chooses the sectors that survive a power cut.</summary>
public sealed class HashedPayloadTests : IDisposable
{
    private static readonly PgId Group = new(0);

    private readonly List<ulong> _losses = [];
    private readonly LoggedObjectWorld _world;

    /// <summary>Makes a log with one entry. All blocks have the same CRC-32C, those of free pages too.</summary>
    public HashedPayloadTests()
    {
        _world = new LoggedObjectWorld(1, segments: 32, dataBytes: 1024 * 1024, groups: 1)
        {
            Seals = false,
            HasEqualCrcs = true,
            Losses = _losses,
        }.Begin();
        int start = _world.OffsetOf(new LogLocation(_world.Store!.Options.DataOffset));
        for (int at = start; at < start + _world.Store.TotalBytes; at += Units.BlockBytes)
        {
            Span<byte> block = _world.Device.Media.Slice(at, Units.BlockBytes);
            block.Fill(0x55);
            MemoryMarshal.Write(block[^4..], Crc32C.Compute(block[..^4]));
        }
        _ = _world.Write(0, 0, 0, 2);
        _world.Settle();
    }

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Reaches("log: torn tail cut off")]
    public void A_record_without_its_payload_ends_the_log(bool hasEqualCrc)
    {
        Hold();
        int place = Submit(0, 1);
        Span<byte> stale = _world.Device.Media.Slice(place, Units.BlockBytes);
        if (!hasEqualCrc) { stale.Clear(); }
        Assert.Equal(hasEqualCrc, Crc32C.Compute(stale) == _world[0][2].Crcs[0]);
        Assert.Equal(1UL, Restart(offset => !_world.IsData(offset)));
    }

    [Fact]
    public void A_payload_without_its_record_leaves_its_page_free()
    {
        Hold();
        int place = Submit(0, 1);
        ulong stamp = _world[0][2].Stamp;
        Assert.Equal(1UL, Restart(_world.IsData));
        Assert.Equal(stamp, MemoryMarshal.Read<ulong>(_world.Device.Media[place..]));
        Assert.Equal(2, _world.Store!.Blobs.UsedPages);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(1)]
    public void One_torn_run_of_several_ends_the_log_before_their_batch(int tornRun)
    {
        Hold();
        _ = _world.Write(0, 0, 0, 1);
        _ = Submit(2, 3);
        List<long> runs = _world.Device.Unsettled.FindAll(_world.IsData);
        Assert.Equal((2, _world[0][2].Sequence), (runs.Count, _world[0][3].Sequence));
        Assert.Equal(tornRun < 0 ? 3UL : 1UL, Restart(offset => tornRun < 0 || offset != runs[tornRun] + 1024));
    }

    [Fact]
    public void A_complete_batch_behind_a_torn_one_never_counts()
    {
        _world.Device.HasWriteCache = false;
        Hold();
        int torn = Submit(0, 1);
        _ = Submit(1, 1);
        Assert.Equal(4, _world.Device.Unsettled.Count);
        Assert.Equal(1UL, Restart(offset => offset != torn));
        _world.Settle();
        Assert.Equal(1UL, Restart(_ => true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_answered_write_survives_the_loss_of_the_cache(bool hasWriteCache)
    {
        _world.Device.HasWriteCache = hasWriteCache;
        int flushes = 0;
        _world.Device.Fails = (kind, _, _) =>
        {
            flushes += kind is IoKind.Flush ? 1 : 0;
            return false;
        };
        _ = _world.Write(0, 0, 0, 1);
        _ = _world.Write(0, 0, 2, 3);
        _ = _world.Write(0, 0, 8, 8);
        _world.Settle();
        Assert.Equal(4UL, Restart(_ => false));
        Assert.Equal(hasWriteCache ? 1 : 0, flushes);
    }

    [Fact]
    public void Writes_gather_while_one_waits_for_its_flush()
    {
        Hold();
        _ = Submit(0, 1);
        for (int block = 1; block < 4; block++)
        {
            _ = _world.Write(0, 0, block, 1);
            _world.Iterate(1);
        }
        Assert.Equal(2, _world.Device.Unsettled.Count);
        Assert.Equal(_world[0][3].Sequence, _world[0][5].Sequence);
    }

    [Fact]
    public unsafe void Payloads_for_the_data_region_do_not_fill_a_write()
    {
        const int Most = 8 * Units.BlockBytes;
        using AlignedMemory payload = new(2 * Most);
        LogWrite write = new(_world.Log!, new());
        write.Begin(0, 0);
        write.AddBatch(1, 0, 1);
        write.AddHashed(new LogLocation(Units.MiB), payload.Pointer, 2 * Most);
        Assert.True(write.HasRoomInBatch(100, Most - Units.BlockBytes, Most));
        Assert.True(write.HasRoomForBatch(1, 0, Most));
        Assert.False(write.HasRoomForBatch(1, Most - Units.BlockBytes, Most));
        write.FreeMemory();
    }

    [Fact]
    [Reaches("log: entries with places of their own cut off")]
    public void The_reused_page_of_a_truncated_entry_does_not_end_the_log()
    {
        _world.Device.HasWriteCache = false;
        Hold();
        int place = Submit(0, 1);
        _world[0].Term++;
        _world.CutFrom(0, 2);
        bool isEarly = _world.TryWrite(0, 0, 1, 1);
        _world.Iterate(1);
        _world.Device.Holds = null;
        if (!isEarly) { _ = _world.Write(0, 0, 1, 1); }
        _world.Settle();
        _world.RunUntil(() => _world.Store!.Blobs.UsedPages == 3);
        Hold();
        Assert.Equal(place, Submit(2, 1));
        Assert.Equal(2UL, Restart(_world.IsData));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_reset_or_removal_waits_until_the_payloads_are_durable(bool removes)
    {
        Hold();
        _ = Submit(0, 1);
        Assert.Equal(Errno.Again, Drop());
        _world.Device.Holds = null;
        _world.Settle();
        Assert.Equal(Errno.None, Drop());

        Errno Drop() => removes ? _world.Log!.TryAppendRemove(Group, null, out _)
            : _world.Log!.TryAppendReset(Group, 2, 0, 0, null, out _);
    }

    /// <summary>One device cannot tell this from a torn write. It marks the cut, so that its replicas doubt.</summary>
    [Fact]
    public void Rot_in_the_last_batch_before_a_crash_costs_its_intact_entries_too()
    {
        _ = _world.Write(0, 0, 4, 1);
        int place = Submit(0, 1);
        _world.Settle();
        _world.Device.Media[place] ^= 1;
        Assert.Matches("durable .*, found", Record.Exception(() => Restart(_ => true))?.Message);
        Assert.True(_world.Log!.TryGetGroup(Group, out LogGroupInfo info));
        Assert.Equal((1UL, false), (info.LastIndex, _world.Log.IsDamaged));
        Assert.True(_world.Log.HasCutTail);
    }

    [Fact]
    public void An_unreadable_payload_of_the_last_batch_is_damage()
    {
        int place = Submit(0, 1);
        _world.Settle();
        _world.Crash(onlyProcess: false);
        _world.Device.Fails = (kind, offset, _) => kind is IoKind.Read && offset == place;
        Assert.True(_world.TryOpen());
        Assert.Equal([2UL], _losses);
    }

    [Fact]
    public void A_group_with_steady_writes_does_not_keep_the_cleaner_from_a_lost_record()
    {
        _world.StuckGroup = 0;
        while (_world.Log!.HeadSegment == 0)
        {
            _ = Submit(0, 1);
            _world.Settle();
        }
        _ = Restart(_ => true);
        int lost = _world.OffsetOf(new LogLocation(_world.Log.Layout.LogOffset)) + _world.Log.SegmentBytes;
        _world.Device.Fails = (kind, offset, _) => kind is IoKind.Read && offset < lost;
        _world.Log.CleanOnce();
        for (int i = 0; _losses.Count == 0; i++)
        {
            Assert.True(i < 60, "the cleaner still waits");
            _ = _world.TryWrite(0, 0, 0, 1);
            _world.Iterate(1);
        }
    }

    [Fact]
    public void A_page_that_is_reused_unproven_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.PageReusedUnproven, "durable", The_reused_page_of_a_truncated_entry_does_not_end_the_log);

    [Theory]
    [InlineData(nameof(SabotageKind.TailUnchecked), false)]
    [InlineData(nameof(SabotageKind.StalePayloadTaken), true)]
    public void A_tail_that_is_taken_on_trust_is_noticed(string kind, bool hasEqualCrc) => Defect.MustBeNoticed(
        Enum.Parse<SabotageKind>(kind), "Values differ", () => A_record_without_its_payload_ends_the_log(hasEqualCrc));

    [Fact]
    public void A_batch_that_is_durable_before_its_payloads_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.BatchDurableBeforePayloads, "durable",
        () => An_answered_write_survives_the_loss_of_the_cache(true));

    private void Hold() => _world.Device.Holds = _ => true;

    /// <summary>Appends a write, and lets the log hand it to the device.</summary>
    /// <returns>Offset of its payload on the device.</returns>
    private int Submit(int first, int blocks)
    {
        LogLocation place = _world.Write(0, 0, first, blocks);
        Assert.NotEqual(default, place);
        _world.Iterate(1);
        return _world.OffsetOf(place);
    }

    /// <returns>Index of the last entry that the start finds. All entries read back.</returns>
    private ulong Restart(Func<long, bool> survives)
    {
        _world.Device.Survives = survives;
        _world.Crash(onlyProcess: false);
        Assert.True(_world.TryOpen());
        Assert.Empty(_losses);
        _world.CommitAll();
        _world.Check();
        Assert.True(_world.Log!.TryGetGroup(Group, out LogGroupInfo info));
        return info.LastIndex;
    }
}
