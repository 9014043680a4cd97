using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>The replicas' copies of one block with a plain CRC. Each matches its stored checksum.</summary>
internal sealed class BlockCopies
{
    private readonly List<(OsdId Osd, uint Sum)> _copies = [];
    private bool _isVoid;

    /// <summary>The plain CRC.</summary>
    public uint Stored { get; private set; }

    /// <summary>False if there is nothing to compare. Other checksums show a write since the first copy was read, or a
    /// difference that the lines of checksums find.</summary>
    public bool HaveOneChecksum => _copies.Count > 0 && !_isVoid;

    public bool Differ => HaveOneChecksum && _copies.Exists(one => one.Sum != _copies[0].Sum);

    public IEnumerable<OsdId> Holders => _copies.Select(one => one.Osd);

    /// <returns>False if further copies are of no use: this one has a sum, or another checksum.</returns>
    public bool TryAdd(OsdId osd, uint stored, ReadOnlySpan<byte> block)
    {
        uint sum = BlockSum.Of(block);
        _isVoid |= sum == stored || (_copies.Count > 0 && stored != Stored);
        Stored = stored;
        _copies.Add((osd, sum));
        return !_isVoid;
    }

    /// <summary>Returns the replicas with equal contents if they are most of the voters; otherwise none.</summary>
    public List<OsdId> MajorityAmong(int voters) =>
        [.. _copies.Where(one => 2 * _copies.Count(other => other.Sum == one.Sum) > voters).Select(one => one.Osd)];

    public override string ToString() =>
        string.Join(", ", _copies.OrderBy(one => one.Osd.Value).Select(one => $"osd.{one.Osd.Value} has {one.Sum:x8}"));
}
