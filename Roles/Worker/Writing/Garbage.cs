using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>The files that may be deleted once the monitors have accepted a catalog.</summary>
/// <param name="Obstacle">The reason why no data is among them; null = none.</param>
internal sealed record Garbage(List<RepoFileName> Files, DamageException? Obstacle)
{
    private const int AtOnce = 8;

    /// <summary>A sweep finds unneeded packs by reading all kept manifests and their tables. So it waits until there is
    /// one unneeded manifest for this many kept ones.</summary>
    private const int SweepShare = 8;

    /// <param name="head">The new catalog.</param>
    /// <param name="pinsEndedMillis">Older pins have ended.</param>
    /// <param name="mustSweep">False if unneeded data may stay until there is more of it.</param>
    public static async ReactorTask<Garbage> FindAsync(Repository repo, SeriesHead head, SeriesFiles listing,
        long pinsEndedMillis, bool mustSweep)
    {
        HashSet<RepoFileName> needed = [.. head.Catalog.Backups.Select(CatalogEntries.FileOf)];
        int unneeded = listing.OfKind(RepoFileKind.Manifest).Count(file => !needed.Contains(file));
        bool sweeps = mustSweep || unneeded * SweepShare >= needed.Count;
        DamageException? obstacle = null;
        try
        {
            if (sweeps) { await MarkAsync(repo, head, needed); }
        }
        catch (DamageException damage)
        {
            // An unreadable manifest or table may name any pack.
            sweeps = false;
            obstacle = damage;
        }

        // The catalog before stays, or a listing that runs meanwhile could miss both.
        needed.Add(head.File!.Value);
        if (RepoFileName.Parse(head.Catalog.Follows) is { } before) { needed.Add(before); }
        HashSet<ulong> kept = [.. head.Catalog.Backups.Select(entry => entry.Manifest.Turn)];
        // Files of a higher turn belong to a later job, which may still need them.
        ulong turn = head.File.Value.Turn;
        if (Sabotage.Is(SabotageKind.PruneWithoutTurn)) { turn = ulong.MaxValue; }
        return new Garbage(listing.Sorted(IsGarbage), obstacle);

        bool IsGarbage(RepoFileName file)
        {
            if (file.Turn > turn || needed.Contains(file)) { return false; }
            return file.Kind switch
            {
                RepoFileKind.Catalog or RepoFileKind.Checkpoint => true,
                RepoFileKind.Pin => listing.ModifiedMillisOf(file) < pinsEndedMillis || !kept.Contains(file.Turn),
                _ => sweeps,
            };
        }
    }

    /// <summary>Deletes the files. Manifests go last, so an interrupted deletion causes another sweep. A refusal ends
    /// the files of that kind, since newer ones will be locked, too.</summary>
    /// <returns>The last refusal; null = none.</returns>
    public async ReactorTask<StoreException?> DeleteAsync(Repository repo, SeriesFolder folder)
    {
        StoreException? refusal = null;
        foreach (IGrouping<RepoFileKind, RepoFileName> kind in Files.GroupBy(file => file.Kind))
        {
            try { await Pipeline.RunAsync(kind, AtOnce, file => repo.Store.DeleteAsync(folder.PathOf(file))); }
            catch (StoreException error) when (error.Fault == StoreFault.Denied) { refusal = error; }
        }
        return refusal;
    }

    /// <summary>Adds the tables and packs of a manifest or a checkpoint.</summary>
    public static async ReactorTask MarkAsync(Repository repo, SeriesFolder folder, BackupManifest manifest,
        HashSet<RepoFileName> needed)
    {
        foreach (TableRef table in manifest.Images.SelectMany(image => image.Tables))
        {
            if (!needed.Add(RepoFileName.Of(RepoFileKind.Table, table.File))) { continue; }
            needed.UnionWith((await repo.TableAsync(folder, table)).Zones.SelectMany(stack => stack.Layers)
                .SelectMany(layer => layer.Packs).Select(use => RepoFileName.Of(RepoFileKind.Pack, use.File)));
        }
    }

    private static ReactorTask MarkAsync(Repository repo, SeriesHead head, HashSet<RepoFileName> needed) =>
        Pipeline.RunAsync(head.Catalog.Backups, AtOnce, async entry =>
        {
            BackupManifest manifest = await repo.ManifestAsync(head.Folder, CatalogEntries.FileOf(entry));
            await MarkAsync(repo, head.Folder, manifest, needed);
        });
}
