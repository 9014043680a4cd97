using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Osd.Reports;

/// <summary>Counts the requests of one shard to its device, for `bench rw`.</summary>
/// <param name="startedNanos">Tells the counts of one start from those of another.</param>
internal sealed unsafe class CountedDevice(IBlockDevice device, long startedNanos) : IBlockDevice
{
    private readonly DeviceCounts _counts = new() { StartedNanos = startedNanos };

    public long SizeBytes => device.SizeBytes;

    public DeviceCounts Snapshot() => _counts.Clone();

    public void Submit(IoRequest request)
    {
        switch (request.Kind)
        {
            case IoKind.Read:
                _counts.Reads++;
                _counts.ReadBytes += request.LengthBytes;
                break;
            case IoKind.Write:
                _counts.Writes++;
                _counts.WrittenBytes += request.LengthBytes;
                if (request.Durable) { _counts.DurableWrites++; }
                break;
            case IoKind.Flush:
                _counts.Flushes++;
                break;
        }
        device.Submit(request);
    }

    public byte* ContentsAt(long offsetBytes) => device.ContentsAt(offsetBytes);

    public DeviceRoom MeasureRoom() => device.MeasureRoom();

    public Errno Reserve(long offsetBytes, long lengthBytes) => device.Reserve(offsetBytes, lengthBytes);
}
