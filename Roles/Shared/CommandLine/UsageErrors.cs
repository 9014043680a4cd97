using System;
using System.Collections.Generic;
using System.CommandLine;
using System.CommandLine.Parsing;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Turns the errors of the command-line parser into lines for the operator.</summary>
internal static class UsageErrors
{
    /// <returns>One line for each mistake, and one that says where to read more;
    /// nothing if there is no mistake.</returns>
    public static IReadOnlyList<string> Describe(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        List<string> lines = [];
        // The word after an unknown option is usually its value: reporting that as well would only confuse.
        foreach (string token in UnknownOptions(parsed)) { lines.Add(Unknown(token, command)); }
        if (lines.Count == 0)
        {
            // After an unknown command, every word is unknown.
            foreach (string token in parsed.UnmatchedTokens)
            {
                lines.Add(Unknown(token, command));
                if (command.Subcommands.Count > 0) { break; }
            }
        }
        if (lines.Count == 0)
        {
            if (Missing(parsed) is { Length: > 0 } missing)
            {
                lines.Add($"'{CommandText.PathOf(command)}' needs {missing}");
            }
            foreach (ParseError error in parsed.Errors)
            {
                if (lines.Count > 0 && IsMissing(error)) { continue; }
                string line = LineOf(error, command);
                if (!lines.Contains(line)) { lines.Add(line); }
            }
        }
        if (lines.Count > 0) { lines.Add($"see '{CommandText.PathOf(command)} --help'"); }
        return lines;
    }

    /// <summary>Returns words that look like options but are not, even if the parser took them for an argument. A file
    /// whose name starts with a dash is written ./-name.</summary>
    private static IEnumerable<string> UnknownOptions(ParseResult parsed)
    {
        foreach (Token token in parsed.Tokens)
        {
            if (token.Type is TokenType.DoubleDash) { yield break; }
        }
        foreach (SymbolResult part in parsed.CommandResult.Children)
        {
            if (part is not ArgumentResult argument) { continue; }
            foreach (Token token in argument.Tokens)
            {
                if (LooksLikeOption(token.Value)) { yield return token.Value; }
            }
        }
        foreach (string token in parsed.UnmatchedTokens)
        {
            if (LooksLikeOption(token)) { yield return token; }
        }
    }

    private static bool LooksLikeOption(string token) => token.Length > 1 && token[0] == '-';

    /// <summary>Returns the missing argument or option as the help page writes it.</summary>
    private static string Missing(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        if (command.Action is null) { return ""; } // the command needs a subcommand first
        List<string> missing = [];
        foreach (Argument argument in command.Arguments)
        {
            if (argument.Arity.MinimumNumberOfValues > 0 && parsed.GetResult(argument) is not { Tokens.Count: > 0 })
            {
                missing.Add(argument.Name);
            }
        }
        foreach (Option option in command.Options)
        {
            if (option.Required && parsed.GetResult(option) is null or { Implicit: true })
            {
                missing.Add($"{option.Name} {option.HelpName}".TrimEnd());
            }
        }
        return missing.Count < 2 ? string.Concat(missing) : $"{string.Join(", ", missing[..^1])} and {missing[^1]}";
    }

    private static bool IsMissing(ParseError error) =>
        error.SymbolResult is ArgumentResult { Tokens.Count: 0 } or CommandResult or OptionResult { Implicit: true };

    /// <summary>Returns the line for one error. The parser's own text would name types
    /// and classes of the program.</summary>
    private static string LineOf(ParseError error, Command command)
    {
        (string? name, Type? type) = error.SymbolResult switch
        {
            OptionResult { Option: var option } => (option.Name, option.ValueType),
            ArgumentResult { Argument: var argument } => (argument.Name, argument.ValueType),
            _ => (null, null),
        };
        if (type is not null && error.SymbolResult!.Tokens is [Token value, ..]
            && error.Message.Contains("System.", StringComparison.Ordinal))
        {
            type = Nullable.GetUnderlyingType(type) ?? type;
            string what = type == typeof(bool) ? "true or false"
                : type == typeof(double) ? "a number" : "a whole number that is not too large";
            return $"{name} '{value.Value}': must be {what}";
        }
        if (error.SymbolResult is CommandResult && command.Subcommands.Count > 0)
        {
            List<string> names = [];
            foreach (Command sub in command.Subcommands) { names.Add(sub.Name); }
            return $"'{CommandText.PathOf(command)}' needs a command: {string.Join(", ", names)}";
        }
        return error.Message;
    }

    private static string Unknown(string token, Command command)
    {
        bool isOption = token.StartsWith('-');
        List<string> names = [];
        if (isOption)
        {
            foreach (Option option in AllOptions(command)) { names.Add(option.Name); }
        }
        else
        {
            foreach (Command sub in command.Subcommands) { names.Add(sub.Name); }
        }
        string kind = isOption ? "option" : command.Subcommands.Count > 0 ? "command" : "argument";
        string hint = InsteadOf(token, command) is { } way ? $": {way}" : NearestName.Hint(token, names);
        return $"unknown {kind} '{token}' for '{CommandText.PathOf(command)}'{hint}";
    }

    /// <summary>Returns the way to do what a word of rbd, or of another command, does; null for other words.</summary>
    private static string? InsteadOf(string token, Command command) => (CommandText.PathOf(command), token) switch
    {
        ("fastblock snap" or "fastblock group snap", "protect") =>
            "clones need no protection; 'lock' keeps a snapshot until a date, and cannot be undone",
        ("fastblock snap" or "fastblock group snap", "unprotect" or "unlock") =>
            "a parent can be removed at any time, and no command ends a lock; 'ls' shows its date",
        ("fastblock" or "fastblock snap", "clone" or "flatten" or "children") => $"write 'fastblock image {token}'",
        ("fastblock image create" or "fastblock image clone", "--image-shared") => "write --writers N",
        ("fastblock", "du" or "info" or "cp" or "diff" or "export" or "import" or "export-diff" or "import-diff"
            or "merge-diff") => $"write 'fastblock image {token}'",
        ("fastblock pool create", "--bands") => "make the pool, then run 'fastblock pool set POOL --bands on'",
        (_, "--snap") => "write POOL/IMAGE@SNAP",
        _ => null,
    };

    private static IEnumerable<Option> AllOptions(Command command)
    {
        foreach (Option option in command.Options) { yield return option; }
        foreach (Symbol parent in command.Parents)
        {
            if (parent is not Command above) { continue; }
            foreach (Option option in AllOptions(above))
            {
                if (option.Recursive) { yield return option; }
            }
        }
    }
}
