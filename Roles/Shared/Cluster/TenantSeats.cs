using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Keeps each tenant within its part of a table in memory.</summary>
internal sealed class TenantSeats<TKey>(int limit) where TKey : notnull
{
    private readonly Dictionary<TKey, PoolId> _seats = []; // looked up only
    private readonly Dictionary<PoolId, int> _taken = []; // looked up only

    /// <returns>True if the key has a seat, or had one.</returns>
    public bool TryTake(TKey key, TenantPart part)
    {
        if (_seats.ContainsKey(key)) { return true; }
        int taken = _taken.GetValueOrDefault(part.Pool);
        if (taken >= part.Of(limit)) { return false; }
        (_seats[key], _taken[part.Pool]) = (part.Pool, taken + 1);
        return true;
    }

    public void Free(TKey key)
    {
        if (_seats.Remove(key, out PoolId pool) && --_taken[pool] == 0) { _ = _taken.Remove(pool); }
    }

    public void Clear()
    {
        _seats.Clear();
        _taken.Clear();
    }
}
