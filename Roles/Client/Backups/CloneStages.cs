using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups;

/// <summary>The images through which an encrypted clone comes back without its key: docs/design/backups.md,
/// "Encrypted clones". Stage 0 is the clone itself, and stage 1 its parent. Any other image has only stage 0.</summary>
internal static class CloneStages
{
    /// <summary>A new encrypted image needs a key slot, even if it is to have no key.</summary>
    public static ImageKeySlot VoidSlot => new()
    {
        Kind = ImageKeyKind.ImageKeyProgram,
        Wrapped = ByteString.CopyFromUtf8("null"),
        Note = "opens nothing: the backup had no key",
    };

    /// <summary>Returns the stage that an image has reached; 0 also if it is none of this backup.</summary>
    /// <param name="image">Null = it is still to be made.</param>
    public static int StageOf(ManifestImage saved, ImageInfo? image)
    {
        if (image is null) { return saved.Ancestors.Count; }
        bool isAncestor = image.Encryption is null or { Check: 0 } && image.Ancestors.Length < saved.Ancestors.Count;
        return isAncestor ? saved.Ancestors.Count - image.Ancestors.Length : 0;
    }

    /// <summary>Returns the size, the cipher and the keys of a stage. Ancestors open only through their clone.
    /// </summary>
    public static ManifestImage RecordOf(ManifestImage saved, int stage)
    {
        if (stage == 0) { return saved; }
        ManifestAncestor ancestor = saved.Ancestors[stage - 1];
        ManifestImage record = new(saved) { SizeBytes = ancestor.SizeBytes, KeyCheck = 0 };
        record.Keys.Clear();
        if (ancestor.WrappedKey.IsEmpty) { record.Cipher = 0; }
        else { record.Keys.Add(VoidSlot); }
        return record;
    }

    /// <summary>Names the filled image of a stage as the parent of the next one.</summary>
    public static AncestorRecord AsParent(ManifestImage saved, int stage, ulong image) =>
        new() { Image = image, WrappedKey = saved.Ancestors[stage - 1].WrappedKey };
}
