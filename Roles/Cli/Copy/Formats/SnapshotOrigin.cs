using System;
using System.Globalization;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Names the contents of a snapshot in any cluster: by the ids under which they were first taken. Copies that
/// diffs have made share the origin. The default value means unknown.</summary>
internal readonly record struct SnapshotOrigin(Guid Cluster, ulong Image, ulong Snapshot)
{
    public const int Bytes = 32;

    private const ulong RecoveredBit = 1UL << 63;

    public bool IsKnown => Snapshot != 0;

    /// <summary>True for a result of <see cref="AfterRecovery"/>. No snapshot has such an id.</summary>
    public bool IsRecovered => Snapshot >= RecoveredBit;

    public static SnapshotOrigin Read(ReadOnlySpan<byte> bytes) => new(new Guid(bytes[..16], bigEndian: true),
        BitConverter.ToUInt64(bytes[16..]), BitConverter.ToUInt64(bytes[24..]));

    /// <returns>An unknown origin if the text is not that of <see cref="ToString"/>.</returns>
    public static SnapshotOrigin Parse(string text) => text.Split('/') is [string uuid, string first, string second]
        && Guid.TryParseExact(uuid, "D", out Guid cluster)
        && ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out ulong image)
        && ulong.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out ulong snapshot)
        ? new SnapshotOrigin(cluster, image, snapshot) : default;

    /// <summary>Names the contents that the recovery at that revision has left of this snapshot.</summary>
    public SnapshotOrigin AfterRecovery(ulong revision) =>
        this with { Snapshot = RecoveredBit | (Snapshot ^ (revision << 32)) };

    public bool Contradicts(SnapshotOrigin other) => IsKnown && other.IsKnown && this != other;

    public bool HasImageOf(SnapshotOrigin other) => Cluster == other.Cluster && Image == other.Image;

    public byte[] ToBytes() =>
        [.. Cluster.ToByteArray(bigEndian: true), .. BitConverter.GetBytes(Image), .. BitConverter.GetBytes(Snapshot)];

    public override string ToString() => $"{Cluster:D}/{Image}/{Snapshot}";
}
