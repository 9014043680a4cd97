using System;
using System.IO;
using System.Linq;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The file FILE.sum beside a diff, which the backup script of 0.3.0 writes. It has lines of sha256sum. Any of
/// them may fit: a merge adds its line before it replaces the diff.</summary>
internal static class SumFile
{
    private const int MaxBytes = 65536, Digits = 64;

    /// <summary>Throws if the diff has such a file, and fits none of its lines. Blocks.</summary>
    /// <returns>False if there is no checksum to compare with.</returns>
    public static bool Verify(InputFile diff)
    {
        string path = $"{diff.Name}.sum";
        if (diff.IsPipe || diff.Fd == 0 || Libc.stat(path, out FileStatus status) != 0 || !status.IsRegularFile)
        {
            return false;
        }
        using InputFile list = InputFile.Open(path);
        string text = Encoding.Latin1.GetString(list.ReadAt(0, (int)Math.Min(list.Length, MaxBytes), "its former end"));
        string[] sums = [.. text.Split('\n').Select(line => line.Split(' ')[0]).Where(sum => sum.Length == Digits)];
        if (sums.Length == 0) { return false; }
        using InputFile again = InputFile.Open(diff.Name); // the caller's file keeps its position
        string found = Encoding.Latin1.GetString(again.Through(["sha256sum"]).Peek()).Split(' ')[0];
        if (sums.Contains(found, StringComparer.OrdinalIgnoreCase)) { return true; }
        throw diff.Refusal($"is damaged: its SHA-256 is not in {Path.GetFileName(path)}; bring a good copy back");
    }
}
