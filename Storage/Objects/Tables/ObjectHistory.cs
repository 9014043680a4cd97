using System;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>The part of an object's history that is in memory. Only objects with kept blocks have one. It lives outside
/// the managed heap.</summary>
internal unsafe struct ObjectHistory
{
    /// <summary>Maximum number of rows in the object's record. A move home that would make more folds.</summary>
    public const int MostNoted = Patch.Most;

    public StoredHistory Stored;

    /// <summary>This replica has lost rows up to this stamp, and so the snapshots up to it; 0 = none.</summary>
    public ulong LostUpTo;

    /// <summary>Changes whenever rows are changed or removed. New rows leave it as it is.</summary>
    public ulong Edition;

    /// <summary>Stamp of the last row.</summary>
    public ulong Stamp;

    /// <summary>Blocks that have a row with <see cref="Stamp"/>. Some are missing until the rebuild has ended.
    /// </summary>
    public BlockSet Kept;

    /// <summary>Null, or two sets: discarded blocks that may still have contents at home, and those of them that came
    /// after the running move began.</summary>
    public BlockSet* Hidden;

    /// <summary>Slots that only hidden blocks keep in use, one bit each.</summary>
    public ulong EmptiedSlots;

    public HistoryRow* RowMemory;
    public int Capacity;
    public int Count;

    /// <summary>Number of rows at the start of <see cref="Recent"/> that are in the object's record. A replay of the
    /// log makes the others again.</summary>
    public int Noted;

    /// <summary>Number of recent rows with data.</summary>
    public int DataRows;

    /// <summary>Number of rows that discards have added since the last move home.</summary>
    public int DiscardedRows;

    /// <summary>Pages that the budget counts for this history.</summary>
    public uint Charged;

    /// <summary>The rows that are in no history page yet, oldest first.</summary>
    public readonly Span<HistoryRow> Recent => new(RowMemory, Count);

    /// <summary>No snapshot above this id differs from the object.</summary>
    public readonly ulong Newest => Math.Max(Stamp, LostUpTo);

    /// <summary>True if the object's record has a part for the history.</summary>
    public readonly bool IsRecorded => Stored.Exists || Noted > 0 || LostUpTo != 0;
}
