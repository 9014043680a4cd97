using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>The format of roots and sheets: a header, a list of sheets, and a list of rows. A sheet has only rows. The
/// sum is that of a place page. docs/internals/on-disk-format-objects.md describes it.</summary>
internal static class HistoryPage
{
    public const int MostRows = BodyBytes / HistoryRow.Bytes;

    private const uint FormatVersion = 1;
    private const int HeaderBytes = 16;
    private const int BodyBytes = Units.BlockBytes - HeaderBytes;

    /// <summary>Fills a page from the ends of both lists, rows first. A root is written from its last page on.
    /// </summary>
    /// <returns>The numbers of sheets and rows that the page has taken.</returns>
    public static (int Sheets, int Rows) Write(
        Span<byte> page, ReadOnlySpan<Sheet> sheets, ReadOnlySpan<HistoryRow> rows, TablePage next)
    {
        int rowCount = Math.Min(rows.Length, MostRows);
        int sheetCount = Math.Min(sheets.Length, (BodyBytes - (rowCount * HistoryRow.Bytes)) / Sheet.Bytes);
        page.Clear();
        MemoryMarshal.Write(page, new Header(FormatVersion, (ushort)sheetCount, (ushort)rowCount, next));
        MemoryMarshal.AsBytes(sheets[^sheetCount..]).CopyTo(page[HeaderBytes..]);
        MemoryMarshal.AsBytes(rows[^rowCount..]).CopyTo(page[(HeaderBytes + (sheetCount * Sheet.Bytes))..]);
        return (sheetCount, rowCount);
    }

    /// <param name="blocks">Blocks of a whole object.</param>
    /// <param name="pages">Pages of the data region.</param>
    /// <returns>False if the page is malformed.</returns>
    public static bool TryRead(ReadOnlySpan<byte> page, int blocks, uint pages,
        out ReadOnlySpan<Sheet> sheets, out ReadOnlySpan<HistoryRow> rows, out TablePage next)
    {
        Header header = MemoryMarshal.Read<Header>(page);
        (int sheetBytes, int rowBytes) = (header.Sheets * Sheet.Bytes, header.Rows * HistoryRow.Bytes);
        sheets = default;
        rows = default;
        next = header.Next;
        if (header.Format != FormatVersion || sheetBytes + rowBytes > BodyBytes) { return false; }
        sheets = MemoryMarshal.Cast<byte, Sheet>(page.Slice(HeaderBytes, sheetBytes));
        rows = MemoryMarshal.Cast<byte, HistoryRow>(page.Slice(HeaderBytes + sheetBytes, rowBytes));
        foreach (Sheet sheet in sheets)
        {
            if (sheet.Page.Page >= pages) { return false; }
        }
        ulong stamp = 1;
        foreach (ref readonly HistoryRow row in rows)
        {
            if (row.Stamp < stamp || row.Block >= blocks || (row.HasData && row.Page >= pages)) { return false; }
            stamp = row.Stamp;
        }
        return true;
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Header(uint Format, ushort Sheets, ushort Rows, TablePage Next);
}
