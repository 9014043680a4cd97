using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;

namespace Fastblock.Storage.Objects.History;

/// <summary>Counts the rows of one image in one group by their stamps. That tells which removals concern the group,
/// and how much each snapshot holds. Memory only; complete when the rebuild has ended.
/// <para>A split cannot divide the counts without reading all sheets. So its groups share them until the next start.
/// </para></summary>
internal sealed class KeptCounts(ulong image)
{
    /// <param name="Blocks">Number of rows with data.</param>
    /// <param name="Others">Number of the other rows.</param>
    internal readonly record struct Line(ulong Stamp, uint Blocks, uint Others);

    private readonly List<Line> _lines = [];
    private readonly List<(ulong Group, int Objects)> _groups = new(1);
    private KeptCounts? _heir;

    public ulong Image => image;

    /// <summary>These counts, or those that have absorbed them.</summary>
    public KeptCounts Current => _heir?.Current ?? this;

    /// <summary>Ascending by stamp.</summary>
    public ReadOnlySpan<Line> Lines => CollectionsMarshal.AsSpan(_lines);

    /// <summary>The groups, ascending, and their numbers of objects with a history.</summary>
    public ReadOnlySpan<(ulong Group, int Objects)> Groups => CollectionsMarshal.AsSpan(_groups);

    /// <summary>Range of the stamps that have rows to be trimmed; default = none has.</summary>
    public (ulong From, ulong To) Due { get; set; }

    /// <summary>Returns the first group from this one on, or null.</summary>
    public ulong? GroupFrom(ulong group) => PlaceOf(group) is var at && at < _groups.Count ? _groups[at].Group : null;

    /// <returns>Number of the group's objects with a history.</returns>
    public int CountObjects(ulong group, int change)
    {
        int at = PlaceOf(group);
        if (at == _groups.Count || _groups[at].Group != group) { _groups.Insert(at, (group, 0)); }
        int objects = _groups[at].Objects + change;
        if (objects == 0) { _groups.RemoveAt(at); }
        else { _groups[at] = (group, objects); }
        return objects;
    }

    /// <summary>Takes over the groups and rows of other counts.</summary>
    public void Absorb(KeptCounts other)
    {
        foreach ((ulong group, int objects) in other.Groups) { _ = CountObjects(group, objects); }
        foreach (Line line in other.Lines) { Add(line.Stamp, line.Blocks, line.Others); }
        other._heir = this;
    }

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

    private int PlaceOf(ulong group)
    {
        int at = 0;
        while (at < _groups.Count && _groups[at].Group < group) { at++; }
        return at;
    }
}
