using System;
using System.Collections.Generic;
using System.Formats.Tar;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Files;

/// <summary>Writes a guest's file or folder on this host. The guest is not trusted, nor is the appliance that has
/// mounted its disk. So every name is new, and lies directly in a folder that this class has made: no write can pass
/// through a link. Everything belongs to the caller, and only the caller may open the top.</summary>
/// <param name="top">The path of the result, within a private folder.</param>
internal sealed class LocalCopy(string top, Action<string> warn)
{
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode Special = UnixFileMode.SetUser | UnixFileMode.SetGroup | UnixFileMode.StickyBit;
    private const int MaxWarnings = 20;

    private readonly byte[] _buffer = new byte[64 * Units.KiB];

    /// <summary>The folders that were made, with their times in the guest.</summary>
    private readonly Dictionary<string, DateTimeOffset> _folders = [];
    private long _warnings;

    /// <summary>Bytes of all regular files.</summary>
    public long Bytes { get; private set; }

    /// <summary>Number of devices and pipes, which are left out.</summary>
    public long Skipped { get; private set; }

    public void WriteFile(Stream data, GuestFile file)
    {
        long seconds = Math.Clamp(file.ModifiedSeconds, 0, DateTimeOffset.MaxValue.ToUnixTimeSeconds());
        UnixFileMode mode = (UnixFileMode)(file.Mode & (long)Owner) | UnixFileMode.UserRead;
        Write(top, data, mode, DateTimeOffset.FromUnixTimeSeconds(seconds));
        if (Bytes != file.SizeBytes) { throw new EndOfStreamException(); }
    }

    /// <summary>Stores an archive as it is.</summary>
    public void WriteArchive(Stream archive) =>
        Write(top, archive, UnixFileMode.UserRead | UnixFileMode.UserWrite, DateTimeOffset.UtcNow);

    /// <summary>Unpacks an archive that begins with its top, and names each folder before its contents.</summary>
    public void WriteFolder(Stream archive)
    {
        using TarReader reader = new(archive, leaveOpen: true);
        while (Next(reader) is { } entry) { Add(entry); }
        if (_folders.Count == 0) { throw new EndOfStreamException(); }
        // Each new entry has changed the time of its folder.
        foreach ((string path, DateTimeOffset time) in _folders)
        {
            Directory.SetLastWriteTimeUtc(path, time.UtcDateTime);
        }
        if (_warnings > MaxWarnings) { warn($"{_warnings - MaxWarnings} more entries are left out or renamed"); }
    }

    private static TarEntry? Next(TarReader reader)
    {
        try { return reader.GetNextEntry(); }
        catch (Exception failure) when (failure is InvalidDataException or FormatException or NotSupportedException
            or OverflowException or ArgumentException or InvalidOperationException)
        {
            throw new OperatorException(ExitCode.Failed,
                $"the folder cannot be unpacked: {InputFile.Printable(failure.Message)} --tar saves it as an archive");
        }
    }

    private static OperatorException Refusal(string name, string why) => new(ExitCode.Failed,
        $"'{InputFile.Printable(name)}' cannot be unpacked: {why}. --tar saves the folder as an archive");

    private static void Require(int result, string name)
    {
        if (result != 0) { throw Refusal(name, ErrnoText.Of(Libc.LastErrno)); }
    }

    private void Add(TarEntry entry)
    {
        string path = PathOf(entry.Name);
        if (path == top && entry.EntryType is not TarEntryType.Directory)
        {
            throw Refusal(entry.Name, "it is no folder");
        }
        if (Libc.lstat(path, out _) == 0) { throw Refusal(entry.Name, "another entry has the same name here"); }
        if ((entry.Name + entry.LinkName).Contains('\uFFFD', StringComparison.Ordinal))
        {
            Warn(entry, "has bytes in its name or link that are not UTF-8, and are replaced");
        }
        UnixFileMode mode = entry.Mode & ~Special;
        switch (entry.EntryType)
        {
            case TarEntryType.Directory:
                // The owner must be able to fill the folder, and to remove it after a failure.
                Require(Libc.mkdirat(Libc.AT_FDCWD, path, (uint)(path == top ? Owner : mode | Owner)), entry.Name);
                _folders.Add(path, entry.ModificationTime);
                break;
            case TarEntryType.RegularFile or TarEntryType.V7RegularFile:
                long before = Bytes;
                Write(path, entry.DataStream ?? Stream.Null, mode, entry.ModificationTime);
                if (Bytes - before != entry.Length) { throw new EndOfStreamException(); }
                break;
            case TarEntryType.SymbolicLink:
                Require(Libc.symlinkat(entry.LinkName, Libc.AT_FDCWD, path), entry.Name);
                break;
            case TarEntryType.HardLink:
                // If the first name is a symbolic link, Linux links that, and not its target.
                Require(Libc.link(PathOf(entry.LinkName), path), entry.Name);
                break;
            case TarEntryType.BlockDevice or TarEntryType.CharacterDevice or TarEntryType.Fifo:
                Skipped++;
                Warn(entry, "is a device or a pipe, and is left out");
                break;
            default:
                throw Refusal(entry.Name, "its type is unknown");
        }
    }

    /// <summary>Returns the place of a name of the archive, or throws if that is not in one of the folders.</summary>
    private string PathOf(string name)
    {
        string[] parts = [.. name.Split('/').Where(part => part is not ("" or "."))];
        if (parts.Length == 0) { return top; }
        string parent = Path.Join([top, .. parts[..^1]]);
        bool isPlain = parts[^1] != ".." && !name.Contains('\0', StringComparison.Ordinal);
        return isPlain && _folders.ContainsKey(parent) ? Path.Join(parent, parts[^1])
            : throw Refusal(name, "it lies outside the folder");
    }

    private void Write(string path, Stream data, UnixFileMode mode, DateTimeOffset time)
    {
        using FileStream file = new(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            UnixCreateMode = mode,
            BufferSize = 0,
        });
        while (data.ReadAtLeast(_buffer, _buffer.Length, throwOnEndOfStream: false) is > 0 and int count)
        {
            // Zeros become holes, so that a sparse file does not fill the disk.
            if (_buffer.AsSpan(0, count).ContainsAnyExcept((byte)0)) { file.Write(_buffer, 0, count); }
            else { file.Position += count; }
            Bytes += count;
        }
        file.SetLength(file.Position);
        File.SetLastWriteTimeUtc(file.SafeFileHandle, time.UtcDateTime);
    }

    private void Warn(TarEntry entry, string text)
    {
        _warnings++;
        if (_warnings <= MaxWarnings) { warn($"'{InputFile.Printable(entry.Name)}' {text}; --tar keeps it as it is"); }
    }
}
