using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Marks the backups whose files a listing lacks, as after a copy of the repository that has stopped early. It
/// reads manifests and tables, but no data.</summary>
internal sealed class MissingFiles(Repository repo, SeriesFolder folder, SeriesFiles listing)
{
    /// <summary>The zones that each table has lost. Backups share most of their tables.</summary>
    private readonly Dictionary<FileRef, List<(long First, long Count)>> _lost = [];

    public async ReactorTask MarkAsync(CatalogEntry entry)
    {
        BackupManifest manifest;
        try { manifest = await repo.ManifestAsync(folder, CatalogEntries.FileOf(entry)); }
        catch (DamageException)
        {
            DamagedRanges.Add(entry, 0, 0, ClusterLimits.MaxImageBytes);
            return;
        }
        long zoneBytes = repo.Options.ZoneBytes;
        foreach (ManifestImage image in manifest.Images)
        {
            foreach (TableRef table in image.Tables)
            {
                foreach ((long first, long count) in await FindLostAsync(table))
                {
                    long end = Math.Min((first + count) * zoneBytes, image.SizeBytes);
                    if (first * zoneBytes < end) { DamagedRanges.Add(entry, image.Member, first * zoneBytes, end); }
                }
            }
        }
    }

    private async ReactorTask<List<(long First, long Count)>> FindLostAsync(TableRef table)
    {
        if (_lost.TryGetValue(table.File, out List<(long First, long Count)>? known)) { return known; }
        long perTable = repo.Options.ZonesPerTable;
        try
        {
            ZoneTable zones = await repo.TableAsync(folder, table);
            known = [.. zones.Zones.Where(stack => !listing.HasPacksOf(stack)).Select(stack => ((long)stack.Zone, 1L))];
        }
        catch (DamageException) { known = [(table.Number * perTable, perTable)]; }
        _lost[table.File] = known;
        return known;
    }
}
