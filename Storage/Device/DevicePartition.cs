using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>A window on a device, such as one shard's part of a disk. Requests outside the window fail with Invalid
/// and never reach the device.</summary>
internal sealed unsafe class DevicePartition : IBlockDevice
{
    private readonly IBlockDevice _device;
    private readonly long _startBytes;
    private readonly CompletionQueue _refused;

    public DevicePartition(Reactor reactor, IBlockDevice device, long startBytes, long sizeBytes)
    {
        Invariant.Require(startBytes >= 0 && startBytes % Units.BlockBytes == 0);
        Invariant.Require(sizeBytes > 0 && sizeBytes % Units.BlockBytes == 0);
        Invariant.Require(startBytes <= device.SizeBytes - sizeBytes);
        _device = device;
        _startBytes = startBytes;
        _refused = new CompletionQueue(reactor);
        SizeBytes = sizeBytes;
        OpenedNanos = reactor.NowNanos;
    }

    public long SizeBytes { get; }

    public bool HasWriteCache => _device.HasWriteCache;

    /// <summary>Bytes of all read requests since the partition was opened.</summary>
    public long BytesRead { get; private set; }

    /// <summary>Bytes of all write requests since the partition was opened. They wear the device.</summary>
    public long BytesWritten { get; private set; }

    /// <summary>Number of requests of each kind since the partition was opened.</summary>
    public long Reads { get; private set; }

    /// <inheritdoc cref="Reads"/>
    public long Writes { get; private set; }

    /// <inheritdoc cref="Reads"/>
    public long Flushes { get; private set; }

    /// <summary>Number of those writes that need no flush.</summary>
    public long DurableWrites { get; private set; }

    /// <summary>Time at which the counts began.</summary>
    public long OpenedNanos { get; }

    public void Submit(IoRequest request)
    {
        Errno status = RequestBounds.Check(request, SizeBytes);
        if (status is not Errno.None)
        {
            _refused.Add(request, status);
            return;
        }
        if (request.Kind is IoKind.Write)
        {
            Writes++;
            BytesWritten += request.LengthBytes;
            DurableWrites += request.Durable ? 1 : 0;
        }
        else if (request.Kind is IoKind.Read)
        {
            Reads++;
            BytesRead += request.LengthBytes;
        }
        else if (request.Kind is IoKind.Flush) { Flushes++; }
        request.Shift(_startBytes);
        _device.Submit(request);
    }

    public DeviceRoom MeasureRoom() => _device.MeasureRoom();

    public Errno Reserve(long offsetBytes, long lengthBytes)
    {
        Invariant.Require(offsetBytes >= 0 && lengthBytes >= 0 && lengthBytes <= SizeBytes - offsetBytes);
        return _device.Reserve(_startBytes + offsetBytes, lengthBytes);
    }

    public byte* ContentsAt(long offsetBytes)
    {
        Invariant.Require(offsetBytes >= 0 && offsetBytes < SizeBytes);
        return _device.ContentsAt(_startBytes + offsetBytes);
    }
}
