using System;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image merge-diff</c>. It needs no cluster, and so runs without a reactor.</summary>
internal static class MergeDiffCommand
{
    public static Command Create()
    {
        Argument<string> first = CopyOptions.Named("FIRST", "The earlier diff, or - for stdin."),
            second = CopyOptions.Named("SECOND", "The diff that begins where the first ends, or - for stdin."),
            merged = CopyOptions.Named("FILE", "The result, or - for stdout.");
        ManualCommand merge = new("merge-diff", "Join two diffs into one. Needs no cluster.",
            "fastblock image merge-diff full.diff tuesday.diff full-tuesday.diff");
        return merge.With([first, second, merged], CopyOptions.TrustBase, CopyOptions.Force, CopyOptions.NoProgress)
            .Does(parsed => Run(parsed, parsed.GetRequiredValue(first), parsed.GetRequiredValue(second),
                parsed.GetRequiredValue(merged)));
    }

    private static ExitCode Run(ParseResult parsed, string firstPath, string secondPath, string path)
    {
        if (firstPath == secondPath) { throw new OperatorException(ExitCode.Usage, "name two different diffs"); }
        CopyResult.RequirePrintable(parsed, path);
        using InputFile first = InputFile.Open(firstPath), second = InputFile.Open(secondPath);
        using OutputFile file = OutputFile.Open(path, parsed.GetValue(CopyOptions.Force));
        CopyResult result = Merge(first, second, file, new BootClock(), ProgressLine.IsWanted(parsed),
            parsed.GetValue(CopyOptions.TrustBase));
        return (result with { Target = path })
            .Print(parsed.GetValue(CommonOptions.Json), $"and '{second.Name}' merged into");
    }

    internal static CopyResult Merge(InputFile first, InputFile second, OutputFile file, IClock clock, bool shows,
        bool trustsBase)
    {
        DiffMerger merger = new(first, second);
        DiffWriter writer = new(file, merger.Header);
        string? version = first.Version is null || second.Version is null ? null : $"{first.Version} {second.Version}";
        long from = merger.Reached = file.Resume(version, writer.State);
        if (from == 0) { writer.Begin(); }
        bool hasMore = merger.Step(writer); // passes over the part that is done
        long skipped = first.Position + second.Position;
        using ProgressLine? line = shows ? new(clock, version is null ? 0 : first.Length + second.Length - skipped)
            : null;
        for (SavePace saves = new(clock); hasMore; hasMore = merger.Step(writer))
        {
            line?.Show(first.Position + second.Position - skipped);
            if (!saves.IsDue) { continue; }
            file.Save(version, merger.Reached, writer.State);
            saves.OnSaved();
        }
        first.RequireUnchanged();
        second.RequireUnchanged();
        writer.Seal = merger.JoinSeals(trustsBase);
        writer.End();
        file.Complete();
        foreach (string name in merger.ListUnchecked())
        {
            Console.Error.WriteLine($"fastblock: {name} has no checksum: if its data is damaged, so is the result, "
                + "and no later check shows that");
        }
        return new CopyResult(first.Name, "", merger.Header.SizeBytes, merger.DataBytes, from);
    }
}
