using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>The two ends of an OSD's device, where other programs look for their signatures. They hold the label
/// areas and zeros, and nothing of clients (docs/decisions/signatures-on-disks.md).</summary>
internal static class Margins
{
    /// <summary>The farthest signature, the last place of LUKS2, falls on the first shard's superblock.</summary>
    public const int HeadBytes = (int)(4 * Units.MiB);

    /// <summary>The farthest signature, of a Promise RAID, lies 3,087 sectors before the end.</summary>
    public const int TailBytes = (int)(2 * Units.MiB);

    /// <summary>Smaller devices have no margins, which would take more than a sixteenth.</summary>
    public const long MinDeviceBytes = 16 * (HeadBytes + TailBytes);

    private const int StepBytes = HeaderBlock.AreaBytes;

    /// <summary>Erases what an earlier use of a device has left at its ends. The labels and the mark of the mkfs
    /// stay. Zeros are not written again, so a sparse file takes no room for them.</summary>
    public static async ReactorTask<Errno> ClearAsync(IBlockDevice device)
    {
        long head = Math.Min(HeadBytes, device.SizeBytes), tail = Math.Max(head, device.SizeBytes - TailBytes);
        Errno status = await ClearAsync(device, 0, head);
        return status is Errno.None ? await ClearAsync(device, tail, device.SizeBytes) : status;
    }

    private static async ReactorTask<Errno> ClearAsync(IBlockDevice device, long from, long to)
    {
        using AlignedMemory found = new(StepBytes), zeros = new(HeaderBlock.BlockBytes);
        for (long step = from; step < to; step += StepBytes)
        {
            int bytes = (int)Math.Min(StepBytes, to - step);
            bool isRead = await found.Request(IoKind.Read, step, 0, bytes).RunAsync(device) is Errno.None;
            for (int at = 0; at < bytes; at += HeaderBlock.BlockBytes)
            {
                bool isZero = isRead && !found.Span(at, HeaderBlock.BlockBytes).ContainsAnyExcept((byte)0);
                if (isZero || IsKept(step + at, device.SizeBytes)) { continue; }
                Errno status = await zeros.Request(IoKind.Write, step + at, 0, zeros.Bytes).RunAsync(device);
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
