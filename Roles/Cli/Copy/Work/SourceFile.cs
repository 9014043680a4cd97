using System;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>A file as the source of a copy. It is read, and decrypted with --data-key, on another thread.</summary>
internal sealed class SourceFile : ICopySource, IDisposable
{
    private readonly CopyRun _run;
    private readonly InputFile _file;
    private readonly IDiskReader _reader;
    private readonly ImageCipher? _cipher;
    private long _dataBytes;

    /// <summary>Checks the whole structure of the file, unless it is a pipe. Blocks.</summary>
    /// <param name="format">Tells apart the ways in which one file can be read.</param>
    public SourceFile(CopyRun run, InputFile file, IDiskReader reader, string format = "")
    {
        (_run, _file, _reader) = (run, file, reader);
        DataKey? key = run.Parsed.GetValue(CopyOptions.DataKeyFile) is { } path ? ReadDataKey(path) : null;
        _dataBytes = reader.Begin(0);
        KeyCheck = key?.Check ?? 0;
        _cipher = key is null ? null : new ImageCipher(key);
        Version = file.Version is null || reader is RawReader { IsStream: true } ? null
            : $"{file.Version} {reader is RawReader}{format} {key?.Check:x}";
    }

    public string Name => _file.Name;
    public long SizeBytes => _reader.SizeBytes;
    public bool ReadsAhead => false;

    /// <summary>The check of the key from --data-key; 0 = none was given.</summary>
    public ulong KeyCheck { get; }

    /// <summary>Differs whenever the extents may differ; null = that cannot be known.</summary>
    public string? Version { get; }

    /// <summary>Opens the file that a command line names.</summary>
    public static InputFile Open(ParseResult parsed, string path)
    {
        bool hasKeyOnStdin = IsStdin(parsed.GetValue(CommonOptions.ImageKey))
            || IsStdin(parsed.GetValue(CopyOptions.DataKeyFile));
        return !hasKeyOnStdin || !IsStdin(path) ? InputFile.Open(path)
            : throw new OperatorException(ExitCode.Usage, "stdin cannot bring both the data and a key");

        static bool IsStdin(string? name) => name is "-" or "/dev/stdin";
    }

    public async ReactorTask ResumeAsync(long from)
    {
        if (from > 0) { _dataBytes = await _run.BlockAsync(() => _reader.Begin(from)); }
    }

    public async ReactorTask<long> CountAsync()
    {
        await ReactorTask.Completed;
        return _dataBytes;
    }

    public ReactorTask<bool> FillAsync(CopyBatch batch) => _run.BlockAsync(() =>
    {
        bool hasMore = _reader.Fill(batch);
        foreach (CopyExtent extent in batch.Extents)
        {
            if (!extent.IsZero) { _cipher?.Decrypt(extent.Offset, batch.DataOf(extent)); }
        }
        if (!hasMore) { _file.RequireUnchanged(); }
        return hasMore;
    });

    public void Dispose() => _cipher?.Dispose();

    private static DataKey ReadDataKey(string path)
    {
        ImageKeySubcommands.RequireOpenSsl();
        CoreDumps.Forbid();
        ImageSecret? secret = path.Length == 0 || Directory.Exists(path) ? null : new SecretPlace(path).Read("");
        return secret is { Kind: ImageSecretKind.DataKey } && DataKey.IsUsable(secret.Bytes) ? new DataKey(secret.Bytes)
            : throw new OperatorException(ExitCode.Usage,
                $"--data-key: '{path}' is no file that 'fastblock image key export' has written");
    }
}
