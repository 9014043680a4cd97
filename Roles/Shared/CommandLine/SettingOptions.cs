using System.Collections.Generic;
using System.CommandLine;
using System.CommandLine.Parsing;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.CommandLine;

/// <summary>Finds the settings that options of a server's command line stand for.</summary>
internal static class SettingOptions
{
    /// <summary>Returns the values as in a file, by the name of their setting.</summary>
    public static Dictionary<string, string> Of(ParseResult parsed, string role)
    {
        Dictionary<string, string> values = [];
        if (parsed.GetValue(CommonOptions.Mon) is { } mons)
        {
            values["cluster.mons"] = ConfigKey.ListOf(mons.Split(','));
        }
        FastblockConfig defaults = new();
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            List<string> words = [];
            foreach (SymbolResult child in parsed.CommandResult.Children)
            {
                if (child is not OptionResult given || SettingOf(given.Option.Name, role) != key.FullName) { continue; }
                foreach (Token token in given.Tokens) { words.Add(token.Value); }
            }
            if (words.Count == 0) { continue; }
            values[key.FullName] = key.Show(defaults)[0] switch
            {
                '[' => ConfigKey.ListOf(words),
                '"' => ConfigKey.Quote(words[0]),
                _ => words[0],
            };
        }
        return values;
    }

    private static string SettingOf(string option, string role) => option switch
    {
        "--metrics" => $"{role}.metrics_address",
        "--socket" => $"{role}.listen",
        "--image-key" => "client.image_keys",
        _ => $"{role}.{option.TrimStart('-').Replace('-', '_')}",
    };
}
