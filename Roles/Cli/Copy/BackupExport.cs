using System;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image export --repo</c>: writes a backup as a disk, without a cluster.</summary>
internal sealed class BackupExport(ParseResult parsed, BackupReading reading, OutputFile file, string path)
{
    public static readonly Option<bool> SkipDamaged = new("--skip-damaged")
    {
        Description = "With --repo: write zeros for damaged data, list those ranges, and exit with code 1.",
    };

    private static readonly (int Bytes, int Count)[] BufferClasses =
        [((int)(512 * Units.KiB), 64), ImageCopier.BufferClass];

    private readonly long _bytesPerSecond = CopyOptions.RateOf(parsed);
    private readonly CatalogEntry _lost = new();
    private DamageException? _damage;

    public static ExitCode Run(ParseResult parsed, ImageSpec spec, OutputFile file, string path, string format) =>
        BackupReading.Run(parsed, CommonOptions.ConfigOf(parsed), spec, BufferClasses,
            reading => new BackupExport(parsed, reading, file, path).RunAsync(spec, format));

    private async ReactorTask<ExitCode> RunAsync(ImageSpec spec, string format)
    {
        SavedImage saved = reading.Saved;
        ExportCommands.RequirePlain(parsed, spec, saved.Record.Cipher != 0, "use 'backup restore'");
        ImagePort port = PortOf(await reading.OpenAsync((long)CommonOptions.TimeoutOf(parsed).TotalNanoseconds));
        DiskWriter writer = ExportCommands.WriterOf(format, file, saved.SizeBytes);
        if (writer is Qcow2Writer stream && !file.IsDraft)
        {
            await new ImageSource(port, null).WalkAsync(stream.Reserve);
        }
        string version = $"{format} plain {CatalogEntries.FileOf(reading.Backup.Entry)} {saved.Record.Member}";
        long from = 0;
        await BlockAsync(() => from = file.Resume(version, writer.State));
        if (from == 0) { await BlockAsync(writer.Begin); }
        long bytes = await CopyAsync(new ImageSource(port, null, from), writer, version);
        await BlockAsync(writer.End);
        await BlockAsync(file.Complete);
        if (_damage is not null)
        {
            throw new OperatorException(ExitCode.Failed, $"'{reading.Backup}' was exported, but {_damage.Message}. "
                + "Zeros replace lost data within these ranges:"
                + string.Concat(_lost.Damaged.Select(range => $"\n  {range.Length} bytes at byte {range.Offset}")));
        }
        return new CopyResult($"{reading.Backup}", path, saved.SizeBytes, bytes, from)
            .Print(parsed.GetValue(CommonOptions.Json), "exported to");
    }

    private ImagePort PortOf(BackupImage image)
    {
        ImagePort port = new(image);
        image.OnFailure = (io, error) =>
        {
            port.OnImageFault(io.Status,
                error.Message + (error is DamageException ? "; --skip-damaged exports the rest" : ""));
            image.EndWaits();
        };
        if (!parsed.GetValue(SkipDamaged)) { return port; }
        image.OnSkipped = (offset, length, damage) =>
        {
            _damage ??= damage;
            DamagedRanges.Add(_lost, reading.Saved.Record.Member, offset, offset + length);
        };
        return port;
    }

    /// <returns>Bytes of data.</returns>
    private async ReactorTask<long> CopyAsync(ImageSource source, DiskWriter writer, string version)
    {
        // An exact count would download all indexes twice.
        using ProgressLine? line = !ProgressLine.IsWanted(parsed) ? null
            : new(reading.Reactor.Clock, source.Offset == 0 ? reading.Saved.DataBytes : 0);
        long bytes = 0;
        ImageCopier copier = new(reading.Reactor, source, async batch =>
        {
            await BlockAsync(() => writer.Write(batch));
            bytes += batch.DataBytes;
            line?.Show(bytes);
        })
        {
            BytesPerSecond = _bytesPerSecond,
            // A run that resumed behind skipped damage would report success.
            Save = reached => _damage is not null ? ReactorTask.Completed
                : BlockAsync(() => file.Save(version, reached, writer.State)),
        };
        await copier.RunAsync();
        return bytes;
    }

    private async ReactorTask BlockAsync(Action work) => await CopyRun.BlockAsync(reading.Reactor, () =>
    {
        work();
        return true;
    });
}
