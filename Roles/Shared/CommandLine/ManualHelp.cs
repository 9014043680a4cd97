using System;
using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary><c>--help</c>: prints the <see cref="HelpPage"/> of a command, as wide as the terminal.</summary>
internal sealed class ManualHelp : SynchronousCommandLineAction
{
    private const int StandardOutput = 1;

    /// <summary>Width for a pipe or a file.</summary>
    private const int FixedColumns = 80;

    /// <summary>Narrower pages cannot be read, and wider ones are hard to read.</summary>
    private const int ColumnsMin = 40, ColumnsMax = 120;

    public override bool ClearsParseErrors => true;

    /// <summary>Installs this action behind the root's recursive help option.</summary>
    public static void Install(RootCommand root)
    {
        foreach (Option option in root.Options)
        {
            if (option is HelpOption help) { help.Action = new ManualHelp(); }
        }
    }

    /// <summary>Returns the width of the pages for a file descriptor.</summary>
    /// <param name="wanted">The value of $COLUMNS.</param>
    public static int WidthOf(int fd, string? wanted = null) =>
        (int.TryParse(wanted, out int columns) && columns > 0) || Terminal.TryGetSize(fd, out _, out columns)
            ? Math.Clamp(columns, ColumnsMin, ColumnsMax) : FixedColumns;

    public override int Invoke(ParseResult parseResult)
    {
        parseResult.InvocationConfiguration.Output.Write(
            HelpPage.Of(parseResult.CommandResult.Command,
                WidthOf(StandardOutput, Environment.GetEnvironmentVariable("COLUMNS"))));
        return 0;
    }
}
