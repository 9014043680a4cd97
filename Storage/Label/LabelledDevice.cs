using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>Writes and reads the label of a whole device. Each shard then opens its own part (a
/// <see cref="DevicePartition"/> at <see cref="DeviceLabel.PartOffset"/>) with
/// <see cref="ShardLayout.OpenAsync"/>.</summary>
internal static class LabelledDevice
{
    /// <summary>Formats a device (mkfs). Refuses one that carries a valid label unless forced. Old labels
    /// are wiped first, then the shards' superblocks are written, then the labels. So a device that has a label is
    /// completely formatted.</summary>
    public static async ReactorTask<LabelResult> FormatAsync(Reactor reactor, IBlockDevice device,
        FormatOptions options)
    {
        LabelStatus planned = DeviceGeometry.TryPlan(device.SizeBytes, options, out DeviceGeometry geometry,
            out string text);
        if (planned is not LabelStatus.Ok) { return new LabelResult(planned, null, text); }
        LabelResult old = await ReadLabelAsync(device);
        // writing to a bad sector may repair it
        if (old.Status is LabelStatus.Io && !options.Force) { return old; }
        if (!options.Force && old.Status is not LabelStatus.NotFormatted)
        {
            string whose = old.Label is null ? old.Text : $"it belongs to {Describe(old.Label)}";
            return new LabelResult(LabelStatus.AlreadyFormatted, old.Label,
                $"the device is formatted already: {whose}; use --force to erase everything on it");
        }
        DeviceLabel label = new()
        {
            Cluster = options.Cluster,
            Kind = options.Kind,
            NodeId = options.NodeId,
            Device = options.Device,
            Shards = options.Shards,
            DeviceBytes = device.SizeBytes,
            FirstPartBytes = geometry.FirstPartBytes,
            PartBytes = geometry.PartBytes,
            Sequence = 1,
            RefuseFeatures = 0,
            ReadOnlyFeatures = 0,
            IgnoreFeatures = 0,
            CreatedWallMillis = options.CreatedWallMillis,
        };
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Errno status = await WriteLabelsAsync(device, block, null);
        // Frees the space of the old contents. Any that remain do not carry the new device UUID.
        if (status is Errno.None)
        {
            await DiscardAsync(device, geometry.FirstPartBytes, options.Shards * geometry.PartBytes);
        }
        for (int shard = 0; shard < options.Shards && status is Errno.None; shard++)
        {
            status = await WriteSuperblocksAsync(device, block, label, geometry, shard);
        }
        if (status is Errno.None) { status = await device.FlushAsync(); }
        if (status is Errno.None) { status = await WriteLabelsAsync(device, block, label); }
        return status is Errno.None
            ? new LabelResult(LabelStatus.Ok, label, "")
            : new LabelResult(LabelStatus.Io, null, $"writing to the device failed: {ErrnoText.Of(status)}");
    }

    /// <summary>Reads the label. Refuses a device that is not the expected one, or that
    /// this program must not touch.</summary>
    public static async ReactorTask<LabelResult> OpenAsync(Reactor reactor, IBlockDevice device,
        DeviceExpectation expected)
    {
        LabelResult read = await ReadLabelAsync(device);
        return read.Status is LabelStatus.Ok
            ? Judge(read.Label!, device.SizeBytes, expected) with { LacksCopies = read.LacksCopies } : read;
    }

    /// <summary>Reads the label only. For tools, which also inspect devices that cannot be opened.</summary>
    public static async ReactorTask<LabelResult> ReadLabelAsync(IBlockDevice device)
    {
        if (device.SizeBytes < 2 * HeaderBlock.AreaBytes)
        {
            return new LabelResult(LabelStatus.NotFormatted, null, $"the device has only {device.SizeBytes} bytes");
        }
        LabelChoice choice = new();
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        for (int copy = 0; copy < LabelFormat.Copies; copy++)
        {
            long offset = LabelFormat.CopyOffset(copy, device.SizeBytes);
            Errno status = await block.Request(IoKind.Read, offset, 0, HeaderBlock.BlockBytes).RunAsync(device);
            choice.Add(status, block.Span(0, HeaderBlock.BlockBytes), offset);
        }
        return choice.Result();
    }

    private static LabelResult Judge(DeviceLabel label, long deviceBytes, DeviceExpectation expected)
    {
        string whose = Describe(label);
        LabelResult Refuse(LabelStatus status, string text) => new(status, label, text);
        ulong unknown = label.RefuseFeatures & ~LabelFormat.KnownRefuse;
        ulong unwritable = label.ReadOnlyFeatures & ~LabelFormat.KnownReadOnly;
        if ((unknown | unwritable) != 0)
        {
            return Refuse(LabelStatus.UnknownFeature,
                $"the device of {whose} uses features that this version does not know (refuse {unknown:x}, read-only "
                + $"{unwritable:x}): use a newer fastblock");
        }
        if (expected.Cluster is Guid cluster && cluster != label.Cluster)
        {
            return Refuse(LabelStatus.WrongCluster, $"the device belongs to {whose}, not to cluster {cluster}");
        }
        if ((expected.Kind is NodeKind kind && kind != label.Kind)
            || (expected.NodeId is uint id && id != label.NodeId))
        {
            return Refuse(LabelStatus.WrongNode,
                $"the device belongs to {whose}, not to "
                    + $"{(expected.NodeId is uint wanted ? $"{NameOf(expected.Kind ?? label.Kind)}.{wanted}" : expected.Kind is NodeKind.Mon ? "a monitor" : "an OSD")}");
        }
        if (deviceBytes < label.DeviceBytes)
        {
            return Refuse(LabelStatus.TooSmall,
                $"the device of {whose} has {deviceBytes} bytes but had {label.DeviceBytes} when it was "
                    + $"{(label.Extensions.Count > 0 ? "enlarged" : "formatted")}: it was cut off");
        }
        return new LabelResult(LabelStatus.Ok, label, "");
    }

    /// <summary>Returns the owner of a device as messages name it.</summary>
    public static string Describe(DeviceLabel label) =>
        $"{NameOf(label.Kind)}.{label.NodeId} of cluster {label.Cluster} (device {label.Device})";

    /// <summary>Returns the short name of a device's owner, such as osd.3 or mon.0.</summary>
    public static string NameOf(DeviceLabel label) => $"{NameOf(label.Kind)}.{label.NodeId}";

    private static string NameOf(NodeKind kind) => kind is NodeKind.Mon ? "mon" : "osd";

    /// <summary>Writes all copies durably, one after another. A null label wipes them.</summary>
    private static async ReactorTask<Errno> WriteLabelsAsync(IBlockDevice device, AlignedMemory block,
        DeviceLabel? label)
    {
        for (int copy = 0; copy < LabelFormat.Copies; copy++)
        {
            long offset = LabelFormat.CopyOffset(copy, device.SizeBytes);
            if (label is null) { block.Span(0, HeaderBlock.BlockBytes).Clear(); }
            else { LabelFormat.Write(block.Span(0, HeaderBlock.BlockBytes), label, offset); }
            Errno status = await block.Request(IoKind.Write, offset, 0, HeaderBlock.BlockBytes, durable: true)
                .RunAsync(device);
            if (status is not Errno.None) { return status; }
        }
        return Errno.None;
    }

    private static async ReactorTask<Errno> WriteSuperblocksAsync(
        IBlockDevice device, AlignedMemory block, DeviceLabel label, DeviceGeometry geometry, int shard)
    {
        ShardSuperblock superblock = new()
        {
            Device = label.Device,
            Shard = shard,
            Shards = label.Shards,
            Sequence = 1,
            PartBytes = geometry.PartBytes,
            LogOffset = geometry.LogOffset,
            SegmentBytes = geometry.SegmentBytes,
            SegmentCount = geometry.SegmentCount,
            TermCeiling = ShardSuperblock.FirstTermCeiling,
            DataOffset = geometry.DataOffset,
            DataBytes = geometry.DataBytes,
            RefuseFeatures = label.Kind is NodeKind.Osd ? ShardSuperblock.OsdFeatures : 0,
            StartBatch = 1,
            GenerationFirstBatch = 1,
        };
        // Writes every place, so that no old superblock is left.
        for (int place = 0; place < ShardSuperblock.Places; place++)
        {
            long offset = ShardSuperblock.PlaceOffset(place);
            superblock.Write(block.Span(0, HeaderBlock.BlockBytes), offset);
            Errno status = await block.Request(IoKind.Write, label.PartOffset(shard) + offset,
                0, HeaderBlock.BlockBytes)
                .RunAsync(device);
            if (status is not Errno.None) { return status; }
        }
        return Errno.None;
    }

    /// <summary>Discards a range, if the device can. Stops at the first failure.</summary>
    private static async ReactorTask DiscardAsync(IBlockDevice device, long offset, long bytes)
    {
        const long Step = Units.GiB;
        for (long end = offset + bytes; offset < end; offset += Step)
        {
            Errno status = await device.DiscardAsync(offset, (int)Math.Min(Step, end - offset));
            if (status is not Errno.None) { return; }
        }
    }
}
