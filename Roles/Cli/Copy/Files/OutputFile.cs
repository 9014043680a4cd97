using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>A file, a block device or a pipe that is written from start to end. A file is a draft, NAME.partial, until
/// it is complete. Blocks.</summary>
internal sealed class OutputFile : IDisposable
{
    private const int BufferBytes = (int)(256 * Units.KiB), DirectBytes = (int)(64 * Units.KiB);

    /// <summary>Bytes after which the disk is told to begin writing, so that a later sync has little to do.</summary>
    private const long WriteBackBytes = 16 * Units.MiB;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly OpenFile _file;
    private readonly string? _finalPath;
    private readonly bool _isDevice;
    private int _buffered;
    private long _writtenBack;
    private bool _keepsDraft;

    /// <summary>Writes to a descriptor as to a pipe.</summary>
    public OutputFile(OpenFile file) => _file = file;

    private OutputFile(OpenFile file, string? finalPath) : this(file) =>
        (_finalPath, _isDevice) = (finalPath, finalPath is null);

    /// <summary>True for a file: it can be changed later, and the work can go on after a kill.</summary>
    public bool IsDraft => _finalPath is not null;

    /// <summary>Bytes so far, holes included.</summary>
    public long Position { get; private set; }

    private string NotePath => _file.Name + ".state";

    public static bool IsStdout(string path) => path is "-" or "/dev/stdout";

    /// <param name="replaces">True if an existing file or the contents of a device may be lost.</param>
    public static OutputFile Open(string path, bool replaces)
    {
        if (IsStdout(path))
        {
            return Console.IsOutputRedirected ? new OutputFile(new OpenFile(1, "stdout"))
                : throw new OperatorException(ExitCode.Usage, "stdout is a terminal: name a file, or use a pipe");
        }
        if (path.Length == 0) { throw new OperatorException(ExitCode.Usage, "the name of the file is empty"); }
        if (Libc.stat(path, out FileStatus status) != 0) { return OpenDraft(path); }
        if (!status.IsRegularFile && !status.IsBlockDevice) { return new OutputFile(OpenFile.At(path, Libc.O_WRONLY)); }
        if (!replaces) { throw new OperatorException(ExitCode.Exists, $"{path} exists: --force overwrites it"); }
        QemuLocks.RequireUnused(path);
        return status.IsBlockDevice ? new OutputFile(OpenFile.At(path, Libc.O_WRONLY | Libc.O_EXCL), finalPath: null)
            : OpenDraft(File.ResolveLinkTarget(Path.GetFullPath(path), returnFinalTarget: true)?.FullName ?? path);
    }

    /// <summary>Refuses a device that is too small, before anything is written.</summary>
    public void RequireRoom(long bytes)
    {
        if (!_isDevice) { return; }
        long room = _file.Seek(0, Libc.SEEK_END);
        _file.Seek(0);
        if (room >= bytes) { return; }
        throw new OperatorException(ExitCode.WrongState, $"{_file.Name} has {room} bytes, and {bytes} are needed");
    }

    /// <summary>Goes on with the draft of an earlier command if that had the same source. Otherwise empties it. Must
    /// come before all writes.</summary>
    /// <param name="source">Names the contents and their format; null = they cannot be recognised.</param>
    /// <param name="state">Gets the bytes that were saved.</param>
    /// <returns>The offset that was saved, or 0.</returns>
    public long Resume(string? source, Span<byte> state)
    {
        if (!IsDraft) { return 0; }
        DraftNote note = source is null ? default : DraftNote.Read(NotePath, source, state, _file.Status.SizeBytes);
        _keepsDraft = note.Reached > 0;
        if (!_keepsDraft && File.Exists(NotePath))
        {
            File.Delete(NotePath);
            DurableFile.SyncFolderOf(NotePath);
        }
        _file.Require(Libc.ftruncate(_file.Fd, note.FileBytes));
        Position = _file.Seek(note.FileBytes);
        return note.Reached;
    }

    /// <summary>Makes a draft durable, and notes beside it how far the work has come.</summary>
    public void Save(string? source, long reached, ReadOnlySpan<byte> state)
    {
        if (!IsDraft || source is null || reached == 0) { return; }
        Sync();
        new DraftNote(reached, Position).Write(NotePath, source, state);
        _keepsDraft = true;
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length >= DirectBytes || bytes.Length > BufferBytes - _buffered) { Flush(); }
        if (bytes.Length >= DirectBytes) { _file.Write(bytes); }
        else
        {
            bytes.CopyTo(_buffer.AsSpan(_buffered));
            _buffered += bytes.Length;
        }
        Position += bytes.Length;
        if (Position - _writtenBack < WriteBackBytes) { return; }
        _ = Libc.sync_file_range(_file.Fd, _writtenBack, 0, Libc.SYNC_FILE_RANGE_WRITE); // only a request
        _writtenBack = Position;
    }

    /// <summary>Adds zeros up to an offset: as a hole, where that is possible.</summary>
    public void FillTo(long end)
    {
        if (end == Position) { return; }
        const int Punch = Libc.FALLOC_FL_PUNCH_HOLE | Libc.FALLOC_FL_KEEP_SIZE;
        Flush();
        if (IsDraft || (_isDevice && Libc.fallocate(_file.Fd, Punch, Position, end - Position) == 0))
        {
            if (Libc.lseek(_file.Fd, end, Libc.SEEK_SET) < 0)
            {
                throw new OperatorException(ExitCode.Failed,
                    $"{_file.Name}: its file system has no files that large; qcow2 needs only the size of the data");
            }
            Position = end;
        }
        Span<byte> zeros = _buffer.AsSpan(0, (int)Math.Min(BufferBytes, end - Position));
        zeros.Clear();
        for (; Position < end; Position += zeros.Length)
        {
            zeros = zeros[..(int)Math.Min(zeros.Length, end - Position)];
            _file.Write(zeros);
        }
    }

    /// <summary>Replaces the first bytes of a draft, as its last write.</summary>
    public void WriteHead(ReadOnlySpan<byte> bytes)
    {
        Flush();
        _file.Seek(0);
        _file.Write(bytes);
    }

    /// <summary>Makes everything durable, and gives a draft its name.</summary>
    public void Complete()
    {
        Sync();
        if (_finalPath is null) { return; }
        DraftNote.Delete(NotePath);
        DurableFile.Rename(_file.Name, _finalPath);
        _keepsDraft = true; // the name may be another command's by now
    }

    /// <summary>Closes the file. Removes a draft with which no command could go on.</summary>
    public void Dispose()
    {
        if (IsDraft && !_keepsDraft) { _ = Libc.unlink(_file.Name); }
        _file.Dispose();
    }

    private static OutputFile OpenDraft(string path)
    {
        string draft = path + ".partial";
        bool exists = Libc.lstat(draft, out _) == 0;
        OpenFile file = OpenFile.At(draft, Libc.O_RDWR | (exists ? 0 : Libc.O_CREAT | Libc.O_EXCL));
        string? whyNot = !file.TryLock() ? "is being written by another command"
            : Libc.lstat(draft, out FileStatus named) != 0 || !named.IsRegularFile || named.Inode != file.Status.Inode
                || (exists && FileOwner.IsForeign(draft)) ? "is in the way, and is no file of this user" : null;
        if (whyNot is null) { return new OutputFile(file, path) { _keepsDraft = exists }; }
        file.Dispose();
        throw new OperatorException(ExitCode.WrongState, $"{draft} {whyNot}");
    }

    private void Flush()
    {
        _file.Write(_buffer.AsSpan(0, _buffered));
        _buffered = 0;
    }

    private void Sync()
    {
        Flush();
        if (IsDraft) { _file.Require(Libc.ftruncate(_file.Fd, Position)); } // it may end with a hole
        if (_file.Status is { IsRegularFile: true } or { IsBlockDevice: true }) { _file.Require(Libc.fsync(_file.Fd)); }
    }
}
