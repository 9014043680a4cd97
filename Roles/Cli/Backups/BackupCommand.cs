using System;
using System.CommandLine;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup ...</c>, and the options that its commands share.</summary>
internal static class BackupCommand
{
    public static ManualCommand Create() => new("backup", "Back images up into a repository, and restore them.")
    {
        PlanCommand.Create(), BackupStatusCommand.Create(), BackupNowCommand.Create(), BackupListCommand.Create(),
        RestoreCommand.Create(), VerifyCommand.Create(), BackupRemoveCommand.Create(),
    };

    public static Option<bool> Group { get; } = new("--group") { Description = "The name is that of a group." };

    public static Option<string?> To { get; } = new("--to")
    {
        Description = "The repository, if there are several.",
        HelpName = "REPO",
    };

    public static Argument<string?> Filter { get; } = new("POOL|POOL/NAME")
    {
        Description = "Only this pool, image or group.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    /// <returns>POOL, POOL/NAME, or empty for all.</returns>
    public static string FilterOf(ParseResult parsed) => parsed.GetValue(Filter) is not { } text ? ""
        : text.Contains('/', StringComparison.Ordinal) ? $"{ImageSpec.Parse(text)}" : ImageSpec.ParseName(text, "pool");
}
