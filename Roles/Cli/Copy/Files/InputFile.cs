using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>A file, a block device or a pipe to read from, with a buffer for small reads. It may also be a part of
/// another file, or its unpacked contents. Blocks.</summary>
internal sealed class InputFile : IDisposable
{
    private const int BufferBytes = (int)(64 * Units.KiB), MaxQuotedChars = 1000;

    /// <summary>ENXIO: the answer of SEEK_DATA if only a hole follows.</summary>
    private const Errno NoMoreData = (Errno)6;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly Stack<IDisposable> _kept = new();
    private readonly InputFile? _outer;
    private readonly bool _isPart;
    private OpenFile _file;
    private FileFilter? _filter;
    private byte[]? _head;
    private long _bufferStart;
    private int _buffered;

    public InputFile(OpenFile file)
    {
        (_file, Name) = (file, file.Name);
        FileStatus status = file.Status;
        IsPipe = !(status.IsRegularFile || status.IsBlockDevice) || file.Seek(0, Libc.SEEK_CUR) != 0;
        Length = IsPipe ? long.MaxValue : file.Seek(0, Libc.SEEK_END);
        IsDevice = status.IsBlockDevice;
        Version = IsPipe || IsDevice ? null : VersionOf(status);
    }

    private InputFile(InputFile outer, FileFilter filter) : this(filter.Output) =>
        (_outer, _filter, Patience, IsUnpacked) = (outer, filter, outer.Patience, true);

    private InputFile(InputFile outer, string name, long start, long length)
    {
        (_outer, _file, _isPart, Patience, IsDevice) = (outer, outer._file, true, outer.Patience, outer.IsDevice);
        (Name, Start, Length, IsUnpacked) = (name, outer.Start + start, length, true);
    }

    public string Name { get; }
    public bool IsDevice { get; private set; }
    public int Fd => _file.Fd;

    /// <summary>Size of the sectors of a block device that is read as it is; otherwise 512.</summary>
    public int DeviceSectorBytes => IsDevice && !IsUnpacked ? _file.SectorBytes() : Units.SectorBytes;

    /// <summary>Offset of the first byte in the file of <see cref="Fd"/>.</summary>
    public long Start { get; }

    /// <summary>True if the bytes come out of another file, whose format shows whether they are complete.</summary>
    public bool IsUnpacked { get; }

    /// <summary>Time for which a program that reads the file may make no progress.</summary>
    public TimeSpan Patience { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>True if the bytes can be read only once, and in order.</summary>
    public bool IsPipe { get; private set; }

    /// <summary>Size in bytes; the largest number for a pipe.</summary>
    public long Length { get; private set; }

    /// <summary>Differs for another file, and after a change. Null = a pipe or a device, which shows neither.</summary>
    public string? Version { get; }

    /// <summary>Offset of the next read. A pipe can only be set forward.</summary>
    public long Position { get; set; }

    /// <param name="path">"-" = stdin.</param>
    public static InputFile Open(string path) => path != "-" ? new InputFile(OpenFile.At(path, Libc.O_RDONLY))
        : Console.IsInputRedirected ? new InputFile(new OpenFile(0, "stdin"))
        : throw new OperatorException(ExitCode.Usage, "stdin is a terminal: name a file, or use a pipe");

    /// <summary>Returns the error for contents that cannot be used.</summary>
    public OperatorException Refusal(string why) => new(ExitCode.Failed, $"{Name} {why}");

    public OperatorException CutOff(string within) => Refusal($"is cut off or damaged: it ends before {within}");

    /// <summary>Makes text from a file fit for a message.</summary>
    public static string Printable(string text) =>
        string.Concat(text.Take(MaxQuotedChars).Select(letter => char.IsControl(letter) ? '?' : letter));

    /// <summary>Disposes of something together with this file.</summary>
    public T Keep<T>(T other) where T : IDisposable
    {
        _kept.Push(other);
        return other;
    }

    /// <summary>Returns a range as a file of its own. Not for pipes.</summary>
    public InputFile Part(string name, long start, long length) => Keep(new InputFile(this, name, start, length));

    /// <summary>Returns the output of a program that gets this file, as a pipe.</summary>
    public InputFile Through(string[] command) => Keep(new InputFile(this, new FileFilter(this, command)));

    /// <summary>Returns the first sector, or as much as there is. A pipe needs this before all reads.</summary>
    public ReadOnlySpan<byte> Peek() => _head ??= Head(Units.SectorBytes);

    /// <summary>Returns the first bytes, or as many as there are. A pipe needs this before all reads.</summary>
    public byte[] Head(int bytes)
    {
        if (!IsPipe) { (_bufferStart, _buffered) = (Seek(0), 0); }
        while (_buffered < bytes && Fetch(_buffer.AsSpan(_buffered)) is > 0 and int count) { _buffered += count; }
        return _buffer[..(int)Math.Min(Length, Math.Min(_buffered, bytes))];
    }

    /// <summary>Returns the last 512 bytes; nothing for a shorter file. Not for pipes.</summary>
    public byte[] LastSector() =>
        Length < Units.SectorBytes ? [] : ReadAt(Length - Units.SectorBytes, Units.SectorBytes, "its former end");

    /// <param name="what">Names the bytes in the error.</param>
    public byte[] ReadAt(long offset, int length, string what)
    {
        byte[] bytes = new byte[length];
        Position = offset;
        ReadAll(bytes, what);
        return bytes;
    }

    /// <returns>Bytes read; fewer than asked for only at the end.</returns>
    public int Read(Span<byte> into)
    {
        int done = 0;
        into = into[..(int)Math.Clamp(Length - Position, 0, into.Length)];
        while (done < into.Length && ReadSome(into[done..]) is > 0 and int count)
        {
            done += count;
            Position += count;
        }
        return done;
    }

    /// <param name="what">Names the bytes in the error.</param>
    public void ReadAll(Span<byte> into, string what)
    {
        if (Read(into) < into.Length) { throw CutOff(what); }
    }

    /// <summary>Finds the first range from an offset on that is no hole, in whole blocks. It is empty at the
    /// end.</summary>
    public (long Start, long End) FindData(long from)
    {
        if (IsPipe || IsDevice) { return (from, Length); }
        long found = Libc.lseek(_file.Fd, Start + from, Libc.SEEK_DATA), start = found - Start;
        if (found < 0) { return (Libc.LastErrno == NoMoreData ? Length : from, Length); }
        long end = Units.RoundUp(_file.Seek(found, Libc.SEEK_HOLE) - Start, Units.BlockBytes);
        return (Math.Min(Length, Math.Max(from, start - (start % Units.BlockBytes))), Math.Min(Length, end));
    }

    /// <summary>Reads all of a pipe into a sparse temporary file without a name, and goes on with that file.</summary>
    public void Spool()
    {
        if (!IsPipe) { return; }
        string folder = Environment.GetEnvironmentVariable("TMPDIR") is { Length: > 0 } named ? named : "/var/tmp";
        string path = Path.Combine(folder, $"fastblock-{Guid.NewGuid():N}");
        byte[] chunk = new byte[BufferBytes];
        bool isReading = false;
        try
        {
            OpenFile copy = Keep(OpenFile.At(path, Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL));
            copy.Require(Libc.unlink(path));
            Position = 0;
            for (int count = chunk.Length; count == chunk.Length;)
            {
                isReading = true;
                count = Read(chunk);
                isReading = false;
                if (chunk.AsSpan(0, count).ContainsAnyExcept((byte)0)) { copy.Write(chunk.AsSpan(0, count)); }
                else { copy.Seek(Position); }
            }
            copy.Require(Libc.ftruncate(copy.Fd, Position));
            _filter?.Dispose();
            _file.Dispose();
            (_file, _filter) = (copy, null);
        }
        catch (OperatorException error) when (!isReading)
        {
            throw Refusal($"needs a temporary copy, whose folder TMPDIR can name: {error.Message}");
        }
        (IsPipe, IsDevice, Length, Position, _buffered) = (false, false, Position, 0, 0);
    }

    /// <summary>Throws if the file has changed since it was opened.</summary>
    public void RequireUnchanged()
    {
        _outer?.RequireUnchanged();
        if (Version is not null && Version != VersionOf(_file.Status)) { throw Refusal("changed while it was read"); }
    }

    public void Dispose()
    {
        while (_kept.TryPop(out IDisposable? other)) { other.Dispose(); }
        _filter?.Dispose();
        if (!_isPart) { _file.Dispose(); }
    }

    private static string VersionOf(FileStatus status) =>
        $"{status.Inode} {status.SizeBytes} {status.ChangedSeconds} {status.ChangedNanos}";

    private long Seek(long offset) => _file.Seek(Start + offset) - Start;

    private int Fetch(Span<byte> into) => _filter is null ? _file.ReadSome(into) : _filter.ReadSome(into);

    private int ReadSome(Span<byte> into)
    {
        while (Position < _bufferStart || Position >= _bufferStart + _buffered)
        {
            (_bufferStart, _buffered) = (IsPipe ? _bufferStart + _buffered : Seek(Position), 0);
            if (_bufferStart == Position && into.Length >= BufferBytes)
            {
                int direct = Fetch(into);
                _bufferStart += direct;
                return direct;
            }
            _buffered = Fetch(_buffer);
            if (_buffered == 0) { return 0; }
        }
        int from = (int)(Position - _bufferStart), count = Math.Min(into.Length, _buffered - from);
        _buffer.AsSpan(from, count).CopyTo(into);
        return count;
    }
}
