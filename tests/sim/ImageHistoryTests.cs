using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim;

/// <summary>Sectors that share a history must be judged as if each had its own.</summary>
public sealed class ImageHistoryTests
{
    private const int Sectors = 12;
    private const ulong Image = 5;

    [Fact]
    public void Says_the_same_as_a_history_for_each_sector() =>
        Assert.InRange(Enumerable.Range(1, 3_000).Count(seed => IsLinearizable(new Prng((ulong)seed))), 300, 2_700);

    [Fact]
    public void A_cut_changes_only_its_part_of_a_shared_history()
    {
        ImageHistory history = Overwritten();
        history.EndCut(history.BeginCut(2));
        Read(history, 2, 2, 0, 0);
        _ = Assert.Throws<SimFailure>(() => Read(history, 2, 2, 0, 2));
    }

    [Fact]
    public void A_loss_excuses_only_its_sectors_and_only_once()
    {
        foreach (long[] wrong in (long[][])[[9, 9, 2, 2], [2, 9, 9, 2], [2, 2, 2, 2]])
        {
            ImageHistory history = Overwritten();
            history.Losses = new LossChecker();
            history.Losses.BeginLearning((_, sector) => sector == 1 ? new PgId(1) : null);
            if (wrong[1] == 2) { Read(history, 2, 9, 2, 2); }
            _ = Assert.Throws<SimFailure>(() => Read(history, wrong));
        }
    }

    /// <summary>Four sectors that hold write 1 or write 2.</summary>
    private static ImageHistory Overwritten()
    {
        ImageHistory history = new(Image, 4);
        history.EndWrite(history.BeginWrite(0, 0, 4, 1));
        history.EndUnknown(history.BeginWrite(0, 0, 4, 2));
        return history;
    }

    private static void Read(ImageHistory history, params long[] writes)
    {
        byte[] data = new byte[writes.Length * Units.SectorBytes];
        for (int i = 0; i < writes.Length; i++)
        {
            Span<byte> sector = data.AsSpan(i * Units.SectorBytes, Units.SectorBytes);
            if (writes[i] != 0) { Stamp.Fill(sector, Image, i, writes[i]); }
        }
        history.EndRead(history.BeginRead(0, 0, writes.Length), data);
    }

    private static bool IsLinearizable(Prng prng)
    {
        ImageHistory shared = new(Image, Sectors);
        SectorHistory[] own = [.. Enumerable.Range(0, Sectors).Select(_ => new SectorHistory())];
        List<ImageHistory.Operation> underWay = [];
        for (int step = 1; step <= 60; step++)
        {
            if (underWay.Count == 0 || (underWay.Count < 6 && prng.Below(2) == 0))
            {
                int first = prng.Below(Sectors), count = 1 + prng.Below(Sectors - first);
                ImageHistory.Operation begun = prng.Below(2) == 0 ? shared.BeginRead(0, first, count)
                    : shared.BeginWrite(0, first, count, prng.Below(4) == 0 ? 0 : step);
                SectorOpKind kind = begun.IsRead ? SectorOpKind.Read : SectorOpKind.Write;
                byte[] slots = [.. own.Skip(first).Take(count).Select(one => (byte)one.Begin(kind, begun.Write))];
                Assert.Equal(slots, begun.Slots);
                underWay.Add(begun);
                continue;
            }
            ImageHistory.Operation ended = underWay[prng.Below(underWay.Count)];
            _ = underWay.Remove(ended);
            Span<SectorHistory> touched = own.AsSpan((int)ended.FirstSector, ended.Slots.Length);
            if (!End(prng, shared, ended, touched, step)) { return false; }
        }
        return true;
    }

    private static bool End(Prng prng, ImageHistory shared, ImageHistory.Operation ended,
        ReadOnlySpan<SectorHistory> own, int step)
    {
        bool isUnknown = prng.Below(6) == 0, isPossible = true;
        byte[] data = new byte[own.Length * Units.SectorBytes];
        for (int i = 0; i < own.Length; i++)
        {
            long[] values = [.. own[i].PossibleValues];
            long read = prng.Below(40) == 0 ? Math.Max(0, step - prng.Below(10)) : values[prng.Below(values.Length)];
            Span<byte> sector = data.AsSpan(i * Units.SectorBytes, Units.SectorBytes);
            if (read != 0) { Stamp.Fill(sector, Image, ended.FirstSector + i, read); }
            if (isUnknown) { own[i].EndUnknown(ended.Slots[i]); }
            else if (ended.IsRead) { isPossible &= own[i].EndRead(ended.Slots[i], read); }
            else { Assert.True(own[i].EndWrite(ended.Slots[i])); }
        }
        if (isUnknown) { shared.EndUnknown(ended); }
        else if (!ended.IsRead) { shared.EndWrite(ended); }
        else if (isPossible) { shared.EndRead(ended, data); }
        else { _ = Assert.Throws<SimFailure>(() => shared.EndRead(ended, data)); }
        return isPossible;
    }
}
