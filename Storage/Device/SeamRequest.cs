using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Device;

/// <summary>Carries out a request that crosses a seam of a partition, piece by piece. Such requests are rare, so these
/// are not pooled.</summary>
internal sealed unsafe class SeamRequest(DevicePartition partition, IBlockDevice device, IoRequest whole) : IoRequest
{
    private int _doneBytes;

    /// <summary>Submits the part that lies in the next piece.</summary>
    public void SubmitNext()
    {
        long offset = partition.Locate(whole.OffsetBytes + _doneBytes, out long runBytes);
        int bytes = (int)Math.Min(runBytes, whole.LengthBytes - _doneBytes);
        Prepare(whole.Kind, offset, bytes, whole.Durable);
        for (int i = 0, skip = _doneBytes; LengthBytes < bytes; i++)
        {
            Segment segment = whole.Segments[i];
            int taken = Math.Min((int)segment.Length - skip, bytes - LengthBytes);
            bool fits = taken <= 0 || TryAddSegment(segment.Base + skip, taken);
            Invariant.Require(fits);
            skip = Math.Max(0, skip - (int)segment.Length);
        }
        device.Submit(this);
    }

    protected override void OnCompleted(Errno status)
    {
        _doneBytes += LengthBytes;
        if (status is Errno.None && _doneBytes < whole.LengthBytes)
        {
            SubmitNext();
            return;
        }
        Dispose();
        whole.Complete(status);
    }
}
