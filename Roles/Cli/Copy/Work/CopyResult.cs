using System.CommandLine;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>The result of a command that has copied a disk.</summary>
/// <param name="DataBytes">Data that this run has moved.</param>
/// <param name="ResumedAt">Offset at which it went on with the work of an earlier run, or 0.</param>
internal sealed record CopyResult(string Source, string Target, long SizeBytes, long DataBytes, long ResumedAt)
{
    /// <summary>The sectors that an import has found. People are told of unusual ones.</summary>
    public int SectorBytes { get; init; } = Units.SectorBytes;

    /// <summary>Refuses --json where stdout takes the data.</summary>
    public static void RequirePrintable(ParseResult parsed, string path)
    {
        if (parsed.GetValue(CommonOptions.Json) && OutputFile.IsStdout(path))
        {
            throw new OperatorException(ExitCode.Usage, "--json needs stdout, which takes the data: name a file");
        }
    }

    /// <summary>Prints the result, unless stdout has taken the data.</summary>
    public ExitCode Print(bool asJson, string verb)
    {
        if (OutputFile.IsStdout(Target)) { return ExitCode.Ok; }
        CommandOutput.PrintObject(asJson, WriteFields, $"'{Source}' {verb} '{Target}': {Amounts}");
        return ExitCode.Ok;
    }

    public string Amounts => $"size {SizeText.Format(SizeBytes)}, {SizeText.Format(DataBytes)} copied"
        + (SectorBytes == Units.SectorBytes ? "" : $", sectors of {SectorBytes} bytes")
        + (ResumedAt > 0 ? $", resumed at {SizeText.Format(ResumedAt)}" : "");

    public void WriteFields(Utf8JsonWriter json)
    {
        json.WriteString("source", Source);
        json.WriteString("target", Target);
        json.WriteNumber("size_bytes", SizeBytes);
        json.WriteNumber("copied_bytes", DataBytes);
        json.WriteNumber("resumed_at_bytes", ResumedAt);
    }
}
