using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>Checks documents as they are read. Whoever can write to a plain repository can also forge its checksums,
/// so no number is used before it has passed here.</summary>
internal static class FormatRules
{
    public const int MaxBackups = 10_000, MaxLayers = 32, MaxTroubleChars = 200;

    public const int MaxDocumentBytes = (int)(16 * Units.MiB), MaxPackBytes = (int)(64 * Units.MiB);

    /// <summary>Room for a cluster with the most images and series.</summary>
    public const int MaxDescriptionBytes = (int)(48 * Units.MiB);

    /// <summary>Twice what a zone takes in which every other block has data.</summary>
    public const int MaxIndexBytes = (int)(2 * Units.MiB);

    /// <summary>The end of the year 9999.</summary>
    private const long MaxMillis = 253_402_300_799_999;

    private const long MaxTotalBytes = 2 * ClusterLimits.MaxGroupImages * ClusterLimits.MaxImageBytes;

    /// <summary>True if a reader of format 1 would get the document wrong.</summary>
    public static bool NeedsNewerReader(IMessage document) => document switch
    {
        BackupManifest manifest => manifest.Images.Any(image => image.SectorBytes != 0 || image.Ancestors.Count > 0),
        ZoneTable table => table.Zones.SelectMany(stack => stack.Layers).SelectMany(layer => layer.Packs)
            .Any(use => use.SealedAs.Length > 0),
        _ => false,
    };

    public static bool IsValid(BackupCatalog catalog) => catalog.Backups.Count <= MaxBackups
        && (catalog.Name.Length == 0 ? catalog.Backups.Count == 0 : IsFullName(catalog.Name))
        && catalog.Images.Count <= ClusterLimits.MaxGroupImages && catalog.Images.All(IsFullName)
        && catalog is { Cluster.Length: 0 or 16, Heir.Length: 0 or 16, BeganMs: >= 0 and <= MaxMillis }
        && IsTime(catalog.VerifiedMs)
        && catalog.Backups.All(IsValid) && Ascend(catalog.Backups.Select(entry => entry.Manifest.Turn));

    public static bool IsValid(BackupManifest manifest, RepoOptions options) =>
        manifest.Images.Count is > 0 and <= ClusterLimits.MaxGroupImages
        && IsFullName(manifest.Name) && manifest.TakenMs is >= 0 and <= MaxMillis
        && manifest.Images.All(image => IsValid(image, options))
        && Ascend(manifest.Images.Select(image => image.Member).Order())
        && (manifest.Checkpoint is not { } point || (IsAmount(point.DoneBytes) && IsAmount(point.UploadedBytes)
            && point.NextZone >= 0 && point.NextZone <= options.ZonesOf(manifest.Images[^1].SizeBytes)));

    public static bool IsValid(ZoneTable table, uint number, RepoOptions options) =>
        Ascend(table.Zones.Select(stack => (ulong)stack.Zone))
        && table.Zones.All(stack => stack.Zone / options.ZonesPerTable == number
            && stack.LiveBytes >= 0 && stack.LiveBytes <= options.ZoneBytes
            && stack.Layers.Count is > 0 and <= MaxLayers && stack.Layers.All(layer => IsValid(layer, options)));

    public static bool IsValid(StandbyMarker marker) =>
        marker.Site is { Cluster.Length: 16, Name.Length: <= ClusterLimits.MaxTextChars }
        && !marker.Site.Name.Any(char.IsControl);

    public static bool IsTime(long millis) => millis is >= 0 and <= MaxMillis;

    public static bool IsValid(StandbyReport report) =>
        report is { AppliedMs: >= 0 and <= MaxMillis, SinceMs: > 0 and <= MaxMillis }
        && report.Trouble.Length <= MaxTroubleChars && report.Damage is null or { Pack: not null };

    public static bool IsValid(BlobRef? blob, LayerRef layer, int mostPlainBytes) =>
        blob is { Sha256.Length: Blobs.HashBytes, Offset: >= Envelope.HeaderBytes, Length: > 0 }
        && blob.Pack < layer.Packs.Count && blob.Length <= Blobs.MostStoredBytes(mostPlainBytes)
        && (long)blob.Offset + blob.Length <= layer.Packs[(int)blob.Pack].End;

    private static bool IsValid(CatalogEntry entry) =>
        entry is { Manifest: not null, TakenMs: >= 0 and <= MaxMillis, HiddenMs: >= 0 and <= MaxMillis }
        && Names.IsValid(entry.Name) && IsAmount(entry.SizeBytes) && IsAmount(entry.UploadedBytes)
        && entry.Damaged.Count <= 2 * ClusterLimits.MaxGroupImages
        && entry.Damaged.All(range => IsAmount(range.Offset) && IsAmount(range.Length));

    private static bool IsValid(ManifestImage image, RepoOptions options) => image.Member != 0
        && Names.IsValid(image.Pool) && Names.IsValid(image.Name) && ImageInfo.IsValidSize(image.SizeBytes)
        && SectorSize.IsValid(image.SectorBytes) && HasValidAncestors(image)
        && image.Keys.Count <= ClusterLimits.MaxImageKeys && Ascend(image.Tables.Select(table => (ulong)table.Number))
        && image.Tables.All(table => table is { File: not null, DataBytes: >= 0, OldestMs: >= 0 and <= MaxMillis }
            && table.DataBytes <= options.ZonesPerTable * options.ZoneBytes
            && table.Number * options.ZonesPerTable < options.ZonesOf(image.SizeBytes));

    private static bool HasValidAncestors(ManifestImage image) =>
        image.Ancestors.Count <= (image.Cipher == 0 ? 0 : ClusterLimits.MaxAncestors)
        && image.Ancestors.All(one => ImageInfo.IsValidSize(one.SizeBytes) && one.SizeBytes <= image.SizeBytes)
        && image.Ancestors.SkipLast(1).All(one => !one.WrappedKey.IsEmpty);

    private static bool IsValid(LayerRef layer, RepoOptions options) =>
        layer is { DataBytes: >= 0, WrittenMs: >= 0 and <= MaxMillis } && layer.DataBytes <= options.ZoneBytes
        && layer.Packs.All(use => use is { File: not null, End: <= MaxPackBytes })
        && IsValid(layer.Index, layer, MaxIndexBytes);

    private static bool IsAmount(long bytes) => bytes is >= 0 and <= MaxTotalBytes;

    private static bool IsFullName(string name) => Names.TrySplit(name, out _, out _);

    private static bool Ascend(IEnumerable<ulong> numbers)
    {
        ulong? before = null;
        foreach (ulong number in numbers)
        {
            if (number <= before) { return false; }
            before = number;
        }
        return true;
    }
}
