using System.Collections.Generic;
using System.CommandLine;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>The text of <c>--help</c> for one command.</summary>
internal static class HelpPage
{
    private static readonly string[] RootExamples =
    [
        "fastblock vstart    # a whole cluster on this machine, with an NBD export",
        "fastblock init      # or the first host of a real one",
        "fastblock status",
        "fastblock pool create vol --replicas 3",
        "fastblock image create vol/demo --size 10G",
        "fastblock nbd vol/demo --listen 127.0.0.1:10809",
    ];

    private static readonly string[] ExitCodes =
    [
        "0 ok,", "1 failed,", "2 wrong usage,", "3 not found,", "4 exists already,", "5 wrong state,", "6 timeout,",
        "7 no connection,", "8 no permission",
    ];

    /// <summary>Returns the page, in lines of at most <paramref name="width"/> columns.</summary>
    public static string Of(Command command, int width)
    {
        WrappedText page = new(width);
        page.Paragraph(command.Description ?? "");
        AddUsage(page, command);
        List<(string Term, string Text)> arguments = [];
        foreach (Argument argument in command.Arguments)
        {
            arguments.Add(($"<{argument.Name}>", argument.Description ?? ""));
        }
        AddList(page, "Arguments", arguments);
        AddCommands(page, command);
        AddOptions(page, command);
        string[] examples = command is RootCommand ? RootExamples : (command as ManualCommand)?.Examples ?? [];
        if (examples.Length > 0) { page.Heading("Examples"); }
        foreach (string example in examples) { page.ShellLine(example); }
        if (command is RootCommand)
        {
            page.Heading("Exit codes");
            page.Words(ExitCodes);
            page.Paragraph("'fastblock COMMAND --help' explains a command. The rest is in docs/overview.md and "
                + "docs/operations.md, which the package has in /usr/share/doc/fastblock.");
        }
        return page.ToString();
    }

    private static void AddUsage(WrappedText page, Command command)
    {
        page.Heading("Usage");
        string path = CommandText.PathOf(command);
        if (command.Action is not null && command is not RootCommand)
        {
            List<string> words = [path];
            foreach (Argument argument in command.Arguments)
            {
                string word = $"<{argument.Name}>{(argument.Arity.MaximumNumberOfValues > 1 ? "..." : "")}";
                words.Add(argument.Arity.MinimumNumberOfValues == 0 ? $"[{word}]" : word);
            }
            foreach (Option option in command.Options)
            {
                if (option.Required) { words.Add(option.Name + ValueOf(option)); }
            }
            page.Words([.. words, "[options]"]);
        }
        if (command.Subcommands.Count > 0) { page.Words([path, "<command>", "[options]"]); }
    }

    /// <summary>Lists each subcommand with the first sentence of its description.</summary>
    private static void AddCommands(WrappedText page, Command command)
    {
        if (command.Subcommands.Count == 0) { return; }
        List<string> names = [];
        foreach (Command sub in command.Subcommands) { names.Add(NamesOf(sub)); }
        int column = page.ColumnFor(names);
        IReadOnlyList<CommandGroup> groups = (command as GroupedRoot)?.Groups
            ?? [new CommandGroup("Commands", [.. command.Subcommands])];
        foreach (CommandGroup group in groups)
        {
            page.Heading(group.Title);
            foreach (Command sub in group.Commands)
            {
                page.Item(NamesOf(sub), CommandText.Summary(sub.Description), column);
            }
        }
    }

    /// <summary>Explains the options of the command and of its parents. Those of the root are only named.</summary>
    private static void AddOptions(WrappedText page, Command command)
    {
        List<(string Term, string Text)> options = [];
        List<string> common = [];
        for (Command? at = command; at is not null; at = CommandText.ParentOf(at))
        {
            foreach (Option option in at.Options)
            {
                if (at != command && !option.Recursive) { continue; }
                if (at != command && at is RootCommand) { common.Add(option.Name + ValueOf(option)); }
                else { options.Add((TermOf(option), CommandText.Describe(option))); }
            }
        }
        AddList(page, "Options", options);
        if (common.Count == 0) { return; }
        page.Heading("Common options (see 'fastblock --help')");
        page.Words(common);
    }

    private static void AddList(WrappedText page, string title, List<(string Term, string Text)> items)
    {
        if (items.Count == 0) { return; }
        page.Heading(title);
        int column = page.ColumnFor(items.ConvertAll(item => item.Term));
        foreach ((string term, string text) in items) { page.Item(term, text, column); }
    }

    private static string NamesOf(Command command) => string.Join(", ", [command.Name, .. command.Aliases]);

    private static string TermOf(Option option)
    {
        List<string> names = [.. option.Aliases, option.Name];
        _ = names.RemoveAll(name => name.StartsWith('/')); // the parser's spellings for Windows
        return string.Join(", ", names) + ValueOf(option);
    }

    private static string ValueOf(Option option) => option.HelpName is string name ? $" <{name}>" : "";
}
