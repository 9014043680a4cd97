using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using System.Text.Json;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Reads labels from the command line, and prints them.</summary>
internal static class LabelText
{
    /// <summary>Of the commands that make images and snapshots.</summary>
    public static readonly Option<string[]> Option = new("--label")
    {
        Description = "Give it a label. May be repeated.",
        HelpName = "KEY=VALUE",
        Arity = ArgumentArity.OneOrMore,
    };

    public static MapField<string, string> Of(ParseResult parsed) => Parse(parsed.GetValue(Option) ?? []);

    /// <summary>Parses words of the form KEY=VALUE, or throws a usage error.</summary>
    public static MapField<string, string> Parse(IEnumerable<string> words)
    {
        MapField<string, string> labels = [];
        foreach (string word in words)
        {
            if (word.Split('=', 2) is not [string key, string value])
            {
                throw new OperatorException(ExitCode.Usage, $"'{word}' is not a label: write KEY=VALUE");
            }
            if (!labels.TryAdd(ParseKey(key), value))
            {
                throw new OperatorException(ExitCode.Usage, $"label '{key}' is given twice");
            }
        }
        return LabelRules.WhyNot(labels) is { } wrong ? throw new OperatorException(ExitCode.Usage, wrong) : labels;
    }

    public static string ParseKey(string key) => LabelRules.WhyNotKey(key) is { } wrong
        ? throw new OperatorException(ExitCode.Usage, $"'{key}': {wrong}") : key;

    public static void Write(Utf8JsonWriter json, MapField<string, string> labels)
    {
        json.WriteStartObject("labels");
        foreach (string key in labels.Keys.Order(StringComparer.Ordinal)) { json.WriteString(key, labels[key]); }
        json.WriteEndObject();
    }

    public static IEnumerable<string> Lines(MapField<string, string> labels, string prefix = "") =>
        labels.Keys.Order(StringComparer.Ordinal).Select(key => $"{prefix}{key}={labels[key]}");
}
