using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Disks;

/// <summary>A disk or file that may become an OSD, or is one.</summary>
/// <param name="Label">Label of an OSD of this cluster; null = the disk has none.</param>
/// <param name="WhyNot">Reason why the disk cannot be used; null = it can.</param>
internal sealed record Disk(string Path, long SizeBytes, DeviceLabel? Label, string? WhyNot)
{
    /// <summary>Maker and model, for people.</summary>
    public string Model { get; init; } = "";

    /// <summary>True if the disk has the label of another cluster.</summary>
    public bool IsOfOtherCluster { get; init; }

    /// <summary>True if the disk is to be formatted.</summary>
    public bool IsNew => Label is null && WhyNot is null;

    /// <summary>Looks at a disk, and writes nothing. It is empty if its first and last MiB are zero, or if
    /// 'osd mkfs' has begun it.</summary>
    /// <param name="cluster">Null = the cluster does not exist yet.</param>
    public static Disk Examine(string path, Guid? cluster)
    {
        if (Labelled(path, cluster) is { } known) { return known; }
        try
        {
            // The kernel refuses this for a disk that is mounted or held. The lock of a killed command is waited for.
            using IDeviceFile file = DeviceFile.Open(path, "", new DeviceAccess { IsReadOnly = true });
            using ClientReactor thread = ClientReactor.Create();
            return Labelled(path, cluster) ?? new Disk(path, file.SizeBytes, null,
                thread.RunToEnd(() => WhyNotEmptyAsync(file.On(thread.Reactor), cluster)));
        }
        catch (OperatorException refusal)
        {
            return new Disk(path, 0, null, refusal.Message.Replace($": {path} ", "it ", StringComparison.Ordinal));
        }
    }

    /// <summary>Clears both ends of an OSD's device, after which it counts as empty, for blkid too. A
    /// label goes last, so that the device is recognised until then.</summary>
    public static void Clear(string path)
    {
        using IDeviceFile file = DeviceFile.Open(path, "leave", new DeviceAccess());
        using ClientReactor thread = ClientReactor.Create();
        Errno status = thread.RunToEnd(() => ClearAsync(file.On(thread.Reactor)));
        if (status is not Errno.None) { throw OperatorException.FromErrno(status, $"leave: {path} cannot be written"); }
    }

    private static async ReactorTask<Errno> ClearAsync(IBlockDevice device)
    {
        using AlignedMemory zeros = new(ForeignData.LookedAtBytes);
        const int Bytes = ForeignData.LookedAtBytes, Area = HeaderBlock.AreaBytes;
        // Without margins, the data of clients would still look like signatures.
        Errno cleared = await Margins.ClearAsync(device);
        if (cleared is not Errno.None) { return cleared; }
        (long, int)[] parts = [(0, Bytes), (device.SizeBytes - Bytes, Bytes - Area), (device.SizeBytes - Area, Area)];
        foreach ((long offset, int bytes) in parts)
        {
            Errno status = await zeros.Request(IoKind.Write, offset, 0, bytes, durable: true).RunAsync(device);
            if (status is not Errno.None) { return status; }
        }
        return Errno.None;
    }

    /// <returns>Null if the disk has no label, or cannot be opened.</returns>
    private static Disk? Labelled(string path, Guid? cluster)
    {
        if (DiskPatience.Peek(path) is not { Status: not LabelStatus.NotFormatted } read) { return null; }
        return read.Label is not { } label ? new Disk(path, 0, null, read.Text)
            : DiskPatience.OtherUseOf(path) is { } other
                ? new Disk(path, label.DeviceBytes, null, $"it is not empty: {other.What}")
            : label.Kind is NodeKind.Osd && label.Cluster == cluster ? new Disk(path, label.DeviceBytes, label, null)
            : new Disk(path, label.DeviceBytes, null,
                $"it belongs to {LabelledDevice.NameOf(label)} of cluster {label.Cluster}")
            { IsOfOtherCluster = label.Cluster != cluster };
    }

    private static async ReactorTask<string?> WhyNotEmptyAsync(IBlockDevice device, Guid? cluster)
    {
        if (cluster is not null && await MkfsMark.ReadAsync(device, NodeKind.Osd, cluster) is not null) { return null; }
        (Errno status, ForeignData? found) = await ForeignData.FindAsync(device);
        const int Bytes = ForeignData.LookedAtBytes;
        if (status is Errno.None && found is null && device.SizeBytes > Bytes)
        {
            // Members of some RAIDs have their signature at the end only.
            using AlignedMemory tail = new(Bytes);
            status = await tail.Request(IoKind.Read, device.SizeBytes - Bytes, 0, Bytes).RunAsync(device);
            if (tail.Span(0, Bytes).ContainsAnyExcept((byte)0))
            {
                found = new ForeignData("data in its last MiB, as a RAID has", device.SizeBytes - Bytes);
            }
        }
        return status is not Errno.None ? $"it cannot be read: {ErrnoText.Of(status)}"
            : found is null ? null : $"it is not empty: {found.What}";
    }
}
