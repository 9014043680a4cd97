using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>The two ends of an OSD's device, where other programs look for their signatures. They hold the label
/// areas and zeros, and nothing of clients (docs/design/devices.md, "Signatures on disks").</summary>
internal static class Margins
{
    /// <summary>The farthest signature, the last place of LUKS2, falls on the first shard's superblock.</summary>
    public const int HeadBytes = (int)(4 * Units.MiB);

    /// <summary>The farthest signature at a fixed place, of a Promise RAID, lies 3,087 sectors before the
    /// end.</summary>
    private const int TailBytes = (int)(2 * Units.MiB);

    /// <summary>mdadm searches this many bytes for the anchor of a DDF RAID.</summary>
    private const int WideTailBytes = (int)(32 * Units.MiB);

    /// <summary>Smaller devices have no margins, which would take more than a sixteenth.</summary>
    public const long MinDeviceBytes = 16 * (HeadBytes + TailBytes);

    private const int StepBytes = HeaderBlock.AreaBytes;

    /// <summary>Returns the margin at the end of a device. The wide one takes at most 0.4 %.</summary>
    public static int TailBytesOf(long deviceBytes) => deviceBytes >= 256L * WideTailBytes ? WideTailBytes : TailBytes;

    /// <summary>True if a device has no margins, and a new mkfs would give it some.</summary>
    public static bool AreLacking(DeviceLabel label, long deviceBytes)
    {
        FormatOptions anew = new()
        {
            Cluster = label.Cluster,
            Kind = label.Kind,
            NodeId = label.NodeId,
            Device = label.Device,
            Shards = label.Shards,
            HasMargins = true,
        };
        return DeviceGeometry.TryPlan(deviceBytes, anew, out DeviceGeometry geometry, out _) is LabelStatus.Ok
            && geometry.FirstPartBytes > label.FirstPartBytes;
    }

    /// <summary>Erases what an earlier use of a device has left at its ends. The labels and the mark of the mkfs
    /// stay. Zeros are not written again, so a sparse file takes no room for them.</summary>
    public static async ReactorTask<Errno> ClearAsync(IBlockDevice device)
    {
        long head = Math.Min(HeadBytes, device.SizeBytes);
        long tail = Math.Max(head, device.SizeBytes - TailBytesOf(device.SizeBytes));
        Errno status = await ClearAsync(device, 0, head);
        return status is Errno.None ? await ClearAsync(device, tail, device.SizeBytes) : status;
    }

    /// <summary>Erases a range in the same way. The zeros are durable after a flush.</summary>
    public static async ReactorTask<Errno> ClearAsync(IBlockDevice device, long from, long to)
    {
        using AlignedMemory found = new(StepBytes), zeros = new(StepBytes);
        for (long step = from; step < to; step += StepBytes)
        {
            int bytes = (int)Math.Min(StepBytes, to - step);
            bool isRead = await found.Request(IoKind.Read, step, 0, bytes).RunAsync(device) is Errno.None;
            // Adjacent blocks share a write: a used disk has thousands of them.
            for (int at = 0, first = 0; at <= bytes; at += HeaderBlock.BlockBytes)
            {
                bool stays = at == bytes || IsKept(step + at, device.SizeBytes)
                    || (isRead && !found.Span(at, HeaderBlock.BlockBytes).ContainsAnyExcept((byte)0));
                if (!stays) { continue; }
                Errno status = at == first ? Errno.None
                    : await zeros.Request(IoKind.Write, step + first, 0, at - first).RunAsync(device);
                first = at + HeaderBlock.BlockBytes;
                if (status is not Errno.None) { return status; }
            }
        }
        return Errno.None;
    }

    private static bool IsKept(long offset, long deviceBytes)
    {
        for (int copy = 0; copy < LabelFormat.Copies; copy++)
        {
            if (offset == LabelFormat.CopyOffset(copy, deviceBytes)) { return true; }
        }
        return offset == MkfsMark.OffsetBytes;
    }
}
