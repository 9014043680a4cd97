using System;
using System.Runtime.InteropServices;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>Finds the overlay entries of one object: this head, then their keys in any order, then their numbers. Keys
/// have two bytes, so a vector search reads few cache lines, which all requests for the object share.</summary>
internal unsafe struct OverlayIndex
{
    /// <summary>Capacity of a new index, which fits a cache line. Each growth multiplies it by four.</summary>
    private const int FirstCapacity = 8;

    private int _count, _capacity;

    public static int BytesOf(OverlayIndex* index) => index is null ? 0 : BytesFor(index->_capacity);

    /// <returns>The entry, or <see cref="ChunkedSlab.None"/>.</returns>
    public static uint Find(OverlayIndex* index, ushort key) =>
        PlaceOf(index, key) is >= 0 and int at ? Entries(index)[at] : ChunkedSlab.None;

    /// <param name="index">Null = a new one.</param>
    /// <returns>The index, which may have moved.</returns>
    public static OverlayIndex* Add(OverlayIndex* index, ushort key, uint entry)
    {
        if (index is null || index->_count == index->_capacity) { index = Grow(index); }
        Keys(index)[index->_count] = key;
        Entries(index)[index->_count++] = entry;
        return index;
    }

    /// <summary>Removes a key that the index has.</summary>
    public static void Remove(OverlayIndex* index, ushort key)
    {
        (int at, int last) = (PlaceOf(index, key), --index->_count);
        Keys(index)[at] = Keys(index)[last];
        Entries(index)[at] = Entries(index)[last];
    }

    private static int BytesFor(int capacity) => sizeof(OverlayIndex) + (capacity * (sizeof(ushort) + sizeof(uint)));

    private static ushort* Keys(OverlayIndex* index) => (ushort*)(index + 1);

    private static uint* Entries(OverlayIndex* index) => (uint*)(Keys(index) + index->_capacity);

    private static int PlaceOf(OverlayIndex* index, ushort key) =>
        new ReadOnlySpan<ushort>(Keys(index), index->_count).IndexOf(key);

    private static OverlayIndex* Grow(OverlayIndex* index)
    {
        int count = index is null ? 0 : index->_count, capacity = Math.Max(FirstCapacity, 4 * count);
        index = (OverlayIndex*)NativeMemory.Realloc(index, (nuint)BytesFor(capacity));
        (index->_count, index->_capacity) = (count, capacity);
        NativeMemory.Copy(Keys(index) + count, Entries(index), (nuint)count * sizeof(uint));
        return index;
    }
}
