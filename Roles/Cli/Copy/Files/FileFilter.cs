using System;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>Sends a file through a program, such as an unpacker. The output has an end only if the program has
/// succeeded.</summary>
internal sealed class FileFilter : IDisposable
{
    private const int BufferBytes = (int)(256 * Units.KiB);

    private readonly InputFile _source;
    private readonly HostProgram _program;
    private readonly Thread _feeder;
    private volatile OperatorException? _failure;
    private volatile bool _waitsForSource, _hasFed;
    private bool _hasEnded;

    public FileFilter(InputFile source, string[] command)
    {
        _source = source;
        _ = HostProgram.Require(source, command[0]);
        (OpenFile input, OpenFile feed) = OpenFile.Pipe(command[0]);
        (Output, OpenFile output) = OpenFile.Pipe(source.Name);
        using (input)
        using (output)
        {
            _program = new HostProgram(source, command, input.Fd, output.Fd) { IsExcused = IsFed };
        }
        _feeder = new Thread(() => Feed(feed, dropsTrailer: command[0] == "gzip")) { IsBackground = true };
        _feeder.Start();
    }

    public OpenFile Output { get; }

    /// <returns>Bytes read; 0 = the end.</returns>
    public int ReadSome(Span<byte> into)
    {
        if (!_hasEnded)
        {
            if (_program.ReadSome(Output, into) is > 0 and int count) { return count; }
            _hasEnded = true;

            // bzip2 only warns if it leaves out a damaged part at the end.
            if (_program.Finish(mayWarn: false) is { } said)
            {
                _failure ??= _source.Refusal(said.Contains("memory", StringComparison.OrdinalIgnoreCase)
                    ? $"takes too much memory to unpack ({said}): if you trust it, unpack it first"
                    : said.Contains("trailing garbage", StringComparison.Ordinal)
                    ? "has other bytes behind its packed data, such as a signature, or is cut off or damaged: if it "
                        + "has its published checksum, unpack it first"
                    : $"is cut off or damaged: {said}");
            }
        }
        return _failure is null ? 0 : throw _failure;
    }

    public void Dispose()
    {
        _program.Dispose();
        Output.Dispose();
        if (!_source.IsPipe) { _feeder.Join(); } // a pipe may stand still for ever
    }

    private bool IsFed()
    {
        bool hasFed = _hasFed;
        _hasFed = false;
        return hasFed || _waitsForSource;
    }

    private void Feed(OpenFile feed, bool dropsTrailer)
    {
        byte[] buffer = new byte[BufferBytes];
        // Only the end of a pipe shows whether the bytes before it are a trailer.
        int heldBytes = dropsTrailer ? FirmwareTrailer.MaxBytes : 0;
        try
        {
            _source.Position = 0;
            int count = Fill(buffer);
            while (count == buffer.Length)
            {
                feed.Write(buffer.AsSpan(..^heldBytes));
                buffer.AsSpan(^heldBytes..).CopyTo(buffer);
                count = heldBytes + Fill(buffer.AsSpan(heldBytes));
            }
            feed.Write(dropsTrailer ? FirmwareTrailer.Trim(buffer.AsSpan(0, count)) : buffer.AsSpan(0, count));
        }
        catch (OperatorException error)
        {
            if (_waitsForSource) { _failure = error; } // otherwise the program has ended, and says why
            _waitsForSource = false;
        }
        finally { feed.Dispose(); }
    }

    private int Fill(Span<byte> buffer)
    {
        _waitsForSource = true;
        int count = _source.Read(buffer);
        _hasFed = true;
        _waitsForSource = false;
        return count;
    }
}
