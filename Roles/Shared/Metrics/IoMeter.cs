using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Adds up the counters of all cores that serve one open image. Cores take the lock when they join and leave,
/// never for an I/O.</summary>
internal sealed class IoMeter
{
    /// <summary>Shortest time over which rates are taken. Over less, an I/O in flight would look stalled.</summary>
    private const long SpanMinNanos = 500 * Units.NanosPerMilli;

    private readonly Lock _lock = new();
    private readonly List<IoCounts> _cores;
    private readonly IoCounts _ofFormerCores = new();
    private readonly SortedSet<uint> _cutOff = [];
    private readonly ulong _source;
    private IoCounts _before = new();
    private long _beforeNanos;
    private IoLoad _load;

    /// <param name="nowNanos">Also serves as <see cref="IoLoad.Source"/>: two meters of one image hardly begin in the
    /// same nanosecond of their clocks.</param>
    public IoMeter(IoCounts first, long nowNanos)
    {
        (_cores, _beforeNanos, _source) = ([first], nowNanos, unchecked((ulong)nowNanos) | 1);
        _load = new IoLoad { Source = _source };
    }

    public void Join(IoCounts core)
    {
        lock (_lock) { _cores.Add(core); }
    }

    /// <summary>Takes a core out. Its counts stay in the sums.</summary>
    public void Leave(IoCounts core)
    {
        lock (_lock)
        {
            if (_cores.Remove(core)) { _ofFormerCores.Add(core); }
        }
    }

    /// <summary>Names an OSD that one of the cores does not reach, in the next figures only.</summary>
    public void OnCutOff(OsdId osd)
    {
        lock (_lock)
        {
            if (_cutOff.Count < Loads.CutOffMax) { _ = _cutOff.Add(osd.Value); }
        }
    }

    /// <summary>Returns the rates since the last call. Only the first core calls it.</summary>
    public IoLoad Take(long nowNanos)
    {
        if (nowNanos - _beforeNanos < SpanMinNanos) { return _load; }
        IoCounts sum = new();
        uint[] cutOff;
        lock (_lock)
        {
            cutOff = [.. _cutOff];
            _cutOff.Clear();
            sum.Add(_ofFormerCores);
            foreach (IoCounts core in _cores) { sum.Add(core); }
        }
        _load = sum.Since(_before, nowNanos - _beforeNanos);
        _load.Source = _source;
        _load.CutOff.AddRange(cutOff);
        (_before, _beforeNanos) = (sum, nowNanos);
        return _load;
    }
}
