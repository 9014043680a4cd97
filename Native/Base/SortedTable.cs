using System;
using System.Collections;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;

namespace Fastblock.Native.Base;

/// <summary>A table of up to millions of values, in order of their keys. They lie in pages, so that a walk reads memory
/// in sequence, and the garbage collector has no object for each. The table may change during a walk, which then goes
/// on behind its last key.</summary>
internal sealed class SortedTable<TKey, TValue> : IReadOnlyCollection<TValue>
    where TKey : struct, IComparable<TKey> where TValue : class
{
    private const int PageEntries = 256;

    /// <summary>None is empty.</summary>
    private readonly List<(List<TKey> Keys, List<TValue> Values)> _pages = [];

    /// <summary>For each page but the first: the least key that belongs to it.</summary>
    private readonly List<TKey> _bounds = [];
    private long _shifts;

    public int Count { get; private set; }

    public TValue? Find(TKey key) => Seek(key) is (int page, >= 0 and int at) ? _pages[page].Values[at] : null;

    public bool TryGetValue(TKey key, [NotNullWhen(true)] out TValue? value) => (value = Find(key)) is not null;

    /// <summary>Adds a value, or replaces that of the key.</summary>
    public void Set(TKey key, TValue value)
    {
        (int page, int at) = Seek(key);
        if (at >= 0)
        {
            _pages[page].Values[at] = value;
            return;
        }
        if (Count == 0) { _pages.Add(([], [])); }
        (List<TKey> keys, List<TValue> values) = _pages[page];
        keys.Insert(~at, key);
        values.Insert(~at, value);
        (Count, _shifts) = (Count + 1, _shifts + 1);
        if (keys.Count < PageEntries) { return; }

        // Ascending keys leave full pages behind.
        int kept = page == _pages.Count - 1 && ~at == PageEntries - 1 ? ~at : PageEntries / 2;
        _bounds.Insert(page, keys[kept]);
        _pages.Insert(page + 1, (keys[kept..], values[kept..]));
        keys.RemoveRange(kept, PageEntries - kept);
        values.RemoveRange(kept, PageEntries - kept);
    }

    /// <returns>False if there was no such key.</returns>
    public bool Remove(TKey key)
    {
        if (Seek(key) is not (int page, >= 0 and int at)) { return false; }
        (List<TKey> keys, List<TValue> values) = _pages[page];
        keys.RemoveAt(at);
        values.RemoveAt(at);
        (Count, _shifts) = (Count - 1, _shifts + 1);
        if (keys.Count < keys.Capacity / 4) { keys.Capacity = values.Capacity = keys.Capacity / 2; }
        if (keys.Count > 0) { return true; }
        _pages.RemoveAt(page);
        if (Count > 0) { _bounds.RemoveAt(Math.Max(0, page - 1)); }
        return true;
    }

    public void Clear()
    {
        _pages.Clear();
        _bounds.Clear();
        (Count, _shifts) = (0, _shifts + 1);
    }

    /// <summary>Returns the values from a key on.</summary>
    public IEnumerable<TValue> From(TKey first)
    {
        (int page, int at) = Seek(first);
        for (at = at < 0 ? ~at : at; page < _pages.Count;)
        {
            if (at == _pages[page].Keys.Count)
            {
                (page, at) = (page + 1, 0);
                continue;
            }
            (TKey key, long shifts) = (_pages[page].Keys[at], _shifts);
            yield return _pages[page].Values[at];
            if (shifts != _shifts) { (page, at) = Seek(key); }
            at = at < 0 ? ~at : at + 1;
        }
    }

    public IEnumerator<TValue> GetEnumerator() => From(Count == 0 ? default : _pages[0].Keys[0]).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <returns>The place of a key; for a missing one, the complement of the place that it would have.</returns>
    private (int Page, int At) Seek(TKey key)
    {
        int bound = CollectionsMarshal.AsSpan(_bounds).BinarySearch(key), page = bound < 0 ? ~bound : bound + 1;
        return (page, Count == 0 ? ~0 : CollectionsMarshal.AsSpan(_pages[page].Keys).BinarySearch(key));
    }
}
