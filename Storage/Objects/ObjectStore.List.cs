using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

/// <content>Lists the stored objects of an image, for its owner.</content>
internal sealed unsafe partial class ObjectStore
{
    /// <summary>Indexes of lost ranges among which one list looks for the group's objects, in about 1 ms.</summary>
    private const int IndexesPerList = 1 << 18;

    /// <summary>Numbers of an image's objects that hold data, in order from <paramref name="first"/> on.</summary>
    /// <param name="next">First object of the next call; 0 = there are no more.</param>
    /// <param name="snapshot">Adds the objects that were changed after this snapshot; 0 = none.</param>
    /// <param name="onlyChanged">True = lists no others.</param>
    /// <returns>Number of objects put into <paramref name="page"/>.</returns>
    public int ListStored(
        PgId group, ObjectId first, Span<uint> page, out uint next, ulong snapshot = 0, bool onlyChanged = false)
    {
        int filled = ListOnodes(group, first, page, out next, snapshot, onlyChanged);
        if (LostRanges.Find(group, first.Image) is not { } image) { return filled; }
        uint[] stored = page[..filled].ToArray();
        uint end = Math.Min(image.EndIn(snapshot), next == 0 ? LostImage.None : next);
        // Only a cut changes an object that has no marks of its own.
        uint lost = image.Next(onlyChanged ? Math.Max(first.Index, image.EndIn(snapshot: 0)) : first.Index, end);
        int most = Math.Clamp(IndexesPerList >> image.Depth, 1, page.Length), at = 0;
        for (filled = 0; at < stored.Length || lost != LostImage.None; filled++)
        {
            uint index = at < stored.Length ? Math.Min(stored[at], lost) : lost;
            if (filled == most)
            {
                next = index;
                break;
            }
            page[filled] = index;
            if (at < stored.Length && stored[at] == index) { at++; }
            if (lost == index) { lost = image.Next(index + 1, end); }
        }
        return filled;
    }

    private int ListOnodes(PgId group, ObjectId first, Span<uint> page, out uint next, ulong snapshot, bool onlyChanged)
    {
        int filled = 0;
        next = 0;
        SortedLeaves<ObjectKey, Onode>.Place place = _onodes.InOrder.LowerBound(new ObjectKey(group, first), out _);
        // Empty objects count towards the limit, because a trimmed image may have many and no call may take long.
        for (int looked = 0; ; looked++, place = place.Next)
        {
            Onode* onode = _onodes.InOrder.At(ref place);
            if (onode is null || onode->Group != group.Value || onode->Image != first.Image.Value) { return filled; }
            if (looked == page.Length)
            {
                next = onode->Index;
                return filled;
            }
            bool isChanged = snapshot != 0 && onode->History is not null && onode->History->Newest >= snapshot;
            // A reader of 0.2.0 takes an empty list for the end of the image. A list may name too many objects.
            bool isFiller = filled == 0 && looked == page.Length - 1;
            if (isChanged || isFiller || (!onlyChanged && HasData(onode))) { page[filled++] = onode->Index; }
        }
    }
}
