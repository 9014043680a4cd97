using System;
using System.CommandLine;
using System.Globalization;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Texts about commands and options that help pages, man pages and messages share.</summary>
internal static class CommandText
{
    /// <summary>Returns the words that call a command, whatever the executable is named.</summary>
    public static string PathOf(Command command) => command is RootCommand ? "fastblock"
        : ParentOf(command) is { } parent ? $"{PathOf(parent)} {command.Name}" : command.Name;

    /// <summary>Returns the command above this one; null for the root.</summary>
    public static Command? ParentOf(Command command)
    {
        foreach (Symbol parent in command.Parents)
        {
            if (parent is Command above) { return above; }
        }
        return null;
    }

    /// <summary>Returns the first sentence of a description, without its full stop.</summary>
    public static string Summary(string? description)
    {
        string text = description ?? "";
        int end = text.IndexOf(". ", StringComparison.Ordinal);
        return end < 0 ? text.TrimEnd('.') : text[..end];
    }

    /// <summary>Returns the description of an option, followed by its default.</summary>
    public static string Describe(Option option)
    {
        string normally = option.HasDefaultValue
            ? string.Create(CultureInfo.InvariantCulture, $"{option.GetDefaultValue()}") : "";
        return option.Description + (normally is "" or "False" ? "" : $" Default: {normally}.");
    }
}
