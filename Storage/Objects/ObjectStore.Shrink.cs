using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

/// <summary>Frees what lies beyond the end of an image that became smaller. The masks of a clone stay.</summary>
internal sealed unsafe partial class ObjectStore
{
    /// <summary>Empties the image's objects in this group from <paramref name="firstObject"/> on. This has the same
    /// effect as a discard of all their blocks by entry <paramref name="version"/>. Empty objects are remembered as
    /// long as the log holds entries that could bring data back. Objects that are already empty cost next to nothing,
    /// because each step of a large cut meets those of all steps before.</summary>
    public void ShrinkImage(PgId group, ImageId image, uint firstObject, ulong version, ulong stamp = 0)
    {
        for (ObjectKey key = new(group.Value, image.Value, firstObject);
            TryFindFrom(ref key) && key.Index < ObjectId.MaskBit; key = key with { Index = key.Index + 1 })
        {
            if (HasData(_onodes[_onodes.Find(key)]))
            {
                ApplyDiscard(group, new ObjectId(image, key.Index), version, 0, _options.BlocksPerObject, stamp);
            }
        }
    }

    /// <summary>Returns the first object of the next step in freeing an image. Each step frees few objects, from the
    /// end of the image. Freeing a whole image at once would keep the loop busy for a long time.</summary>
    /// <param name="firstObject">First object to free, counted over all steps.</param>
    /// <param name="atMost">Maximum number of objects in a step.</param>
    /// <param name="withEmpty">True if masks, and objects without data, count, too.</param>
    /// <returns>At least <paramref name="firstObject"/>. That value itself means that one step is enough.</returns>
    public uint BeginOfStep(PgId group, ImageId image, uint firstObject, int atMost, bool withEmpty)
    {
        SortedLeaves<ObjectKey, Onode>.Place place = _onodes.InOrder.LowerBound(
            new ObjectKey(group.Value, image.Value, withEmpty ? uint.MaxValue : ObjectId.MaskBit - 1),
            out bool isThere);
        if (isThere) { place = place.Next; }
        uint begin = firstObject;
        for (int count = 0; ;)
        {
            Onode* onode = _onodes.InOrder.Before(ref place);
            if (onode is null || onode->Group != group.Value || onode->Image != image.Value
                || onode->Index < firstObject)
            {
                return firstObject;
            }
            if (!onode->Is(OnodeFlags.Exists) || !(withEmpty || HasData(onode))) { continue; }
            if (count++ == atMost) { return begin; }
            begin = onode->Index;
        }
    }

    /// <summary>True if the image has data from <paramref name="firstObject"/> on.</summary>
    public bool HasDataFrom(PgId group, ImageId image, uint firstObject)
    {
        SortedLeaves<ObjectKey, Onode>.Place place = _onodes.InOrder.LowerBound(
            new ObjectKey(group.Value, image.Value, firstObject), out _);
        for (; ; place = place.Next)
        {
            Onode* onode = _onodes.InOrder.At(ref place);
            if (onode is null || onode->Group != group.Value || onode->Image != image.Value) { return false; }
            if (HasData(onode)) { return onode->Index < ObjectId.MaskBit; }
        }
    }

    private bool HasData(Onode* onode)
    {
        for (int word = 0; word < _onodes.MapWords && onode->HomeBlocks > 0; word++)
        {
            if (_onodes.WordAtHome(onode, word) != 0) { return true; }
        }
        return onode->OverlayCount > 0 || onode->Is(OnodeFlags.Lost);
    }
}
