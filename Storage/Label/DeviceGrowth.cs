using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>Gives the shards of an OSD the room that was added at the end of its device. No shard is open meanwhile
/// (docs/design/devices.md, "Growing a device").</summary>
internal static class DeviceGrowth
{
    /// <summary>A smaller gain of each shard is not worth one of the few extensions.</summary>
    private const long MinPieceBytes = Units.MiB;

    /// <summary>Returns the bytes of a device that its OSD does not use; 0 if they are too few to grow by.</summary>
    public static long SpareBytes(DeviceLabel label, long deviceBytes) =>
        PieceIn(label.UsedBytes, deviceBytes, label.Shards) < MinPieceBytes ? 0 : deviceBytes - label.UsedBytes;

    /// <summary>Returns the label of a device after its growth; the same one if it cannot grow.</summary>
    /// <param name="logBytes">Size of a shard's log.</param>
    /// <param name="limit">The limit that leaves room unused; empty = none does.</param>
    public static DeviceLabel Plan(DeviceLabel label, long logBytes, long deviceBytes, out string limit)
    {
        long most = Math.Min(DeviceGeometry.MaxPartBytes, logBytes * DeviceGeometry.RecordsPart);
        long piece = Math.Min(PieceIn(label.DeviceBytes, deviceBytes, label.Shards),
            most - label.PartBytes - label.AddedBytes);
        bool isListFull = label.Extensions.Count == LabelFormat.MaxExtensions;
        DeviceLabel grown = isListFull || piece < MinPieceBytes ? label : label with
        {
            DeviceBytes = deviceBytes,
            Sequence = label.Sequence + 1,
            RefuseFeatures = label.RefuseFeatures | LabelFormat.Extended,
            Extensions = [.. label.Extensions, new LabelExtension(label.DeviceBytes, piece)],
        };
        limit = SpareBytes(grown, deviceBytes) == 0 ? ""
            : isListFull ? $"a device grows at most {LabelFormat.MaxExtensions} times"
            : $"a shard with a log of {logBytes / Units.MiB} MiB covers at most {most / Units.GiB} GiB";
        return grown;
    }

    /// <summary>Opens the device of an OSD, mends its labels, and finishes a growth that was cut short.</summary>
    /// <param name="grows">True to take the room that the device has gained, if there is any.</param>
    public static async ReactorTask<LabelResult> OpenAsync(Reactor reactor, IBlockDevice device, bool grows)
    {
        LabelResult opened = await LabelledDevice.OpenAsync(reactor, device, new() { Kind = NodeKind.Osd });
        if (opened is not { Status: LabelStatus.Ok, Label: { } label }) { return opened; }
        bool mayLack = opened.LacksCopies || label.Extensions.Count > 0;
        if (!grows && !mayLack) { return opened; }

        // Before any write: a device that another program has taken may still have a copy of the label.
        ShardLayoutResult first = await OpenShardAsync(reactor, device, label, 0);
        if (first.Layout is null) { return new LabelResult(first.Status, label, first.Text); }
        if (mayLack) { opened = await FinishAsync(reactor, device, label); }
        if (!grows || opened.Status is not LabelStatus.Ok) { return opened; }

        DeviceLabel grown = Plan(label, first.Layout.LogBytes, device.SizeBytes, out _);
        if (grown.Sequence == label.Sequence) { return opened; }
        Errno status = await PrepareAsync(device, label, grown);
        if (status is not Errno.None)
        {
            return opened with { Text = $"the added space cannot be written: {ErrnoText.Of(status)}" };
        }
        status = await WriteLabelAsync(device, grown, LabelFormat.Copies - 1); // commits the growth
        return status is Errno.None ? await FinishAsync(reactor, device, grown) : Failed(status);
    }

    private static long PieceIn(long formerBytes, long deviceBytes, int shards) =>
        (deviceBytes - Margins.TailBytesOf(deviceBytes) - Units.RoundUp(formerBytes, HeaderBlock.AreaBytes))
            / shards / HeaderBlock.AreaBytes * HeaderBlock.AreaBytes;

    /// <summary>Prepares the new end. After a failure the OSD can go on with its former size.</summary>
    private static async ReactorTask<Errno> PrepareAsync(IBlockDevice device, DeviceLabel old, DeviceLabel grown)
    {
        long end = grown.DeviceBytes;
        using AlignedMemory zeros = new(HeaderBlock.AreaBytes);
        Errno status = await Margins.ClearAsync(device, end - Margins.TailBytesOf(end), end - zeros.Bytes);
        if (status is Errno.None)
        {
            status = await zeros.Request(IoKind.Write, end - zeros.Bytes, 0, zeros.Bytes).RunAsync(device);
        }
        // The flush also makes the new size of a file durable.
        if (status is Errno.None) { status = await device.FlushAsync(); }
        if (status is Errno.None && await NodeKeyBlock.ReadAsync(device, old.Device, old.DeviceBytes) is { } key)
        {
            status = await key.WriteAsync(device, old.Device, end);
        }
        return status;
    }

    /// <summary>Writes the labels that are missing or old. After a growth, also zeroes the former end, and gives the
    /// shards their feature.</summary>
    private static async ReactorTask<LabelResult> FinishAsync(Reactor reactor, IBlockDevice device, DeviceLabel label)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        for (int copy = LabelFormat.Copies - 1; copy >= 0; copy--)
        {
            long offset = LabelFormat.CopyOffset(copy, label.DeviceBytes);
            DeviceLabel? found = null;
            Errno read = await block.Request(IoKind.Read, offset, 0, block.Bytes).RunAsync(device);
            if (read is Errno.None) { _ = LabelFormat.TryRead(block.Span(0, block.Bytes), offset, out _, out found); }
            if (found?.Sequence == label.Sequence) { continue; }
            // No older label may stay. A dead block holds none, and does not prevent the start.
            Errno written = await WriteLabelAsync(device, label, copy);
            if (written is not Errno.None && found is not null) { return Failed(written); }
        }
        if (label.Extensions.Count == 0) { return new LabelResult(LabelStatus.Ok, label, ""); }

        // Nothing reads the former end any more, but it has the node's secret.
        long former = label.Extensions[^1].FormerBytes;
        _ = await Margins.ClearAsync(device, former - HeaderBlock.AreaBytes, former);
        Errno status = await device.FlushAsync();
        for (int shard = 0; shard < label.Shards && status is Errno.None; shard++)
        {
            // The start of a shard reports a superblock that cannot be read.
            if ((await OpenShardAsync(reactor, device, label, shard)).Layout is { } layout
                && (layout.Superblock.RefuseFeatures & ShardSuperblock.Extended) == 0)
            {
                // The opening of the log carries the feature to the other pair.
                status = await layout.UpdateAsync(
                    static old => old with { RefuseFeatures = old.RefuseFeatures | ShardSuperblock.Extended });
            }
        }
        return status is Errno.None ? new LabelResult(LabelStatus.Ok, label, "") : Failed(status);
    }

    private static async ReactorTask<Errno> WriteLabelAsync(IBlockDevice device, DeviceLabel label, int copy)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        long offset = LabelFormat.CopyOffset(copy, label.DeviceBytes);
        LabelFormat.Write(block.Span(0, block.Bytes), label, offset);
        return await block.Request(IoKind.Write, offset, 0, block.Bytes, durable: true).RunAsync(device);
    }

    private static ReactorTask<ShardLayoutResult> OpenShardAsync(Reactor reactor, IBlockDevice device,
        DeviceLabel label, int shard) =>
        ShardLayout.OpenAsync(reactor, new DevicePartition(reactor, device, label.PiecesOf(shard)), label, shard);

    private static LabelResult Failed(Errno status) =>
        new(LabelStatus.Io, null, $"writing to the device failed: {ErrnoText.Of(status)}");
}
