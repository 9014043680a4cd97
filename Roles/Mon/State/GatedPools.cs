using System;
using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.State;

/// <summary>Pools in which a snapshot needs the leaders of PGs as its gates. No split begins there meanwhile: it would
/// end the round, and a doubling would so starve the snapshot. Safety does not depend on this.</summary>
internal sealed class GatedPools
{
    /// <summary>Longer than the pause between two looks at a waiting snapshot.</summary>
    private const long MarginNanos = 500 * Units.NanosPerMilli;

    private readonly Dictionary<PoolId, long> _until = []; // looked up only

    /// <summary>Notes that the gates are needed up to this time.</summary>
    public void Note(PoolId pool, long nanos) =>
        _until[pool] = Math.Max(_until.GetValueOrDefault(pool, long.MinValue), nanos + MarginNanos);

    /// <summary>Called when a round has ended. Other snapshots note the pool again.</summary>
    public void Forget(PoolId pool) => _until.Remove(pool);

    public bool Has(PoolId pool, long nowNanos) => _until.TryGetValue(pool, out long until) && nowNanos < until;
}
