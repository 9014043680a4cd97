using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Client.Copy;

/// <summary>Counts the room that a copy will take in one replica, as a store does: new units, the tables of objects,
/// masks, and the blocks that snapshots will keep. Room that the copy frees does not count, since it comes back only
/// later. Extents that are out of order may count a unit or a table twice.</summary>
internal sealed class RoomEstimate
{
    /// <summary>The unit in which a store hands out space.</summary>
    internal const long UnitBytes = 64 * Units.KiB;

    /// <summary>The checksums and places of an object; the root of its history; a clone's mask with its
    /// tables.</summary>
    private const long TableBytes = 2 * Units.BlockBytes, RootBytes = Units.BlockBytes,
        MaskBytes = UnitBytes + TableBytes;

    /// <summary>A row of a history, rounded up.</summary>
    private const long RowBytes = 19;

    private readonly long _objectBytes, _sizeBytes;
    private readonly BlockRuns? _stored, _inherited, _unshared;
    private readonly bool _hasSnapshots;

    /// <summary>The last unit or object that was counted for each kind of cost.</summary>
    private long _lastUnit = -1, _lastTable = -1, _lastRoot = -1, _lastMask = -1;
    private long _bytes;
    private bool _fillsHole;

    /// <summary>Begins the estimate for a new image.</summary>
    public RoomEstimate(long objectBytes) => _objectBytes = objectBytes;

    /// <summary>Begins the estimate for an image that exists.</summary>
    /// <param name="hasSnapshots">True if the image has a snapshot when the copy begins.</param>
    /// <param name="unshared">The blocks that no snapshot needs; null = the snapshots need all.</param>
    public RoomEstimate(CopyImage target, bool hasSnapshots, BlockRuns? unshared)
    {
        _objectBytes = target.Client.ObjectBytes;
        (_sizeBytes, _hasSnapshots, _unshared) = (target.SizeBytes, hasSnapshots, unshared);
        _stored = new BlockRuns(target.Port, 0, _sizeBytes);
        if (target.Client.Info.AncestorsOf(0).Length > 0) { _inherited = BlockRuns.Inherited(target.Port); }
    }

    /// <summary>The room, with a tenth more for PGs that fill unevenly. A full pool fills no hole, even in a unit that
    /// is in use, so that never counts as nothing.</summary>
    public long Bytes => Math.Max(Units.RoundUp(_bytes + (_bytes / 10), Units.BlockBytes),
        _fillsHole ? Units.BlockBytes : 0);

    /// <summary>Returns the room that a clone needs for the data that it still inherits.</summary>
    public static async ReactorTask<long> OfFlattenAsync(CopyImage clone)
    {
        RoomEstimate estimate = new(clone, clone.Client.Info.Snapshots.Live.Length > 0, unshared: null);
        BlockRuns inherited = BlockRuns.Inherited(clone.Port);
        for (long at = 0; at < clone.SizeBytes;)
        {
            (long end, bool isInherited) = await inherited.AtAsync(at);
            end = Math.Min(end, clone.SizeBytes);
            if (isInherited) { await estimate.AddAsync(new CopyExtent(at, end - at, 0)); }
            at = end;
        }
        return estimate.Bytes;
    }

    /// <summary>Counts all extents that a source has left.</summary>
    public async ReactorTask AddAsync(ImageSource source)
    {
        for (CopyExtent one = await source.NextAsync(source.Offset); one.Length > 0;
            one = await source.NextAsync(one.End))
        {
            await AddAsync(one);
        }
    }

    /// <summary>Counts data that will be written, or zeros that will be discarded.</summary>
    public async ReactorTask AddAsync(CopyExtent extent)
    {
        long last = Units.RoundUp(extent.End, Units.BlockBytes);
        for (long at = extent.Offset - (extent.Offset % Units.BlockBytes); at < last;)
        {
            (long end, bool isOwn, bool isInherited) = await ContentsAtAsync(at);
            (long sharedEnd, bool isUnshared) = _unshared is null || at >= _sizeBytes ? (last, false)
                : await _unshared.AtAsync(at);
            end = Units.RoundUp(Math.Min(Math.Min(end, sharedEnd), last), Units.BlockBytes);
            if (_hasSnapshots && !isUnshared && (isOwn || !extent.IsZero))
            {
                _bytes += (Count(ref _lastRoot, at, end, _objectBytes) * RootBytes)
                    + ((end - at) / Units.BlockBytes * RowBytes);

                // The blocks of a discarded unit take the room that the unit gives up.
                if (isOwn) { _bytes += end - at - (extent.IsZero ? WholeUnitBytes(at, end) : 0); }
            }
            if (extent.IsZero && isInherited) { _bytes += Count(ref _lastMask, at, end, _objectBytes) * MaskBytes; }
            if (!extent.IsZero && !isOwn) { await FillHoleAsync(at, end); }
            at = end;
        }
    }

    private static long WholeUnitBytes(long at, long end) =>
        Math.Max(0, end - (end % UnitBytes) - Units.RoundUp(at, UnitBytes));

    /// <summary>Counts the pieces of a size that a range touches, but for the one that was counted last.</summary>
    private static long Count(ref long last, long at, long end, long pieceBytes)
    {
        (long first, long before) = (at / pieceBytes, last);
        last = (end - 1) / pieceBytes;
        return last - first + (first == before ? 0 : 1);
    }

    private async ReactorTask FillHoleAsync(long at, long end)
    {
        _fillsHole = true;
        long before = _lastUnit, units = Count(ref _lastUnit, at, end, UnitBytes), first = at / UnitBytes;
        if (first != before && await IsInUseAsync(first)) { units--; }
        if (_lastUnit != first && await IsInUseAsync(_lastUnit)) { units--; }
        if (units > 0) { _bytes += (units * UnitBytes) + (Count(ref _lastTable, at, end, _objectBytes) * TableBytes); }
    }

    private async ReactorTask<bool> IsInUseAsync(long unit)
    {
        for (long at = unit * UnitBytes; at < (unit + 1) * UnitBytes;)
        {
            (at, bool isOwn, _) = await ContentsAtAsync(at);
            if (isOwn) { return true; }
        }
        return false;
    }

    private async ReactorTask<(long End, bool IsOwn, bool IsInherited)> ContentsAtAsync(long at)
    {
        if (_stored is null || at >= _sizeBytes) { return (long.MaxValue, false, false); }
        (long end, bool hasData) = await _stored.AtAsync(at);
        if (!hasData || _inherited is null) { return (end, hasData, false); }
        (long inheritedEnd, bool isInherited) = await _inherited.AtAsync(at);
        return (Math.Min(end, inheritedEnd), !isInherited, isInherited);
    }
}
