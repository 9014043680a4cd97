using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Setup.Local;

/// <summary>A small file of NAME=VALUE lines, with the quotes and continued lines of systemd's EnvironmentFile. Lines
/// that are not changed stay as they are.</summary>
internal sealed class NoteFile(string path)
{
    private const int MaxBytes = 64 * 1024;

    /// <summary>Characters that take a backslash between double quotes.</summary>
    private const string Escaped = "\"\\$`";

    private readonly List<Line> _lines = Parse(File.Exists(path) ? SmallFile.ReadText(path, MaxBytes) : "");

    /// <param name="Text">As in the file, with its continuations.</param>
    /// <param name="Name">Empty if the line assigns nothing.</param>
    private sealed record Line(string Text, string Name, string Value);

    public bool IsEmpty => _lines.Count == 0;

    /// <summary>The value of a name; empty = it has none. A change is durable only after <see cref="Save"/>.</summary>
    public string this[string name]
    {
        get => _lines.FindLast(line => line.Name == name)?.Value ?? "";
        set
        {
            // A new name goes first: the last line may have an open quote, or end with a backslash.
            int at = Math.Max(0, _lines.FindIndex(line => line.Name == name));
            _ = _lines.RemoveAll(line => line.Name == name);
            if (value.Length > 0) { _lines.Insert(at, new Line($"{name}={Quote(value)}", name, value)); }
        }
    }

    /// <summary>True if a text can be a value, here and in the configuration.</summary>
    public static bool CanHold(string value) =>
        !value.AsSpan().ContainsAny("\"'\\$`") && !value.AsSpan().ContainsAnyInRange('\0', '\u001f');

    /// <summary>Returns the words of a value.</summary>
    public string[] WordsOf(string name) => this[name].Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Splits a value as systemd does for $NAME in a command line.</summary>
    public List<string> ArgumentsOf(string name)
    {
        List<string> arguments = [];
        string value = this[name];
        for (int at = 0; at < value.Length; at++)
        {
            if (IsBlank(value[at])) { continue; }
            StringBuilder word = new();
            for (char? quote = null; at < value.Length && (quote is not null || !IsBlank(value[at])); at++)
            {
                if (value[at] == quote) { quote = null; }
                else if (quote is null && value[at] is '"' or '\'') { quote = value[at]; }
                else if (value[at] != '\\' || ++at < value.Length) { _ = word.Append(value[at]); }
            }
            arguments.Add(word.ToString());
        }
        return arguments;
    }

    /// <summary>Sets a value for <see cref="ArgumentsOf"/>.</summary>
    public void SetArguments(string name, List<string> arguments) => this[name] = string.Join(' ',
        arguments.ConvertAll(word =>
            word.Length > 0 && CanHold(word) && !word.Contains(' ', StringComparison.Ordinal) ? word : Quote(word)));

    /// <summary>Writes the file. It keeps its mode, since an operator may have put a key into it.</summary>
    public void Save() => HostLayout.Write(path, string.Join('\n', _lines.ConvertAll(line => line.Text)) + "\n",
        File.Exists(path) ? File.GetUnixFileMode(path) : HostLayout.ForAll);

    public void Delete()
    {
        _lines.Clear();
        HostLayout.Delete(path);
    }

    private static List<Line> Parse(string text)
    {
        text = text.ReplaceLineEndings("\n").TrimEnd('\n');
        List<Line> lines = [];
        for (int from = 0; from < text.Length; from += lines[^1].Text.Length + 1)
        {
            int end = text.IndexOf('\n', from) is >= 0 and int found ? found : text.Length;
            int sign = text.IndexOf('=', from, end - from);
            string name = sign < 0 ? "" : text[from..sign].Trim(), value = "";
            if (name is [] or ['#' or ';', ..]) { name = ""; }
            else { value = ReadValue(text, sign + 1, out end); }
            lines.Add(new Line(text[from..end], name, value));
        }
        return lines;
    }

    /// <summary>Reads a value. Quotes count only before its first bare character.</summary>
    /// <param name="end">End of its last line.</param>
    private static string ReadValue(string text, int from, out int end)
    {
        StringBuilder value = new();
        char? quote = null;
        (bool isBare, int kept) = (false, 0);
        for (end = from; end < text.Length && (quote is not null || text[end] != '\n'); end++)
        {
            char letter = text[end];
            if (letter == quote) { quote = null; }
            else if (quote is null && !isBare && letter is '"' or '\'') { quote = letter; }
            else if (quote is null && IsBlank(letter)) { _ = value.Append(letter, isBare ? 1 : 0); }
            else
            {
                char next = end + 1 < text.Length ? text[end + 1] : '\n';
                bool escapes = letter == '\\' && quote != '\''
                    && (quote is null || next == '\n' || Escaped.Contains(next, StringComparison.Ordinal));
                if (escapes) { end = Math.Min(end + 1, text.Length - 1); }
                if (!escapes || next != '\n') { _ = value.Append(text[end]); }
                (isBare, kept) = (quote is null, value.Length);
            }
        }
        return value.ToString(0, kept);
    }

    private static string Quote(string text)
    {
        StringBuilder quoted = new("\"");
        foreach (char letter in text)
        {
            _ = quoted.Append(Escaped.Contains(letter, StringComparison.Ordinal) ? "\\" : "").Append(letter);
        }
        return quoted.Append('"').ToString();
    }

    private static bool IsBlank(char letter) => letter is ' ' or '\t' or '\n';
}
