using System;
using System.Collections.Generic;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>The ranges of a file or a disk that may hold data. Beyond a limit of their number, holes count as
/// data.</summary>
internal sealed class DataRanges
{
    private const int MaxRanges = 1 << 21;

    private readonly List<long> _starts = [], _ends = [];

    /// <summary>Asks for all holes at once. Later, reading ahead would make preallocated room look like data.</summary>
    public static DataRanges Of(InputFile file)
    {
        DataRanges ranges = new();
        for (long end = 0; end < file.Length;)
        {
            (long start, end) = file.FindData(end);
            ranges.Add(start, end);
        }
        return ranges;
    }

    /// <summary>Adds a range behind all others.</summary>
    public void Add(long start, long end)
    {
        if (start == end) { return; }
        if (_ends.Count == MaxRanges || (_ends.Count > 0 && _ends[^1] == start)) { _ends[^1] = end; }
        else
        {
            _starts.Add(start);
            _ends.Add(end);
        }
    }

    /// <summary>Returns the first data from an offset on. Both numbers are the largest one if none follows.</summary>
    public (long Start, long End) Next(long from)
    {
        int found = _ends.BinarySearch(from), index = found < 0 ? ~found : found + 1;
        return index < _ends.Count ? (Math.Max(from, _starts[index]), _ends[index]) : (long.MaxValue, long.MaxValue);
    }

    public bool HasData(long start, long length) => Next(start).Start < start + length;

    public long BytesFrom(long from)
    {
        long bytes = 0;
        for (int i = 0; i < _ends.Count; i++) { bytes += Math.Max(0, _ends[i] - Math.Max(from, _starts[i])); }
        return bytes;
    }
}
