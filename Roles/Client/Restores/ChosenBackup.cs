using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Restores;

/// <summary>The backup that an operator has named.</summary>
/// <param name="Member">The image that the name means; null = the whole group.</param>
internal sealed record ChosenBackup(Repository Repo, SeriesHead Head, CatalogEntry Entry, BackupManifest Manifest,
    ManifestImage? Member)
{
    public List<SavedImage> Images => [.. Manifest.Images
        .Where(image => Member is null || image.Member == Member.Member)
        .Select(image => new SavedImage(Repo, Head.Folder, image))];

    /// <summary>Returns POOL/NAME@BACKUP, with the name at the time of the backup.</summary>
    public override string ToString() =>
        $"{(Member is null ? Manifest.Name : $"{Member.Pool}/{Member.Name}")}@{Entry.Name}";

    /// <summary>Starts a pin, which the caller ends.</summary>
    public BackupPin Pin(Action<string> warn)
    {
        BackupPin pin = new(Repo, Head.Folder, [Entry],
            error => warn($"backup {this} cannot be pinned, so reads fail if it expires: {error.Message}"));
        pin.Start();
        return pin;
    }

    /// <summary>Returns an encrypted image with the key slots that today's passphrases open: those of its newest
    /// backup, and those of later series that have had its name and data key. A restored copy, or a member of a new
    /// group, goes on in such a series.</summary>
    public async ReactorTask<ManifestImage> WithNewestKeysAsync(ManifestImage image)
    {
        ManifestImage newest = new(await NewestInLineageAsync(image));
        foreach (SeriesHead head in (await SeriesIndex.FindAsync(Repo, $"{image.Pool}/{image.Name}"))
            .Where(one => one.Folder.Lineage != Head.Folder.Lineage && one.Listed.Count > 0
                && one.Catalog.BeganMs > Entry.TakenMs)
            .OrderByDescending(one => one.Catalog.BeganMs).DistinctBy(one => one.Folder.Lineage))
        {
            foreach (ImageKeySlot slot in (await WithSameDataKeyAsync(head.Folder, head.Listed[^1], image))
                .SelectMany(copy => copy.Keys).TakeWhile(_ => newest.Keys.Count < ClusterLimits.MaxImageKeys))
            {
                if (!newest.Keys.Any(known => known.Wrapped == slot.Wrapped)) { newest.Keys.Add(slot); }
            }
        }
        return newest;
    }

    private async ReactorTask<ManifestImage> NewestInLineageAsync(ManifestImage image)
    {
        // A volume goes on in a new folder after a promotion, or a restore of the monitors.
        List<SeriesHead> heads = (await LineageView.ReadAsync(Repo, Head.Folder.Lineage)).Heads;
        foreach ((SeriesFolder folder, CatalogEntry later) in Head.Listed
            .Where(one => one.Manifest.Turn > Entry.Manifest.Turn).Select(one => (Head.Folder, one))
            .Concat(heads.Where(head => head.Folder != Head.Folder && head.Catalog.BeganMs > Entry.TakenMs)
                .Select(head => (head.Folder, head.Listed[^1]))).Reverse())
        {
            if ((await WithSameDataKeyAsync(folder, later, image)).Find(one => one.Member == image.Member) is { } found)
            {
                return found;
            }
        }
        return image;
    }

    /// <summary>Finds the images of a backup that have slots for the data key of this one.</summary>
    private async ReactorTask<List<ManifestImage>> WithSameDataKeyAsync(SeriesFolder folder, CatalogEntry entry,
        ManifestImage image)
    {
        try
        {
            return [.. (await Repo.ManifestAsync(folder, CatalogEntries.FileOf(entry))).Images
                .Where(one => one.Keys.Count > 0 && (one.Cipher, one.KeyCheck) == (image.Cipher, image.KeyCheck))];
        }
        catch (DamageException) { return []; }
    }
}
