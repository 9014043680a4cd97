using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Text;

namespace Fastblock.Native.Linux;

/// <summary>Starts this program anew in the same process.</summary>
internal static unsafe class OwnProgram
{
    private const int F_SETFD = 2, FD_CLOEXEC = 1, StandardStreams = 3;

    /// <summary>Returns the command line, with one character for each byte.</summary>
    public static List<string> ReadArguments() =>
        [.. Encoding.Latin1.GetString(File.ReadAllBytes("/proc/self/cmdline"))[..^1].Split('\0')];

    /// <summary>Keeps all files but the standard streams from the next program. Libraries leave theirs open.</summary>
    public static void CloseFilesAtStart()
    {
        foreach (string path in Directory.GetFileSystemEntries("/proc/self/fd"))
        {
            int fd = int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture);
            if (fd >= StandardStreams) { _ = Libc.fcntl(fd, F_SETFD, (void*)FD_CLOEXEC); }
        }
    }

    /// <summary>Returns only after a failure.</summary>
    /// <param name="arguments">In the form of <see cref="ReadArguments"/>.</param>
    public static void StartAnew(List<string> arguments)
    {
        fixed (byte* text = Encoding.Latin1.GetBytes(string.Join('\0', arguments) + '\0'))
        fixed (nint* argv = new nint[arguments.Count + 1])
        {
            for (int i = 0, at = 0; i < arguments.Count; at += arguments[i++].Length + 1)
            {
                argv[i] = (nint)(text + at);
            }
            _ = Libc.execv(Environment.ProcessPath!, (byte**)argv);
        }
    }
}
