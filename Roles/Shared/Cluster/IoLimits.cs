using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The limits and the weight of an image, or the defaults of a pool. Immutable.</summary>
internal sealed class IoLimits
{
    /// <summary>Number of rates. They come first among the kinds, and their bursts follow in the same order.</summary>
    public const int Rates = 6;

    /// <summary>An I/O counts once for each such amount that it has begun.</summary>
    public const int BytesPerOp = (int)(256 * Units.KiB);

    public const int MaxWeight = 100;

    private const int DefaultBurstSeconds = 1;
    private const int MaxBurstSeconds = 86_400;
    private const long MaxRate = Units.TiB;
    private const int Kinds = (int)LimitKind.Weight + 1;

    private readonly long?[] _values;

    private IoLimits(long?[] values) => _values = values;

    public static IoLimits None { get; } = new(new long?[Kinds]);

    /// <summary>Null = not set; 0 = no limit.</summary>
    public long? this[LimitKind kind] => _values[(int)kind];

    /// <summary>The share of a busy OSD, relative to other images.</summary>
    public int Weight => (int)Math.Max(1, this[LimitKind.Weight] ?? 0);

    public long BurstSeconds => this[LimitKind.BurstSeconds] is > 0 and long seconds ? seconds : DefaultBurstSeconds;

    /// <summary>True if any rate is limited.</summary>
    public bool HasRates => Array.FindIndex(_values, 1, Rates, static value => value > 0) >= 0;

    /// <summary>The values that are set.</summary>
    public IEnumerable<LimitRecord> Records => this == None ? [] : Enumerable.Range(0, Kinds)
        .Where(kind => _values[kind] is not null)
        .Select(kind => new LimitRecord { Kind = (LimitKind)kind, Value = _values[kind]!.Value });

    /// <summary>Returns the limits of an image, completed by the defaults of its pool.</summary>
    public static IoLimits Of(ClusterMap map, ImageInfo image) =>
        map.TryGetPool(image.Pool, out PoolInfo? pool) ? image.Limits.In(pool) : image.Limits;

    /// <summary>Returns these limits of an image as they hold in a pool. Those of a tenant's pool are a ceiling, too:
    /// a value that the tenant has set earlier must not outlast a lower one of the pool.</summary>
    public IoLimits In(PoolInfo pool) => pool.IsTenant ? Over(pool.Limits).Under(pool.Limits) : Over(pool.Limits);

    /// <summary>Lowers each rate and burst that allows more than <paramref name="ceiling"/>.</summary>
    public IoLimits Under(IoLimits ceiling)
    {
        if (!ceiling.HasRates) { return this; }
        long?[] values = [.. _values];
        for (int rate = 1; rate <= Rates; rate++)
        {
            if (ceiling._values[rate] is not (> 0 and long most)) { continue; }
            long peak = Math.Max(most, ceiling._values[rate + Rates] ?? 0);
            if (!(values[rate] > 0 && values[rate] <= most)) { values[rate] = most; }
            if (values[rate + Rates] > peak) { values[rate + Rates] = peak; }
        }
        if (BurstSeconds > ceiling.BurstSeconds) { values[(int)LimitKind.BurstSeconds] = ceiling.BurstSeconds; }
        return new IoLimits(values);
    }

    public static LimitKind BurstOf(LimitKind rate) => rate + Rates;

    public static bool IsKnown(LimitKind kind) => kind is > LimitKind.None and <= LimitKind.Weight;

    public static long MostOf(LimitKind kind) =>
        kind is LimitKind.Weight ? MaxWeight : kind is LimitKind.BurstSeconds ? MaxBurstSeconds : MaxRate;

    /// <summary>Reads records. Kinds of a newer version are left out.</summary>
    public static IoLimits Read(IReadOnlyCollection<LimitRecord> records) =>
        records.Count == 0 ? None : None.With(records, []);

    public IoLimits With(IEnumerable<LimitRecord> set, IEnumerable<LimitKind> unset)
    {
        long?[] values = [.. _values];
        foreach (LimitKind kind in unset.Where(IsKnown)) { values[(int)kind] = null; }
        foreach (LimitRecord one in set.Where(one => IsKnown(one.Kind)))
        {
            values[(int)one.Kind] = Math.Clamp(one.Value, 0, MostOf(one.Kind));
        }
        return Array.Exists(values, value => value is not null) ? new IoLimits(values) : None;
    }

    /// <summary>Fills in the values that are not set. A default burst holds only with the default rate.</summary>
    public IoLimits Over(IoLimits defaults) => defaults == None ? this : this == None ? defaults
        : defaults.With(Records, Records.Where(one => (int)one.Kind <= Rates).Select(one => BurstOf(one.Kind)));

    public bool IsSame(IoLimits other) => _values.AsSpan().SequenceEqual(other._values);
}
