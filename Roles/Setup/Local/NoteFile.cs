using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Setup.Local;

/// <summary>A small file of NAME=VALUE lines, as systemd reads them. Lines that are not changed stay as they are.
/// </summary>
internal sealed class NoteFile(string path)
{
    private const int MaxBytes = 64 * 1024;

    private readonly List<string> _lines = File.Exists(path)
        && SmallFile.ReadText(path, MaxBytes).ReplaceLineEndings("\n").TrimEnd('\n') is { Length: > 0 } text
        ? [.. text.Split('\n')] : [];

    public bool IsEmpty => _lines.Count == 0;

    /// <summary>The value of a name; empty = it has none. A change is durable only after <see cref="Save"/>.</summary>
    public string this[string name]
    {
        get => _lines.FindLast(line => Names(line, name))?.Trim()[(name.Length + 1)..].Trim('"', '\'') ?? "";
        set
        {
            _ = _lines.RemoveAll(line => Names(line, name));
            if (value.Length > 0) { _lines.Add($"{name}=\"{value}\""); }
        }
    }

    /// <summary>True if a text can be a value, here and in the configuration.</summary>
    public static bool CanHold(string value) =>
        !value.AsSpan().ContainsAny("\"'\\$`") && !value.AsSpan().ContainsAnyInRange('\0', '\u001f');

    /// <summary>Returns the words of a value.</summary>
    public string[] WordsOf(string name) => this[name].Split(' ', StringSplitOptions.RemoveEmptyEntries);

    public void Save() => HostLayout.Write(path, string.Join('\n', _lines) + "\n", HostLayout.ForAll);

    public void Delete()
    {
        _lines.Clear();
        HostLayout.Delete(path);
    }

    private static bool Names(string line, string name) =>
        line.TrimStart().StartsWith(name + "=", StringComparison.Ordinal);
}
