using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Csi.Node;

/// <summary>Recognises, makes, mounts and grows ext4 and XFS.</summary>
internal static class FileSystems
{
    /// <summary>The list of the features of Linux 6.1 that comes with xfsprogs.</summary>
    private const string XfsFeatures = "/usr/share/xfsprogs/mkfs/lts_6.1.conf";

    private const int ExtMagicOffset = 1080, XfsInProgressOffset = 126;

    /// <summary>Highest exit code of e2fsck that leaves no errors.</summary>
    private const int Repaired = 3;

    /// <summary>Reads the superblock, which both kinds of mkfs complete last. Throws if it cannot be read.</summary>
    /// <returns>Null if the device has no complete file system of these kinds.</returns>
    public static string? Recognise(string device)
    {
        ReadOnlySpan<byte> block = FirstBlock(device);
        return block.StartsWith("XFSB"u8) ? (block[XfsInProgressOffset] == 0 ? VolumeUse.Xfs : null)
            : block[ExtMagicOffset..] is [0x53, 0xEF, ..] ? VolumeUse.Ext4 : null;
    }

    /// <summary>True if an interrupted mkfs can have left the first block.</summary>
    public static bool MayBeUnfinished(string device)
    {
        ReadOnlySpan<byte> block = FirstBlock(device);
        return block.StartsWith("XFSB"u8) ? block[XfsInProgressOffset] != 0 : !block.ContainsAnyExcept((byte)0);
    }

    public static void Make(string type, string device)
    {
        string[] options = type == VolumeUse.Ext4
            ? ["-F", "-m", "0", "-T", "default", "-E", "nodiscard,lazy_journal_init=1"]
            : HasNewXfs() ? ["-f", "-K", "-c", $"options={XfsFeatures}"] : ["-f", "-K"];
        Tool.Run($"mkfs.{type}", ["-q", .. options, device]);
    }

    /// <summary>Mounts a device. Only ext4 is checked first: a repair of XFS may throw its log away.</summary>
    public static void Mount(string type, string device, string path, IEnumerable<string> flags, bool isReadOnly)
    {
        List<string> options = ["defaults", .. flags];
        if (type == VolumeUse.Xfs) { options.Add("nouuid"); } // a clone has the UUID of its parent
        if (isReadOnly) { options.Add("ro"); }
        else if (type == VolumeUse.Ext4) { Tool.Run("e2fsck", ["-p", device], Repaired); }
        Tool.Run("mount", ["-t", type, "-o", string.Join(',', options), device, path], advice: !isReadOnly ? ""
            : "; a journal may need a replay: use the volume once for writing, or clone it as ReadOnlyMany");
    }

    /// <summary>Lets a mounted file system fill its device. The journal makes that safe from crashes.</summary>
    public static void Grow(MountEntry mount, string device) => _ = mount.Type == VolumeUse.Xfs
        ? Tool.Run("xfs_growfs", ["-d", mount.Point]) : Tool.Run("resize2fs", [device]);

    private static byte[] FirstBlock(string device)
    {
        byte[] block = new byte[Units.BlockBytes];
        using FileStream file = new(device, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);
        file.ReadExactly(block);
        return block;
    }

    /// <summary>Before 6.5, the defaults of xfsprogs suit Linux 6.1. Version 6.1 cannot read its own list.</summary>
    private static bool HasNewXfs() =>
        ProductVersion.Split(Tool.Run("mkfs.xfs", ["-V"]).Split(' ')[^1]).Numbers >= new Version(6, 5);
}
