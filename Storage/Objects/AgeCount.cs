using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects;

/// <summary>Adds up the bytes of a group's objects that have not changed since two indexes. It works in steps, between
/// which objects may come and go, and reads only memory.</summary>
internal sealed unsafe class AgeCount(ObjectStore store, PgId group, ulong oldUpTo, ulong olderUpTo)
{
    private ObjectKey _next = new(group.Value, 0, 0);

    public long OldBytes { get; private set; }
    public long OlderBytes { get; private set; }

    /// <param name="objects">Number of objects that may still be looked at.</param>
    /// <returns>True if the sums are complete.</returns>
    public bool Continue(ref int objects)
    {
        for (var place = store.Onodes.InOrder.LowerBound(_next, out _); ; place = place.Next, objects--)
        {
            Onode* onode = store.Onodes.InOrder.At(ref place);
            if (onode is null || onode->Group != group.Value) { return true; }
            _next = onode->Key;
            if (objects <= 0) { return false; }
            if (!onode->Is(OnodeFlags.Exists)) { continue; }
            long bytes = (long)(onode->Mapped + onode->PromisedSlots) * store.Options.AuBytes;
            if (onode->Version <= oldUpTo) { OldBytes += bytes; }
            if (onode->Version <= olderUpTo) { OlderBytes += bytes; }
        }
    }
}
