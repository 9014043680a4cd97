using System;
using System.Runtime.InteropServices;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>One object in memory: this header, then one unit number per unit-sized slot of the object, then one bit per
/// block that has data at home. Lives in an <see cref="OnodeTable"/>, never on the managed heap.</summary>
[StructLayout(LayoutKind.Sequential)]
internal unsafe struct Onode : ISortedNode<ObjectKey, Onode>
{
    /// <summary>Slot without a unit.</summary>
    public const uint Unmapped = uint.MaxValue;

    /// <summary>Slot with the promise of a unit: data that is not home yet belongs there.</summary>
    public const uint Promised = uint.MaxValue - 1;

    /// <summary>Slot without a unit, whose blocks at home are patches. A block without a patch has lost its place.
    /// </summary>
    public const uint Patched = uint.MaxValue - 2;

    /// <summary>Slot without a unit, whose pages are in the place page. All lower values are units.</summary>
    public const uint Scattered = uint.MaxValue - 3;

    public ulong Group;
    public ulong Image;

    /// <summary>Raft index of the last change applied.</summary>
    public ulong Version;

    /// <summary>Raft index up to which home and record hold everything: entries up to
    /// it are skipped on replay.</summary>
    public ulong HomeVersion;

    public uint Index;

    /// <summary>Checksum page. Only an object whose blocks at home are all patches may lack it.</summary>
    public TablePage Crcs;

    /// <summary>Place page. The object has one while it has a scattered slot.</summary>
    public TablePage Places;

    /// <summary>Null until the object has two overlay entries, and again when it has none.</summary>
    public OverlayIndex* Overlay;

    /// <summary>First overlay entry, or none.</summary>
    public uint OverlayHead;

    public int OverlayCount;

    /// <summary>Reservations that were neither used by an apply nor given back.</summary>
    public int Pending;

    /// <summary>Blocks with data at home.</summary>
    public int HomeBlocks;

    /// <summary>Slots with a home: a unit, scattered pages or patches.</summary>
    public int Mapped;

    /// <summary>Slots with a promise.</summary>
    public int PromisedSlots;

    /// <summary>The image's part in the group, a record of <see cref="CollectionTable"/>.</summary>
    public uint Collection;

    public uint NextInCollection;
    public uint PrevInCollection;

    /// <summary>Link of the stale list.</summary>
    public uint NextStale;

    /// <summary>Link of the stale list.</summary>
    public uint PrevStale;

    /// <summary>Position in the stale list. It grows from object to object.</summary>
    public ulong StaleSince;

    /// <summary>Memory of <see cref="Patches"/>, owned by the <see cref="OnodeTable"/>.</summary>
    public Patch* PatchMemory;

    /// <summary>Null unless snapshots need former contents of the object.</summary>
    public ObjectHistory* History;

    public OnodeFlags Flags;

    /// <summary>Number of overlay entries that cover a whole slot.</summary>
    public ushort OverlaySlots;

    public byte PatchCount;

    public GatherHint Gather;

    /// <summary>Kept by <see cref="HotObjects"/>.</summary>
    public byte ExtraRequests;

    /// <summary>True if the record is in use, false if it is free.</summary>
    public bool Live;

    static ObjectKey ISortedNode<ObjectKey, Onode>.KeyOf(Onode* node) => new(node->Group, node->Image, node->Index);

    /// <summary>Orders keys by group, image and index.</summary>
    static int ISortedNode<ObjectKey, Onode>.Compare(ObjectKey a, ObjectKey b)
    {
        if (a.Group != b.Group) { return a.Group < b.Group ? -1 : 1; }
        if (a.Image != b.Image) { return a.Image < b.Image ? -1 : 1; }
        return a.Index.CompareTo(b.Index);
    }

    public readonly ObjectKey Key => new(Group, Image, Index);

    /// <summary>True if discarded blocks are still present at home; see <see cref="ObjectHistory.Hidden"/>.</summary>
    public readonly bool HidesBlocks => History is not null && History->Hidden is not null;

    /// <summary>True if the object has changes that only a replay of its group's log would bring back.</summary>
    public readonly bool NeedsLog => OverlayCount > 0 || Is(OnodeFlags.Stale) || HidesBlocks;

    /// <summary>The patches, in order of their blocks.</summary>
    public readonly ReadOnlySpan<Patch> Patches => new(PatchMemory, PatchCount);

    /// <returns>The block's patch, or null.</returns>
    public readonly Patch* FindPatch(int block)
    {
        for (Patch* patch = PatchMemory; patch < PatchMemory + PatchCount && patch->Block <= block; patch++)
        {
            if (patch->Block == block) { return patch; }
        }
        return null;
    }

    /// <summary>True if the value of a slot is the number of a unit.</summary>
    public static bool IsUnit(uint slot) => slot < Scattered;

    public readonly bool Is(OnodeFlags flag) => (Flags & flag) != 0;
}
