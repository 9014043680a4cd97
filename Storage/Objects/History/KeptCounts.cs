using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>Counts the rows of one image in one group by their stamps. That tells which removals concern the group,
/// and how much each snapshot holds. Memory only; complete when the rebuild has ended.</summary>
internal sealed class KeptCounts(ImageKey key)
{
    /// <param name="Blocks">Number of rows with data.</param>
    /// <param name="Others">Number of the other rows.</param>
    internal readonly record struct Line(ulong Stamp, uint Blocks, uint Others);

    private readonly List<Line> _lines = [];

    public ImageKey Key => key;

    /// <summary>Ascending by stamp.</summary>
    public ReadOnlySpan<Line> Lines => CollectionsMarshal.AsSpan(_lines);

    /// <summary>Number of objects with a history.</summary>
    public int Objects { get; set; }

    /// <summary>Range of the stamps that have rows to be trimmed; default = none has.</summary>
    public (ulong From, ulong To) Due { get; set; }

    public void Add(ulong stamp, long blocks, long others)
    {
        int at = _lines.Count;
        while (at > 0 && _lines[at - 1].Stamp >= stamp) { at--; }
        if (at == _lines.Count || _lines[at].Stamp != stamp) { _lines.Insert(at, new Line(stamp, 0, 0)); }
        _lines[at] = new Line(
            stamp, uint.CreateSaturating(_lines[at].Blocks + blocks),
                uint.CreateSaturating(_lines[at].Others + others));
        if (_lines[at] is { Blocks: 0, Others: 0 }) { _lines.RemoveAt(at); }
    }

    /// <summary>Forgets dead stamps after a trim. Only rows in unreadable pages can have left any.</summary>
    public void ForgetDead(LiveSnapshots live) => _ = _lines.RemoveAll(line => !live.IsLive(line.Stamp));
}
