using System.Collections.Generic;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Roles.Shared.Settings.Toml;

namespace Fastblock.Roles.Vstart;

/// <summary>The cluster's fastblock.toml. vstart writes the addresses of the monitors; everything else in the
/// file belongs to the user.</summary>
internal static class VstartConfig
{
    /// <exception cref="OperatorException">The existing file cannot be read.</exception>
    public static void Save(string path, IReadOnlyList<string> mons)
    {
        string list = $"[\"{string.Join("\", \"", mons)}\"]";
        if (!File.Exists(path))
        {
            VstartDirectory.Write(path,
                $"# Written by 'fastblock vstart', for: fastblock --config {ShellText.Quote(path)} "
                    + $"status\n[cluster]\nmons = {list}\n");
            return;
        }
        if (string.Join(',', ConfigReader.Load(path).Cluster.Mons) == string.Join(',', mons)) { return; }
        string text = SmallFile.ReadText(path, TomlLimits.FileBytesMax);
        VstartDirectory.Write(path, WithMons(text, list));
    }

    /// <summary>Returns the text with another list of monitors and no other change.</summary>
    private static string WithMons(string text, string list)
    {
        _ = TomlReader.TryRead(Encoding.UTF8.GetBytes(text), out TomlTable? document, out _);
        if (document is null || !document.TryGet("cluster", out TomlNode? node) || node is not TomlTable cluster)
        {
            return $"{text.TrimEnd()}\n\n[cluster]\nmons = {list}\n";
        }
        if (cluster.TryGet("mons", out TomlNode? mons))
        {
            int from = StartOf(text, mons.Line) + mons.Column - 1;
            return text[..from] + list + text[EndOfList(text, from)..];
        }
        int next = StartOf(text, cluster.Line + 1);
        return $"{text[..next].TrimEnd()}\nmons = {list}\n{text[next..]}";
    }

    /// <summary>Returns the start of a line. For the line after the last one, that is the end of the text.</summary>
    private static int StartOf(string text, int line)
    {
        int at = 0;
        for (; line > 1; line--)
        {
            int end = text.IndexOf('\n', at);
            if (end < 0) { return text.Length; }
            at = end + 1;
        }
        return at;
    }

    /// <summary>Returns the position after the closing bracket of a list. Brackets in quotes and comments do not
    /// count.</summary>
    private static int EndOfList(string text, int from)
    {
        char quote = '\0';
        for (int at = from; at < text.Length; at++)
        {
            char c = text[at];
            if (quote != '\0') { quote = c == quote ? '\0' : quote; }
            else if (c is '"' or '\'') { quote = c; }
            else if (c == '#') { at = text.IndexOf('\n', at); }
            else if (c == ']') { return at + 1; }
        }
        return text.Length;
    }
}
