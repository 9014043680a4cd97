using System.Numerics;

namespace Fastblock.Roles.Nbd;

/// <summary>A fixed table of byte ranges, each with a tag, that is searched for overlaps.</summary>
internal sealed class NbdRanges(int capacity)
{
    private readonly long[] _starts = new long[capacity];
    private readonly long[] _ends = new long[capacity];

    public long[] Tags { get; } = new long[capacity];

    public void Set(int index, NbdRange range, long tag) =>
        (_starts[index], _ends[index], Tags[index]) = (range.StartBytes, range.EndBytes, tag);

    public void Copy(int from, int to) => Set(to, new NbdRange(_starts[from], _ends[from]), Tags[from]);

    /// <summary>Returns the index of the first entry in [from, to) that overlaps the range, or -1.</summary>
    public int Find(NbdRange range, int from, int to)
    {
        Vector<long> start = new(range.StartBytes), end = new(range.EndBytes);
        while (from + Vector<long>.Count <= to
            && (Vector.LessThan(new Vector<long>(_starts, from), end)
                & Vector.LessThan(start, new Vector<long>(_ends, from))) == Vector<long>.Zero)
        {
            from += Vector<long>.Count;
        }
        for (; from < to; from++)
        {
            if (_starts[from] < range.EndBytes && range.StartBytes < _ends[from]) { return from; }
        }
        return -1;
    }
}
