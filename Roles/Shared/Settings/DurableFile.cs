using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Replaces small files so that a crash leaves either the old one or the new one. Blocks.</summary>
internal static class DurableFile
{
    /// <param name="draft">A name in the same folder that no other process writes to.</param>
    public static void Write(string path, string draft, string text, UnixFileMode mode) =>
        Write(path, draft, Encoding.UTF8.GetBytes(text), mode);

    /// <inheritdoc cref="Write(string, string, string, UnixFileMode)"/>
    public static void Write(string path, string draft, byte[] bytes, UnixFileMode mode)
    {
        WriteDraft(draft, bytes, mode);
        Rename(draft, path);
    }

    /// <summary>Writes a new file durably, for <see cref="Rename"/>.</summary>
    public static void WriteDraft(string draft, byte[] bytes, UnixFileMode mode)
    {
        File.Delete(draft);
        FileStreamOptions options = new()
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            Share = FileShare.ReadWrite,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        };
        using FileStream file = new(draft, options);
        File.SetUnixFileMode(file.SafeFileHandle, mode);
        file.Write(bytes);
        file.Flush(flushToDisk: true);
    }

    /// <summary>Gives a complete file its final name.</summary>
    public static void Rename(string draft, string path, bool overwrite = true)
    {
        File.Move(draft, path, overwrite);
        RequireSynced(UringFile.SyncDirectoryOf(path), path);
    }

    /// <summary>Makes it durable that a file exists, or is gone.</summary>
    public static void SyncFolderOf(string path) => RequireSynced(UringFile.SyncDirectoryOf(path), path);

    private static void RequireSynced(Errno error, string path)
    {
        if (error is not (Errno.None or Errno.Invalid))
        {
            throw OperatorException.FromErrno(error, $"the folder of {path} cannot be written");
        }
    }
}
