using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Bench;

/// <summary>The engines of one run, one for each image and core. No two engines share a block, so each knows what its
/// reads must find. Used from the first engine's reactor; the sums are at most a moment old.</summary>
internal sealed class RwEngines(IReadOnlyList<RwEngine> engines)
{
    public long Operations => engines.Sum(engine => engine.Operations);
    public long FilledBytes => engines.Sum(engine => engine.FilledBytes);
    public long Verified => engines.Sum(engine => engine.Verified);

    /// <summary>The first engine that has a failure; null = none.</summary>
    public RwEngine? Failed => engines.FirstOrDefault(engine => engine.Failure is not null);

    public LatencyHistogram Latency()
    {
        LatencyHistogram sum = new();
        foreach (RwEngine engine in engines) { sum.Add(engine.Latency); }
        return sum;
    }

    /// <summary>Starts a phase in all engines at once, and waits until the last has finished.</summary>
    public async ReactorTask RunAsync(Func<RwEngine, ReactorTask> phase)
    {
        ReactorSignal<bool> ended = new();
        int left = engines.Count;
        foreach (RwEngine engine in engines) { OneAsync(engine).Start(); }
        _ = await ended;

        async ReactorTask OneAsync(RwEngine engine)
        {
            _ = await ReactorCall.RunAsync(engines[0].Reactor, engine.Reactor, async () =>
            {
                await phase(engine);
                return null;
            });
            if (--left == 0) { ended.Set(true); }
        }
    }
}
