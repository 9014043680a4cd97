using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Client.Copy;

/// <summary>The map of an image as runs of blocks. It holds one part of the map, and fetches others on
/// demand.</summary>
/// <param name="since">A snapshot: the map is one of changed blocks. 0 = it is one of stored blocks.</param>
/// <param name="mappedBytes">End of the map. Everything beyond counts as changed, or stored.</param>
internal sealed class BlockRuns(ImagePort port, ulong since, long mappedBytes)
{
    private readonly ImageIo _map = new(port);
    private (long End, bool IsSet) _run;
    private long _runStart;

    /// <summary>True for a map of the data that a clone inherits.</summary>
    public bool OnlyInherited { get; init; }

    /// <summary>Returns a map in which every block is set.</summary>
    public static BlockRuns All(ImagePort port) => new(port, 0, 0);

    /// <summary>Returns a map of the data that a clone inherits.</summary>
    public static BlockRuns Inherited(ImagePort clone) => new(clone, 0, clone.Image.SizeBytes) { OnlyInherited = true };

    /// <summary>Finds the run at an offset. The next run may be of the same kind.</summary>
    public async ReactorTask<(long End, bool IsSet)> AtAsync(long at)
    {
        if (at >= mappedBytes) { return (long.MaxValue, true); }
        if (at >= _runStart && at < _run.End) { return _run; }
        if (at < _map.OffsetBytes || at >= _map.OffsetBytes + _map.LengthBytes)
        {
            long from = at - (at % Units.BlockBytes);
            _map.Prepare(ImageOp.BlockMap, from, mappedBytes - from);
            (_map.ChangedSince, _map.OnlyInherited) = (since, OnlyInherited);
            await port.DoAsync(_map);
        }
        _runStart = at;
        return _run = (_map.FindRunEnd(at, out bool isSet), isSet);
    }
}
