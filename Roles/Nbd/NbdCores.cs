using System;
using System.Collections.Generic;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Nbd;

/// <summary>An NBD server's cores beyond the first, often none. A new connection goes to the core with the
/// fewest.</summary>
internal sealed class NbdCores(NbdServer first) : IDisposable
{
    private const long JoinNanos = 5 * Units.NanosPerSecond;

    private readonly List<NbdCore> _cores = [];

    /// <summary>Returns the first core of a mask, or null if the kernel may choose.</summary>
    public static int? FirstOf(ulong mask) => mask == 0 ? null : BitOperations.TrailingZeroCount(mask);

    /// <summary>Starts the other cores of the mask. Each joins the image that the first one has open.</summary>
    /// <returns>Null, or the reason why a core cannot start.</returns>
    public async ReactorTask<string?> OpenAsync(ClusterSession session, ImageClient image, NbdServeOptions options,
        IImageFaultListener faults, MetricsRegistry metrics, Log log)
    {
        for (ulong mask = options.CoreMask & (options.CoreMask - 1); mask != 0; mask &= mask - 1)
        {
            int index = _cores.Count + 1;
            NbdCore core;
            try
            {
                core = new NbdCore(session, index, BitOperations.TrailingZeroCount(mask), first, log);
            }
            catch (OperatorException error)
            {
                return error.Message; // not thrown: the image must be given back before the process ends
            }
            _cores.Add(core);
            core.AddMetrics(metrics, index);
            if (await core.OpenAsync(image.Share(), options, faults, JoinNanos) is string wrong) { return wrong; }
        }
        return null;
    }

    public List<Reactor> Reactors => _cores.ConvertAll(core => core.Reactor);

    /// <summary>Number of I/Os in flight on these cores.</summary>
    public long Outstanding
    {
        get
        {
            long sum = 0;
            foreach (NbdCore core in _cores) { sum += core.Outstanding; }
            return sum;
        }
    }

    /// <summary>Hands a new connection to another core if one has fewer than the first.</summary>
    /// <param name="firstLoad">Number of connections of the first core.</param>
    public bool TryServe(int fd, int firstLoad)
    {
        NbdCore? least = null;
        foreach (NbdCore core in _cores)
        {
            if (core.Load < (least?.Load ?? firstLoad)) { least = core; }
        }
        least?.Serve(fd);
        return least is not null;
    }

    /// <summary>Ends all I/O on these cores. No new I/O starts afterwards.</summary>
    public async ReactorTask QuiesceAsync()
    {
        foreach (NbdCore core in _cores) { _ = await core.QuiesceAsync(); }
    }

    /// <summary>Waits until their clients have gone. Call it after <see cref="QuiesceAsync"/>.</summary>
    public async ReactorTask EndAsync()
    {
        foreach (NbdCore core in _cores) { _ = await core.EndAsync(); }
    }

    public void Dispose()
    {
        foreach (NbdCore core in _cores) { core.Dispose(); }
    }
}
