using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Records;

/// <summary>Format 3 of an object's record: a part for its history, then a record of format 1 or 2. One record has
/// both, so a page changes its owner atomically. docs/internals/on-disk-format-objects.md describes it.</summary>
internal static class HistoryRecord
{
    public const byte FormatVersion = 3;
    public const int MaxBytes = HeaderBytes + (ObjectHistory.MostNoted * HistoryRow.Bytes);

    private const int HeaderBytes = 32;

    // The first word of a row.
    private const int BlockMask = 0x0FFF;
    private const int KindMask = 0x7000;
    private const int IsHole = 0x1000;
    private const int IsBeneath = 0x2000;
    private const int HasStamp = 0x8000;

    /// <summary>Returns the record of format 1 or 2 in a value; empty = it has none.</summary>
    public static ReadOnlySpan<byte> ObjectPart(ReadOnlySpan<byte> value) => value is [FormatVersion, _, _, _, ..]
        ? value[Math.Min(value.Length, BinaryPrimitives.ReadUInt16LittleEndian(value[2..]))..] : value;

    /// <returns>Bytes written to <paramref name="into"/>.</returns>
    public static int Write(StoredHistory stored, ulong lostUpTo, ReadOnlySpan<HistoryRow> rows, Span<byte> into)
    {
        (int at, ulong stamp) = (HeaderBytes, stored.Stamp);
        foreach (HistoryRow row in rows)
        {
            int kind = row.Page switch { HistoryRow.Hole => IsHole, HistoryRow.Beneath => IsBeneath, _ => 0 };
            Put(into, ref at, (ushort)(row.Block | kind | (row.Stamp == stamp ? 0 : HasStamp)));
            if (row.Stamp != stamp) { Put(into, ref at, row.Stamp); }
            if (kind == 0) { Put(into, ref at, new TablePage(row.Page, row.Crc)); }
            stamp = row.Stamp;
        }
        MemoryMarshal.Write(into,
            new Header(FormatVersion, (byte)rows.Length, (ushort)at, stored.Pages, stored.Root, stored.Stamp,
                lostUpTo));
        return at;
    }

    /// <summary>Decodes the part for the history. A record of another format has an empty history.</summary>
    /// <param name="blocks">Blocks of a whole object.</param>
    /// <returns>False if the part is malformed.</returns>
    public static bool TryRead(
        ReadOnlySpan<byte> value, int blocks, List<HistoryRow> rows, out StoredHistory stored, out ulong lostUpTo)
    {
        rows.Clear();
        (stored, lostUpTo) = (StoredHistory.None, 0);
        if (value is not [FormatVersion, ..]) { return true; }
        int at = 0;
        if (!TryTake(value, ref at, out Header header) || header.Rows > ObjectHistory.MostNoted) { return false; }
        (stored, lostUpTo) = (new StoredHistory(header.Root, header.Pages, header.Stamp), header.LostUpTo);
        for (ulong stamp = stored.Stamp; rows.Count < header.Rows; stamp = rows[^1].Stamp)
        {
            if (!TryReadRow(value, ref at, stamp, out HistoryRow row) || row.Block >= blocks) { return false; }
            rows.Add(row);
        }
        return at == header.Bytes && stored.Exists == (stored.Pages > 0) && stored.Exists == (stored.Stamp > 0);
    }

    private static bool TryReadRow(ReadOnlySpan<byte> value, ref int at, ulong before, out HistoryRow row)
    {
        row = default;
        ulong stamp = before;
        if (!TryTake(value, ref at, out ushort word)) { return false; }
        if ((word & HasStamp) != 0 && !TryTake(value, ref at, out stamp)) { return false; }
        int kind = word & KindMask;
        TablePage place = new(kind == IsHole ? HistoryRow.Hole : HistoryRow.Beneath, 0);
        if (kind == 0 && !TryTake(value, ref at, out place)) { return false; }
        row = new HistoryRow(stamp, place.Page, place.Sum, (ushort)(word & BlockMask));
        return stamp != 0 && stamp >= before
            && (kind is IsHole or IsBeneath || row.HasPage || row.Page == HistoryRow.Lost);
    }

    private static void Put<T>(Span<byte> into, ref int at, T field) where T : struct
    {
        MemoryMarshal.Write(into[at..], in field);
        at += Unsafe.SizeOf<T>();
    }

    private static bool TryTake<T>(ReadOnlySpan<byte> from, ref int at, out T field) where T : struct
    {
        bool isThere = MemoryMarshal.TryRead(from[at..], out field);
        at += Unsafe.SizeOf<T>();
        return isThere;
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Header(
        byte Format, byte Rows, ushort Bytes, uint Pages, TablePage Root, ulong Stamp, ulong LostUpTo);
}
