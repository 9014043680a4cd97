using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Page;

/// <summary>The I/O of all clients in the last hour, with one sample for each step of time. Its size is
/// fixed.</summary>
internal sealed class LoadHistory
{
    public const int Steps = 240;
    public const long StepNanos = 15 * Units.NanosPerSecond;

    private readonly (long Step, IoLoad? Load)[] _ring = new (long, IoLoad?)[Steps];

    /// <summary>Adds up the requests that the OSDs have answered.</summary>
    public static IoLoad SumOf(OverviewResult overview)
    {
        IoLoad sum = new();
        foreach (OsdLoad osd in overview.Osds) { Loads.Add(sum, osd.Load); }
        return sum;
    }

    public bool Has(long nowNanos) => At(nowNanos / StepNanos) is not null;

    /// <summary>Keeps the first sample of each step. A new leader has not heard all OSDs yet, and gives none.</summary>
    public void Add(long nowNanos, OverviewResult overview)
    {
        long step = nowNanos / StepNanos;
        if (overview.KnowsTargets && !Has(nowNanos)) { _ring[step % Steps] = (step, Loads.Checked(SumOf(overview))); }
    }

    /// <summary>Returns the samples, oldest first; null = that step has none. They are never changed.</summary>
    public IoLoad?[] Read(long nowNanos)
    {
        IoLoad?[] samples = new IoLoad?[Steps];
        for (int i = 0; i < Steps; i++) { samples[i] = At((nowNanos / StepNanos) - (Steps - 1 - i)); }
        return samples;
    }

    private IoLoad? At(long step) => step >= 0 && _ring[step % Steps].Step == step ? _ring[step % Steps].Load : null;
}
