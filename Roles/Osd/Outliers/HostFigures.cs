using System;
using System.Collections.Generic;

namespace Fastblock.Roles.Osd.Outliers;

/// <summary>Compares one figure of a shard's peers. Each other host counts once, with its lowest figure: the OSDs of a
/// machine share its faults. With fewer than two other hosts, each OSD counts by itself.</summary>
internal sealed class HostFigures
{
    /// <summary>Factor by which a time must exceed that of the others to stand out.</summary>
    public const int OutlierFactor = 8;

    private static readonly Comparison<(string Host, long Figure)> ByHost =
        static (a, b) => a.Host == b.Host ? a.Figure.CompareTo(b.Figure) : string.CompareOrdinal(a.Host, b.Host);

    private readonly List<(string Host, long Figure)> _peers = [];
    private readonly List<long> _sorted = [];
    private uint _lastOsd;

    /// <param name="host">Empty if it is this OSD's own host, or unknown.</param>
    /// <param name="osd">Shards of one OSD follow each other, and count once, with their lowest figure.</param>
    public void Add(uint osd, string host, long figure)
    {
        if (_peers.Count > 0 && osd == _lastOsd) { _peers[^1] = (host, Math.Min(figure, _peers[^1].Figure)); }
        else { _peers.Add((host, figure)); }
        _lastOsd = osd;
    }

    /// <summary>Returns the figures that count in ascending order, and forgets what was added. The list is valid until
    /// the next call.</summary>
    public List<long> Take()
    {
        _peers.Sort(ByHost);
        _sorted.Clear();
        string last = "";
        foreach ((string host, long figure) in _peers)
        {
            if (host != last) { _sorted.Add(figure); }
            last = host;
        }
        if (_sorted.Count < 2)
        {
            _sorted.Clear();
            foreach ((_, long figure) in _peers) { _sorted.Add(figure); }
        }
        _peers.Clear();
        _sorted.Sort();
        return _sorted;
    }

    /// <summary>Returns the higher of the middle figures, or null if there are none.</summary>
    public long? TakeMedian() => Take() is { Count: > 0 } sorted ? sorted[sorted.Count / 2] : null;

    /// <summary>Returns the figure that more than half reach, and at least two; null if there are fewer.</summary>
    public long? TakeMajority() => Take() is { Count: > 1 } sorted ? sorted[(sorted.Count - 1) / 2] : null;
}
