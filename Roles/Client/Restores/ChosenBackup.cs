using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;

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

    /// <summary>Finds an encrypted image in the newest readable backup with the same data key. Its key slots are the
    /// ones that today's passphrases open.</summary>
    public async ReactorTask<ManifestImage> WithNewestKeysAsync(ManifestImage image)
    {
        // A volume goes on in a new folder after a promotion, or a restore of the monitors.
        List<SeriesHead> heads = (await LineageView.ReadAsync(Repo, Head.Folder.Lineage)).Heads;
        // After a restore, or as a member of a group, it goes on in a new lineage, and only its name tells.
        long endedMillis = heads.Max(head => (long?)head.Listed[^1].TakenMs) ?? Entry.TakenMs;
        heads.AddRange((await SeriesIndex.FindAsync(Repo, $"{image.Pool}/{image.Name}"))
            .Where(head => head.Listed.Count > 0 && head.Catalog.BeganMs > endedMillis)
            .OrderBy(head => head.Catalog.BeganMs));
        foreach ((SeriesFolder folder, CatalogEntry later) in Head.Listed
            .Where(one => one.Manifest.Turn > Entry.Manifest.Turn).Select(one => (Head.Folder, one))
            .Concat(heads.Where(head => head.Folder != Head.Folder && head.Catalog.BeganMs > Entry.TakenMs)
                .Select(head => (head.Folder, head.Listed[^1]))).Reverse())
        {
            BackupManifest manifest;
            try { manifest = await Repo.ManifestAsync(folder, CatalogEntries.FileOf(later)); }
            catch (DamageException) { continue; }
            if (manifest.Images.FirstOrDefault(one => folder.Lineage == Head.Folder.Lineage ? one.Member == image.Member
                    : (one.Pool, one.Name) == (image.Pool, image.Name)) is { Keys.Count: > 0 } found
                && (found.Cipher, found.KeyCheck) == (image.Cipher, image.KeyCheck))
            {
                return found;
            }
        }
        return image;
    }
}
