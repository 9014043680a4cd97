using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Places;

/// <summary>The room of a shard, in pages (docs/design/object-store.md).
/// <para>Each slot with data or a promise <em>takes</em> the pages of a unit, wherever its blocks lie, and each object
/// two more for its tables. Pages that entries hold and pages of patches come on top, until the log is cleaned and the
/// patches are folded. They are only <em>borrowed</em> from what is free, and are called back when that gets short.
/// Nothing is taken or borrowed beyond <see cref="Spare"/>, so a move home always finds its pages.</para></summary>
internal sealed class PageBudget(
    SpaceAllocator space, SpaceReservations slots, OnodeTable onodes, HeldPages held, ObjectStoreOptions options)
{
    /// <summary>Pages for the tables of an object.</summary>
    public const int TablePages = 2;

    /// <summary>Writes go directly to pages only if entries may hold at least the log's size divided by this. With less
    /// the log would be too short for followers that are a little behind.</summary>
    private const int LeastLogShare = 8;

    private readonly int _unitPages = options.BlocksPerAu;
    private readonly long _usable = (space.Geometry.AuCount - (long)options.EffectiveReserveAus) * options.BlocksPerAu;

    /// <summary>Pages that nothing borrows: the shard's own reserve, and what the device cannot hold.</summary>
    public long KeptFree { get; set; }

    /// <summary>True if the device has less room beneath it than it promises. Vacancies are then filled
    /// first.</summary>
    public bool IsThin { get; set; }

    /// <summary>True if the storage beneath the device is nearly full.</summary>
    public bool IsStorageScarce { get; set; }

    /// <summary>Pages for the slots and tables of objects that are being installed.</summary>
    public long Installing { get; set; }

    /// <summary>Part of <see cref="Installing"/> that replaces existing slots and tables. As many pages are freed when
    /// the installations end.</summary>
    public long Replacing { get; set; }

    /// <summary>Pages of a move home that no record names yet, and of slots whose place page is still to be read.
    /// </summary>
    public long InTransit { get; set; }

    /// <summary>Upper bound of the pages that lost tables have named, until a search or a start frees them.</summary>
    public long Leaked { get; set; }

    /// <summary>Pages that histories have.</summary>
    public long Kept { get; set; }

    /// <summary>Pages that histories will get from pending entries; see <see cref="EntryPromises"/>.</summary>
    public long Promised { get; set; }

    /// <summary>Pages of slots whose blocks are all hidden. They are only borrowed, until their objects fold.</summary>
    public long Emptied { get; set; }

    public long Taken =>
        (slots.Slots * _unitPages) + (slots.Objects * TablePages) + Installing + Leaked + Kept + Promised - Emptied;

    /// <summary>Pages that new slots can get, now or when the borrowed ones are back; may be negative.</summary>
    public long Free => _usable - Taken;

    /// <summary>Pages that are neither taken nor borrowed; may be negative.</summary>
    public long Spare => Free - held.Count - onodes.PatchCount - InTransit - Emptied;

    /// <summary>Pages that may still be borrowed.</summary>
    public long Lendable => Spare - KeptFree;

    /// <summary>True if entries hold more than half of the pages that they may hold.</summary>
    public bool AreTooManyHeld => held.Count > 0 && held.Count > Lendable;

    /// <summary>True if patches have borrowed more than a quarter of what is free.</summary>
    public bool AreTooManyPatches => onodes.PatchCount * 4 > Free - KeptFree;

    /// <summary>Pages in use outside of whole slots and histories.</summary>
    public long LoosePages => long.Max(0, space.UsedPages - (slots.UnitSlots * _unitPages) - Kept);

    /// <summary>Pages of free units, as far as the device can hold them.</summary>
    public long InFreeUnits => long.Max(0, ((long)space.FreeAus * _unitPages) - (IsThin ? KeptFree : 0));

    /// <summary>True if single pages should come from a free unit. Writes get neighbouring pages, and share requests,
    /// if there are as many vacancies as loose pages. A quarter of what is free stays in whole units.</summary>
    public bool PrefersUnit => !IsThin && space.Vacancies < LoosePages && InFreeUnits * 3 > space.Vacancies;

    /// <summary>True if an entry may hold this many more pages. Entries get three quarters of what can be lent, so that
    /// new slots rarely wait for the log's cleaner.</summary>
    public bool MayHold(int pages)
    {
        long room = Lendable + held.Count;
        return room >= options.LogBytes / Units.BlockBytes / LeastLogShare && (held.Count + pages) * 4 <= room * 3;
    }

    /// <summary>Bytes that new writes can still get; negative if more is promised than is free.</summary>
    public long AvailableBytes => Free * Units.BlockBytes;

    /// <summary>Bytes that are allocated, or promised to data that is still in the log.</summary>
    public long TakenBytes => Taken * Units.BlockBytes;

    /// <summary>Returns the bytes by which a change lowers <see cref="AvailableBytes"/>.</summary>
    public long BytesOf(in RoomCost cost) => PagesOf(in cost) * Units.BlockBytes;

    /// <summary>Tells whether a change fits.</summary>
    /// <returns>None; Again = when borrowed pages are back; NoSpace.</returns>
    public Errno Admit(in RoomCost cost)
    {
        long pages = PagesOf(in cost);
        if (Spare >= pages) { return Errno.None; }
        // Emptied slots all come back. Entries and patches are called back only to a share of what is free, so a few of
        // their pages may stay borrowed.
        return Spare + Emptied >= pages || Free >= pages + (options.SegmentBytes / Units.BlockBytes) ? Errno.Again
            : Errno.NoSpace;
    }

    private long PagesOf(in RoomCost cost) =>
        ((long)cost.Slots * _unitPages) + (cost.NeedsTables ? TablePages : 0) + cost.KeptPages;
}
