using System.CommandLine;
using Fastblock.Native.Linux;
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
    private static readonly Option<bool> Ciphertext = new("--ciphertext")
    {
        Description = "For an encrypted image: the file is its ciphertext. No key is needed until the import.",
    };

    private static readonly Option<string?> After = new("--after")
    {
        Description = "The diff that this one continues. Refuses to write one that would not fit it.",
        HelpName = "FILE",
    };

    public static Command Create()
    {
        Argument<string> image = CopyOptions.Source(), file = CopyOptions.Named("FILE", "A file, or - for stdout.");
        ManualCommand export = new("export-diff",
            "Write the changes between two snapshots, in the format of 'rbd export-diff'.",
            "fastblock image export-diff vol/vm1@monday full.diff",
            "fastblock image export-diff --from-snap monday vol/vm1@tuesday tuesday.diff");
        return export.With([image, file], CopyOptions.FromSnap, After, CopyOptions.Force, CopyOptions.Plain,
            Ciphertext, CommonOptions.ImageKey, CopyOptions.Rate, CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(image));
            string path = parsed.GetRequiredValue(file);
            CopyOptions.RefuseBoth(parsed, CopyOptions.Plain, Ciphertext);
            CopyResult.RequirePrintable(parsed, path);
            if (parsed.GetValue(After) is { } last && FileStamp.Of(last) is { Inode: > 0 } stamp
                && stamp == FileStamp.Of(path))
            {
                throw new OperatorException(ExitCode.Usage, $"{path} is the diff of --after: name a new file");
            }
            using OutputFile output = OutputFile.Open(path, parsed.GetValue(CopyOptions.Force));
            return CopyRun.Run(parsed, run => ExportAsync(run, spec, output, path));
        });
    }

    private static async ReactorTask<ExitCode> ExportAsync(CopyRun run, ImageSpec spec, OutputFile file, string path)
    {
        string? fromSnap = CopyOptions.FromSnapOf(run.Parsed);
        ImageInfo info = await run.FindAsync(spec);
        IImageKeys? keys = KeysFor(run, spec, info);
        SourceImage source = await SourceImage.OpenAsync(run, spec, info, keys, fromSnap);
        await source.RequireStillAsync();
        DiffWriter writer = new(file, new DiffHeader(fromSnap ?? "", spec.Snapshot ?? "", source.SizeBytes));
        DiffOrigins origins = new(run);
        DiffSeal seal = new(origins.Of(info.Id, source.Since), origins.EndOf(info.Id, source),
            keys is null ? info.Encryption!.Check : 0)
        {
            SectorBytes = info.SectorBytes,
        };
        writer.Seal = seal;
        if (run.Parsed.GetValue(After) is { } last) { await run.BlockAsync(() => RequireAfter(last, fromSnap, seal)); }
        string version = $"diff {fromSnap} {spec} {(keys is null ? "ciphertext" : "plain")} {source.Version}";
        return await ExportCommands.WriteAsync(run, spec, source, writer, file, path, version);
    }

    /// <returns>Null for ciphertext.</returns>
    private static IImageKeys? KeysFor(CopyRun run, ImageSpec spec, ImageInfo info)
    {
        bool isEncrypted = info.Encryption is not null;
        if (!run.Parsed.GetValue(Ciphertext))
        {
            ExportCommands.RequirePlain(run.Parsed, spec, isEncrypted, "give --ciphertext");
            return run.Keys;
        }
        return isEncrypted ? null : throw new OperatorException(ExitCode.Usage,
            $"image '{spec.Live}' is not encrypted, so the file would be plain text: leave --ciphertext out");
    }

    private static void RequireAfter(string path, string? fromSnap, DiffSeal seal)
    {
        using InputFile file = InputFile.Open(path);
        if (file.IsPipe || fromSnap is null)
        {
            throw new OperatorException(ExitCode.Usage, "--after needs --from-snap, and a file that is no pipe");
        }
        DiffReader last = new(file);
        _ = last.Scan();
        string? why = last.Header.To == fromSnap || DiffSeal.Meet(last.Seal, seal) ? DiffSeal.WhyApart(last.Seal, seal)
            : $"that does not end at snapshot '{fromSnap}'";
        if (why is null) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"the new diff would not follow {file.Name}, since {why}: begin a new chain, with a whole diff");
    }
}
