using System.CommandLine;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image check-diff</c>. It needs no cluster, and so runs without a reactor.</summary>
internal static class CheckDiffCommand
{
    public static Command Create()
    {
        Argument<string> file = ImportDiffCommand.FileOrFolder();
        ManualCommand check = new("check-diff", "Check a diff, or the chain in a folder, for damage. Needs no cluster.",
            "fastblock image check-diff tuesday.diff", "fastblock image check-diff /backup/vm1 --to tuesday");
        return check.With([file], ImportDiffCommand.To, CopyOptions.TrustBase).Does(parsed =>
        {
            string path = parsed.GetRequiredValue(file);
            if (ImportDiffCommand.IsFolder(parsed, path))
            {
                using DiffFolder folder = new(path);
                DiffChain chain = folder.FindNamedChain(
                    parsed.GetValue(ImportDiffCommand.To), parsed.GetValue(CopyOptions.TrustBase));
                chain.Check();
                return Print(parsed, path, chain.Header, chain.Count, chain.Unchecked);
            }
            using InputFile input = InputFile.Open(path);
            DiffRecords records = new(input, readsAll: true);
            for (; !records.IsOver; records.SkipTo(records.End)) { records.RequireSectors(); }
            bool hasSum = SumFile.Verify(input) || records.Seal is not null;
            return Print(parsed, input.Name, records.Header, 1, hasSum ? 0 : 1);
        });
    }

    private static ExitCode Print(ParseResult parsed, string name, DiffHeader header, int diffs, int withoutSum)
    {
        CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteString("source", name);
            json.WriteString("from_snapshot", header.From is "" ? null : header.From);
            json.WriteString("to_snapshot", header.To is "" ? null : header.To);
            json.WriteNumber("size_bytes", header.SizeBytes);
            json.WriteNumber("diffs", diffs);
            json.WriteNumber("diffs_without_checksum", withoutSum);
        }, $"'{name}' holds {(header.From is "" ? "a whole disk" : $"the changes since '{header.From}'")}"
            + (header.To is "" ? "" : $" as of snapshot '{header.To}'")
            + $": no damage found; diffs with a checksum: {diffs - withoutSum} of {diffs}");
        return ExitCode.Ok;
    }
}
