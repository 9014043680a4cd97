using System;
using System.IO;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Shared.Access;

/// <summary>A file beside the host's list of monitors that gives one start of an OSD the option --new-monitors. The
/// start deletes it, and an old one does not count: a command that was killed leaves nothing open.</summary>
internal static class NewMonitorsMark
{
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(10);

    public static string PathOf(string monsFile, uint osd) => $"{monsFile}.new-for-osd.{osd}";

    /// <param name="monsFile">Empty if the host has none.</param>
    /// <returns>True if the mark was there, and is gone now.</returns>
    public static bool TryTake(string monsFile, uint osd)
    {
        string path = PathOf(monsFile, osd);
        if (monsFile.Length == 0 || !File.Exists(path)) { return false; }
        bool counts = (DateTime.UtcNow - File.GetLastWriteTimeUtc(path)).Duration() < Life;
        return Libc.unlink(path) == 0 && counts;
    }
}
