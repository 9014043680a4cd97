using System.Collections.Generic;

namespace Fastblock.Storage.Spdk;

/// <summary>The ranges of a disk that make up a device, in order: one for a namespace, and at most one for each cluster
/// of a blob. Constant once the device is open.</summary>
internal sealed class DiskExtents
{
    private readonly List<long> _ends = []; // in the device
    private readonly List<long> _shifts = []; // from the device to the disk

    public long SizeBytes => _ends.Count == 0 ? 0 : _ends[^1];

    /// <summary>Appends a range of the disk to the device.</summary>
    public void Add(long diskOffset, long bytes)
    {
        long shift = diskOffset - SizeBytes, end = SizeBytes + bytes;
        if (_ends.Count > 0 && _shifts[^1] == shift)
        {
            _ends[^1] = end;
            return;
        }
        _ends.Add(end);
        _shifts.Add(shift);
    }

    /// <summary>Returns the offset on the disk for one within the device.</summary>
    /// <param name="runBytes">Bytes that follow each other on the disk from there on.</param>
    public long Locate(long offset, out long runBytes)
    {
        int low = 0, high = _ends.Count - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_ends[middle] <= offset) { low = middle + 1; } else { high = middle; }
        }
        runBytes = _ends[low] - offset;
        return offset + _shifts[low];
    }
}
