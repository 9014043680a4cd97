using System;
using System.Collections.Generic;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Operations of one kind, all made before the loop starts. An empty pool is back-pressure.</summary>
internal sealed class OpPool<T> where T : class
{
    private readonly Stack<T> _free;

    private readonly T[] _all;

    public OpPool(int count, Func<T> make)
    {
        _all = new T[count];
        _free = new Stack<T>(count);
        for (int i = 0; i < count; i++) { _free.Push(_all[i] = make()); }
    }

    /// <summary>All operations, also the free ones.</summary>
    public ReadOnlySpan<T> All => _all;

    /// <summary>Number of operations in use.</summary>
    public int InUse => _all.Length - _free.Count;

    public bool IsEmpty => _free.Count == 0;

    public T? TryRent() => _free.TryPop(out T? op) ? op : null;

    public void Return(T op) => _free.Push(op);
}
