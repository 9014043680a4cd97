using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>A window on a device, such as one shard's part of a disk. Requests outside the window fail with Invalid
/// and never reach the device. The window of a device that has grown has several pieces, which meet at seams.
/// </summary>
internal sealed unsafe class DevicePartition : IBlockDevice
{
    private readonly IBlockDevice _device;
    private readonly DevicePiece[] _pieces;
    private readonly CompletionQueue _refused;

    public DevicePartition(Reactor reactor, IBlockDevice device, long startBytes, long sizeBytes)
        : this(reactor, device, [new DevicePiece(startBytes, sizeBytes)])
    {
    }

    /// <param name="pieces">The ranges of the device that follow each other in the window.</param>
    public DevicePartition(Reactor reactor, IBlockDevice device, DevicePiece[] pieces)
    {
        foreach ((long startBytes, long sizeBytes) in pieces)
        {
            Invariant.Require(startBytes >= 0 && startBytes % Units.BlockBytes == 0);
            Invariant.Require(sizeBytes > 0 && sizeBytes % Units.BlockBytes == 0);
            Invariant.Require(startBytes <= device.SizeBytes - sizeBytes);
            SizeBytes += sizeBytes;
        }
        _device = device;
        _pieces = pieces;
        _refused = new CompletionQueue(reactor);
        OpenedNanos = reactor.NowNanos;
    }

    public long SizeBytes { get; }

    public bool HasWriteCache => _device.HasWriteCache;

    public bool GainsByPrewrites => _device.GainsByPrewrites;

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
        long offset = Locate(request.OffsetBytes, out long runBytes);
        if (request.LengthBytes > runBytes && !Sabotage.Is(SabotageKind.SeamCrossed))
        {
            new SeamRequest(this, _device, request).SubmitNext();
            return;
        }
        request.Shift(offset - request.OffsetBytes);
        _device.Submit(request);
    }

    /// <summary>Converts an offset in the window to one on the device.</summary>
    /// <param name="runBytes">Bytes from there to the end of the piece.</param>
    public long Locate(long offsetBytes, out long runBytes)
    {
        int at = 0;
        while (at < _pieces.Length - 1 && offsetBytes >= _pieces[at].Bytes) { offsetBytes -= _pieces[at++].Bytes; }
        runBytes = _pieces[at].Bytes - offsetBytes;
        return _pieces[at].OffsetBytes + offsetBytes;
    }

    public DeviceRoom MeasureRoom() => _device.MeasureRoom();

    public Errno Reserve(long offsetBytes, long lengthBytes)
    {
        long offset = Locate(offsetBytes, out long runBytes);
        Invariant.Require(offsetBytes >= 0 && lengthBytes >= 0 && lengthBytes <= runBytes); // logs have no seams
        return _device.Reserve(offset, lengthBytes);
    }

    public byte* ContentsAt(long offsetBytes)
    {
        Invariant.Require(offsetBytes >= 0 && offsetBytes < SizeBytes);
        return _device.ContentsAt(Locate(offsetBytes, out _));
    }
}
