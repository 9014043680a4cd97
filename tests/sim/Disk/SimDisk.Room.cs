using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;

namespace Fastblock.Tests.Sim.Disk;

/// <summary>The disk as a sparse file on a machine's file system: a block takes its place there when it is written
/// first, and waits while there is none.</summary>
internal sealed partial class SimDisk
{
    private bool[] _hasPlace;
    private long _freePlaces = long.MaxValue;

    /// <summary>Somebody else has filled the file system up to so much, or has made
    /// room again (long.MaxValue).</summary>
    public void LeaveFree(long bytes) => _freePlaces = bytes == long.MaxValue ? bytes : bytes / Units.BlockBytes;

    internal DeviceRoom MeasureRoom()
    {
        if (_freePlaces == long.MaxValue) { return default; }
        long missing = 0;
        foreach (bool hasPlace in _hasPlace) { missing += hasPlace ? 0 : 1; }
        return new DeviceRoom(missing * Units.BlockBytes, _freePlaces * Units.BlockBytes, (ulong)Host.Number);
    }

    internal void Reserve(long offsetBytes, long lengthBytes) =>
        Array.Fill(_hasPlace, true, BlockOf(offsetBytes), BlockOf(lengthBytes));

    /// <returns>False: the write has to wait.</returns>
    internal bool TryTakePlaces(long offsetBytes, long lengthBytes)
    {
        Span<bool> places = _hasPlace.AsSpan(BlockOf(offsetBytes), BlockOf(lengthBytes));
        int needed = places.Count(false);
        if (needed > _freePlaces) { return false; }
        if (_freePlaces != long.MaxValue) { _freePlaces -= needed; }
        places.Fill(true);
        return true;
    }

    private void GivePlacesBack(long offsetBytes, long lengthBytes)
    {
        Span<bool> places = _hasPlace.AsSpan(BlockOf(offsetBytes), BlockOf(lengthBytes));
        if (_freePlaces != long.MaxValue) { _freePlaces += places.Count(true); }
        places.Clear();
    }
}
