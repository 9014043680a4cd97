using System;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Cli.Fsck;

/// <summary>A device that no server has open, for the offline readers. It is locked, so the device of a running server
/// is refused. It is opened read-only, so a write-protected copy will do.</summary>
internal sealed class OfflineDevice(Reactor reactor, IDeviceFile file)
{
    public Reactor Reactor { get; } = reactor;
    public string Path { get; } = file.Path;
    public IBlockDevice Device { get; } = file.On(reactor);

    /// <summary>Runs a reader on a device, on a reactor of this thread.</summary>
    /// <param name="who">The command, for error messages.</param>
    public static ExitCode Read(
        string path, string who, Func<OfflineDevice, ReactorTask<ExitCode>> reader, bool allowsNoIommu = false)
    {
        using ClientReactor thread = ClientReactor.Create();
        using IDeviceFile opened =
            DeviceFile.Open(path, who, new DeviceAccess { IsReadOnly = true, AllowsNoIommu = allowsNoIommu });
        return thread.RunToEnd(() => reader(new OfflineDevice(thread.Reactor, opened)));
    }

    /// <summary>Returns the device's label. A device without a sound label cannot be read further.</summary>
    public async ReactorTask<DeviceLabel> LabelAsync()
    {
        LabelResult result = await LabelledDevice.ReadLabelAsync(Device);
        return result is { Status: LabelStatus.Ok, Label: DeviceLabel label } ? label
            : throw new OperatorException(DeviceFile.CodeOf(result.Status), $"{Path}: {result.Text}");
    }

    /// <summary>Returns one shard's part of the device.</summary>
    public IBlockDevice PartOf(DeviceLabel label, int shard) =>
        label.PiecesOf(shard)[^1].EndBytes <= Device.SizeBytes
        ? new DevicePartition(Reactor, Device, label.PiecesOf(shard))
        : throw new OperatorException(DeviceFile.CodeOf(LabelStatus.TooSmall),
            $"{Path}: the device is cut short: shard {shard} ends at byte "
            + $"{label.PiecesOf(shard)[^1].EndBytes}, the device at {Device.SizeBytes}");

    /// <summary>Opens one shard for reading. If that fails, the text of the result says why.</summary>
    public ReactorTask<ShardLayoutResult> ShardAsync(DeviceLabel label, int shard) =>
        ShardLayout.OpenAsync(Reactor, PartOf(label, shard), label, shard);
}
