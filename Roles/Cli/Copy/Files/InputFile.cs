using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>A file, a block device or a pipe to read from, with a buffer for small reads. Blocks.</summary>
internal sealed class InputFile : IDisposable
{
    private const int BufferBytes = (int)(64 * Units.KiB);

    /// <summary>ENXIO: the answer of SEEK_DATA if only a hole follows.</summary>
    private const Errno NoMoreData = (Errno)6;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private OpenFile _file;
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

    public string Name { get; }
    public bool IsDevice { get; }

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

    /// <summary>Returns the first sector, or as much as there is. Must come before all reads.</summary>
    public ReadOnlySpan<byte> Peek()
    {
        if (!IsPipe) { _file.Seek(_buffered); }
        while (_buffered < Units.SectorBytes && _file.ReadSome(_buffer.AsSpan(_buffered)) is > 0 and int count)
        {
            _buffered += count;
        }
        return _buffer.AsSpan(0, Math.Min(_buffered, Units.SectorBytes));
    }

    /// <returns>Bytes read; fewer than asked for only at the end.</returns>
    public int Read(Span<byte> into)
    {
        int done = 0;
        while (done < into.Length && Position < Length && ReadSome(into[done..]) is > 0 and int count)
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
        if (Version is null) { return (from, Length); }
        long start = Libc.lseek(_file.Fd, from, Libc.SEEK_DATA);
        if (start < 0) { return (Libc.LastErrno == NoMoreData ? Length : from, Length); }
        long end = Units.RoundUp(_file.Seek(start, Libc.SEEK_HOLE), Units.BlockBytes);
        return (Math.Min(Length, Math.Max(from, start - (start % Units.BlockBytes))), Math.Min(Length, end));
    }

    /// <summary>Reads all of a pipe into a temporary file without a name, and goes on with that file.</summary>
    public void Spool()
    {
        string folder = Environment.GetEnvironmentVariable("TMPDIR") is { Length: > 0 } named ? named : "/var/tmp";
        string path = Path.Combine(folder, $"fastblock-{Guid.NewGuid():N}");
        using OpenFile pipe = _file;
        try
        {
            _file = OpenFile.At(path, Libc.O_RDWR | Libc.O_CREAT | Libc.O_EXCL);
            _file.Require(Libc.unlink(path));
            for (; _buffered > 0; _buffered = pipe.ReadSome(_buffer)) { _file.Write(_buffer.AsSpan(0, _buffered)); }
        }
        catch (OperatorException error)
        {
            throw Refusal($"needs a temporary copy, whose folder TMPDIR can name: {error.Message}");
        }
        (IsPipe, Length) = (false, _file.Seek(0, Libc.SEEK_END));
    }

    /// <summary>Throws if the file has changed since it was opened.</summary>
    public void RequireUnchanged()
    {
        if (Version is not null && Version != VersionOf(_file.Status)) { throw Refusal("changed while it was read"); }
    }

    public void Dispose() => _file.Dispose();

    private static string VersionOf(FileStatus status) =>
        $"{status.Inode} {status.SizeBytes} {status.ChangedSeconds} {status.ChangedNanos}";

    private int ReadSome(Span<byte> into)
    {
        while (Position < _bufferStart || Position >= _bufferStart + _buffered)
        {
            (_bufferStart, _buffered) = (IsPipe ? _bufferStart + _buffered : _file.Seek(Position), 0);
            if (_bufferStart == Position && into.Length >= BufferBytes)
            {
                int direct = _file.ReadSome(into);
                _bufferStart += direct;
                return direct;
            }
            _buffered = _file.ReadSome(_buffer);
            if (_buffered == 0) { return 0; }
        }
        int from = (int)(Position - _bufferStart), count = Math.Min(into.Length, _buffered - from);
        _buffer.AsSpan(from, count).CopyTo(into);
        return count;
    }
}
