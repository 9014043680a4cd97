using System;
using System.Collections.Generic;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Inspect;

/// <summary>Records as lines for people: <c>fastblock inspect</c>.</summary>
internal static class ObjectInspect
{
    /// <summary>Describes one object record or purge record. Unknown bytes are named as such.</summary>
    /// <param name="slots">Units of an object, and blocks of a unit, on this device.</param>
    public static string Describe(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int slots, int blocksPerUnit)
    {
        if (OnodeRecord.TryReadPurge(key, value, out ImageKey image, out ulong purgedAt))
        {
            return Line($"purged group={new PgId(image.Group)} image={image.Image} at={purgedAt}");
        }
        if (!OnodeRecord.TryReadKey(key, out ObjectKey obj))
        {
            return Line($"not an object record: key {Convert.ToHexString(key)}");
        }
        string name = Line($"object group={new PgId(obj.Group)} image={obj.Image} index={obj.Index}");
        List<HistoryRow> noted = [];
        if (!HistoryRecord.TryRead(value, slots * blocksPerUnit, noted, out StoredHistory stored, out ulong lostUpTo))
        {
            return Line($"{name} damaged: {value.Length} bytes");
        }
        string line = DescribeObject(name, HistoryRecord.ObjectPart(value), slots, blocksPerUnit);
        if (value is not [HistoryRecord.FormatVersion, ..]) { return line; }
        string root = stored.Exists ? Line($"{stored.Root.Page}/{stored.Root.Sum:x8}") : "none";
        string rows = noted.Count == 0 ? "none" : string.Join(',', noted.ConvertAll(DescribeRow));
        return Line($"{line} history={root} history_pages={stored.Pages} stamp={stored.Stamp} ")
            + Line($"lost_up_to={lostUpTo} rows={rows}");
    }

    private static string DescribeRow(HistoryRow row) => Line($"{row.Stamp}:{row.Block}@") + row.Page switch
    {
        HistoryRow.Hole => "hole",
        HistoryRow.Beneath => "beneath",
        HistoryRow.Lost => "lost",
        _ => Line($"{row.Page}"),
    };

    private static string DescribeObject(string name, ReadOnlySpan<byte> value, int slots, int blocksPerUnit)
    {
        uint[] units = new uint[slots];
        ulong[] present = new ulong[((slots * blocksPerUnit) + 63) / 64];
        if (!OnodeRecord.TryRead(value, units, present, blocksPerUnit, out OnodeRecord.Header header))
        {
            return Line($"{name} damaged: {value.Length} bytes");
        }
        int blocks = OnodeRecord.CountBits(present, 0, slots * blocksPerUnit);
        string page = header.CrcPage == BlobGeometry.None ? "none" : Line($"{header.CrcPage}/{header.CrcPageSum:x8}");
        string plain = Line($"{name} version={header.Version} blocks={blocks} crcs={page} units={Runs(units)}");
        if (value[0] != PagedRecord.FormatVersion) { return plain; }
        string places = header.Places.Exists ? Line($"{header.Places.Page}/{header.Places.Sum:x8}") : "none";
        List<string> patches = [];
        foreach (Patch patch in PagedRecord.PatchesOf(value)) { patches.Add(Line($"{patch.Block}@{patch.Page}")); }
        string list = patches.Count == 0 ? "none" : string.Join(',', patches);
        return Line($"{plain} scattered={units.AsSpan().Count(Onode.Scattered)} places={places} patches={list}");
    }

    private static string Runs(uint[] units)
    {
        List<string> runs = [];
        for (int slot = 0; slot < units.Length;)
        {
            int first = slot++;
            if (!Onode.IsUnit(units[first])) { continue; }
            while (slot < units.Length && units[slot] == units[first] + (uint)(slot - first)) { slot++; }
            runs.Add(Line($"{first}+{slot - first}@{units[first]}"));
        }
        return runs.Count == 0 ? "none" : string.Join(',', runs);
    }

    private static string Line(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
