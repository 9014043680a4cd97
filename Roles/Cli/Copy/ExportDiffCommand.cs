using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image export-diff</c>.</summary>
internal static class ExportDiffCommand
{
    private static readonly Option<bool> NoSeal = new("--no-seal")
    {
        Description = "Leave out the ids and the checksum, for a program that refuses bytes behind the last record.",
    };

    public static Command Create()
    {
        Argument<string> image = CopyOptions.Source(), file = CopyOptions.Named("FILE", "A file, or - for stdout.");
        ManualCommand export = new("export-diff",
            "Write the changes between two snapshots, in the format of 'rbd export-diff'.",
            "fastblock image export-diff vol/vm1@monday full.diff",
            "fastblock image export-diff --from-snap monday vol/vm1@tuesday tuesday.diff");
        return export.With([image, file], CopyOptions.FromSnap, CopyOptions.Force, NoSeal, CopyOptions.Plain,
            ExportCommands.Ciphertext, CommonOptions.ImageKey, CopyOptions.Rate, CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(image));
            string path = parsed.GetRequiredValue(file);
            CopyOptions.RefuseBoth(parsed, CopyOptions.Plain, ExportCommands.Ciphertext);
            CopyResult.RequirePrintable(parsed, path);
            using OutputFile output = OutputFile.Open(path, parsed.GetValue(CopyOptions.Force));
            return CopyRun.Run(parsed, run => ExportAsync(run, spec, output, path));
        });
    }

    private static async ReactorTask<ExitCode> ExportAsync(CopyRun run, ImageSpec spec, OutputFile file, string path)
    {
        string? fromSnap = CopyOptions.FromSnapOf(run.Parsed);
        ImageInfo info = await run.FindAsync(spec);
        IImageKeys? keys = ExportCommands.KeysFor(run, spec, info);
        SourceImage source = await SourceImage.OpenAsync(run, spec, info, keys, fromSnap);
        await source.RequireStillAsync();
        DiffWriter writer = new(file, new DiffHeader(fromSnap ?? "", spec.Snapshot ?? "", source.SizeBytes));
        if (!run.Parsed.GetValue(NoSeal))
        {
            DiffOrigins origins = new(run);
            writer.Seal = new DiffSeal(origins.Of(info.Id, source.Since), origins.EndOf(info.Id, source),
                keys is null ? info.Encryption!.Check : 0);
        }
        string version = $"diff {fromSnap} {spec} {(keys is null ? "ciphertext" : "plain")} {source.Version}";
        return await ExportCommands.WriteAsync(run, spec, source, writer, file, path, version);
    }
}
