using System.Collections.Generic;
using System.CommandLine;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>The root command. It gets its subcommands only in groups, so each has a place in <c>--help</c>.</summary>
internal sealed class GroupedRoot : RootCommand
{
    public GroupedRoot(string description, CommandGroup[] groups) : base(description)
    {
        Groups = groups;
        foreach (CommandGroup group in groups)
        {
            foreach (Command command in group.Commands) { Subcommands.Add(command); }
        }
    }

    public IReadOnlyList<CommandGroup> Groups { get; }
}
