using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Objects.History;

/// <summary>The snapshots of one image, as one map has them. Immutable.</summary>
/// <param name="epoch">Epoch in which the image's record was last changed.</param>
/// <param name="knownUpTo">An id up to this one that is not listed is dead for ever. Higher ones count as live.</param>
/// <param name="ids">The live ids, ascending.</param>
internal sealed class LiveSnapshots(ulong epoch, ulong knownUpTo, ulong[] ids)
{
    /// <summary>For an image that no map has shown yet.</summary>
    public static readonly LiveSnapshots Unknown = new(0, 0, []);

    public ulong Epoch => epoch;

    /// <summary>Returns the newest snapshot that needs the rows of a stamp; 0 = none does.</summary>
    public ulong OwnerOf(ulong stamp)
    {
        if (stamp > knownUpTo && !Sabotage.Is(SabotageKind.UnknownSnapshotDead)) { return stamp; }
        int at = Array.BinarySearch(ids, stamp);
        return at >= 0 ? stamp : ~at == 0 ? 0 : ids[~at - 1];
    }

    public bool IsLive(ulong id) => OwnerOf(id) == id;

    /// <summary>True if another map lists the same snapshots.</summary>
    public bool IsSame(ulong otherKnownUpTo, ReadOnlySpan<ulong> otherIds) =>
        knownUpTo == otherKnownUpTo && otherIds.SequenceEqual(ids);

    /// <summary>Returns a number that is equal for equal lists; never 0.</summary>
    public ulong Digest()
    {
        ulong digest = Mix.Fold(0, knownUpTo); // unmixed, it would cancel the id of a single snapshot
        foreach (ulong id in ids) { digest = Mix.Fold(digest, id); }
        return digest | 1;
    }
}
