using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Worker.Writing;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Sums a catalog up for the monitors, which never read a repository.</summary>
internal static class SeriesSummary
{
    private const int MostNamed = 3, MostOldCatalogs = 3;

    public static void Write(SeriesState state, SeriesHead head, SeriesFiles listing, Garbage garbage)
    {
        List<CatalogEntry> listed = head.Listed;
        state.Catalog = $"{head.File}";
        state.Backups = (uint)listed.Count;
        state.Rules = head.Catalog.Rules;
        // Each job deletes one old catalog. If they pile up, the store refuses deletions, and the garbage will stay.
        bool isStuck = garbage.Files.Count(file => file.Kind == RepoFileKind.Catalog) > MostOldCatalogs;
        long garbageBytes = garbage.Files.Sum(listing.SizeOf);
        state.UndeletedBytes = isStuck ? garbageBytes : 0;
        state.StoredBytes = listing.TotalBytes - garbageBytes + state.UndeletedBytes;
        state.Damage = Describe(listed.FindAll(entry => entry.Damaged.Count > 0),
            entry => $"{entry.Name} ({DamagedRanges.TextOf(entry)})");
        state.Differs = Describe(listed.FindAll(entry => entry.Differs), entry => entry.Name);
        state.NeedsRepair = !listed.Exists(entry => entry.Name == state.Backup && CatalogEntries.IsSound(entry));
        if (state.NeedsRepair) { state.ProtectedMs = listed.FindLast(CatalogEntries.IsSound)?.TakenMs ?? 0; }
        if (garbage.Obstacle is { } damage)
        {
            state.Warning = $"no data is deleted until the damaged backups expire or are removed: {damage.Message}";
        }
    }

    private static string Describe(List<CatalogEntry> entries, Func<CatalogEntry, string> textOf) =>
        string.Join(", ", entries.TakeLast(MostNamed).Select(textOf))
        + (entries.Count > MostNamed ? $", and {entries.Count - MostNamed} older" : "");
}
