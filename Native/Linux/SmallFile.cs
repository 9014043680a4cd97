using System;
using System.IO;
using System.Text;

namespace Fastblock.Native.Linux;

/// <summary>Reads a whole file, up to a limit: a name may lead to a pipe, or to a device without an end. Blocks, and
/// throws like <see cref="File.ReadAllBytes"/>.</summary>
internal static class SmallFile
{
    /// <param name="wasFound">True if the user has not named the file. Its <see cref="FileOwner"/> must then be
    /// trusted.</param>
    public static byte[] ReadBytes(string path, int maxBytes, bool wasFound = false)
    {
        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete,
            bufferSize: 0);
        if (wasFound && (Libc.fstat((int)file.SafeFileHandle.DangerousGetHandle(), out FileStatus status) != 0
            || !FileOwner.IsTrusted(status.Owner)))
        {
            throw new UnauthorizedAccessException($"{path} belongs to another user");
        }
        using MemoryStream bytes = new();
        Span<byte> part = stackalloc byte[4096];
        while (file.Read(part) is > 0 and int length)
        {
            if (bytes.Length + length > maxBytes) { throw new IOException($"{path} has more than {maxBytes} bytes"); }
            bytes.Write(part[..length]);
        }
        return bytes.ToArray();
    }

    /// <summary>Reads UTF-8, or the encoding that a byte order mark names.</summary>
    public static string ReadText(string path, int maxBytes)
    {
        using StreamReader text = new(new MemoryStream(ReadBytes(path, maxBytes)));
        return text.ReadToEnd();
    }

    /// <summary>Returns the last whole lines of a log that fit into the limit.</summary>
    public static string ReadEnd(string path, int maxBytes)
    {
        using FileStream log = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        bool isCut = (log.Position = Math.Max(0, log.Length - maxBytes)) > 0;
        byte[] bytes = new byte[maxBytes];
        string text = Encoding.UTF8.GetString(bytes, 0, log.ReadAtLeast(bytes, maxBytes, throwOnEndOfStream: false));
        return text[(isCut ? text.IndexOf('\n', StringComparison.Ordinal) + 1 : 0)..].TrimEnd();
    }
}
