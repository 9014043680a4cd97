using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image export</c>, and the steps that <c>image export-diff</c> shares.</summary>
internal static class ExportCommands
{
    public static Command CreateExport()
    {
        ManualCommand command = new("export", "Write a snapshot, an image or a backup as a raw or qcow2 disk.",
            "fastblock image export vol/vm1@monday vm1.qcow2",
            "fastblock image export vol/vm1@monday vm1.raw --rate 200M",
            "fastblock image export vol/vm1@latest vm1.qcow2 --repo ./safe.repo");
        Argument<string> image = CopyOptions.Source(), file = CopyOptions.Named("FILE", "A file, or - for stdout.");
        return command.With([image, file], CopyOptions.Format, CopyOptions.Force,
            CopyOptions.Plain, CommonOptions.ImageKey, CopyOptions.Rate, CopyOptions.NoProgress,
            RepoArguments.Repo, RepoArguments.Series, BackupExport.SkipDamaged).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(image));
            string path = parsed.GetRequiredValue(file);
            string format = parsed.GetValue(CopyOptions.Format) ?? DiskFormats.OfExport(path);
            CopyResult.RequirePrintable(parsed, path);
            bool isBackup = RepoArguments.IsGiven(parsed, BackupExport.SkipDamaged);
            using OutputFile output = OutputFile.Open(path, parsed.GetValue(CopyOptions.Force));
            return isBackup ? BackupExport.Run(parsed, spec, output, path, format)
                : CopyRun.Run(parsed, run => ExportAsync(run, spec, output, path, format));
        });
    }

    private static async ReactorTask<ExitCode> ExportAsync(CopyRun run, ImageSpec spec, OutputFile file, string path,
        string format)
    {
        ImageInfo info = await run.FindAsync(spec);
        RequirePlain(run.Parsed, spec, info.Encryption is not null, "use 'image export-diff --ciphertext'");
        SourceImage source = await SourceImage.OpenAsync(run, spec, info, run.Keys);
        await source.RequireStillAsync();
        DiskWriter writer = WriterOf(format, file, source.SizeBytes);
        if (writer is Qcow2Writer stream && !file.IsDraft) { await source.Extents(0).WalkAsync(stream.Reserve); }
        string version = $"{format}  {spec} plain {source.Version}";
        return await WriteAsync(run, spec, source, writer, file, path, version);
    }

    public static DiskWriter WriterOf(string format, OutputFile file, long sizeBytes) =>
        format == DiskFormats.Qcow2 ? new Qcow2Writer(file, sizeBytes) : new RawWriter(file, sizeBytes);

    /// <param name="version">Names the contents and their format, so that only the same export uses the draft.</param>
    public static async ReactorTask<ExitCode> WriteAsync(CopyRun run, ImageSpec spec, SourceImage source,
        DiskWriter writer, OutputFile file, string path, string version)
    {
        long from = await run.BlockAsync(() => file.Resume(version, writer.State));
        if (from == 0) { await run.BlockAsync(writer.Begin); }
        long bytes = await run.CopyAsync(source.Extents(from), batch => run.BlockAsync(() => writer.Write(batch)),
            async reached =>
        {
            await source.RequireStillAsync();
            await run.BlockAsync(() => file.Save(version, reached, writer.State));
            if (file.IsDraft) { run.Aftermath = $"{path}.partial stays, for a repetition of the command"; }
        });
        await source.RequireStillAsync();
        await run.RequireNoRecoveryAsync();
        await run.BlockAsync(writer.End);
        await run.BlockAsync(file.Complete);
        return new CopyResult($"{spec}", path, source.SizeBytes, bytes, from).Print(run.Json, "exported to");
    }

    /// <summary>Lets plain text leave an encrypted image only if the command line says so.</summary>
    /// <param name="otherWay">The way to keep the data encrypted.</param>
    public static void RequirePlain(ParseResult parsed, ImageSpec spec, bool isEncrypted, string otherWay)
    {
        if (!isEncrypted || parsed.GetValue(CopyOptions.Plain)) { return; }
        throw new OperatorException(ExitCode.Usage,
            $"image '{spec.Live}' is encrypted: {otherWay}, or give --plain for a file that anybody can read");
    }
}
