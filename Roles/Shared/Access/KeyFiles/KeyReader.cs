using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Shared.Access.KeyFiles;

/// <summary>Reads and writes key files.</summary>
internal static class KeyReader
{
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    /// <summary>Reads a key file. Every failure is a mistake of the operator that names the file.</summary>
    /// <param name="isOpen">True if every user of the machine can read it.</param>
    public static KeyFile Read(string path, out bool isOpen)
    {
        byte[] bytes = new byte[KeyText.MaxBytes + 1];
        int length = 0;
        isOpen = false;
        if (path.Length == 0) { throw new OperatorException(ExitCode.Usage, "the name of the key file is empty"); }
        if (Directory.Exists(path))
        {
            throw new OperatorException(ExitCode.Usage, $"key file '{path}' is a folder: name the file in it");
        }
        try
        {
            // Not ReadAllBytes: it may be a pipe, or a device without an end.
            using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete,
                bufferSize: 0);
            while (length < bytes.Length && file.Read(bytes, length, bytes.Length - length) is > 0 and int more)
            {
                length += more;
            }
            isOpen = (File.GetUnixFileMode(file.SafeFileHandle) & Others) != 0;
        }
        catch (Exception missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new OperatorException(ExitCode.Usage, $"key file '{path}' does not exist");
        }
        catch (UnauthorizedAccessException)
        {
            throw new OperatorException(ExitCode.Permission,
                $"key file '{path}' cannot be read by this user: run the command as its owner, or 'chown' the file");
        }
        catch (IOException failure)
        {
            throw new OperatorException(ExitCode.Failed, $"key file '{path}' cannot be read: {failure.Message}");
        }
        return KeyText.TryRead(bytes.AsSpan(0, length), out KeyFile? key, out string whyNot) ? key
            : throw new OperatorException(ExitCode.Usage, $"key file '{path}': {whyNot}");
    }

    /// <summary>Writes a new file that only its owner can read. An existing file is never replaced: it may be the last
    /// copy of a key.</summary>
    public static void Write(string path, string text)
    {
        try
        {
            using FileStream file = new(path, new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            });
            file.Write(System.Text.Encoding.UTF8.GetBytes(text));
            file.Flush(flushToDisk: true);
        }
        catch (IOException) when (File.Exists(path))
        {
            throw Exists(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            ExitCode code = failure is UnauthorizedAccessException ? ExitCode.Permission
                : failure is DirectoryNotFoundException ? ExitCode.NotFound : ExitCode.Failed;
            throw new OperatorException(code, $"key file '{path}' cannot be written: {failure.Message}");
        }
        // Without its folder, the file would be gone after a power cut.
        Errno synced = UringFile.SyncDirectoryOf(path);
        if (synced is not (Errno.None or Errno.Invalid))
        {
            throw OperatorException.FromErrno(synced, $"the folder of {path} cannot be written");
        }
    }

    /// <summary>Returns the error for a file that is there already.</summary>
    public static OperatorException Exists(string path) => new(ExitCode.Exists,
        $"key file '{path}' exists already, and is not replaced: move it away, or name another with --out FILE");
}
