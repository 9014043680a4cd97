using System;
using System.IO;
using System.Security.Cryptography;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Files;

/// <summary>A new file or folder. It is made in a private folder beside its place, and gets its name only when it is
/// complete and durable. It never replaces anything.</summary>
internal sealed class Destination : IDisposable
{
    private const uint OwnerOnly = 0x1C0;

    private readonly string _folder;

    public Destination(string path)
    {
        Name = path;
        RequireFree(path);
        string parent = Path.GetDirectoryName(path) is { Length: > 0 } named ? named : ".";
        // .NET drops "link/.." from a path, while the kernel follows the link. Both must mean the same folder.
        _folder = Path.Join(RealPathOf(parent), $"fastblock-get-{RandomNumberGenerator.GetHexString(8, true)}.partial");
        if (Libc.mkdirat(Libc.AT_FDCWD, _folder, OwnerOnly) != 0)
        {
            throw OperatorException.FromErrno(Libc.LastErrno, $"cannot write in {parent}");
        }
    }

    public string Name { get; }

    /// <summary>The path at which the caller makes the result.</summary>
    public string Draft => Path.Join(_folder, "draft");

    /// <summary>Chooses the path of the result as cp does: an existing folder gets it under its own name.</summary>
    /// <param name="given">Null = the current folder.</param>
    /// <param name="suffix">Added to a name that is taken from <paramref name="source"/>.</param>
    public static string PathOf(string source, string? given, string suffix)
    {
        if (given is "") { throw new OperatorException(ExitCode.Usage, "DEST is empty"); }
        if (given is "-") { throw new OperatorException(ExitCode.Usage, "DEST cannot be stdout: name a file"); }
        if (given is not null && !Directory.Exists(given))
        {
            return !given.EndsWith('/') ? given
                : throw new OperatorException(ExitCode.NotFound, $"there is no folder {given}");
        }
        string name = Path.GetFileName(source.TrimEnd('/'));
        return name is not ("" or "." or "..") ? Path.Join(given, name + suffix)
            : throw new OperatorException(ExitCode.Usage, $"{source} has no name of its own: give a new one as DEST");
    }

    public static void RequireFree(string path)
    {
        if (Libc.lstat(path, out _) == 0) { throw Exists(path); }
        if (Libc.LastErrno != Errno.NotFound) { throw OperatorException.FromErrno(Libc.LastErrno, path); }
    }

    public void Complete()
    {
        using (OpenFile folder = OpenFile.At(_folder, Libc.O_RDONLY)) { folder.Require(Libc.syncfs(folder.Fd)); }
        Errno error = ErrorOf(Libc.renameat2(Libc.AT_FDCWD, Draft, Libc.AT_FDCWD, Name, Libc.RENAME_NOREPLACE));
        if (error == Errno.Invalid) { error = RenameWithoutFlag(); }
        if (error == Errno.Exists) { throw Exists(Name); }
        if (error != Errno.None) { throw OperatorException.FromErrno(error, Name); }
        DurableFile.SyncFolderOf(_folder);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private static OperatorException Exists(string path) =>
        new(ExitCode.Exists, $"{path} exists, and is never overwritten: give another DEST");

    private static Errno ErrorOf(int result) => result == 0 ? Errno.None : Libc.LastErrno;

    private static unsafe string RealPathOf(string folder)
    {
        const int MaxPathBytes = 4096;
        sbyte* real = stackalloc sbyte[MaxPathBytes];
        return Libc.realpath(folder, real) is not null ? new string(real)
            : throw OperatorException.FromErrno(Libc.LastErrno, folder);
    }

    /// <summary>NFS lacks RENAME_NOREPLACE. But link and mkdir refuse a name that is taken, too.</summary>
    private Errno RenameWithoutFlag()
    {
        if (!Directory.Exists(Draft)) { return ErrorOf(Libc.link(Draft, Name)); }
        Errno error = ErrorOf(Libc.mkdirat(Libc.AT_FDCWD, Name, OwnerOnly));
        if (error != Errno.None) { return error; }
        error = ErrorOf(Libc.renameat(Libc.AT_FDCWD, Draft, Libc.AT_FDCWD, Name));
        if (error != Errno.None) { _ = Libc.unlinkat(Libc.AT_FDCWD, Name, Libc.AT_REMOVEDIR); }
        return error;
    }
}
