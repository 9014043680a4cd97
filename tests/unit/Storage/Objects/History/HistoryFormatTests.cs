using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects.History;

/// <summary>Pins the bytes that docs/internals/on-disk-format-objects.md describes.</summary>
public sealed class HistoryFormatTests
{
    private const string Record = "03033600" + "09000000" + "05000000DDCCBBAA" + "0700000000000000" + "0200000000000000"
        + "0120" + "FF93" + "0800000000000000" + "0200" + "4000000044332211";

    private const string Page = "01000000" + "01000100" + "FFFFFFFF00000000"
        + "05000000DDCCBBAA" + "0300000000000000" + "0700000000000000" + "E200"
        + "0800000000000000" + "4000000044332211" + "0200";

    private static readonly StoredHistory Stored = new(new TablePage(5, 0xAABBCCDD), 9, 7);

    private static readonly HistoryRow[] Rows =
        [new(7, HistoryRow.Beneath, 0, 1), new(8, HistoryRow.Hole, 0, 1023), new(8, 64, 0x11223344, 2)];

    [Fact]
    public void The_part_of_a_record_has_these_bytes()
    {
        byte[] bytes = new byte[HistoryRecord.MaxBytes];
        Assert.Equal(Record, Convert.ToHexString(bytes, 0, HistoryRecord.Write(Stored, 2, Rows, bytes)));
        List<HistoryRow> rows = [];
        Assert.True(HistoryRecord.TryRead(bytes, 1024, rows, out StoredHistory stored, out ulong lostUpTo));
        Assert.Equal((Stored, 2UL), (stored, lostUpTo));
        Assert.Equal(Rows, rows);
    }

    [Fact]
    public void A_page_has_these_bytes()
    {
        byte[] page = new byte[Units.BlockBytes];
        Sheet sheet = new(Stored.Root, 3, 7, HistoryPage.MostRows);
        Assert.Equal((1, 1), HistoryPage.Write(page, [sheet], [Rows[2]], TablePage.None));
        Assert.Equal(Page.PadRight(2 * page.Length, '0'), Convert.ToHexString(page));
    }

    [Fact]
    public void Inspect_shows_the_history()
    {
        byte[] key = new byte[OnodeRecord.ObjectKeyBytes];
        OnodeRecord.WriteKey(new ObjectKey(1, 2, 3), key);
        byte[] value = Convert.FromHexString(Record + "0101000000000000" + "0400000000000000" + "FFFFFFFF00000000");
        Assert.EndsWith("history=5/aabbccdd history_pages=9 stamp=7 lost_up_to=2 rows=7:1@beneath,8:1023@hole,8:2@64",
            ObjectInspect.Describe(key, value, 64, 16), StringComparison.Ordinal);
    }

    [Fact]
    public void Changed_bytes_are_refused_or_name_only_what_exists()
    {
        Prng prng = new(1);
        List<HistoryRow> rows = [];
        int refused = 0;
        for (int round = 0; round < 20_000; round++)
        {
            byte[] record = Convert.FromHexString(Record), page = Convert.FromHexString(Page.PadRight(8192, '0'));
            record[prng.Below(record.Length)] = page[prng.Below(Page.Length / 2)] = (byte)prng.Below(256);
            record = record[..^(round % 4 == 0 ? prng.Below(record.Length) : 0)];
            Assert.True(HistoryRecord.ObjectPart(record).Length <= record.Length);
            if (!HistoryRecord.TryRead(record, 1024, rows, out _, out _)) { rows.Clear(); }
            if (HistoryPage.TryRead(page, 1024, 100, out _, out ReadOnlySpan<HistoryRow> found, out _))
            {
                Assert.DoesNotContain(found.ToArray(), row => row.HasData && row.Page >= 100);
                rows.AddRange(found);
            }
            else { refused++; }
            Assert.DoesNotContain(rows, row =>
                row is { Block: >= 1024 } or { Stamp: 0 } or { Page: HistoryRow.Covered });
        }
        Assert.InRange(refused, 1000, 19_000);
    }
}
