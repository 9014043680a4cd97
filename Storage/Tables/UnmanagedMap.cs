using System;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Fastblock.Native.Linux;

namespace Fastblock.Storage.Tables;

/// <summary>Open-addressing hash table outside the managed heap, so that the garbage collector never walks it. Linear
/// probing, removal by shifting back (no tombstones, so probes always stay short). The table cannot be enumerated, so
/// nothing depends on its order. It doubles when it is 3/4 full; give it its full size at the start if the bound is
/// known.</summary>
internal sealed unsafe class UnmanagedMap<TKey, TValue> : IDisposable
    where TKey : unmanaged, IHashKey<TKey>
    where TValue : unmanaged
{
    [StructLayout(LayoutKind.Sequential)]
    private struct Cell
    {
        public TKey Key;
        public TValue Value;
        public bool Used;
    }

    private Cell* _cells;
    private int _mask;

    /// <param name="expected">Number of entries before the first growth.</param>
    public UnmanagedMap(int expected = 16)
    {
        int cells = (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(16, (long)expected * 4 / 3 + 1));
        _cells = Allocate(cells);
        _mask = cells - 1;
    }

    public int Count { get; private set; }

    /// <summary>Memory of the table in bytes once all its pages have been touched.</summary>
    public long MemoryBytes => ((long)_mask + 1) * sizeof(Cell);

    /// <summary>Gets the value of a key. False and default if there is no such key.</summary>
    public bool TryGet(TKey key, out TValue value)
    {
        Cell* cell = Find(key);
        value = cell->Used ? cell->Value : default;
        return cell->Used;
    }

    /// <summary>Returns the address of the value, or null if there is no such key. Valid until a key is added or
    /// removed.</summary>
    public TValue* At(TKey key)
    {
        Cell* cell = Find(key);
        return cell->Used ? &cell->Value : null;
    }

    public bool Contains(TKey key) => Find(key)->Used;

    /// <summary>Adds a value or overwrites it.</summary>
    public void Set(TKey key, TValue value)
    {
        if ((long)(Count + 1) * 4 > ((long)_mask + 1) * 3) { Grow(); }
        Cell* cell = Find(key);
        if (!cell->Used)
        {
            cell->Key = key;
            cell->Used = true;
            Count++;
        }
        cell->Value = value;
    }

    /// <returns>False if there was no such key.</returns>
    public bool Remove(TKey key)
    {
        Cell* cell = Find(key);
        if (!cell->Used) { return false; }
        int hole = (int)(cell - _cells);
        int next = hole;
        while (true)
        {
            next = (next + 1) & _mask;
            Cell* candidate = _cells + next;
            if (!candidate->Used) { break; }
            // A cell may move back into the hole only if its home is not cyclically after the hole.
            int home = HomeOf(candidate->Key);
            if (((next - home) & _mask) < ((next - hole) & _mask)) { continue; }
            _cells[hole] = *candidate;
            hole = next;
        }
        _cells[hole] = default;
        Count--;
        return true;
    }

    public void Dispose()
    {
        NativeMemory.Free(_cells);
        _cells = null;
        GC.SuppressFinalize(this);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int HomeOf(TKey key) => unchecked((int)key.Hash()) & _mask;

    private Cell* Find(TKey key)
    {
        int at = HomeOf(key);
        while (_cells[at].Used && !_cells[at].Key.Equals(key)) { at = (at + 1) & _mask; }
        return _cells + at;
    }

    private void Grow()
    {
        Cell* old = _cells;
        int oldCells = _mask + 1;
        _cells = Allocate(oldCells * 2);
        _mask = (oldCells * 2) - 1;
        for (int i = 0; i < oldCells; i++)
        {
            if (old[i].Used) { *Find(old[i].Key) = old[i]; }
        }
        NativeMemory.Free(old);
    }

    // calloc: a page costs no memory until it is touched. These pages are huge, so the whole table is soon resident.
    private static Cell* Allocate(int cells)
    {
        void* memory = NativeMemory.AllocZeroed((nuint)cells, (nuint)sizeof(Cell));
        LargeMemory.Advise(memory, (long)cells * sizeof(Cell));
        return (Cell*)memory;
    }
}
