using System;
using System.IO;
using Fastblock.Native.Linux;

namespace Fastblock.Storage.Device;

/// <summary>Finds files whose syncs are not durable. Before Linux 6.5, ext4 without a journal does not flush the disk's
/// cache after an overwrite.</summary>
internal static class Ext4Journal
{
    private static readonly Version FirstSound = new(6, 5);

    /// <param name="root">Folder with proc and sys; empty = those of this machine.</param>
    /// <returns>Null unless the path is such a file; then a text with the remedy.</returns>
    public static string? WhyUnsafe(string path, string root = "")
    {
        if (Libc.stat(path, out FileStatus file) != 0 || !file.IsRegularFile) { return null; }
        string[] release = Read($"{root}/proc/sys/kernel/osrelease").Split('.', '-', '+');
        if (release is not [string major, string minor, ..] || !Version.TryParse($"{major}.{minor}", out Version? linux)
            || linux >= FirstSound)
        {
            return null;
        }
        string? disk = Path.GetFileName(new FileInfo($"{root}/sys/dev/block/{NumberOf(file.Device)}").LinkTarget);
        if (disk is null || Read($"{root}/sys/fs/ext4/{disk}/journal_task") != "<none>") { return null; }
        return $"{path} is on ext4 without a journal, where a power cut loses acknowledged writes before Linux "
            + $"{FirstSound}: unmount it and run 'tune2fs -j /dev/{disk}', or upgrade Linux";
    }

    /// <summary>Returns MAJOR:MINOR of a device.</summary>
    internal static string NumberOf(ulong device) =>
        $"{(device >> 8) & 0xFFF}:{(device & 0xFF) | ((device >> 12) & 0xFFF00)}";

    /// <returns>Nothing if there is no such file, as for another file system.</returns>
    private static string Read(string path)
    {
        try
        {
            return File.ReadAllText(path).Trim();
        }
        catch (Exception missing) when (missing is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
