using System;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Label;

/// <summary>Tells whether another program has taken a device that still has a copy of its label. It looks only at
/// bytes that clients never write, on devices with and without <see cref="Margins"/>.</summary>
internal static class OtherUse
{
    /// <summary>The label area, and the superblock area of the first shard or a part of the margin.</summary>
    public const int HeadBytes = 2 * HeaderBlock.AreaBytes;

    private const int AlignmentOfMd = (int)(64 * Units.KiB);

    /// <summary>Returns the first offset at the end of a device that no shard reaches.</summary>
    public static long TailOffset(long deviceBytes) => (deviceBytes / AlignmentOfMd * AlignmentOfMd) - AlignmentOfMd;

    /// <param name="head">The first <see cref="HeadBytes"/> of the device.</param>
    /// <param name="tail">The device from <see cref="TailOffset"/> to its last byte; empty if it is unreadable.</param>
    /// <returns>Null if the device is still that of its label.</returns>
    public static ForeignData? Find(ReadOnlySpan<byte> head, ReadOnlySpan<byte> tail, long deviceBytes)
    {
        ForeignData? known = ForeignData.FindSignature(head);
        // A GPT counts only with its MBR. A forced mkfs of 0.1.0 or 0.2.0 leaves the table of 4 KiB sectors behind.
        if (known?.What == ForeignData.Gpt && head[510..512] is not [0x55, 0xAA]) { known = null; }
        return known ?? FindRaid(tail, TailOffset(deviceBytes)) ?? (IsOurs(head) ? null : FindUnknown(head));
    }

    /// <summary>A program that replaces the first block writes others near it. Damage to that block alone does not
    /// count: the label has further copies.</summary>
    private static ForeignData? FindUnknown(ReadOnlySpan<byte> head)
    {
        for (int at = HeaderBlock.BlockBytes; at < head.Length; at += HeaderBlock.BlockBytes)
        {
            ReadOnlySpan<byte> block = head.Slice(at, HeaderBlock.BlockBytes);
            if (!IsOurs(block) && block.ContainsAnyExcept((byte)0))
            {
                return new ForeignData("data of another program in the place of the first label", at);
            }
        }
        return null;
    }

    /// <summary>Finds the signatures of programs that write nothing to the beginning of a device.</summary>
    private static ForeignData? FindRaid(ReadOnlySpan<byte> tail, long offset)
    {
        if (tail.IsEmpty) { return null; }
        int lastBlock = (tail.Length / Units.BlockBytes * Units.BlockBytes) - Units.BlockBytes;
        ForeignData? found = ForeignData.At(tail, 0, ForeignData.MdMagic, ForeignData.Md)
            ?? ForeignData.At(tail, lastBlock - Units.BlockBytes, ForeignData.MdMagic, ForeignData.Md)
            ?? ForeignData.At(tail, lastBlock + 60, [0x83, 0x74, 0x02], "a device of DRBD");
        foreach (int sector in (ReadOnlySpan<int>)[Units.SectorBytes, Units.BlockBytes])
        {
            found ??= ForeignData.At(tail, tail.Length - sector, [0xDE, 0x11, 0xDE, 0x11], "a member of a DDF RAID")
                ?? ForeignData.At(tail, tail.Length - (2 * sector), "Intel Raid ISM"u8, "a member of an Intel RAID");
        }
        return found is null ? null : found with { Offset = offset + found.Offset };
    }

    /// <summary>All blocks of fastblock in these areas begin their magic alike.</summary>
    private static bool IsOurs(ReadOnlySpan<byte> block) => block[HeaderBlock.MagicAt..].StartsWith("FSTB"u8);
}
