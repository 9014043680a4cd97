using System.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>The options with which a program can repeat a command safely.</summary>
internal static class RepeatOptions
{
    public static readonly Option<bool> IfMissing = new("--if-missing")
    {
        Description = "Succeed without a change if it exists already, as this command would make it.",
    };

    public static readonly Option<ulong?> Id = new("--id")
    {
        Description = "Only if it has this id: the name may belong to a newer one by now.",
        HelpName = "N",
    };

    /// <returns>0 without --id.</returns>
    public static ulong IdOf(ParseResult parsed) => parsed.GetValue(Id) is 0
        ? throw new OperatorException(ExitCode.Usage, "--id: must be more than 0") : parsed.GetValue(Id) ?? 0;
}
