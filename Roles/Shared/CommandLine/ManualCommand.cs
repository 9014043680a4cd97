using System;
using System.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>A command whose <c>--help</c> ends with examples that can be pasted into a shell.</summary>
internal sealed class ManualCommand : Command
{
    public ManualCommand(string name, string description, params string[] examples) : base(name, description) =>
        Examples = examples;

    /// <summary>Examples of one shell line each.</summary>
    public string[] Examples { get; }

    public ManualCommand With(Command[] subcommands)
    {
        foreach (Command command in subcommands) { Subcommands.Add(command); }
        return this;
    }

    /// <summary>Sets the action of the command. It runs on the main thread, and throws <see cref="OperatorException"/>
    /// for anything that the operator can correct.</summary>
    public ManualCommand Does(Func<ParseResult, ExitCode> action)
    {
        SetAction(parsed => (int)action(parsed));
        return this;
    }
}
