using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings.Toml;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Reads a TOML file into checked records, and writes them back as text.</summary>
internal static class ConfigReader
{
    /// <summary>Reads a file. All mistakes in it are reported at once, each with its line.</summary>
    /// <param name="wasFound">True for a file of the working folder that the user has not named.</param>
    public static FastblockConfig Load(string path, bool wasFound = false)
    {
        byte[] bytes;
        try
        {
            bytes = SmallFile.ReadBytes(path, TomlLimits.FileBytesMax, wasFound);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            ExitCode code = failure is UnauthorizedAccessException ? ExitCode.Permission : ExitCode.Usage;
            throw new OperatorException(code, $"configuration file '{path}' cannot be read: {failure.Message}");
        }
        (FastblockConfig config, IReadOnlyList<TomlError> mistakes) = Read(bytes);
        if (mistakes.Count == 0) { return config; }
        StringBuilder text = new();
        foreach (TomlError mistake in mistakes)
        {
            text.Append($"{path}:{mistake.Line}:{mistake.Column}: {mistake.Text}\n");
        }
        throw new OperatorException(ExitCode.Usage, text.ToString().TrimEnd());
    }

    /// <summary>Returns the configuration of a document and all its mistakes, in the order of the file.</summary>
    public static (FastblockConfig Config, IReadOnlyList<TomlError> Mistakes) Read(ReadOnlySpan<byte> utf8)
    {
        FastblockConfig config = new();
        if (!TomlReader.TryRead(utf8, out TomlTable? document, out TomlError? error)) { return (config, [error]); }
        List<TomlError> mistakes = [];
        foreach (string section in document.Names)
        {
            _ = document.TryGet(section, out TomlNode? node);
            List<string> keyNames = KeysOf(section);
            if (keyNames.Count == 0)
            {
                mistakes.Add(new TomlError(node!.Line, node.Column,
                    $"unknown section [{section}]{NearestName.Hint(section, Sections())}"));
            }
            else if (node is TomlTable table) { config = ReadSection(config, section, table, keyNames, mistakes); }
            else
            {
                mistakes.Add(new TomlError(node!.Line, node.Column, $"[{section}] is a section, not {node.KindText}"));
            }
        }
        return (config, mistakes);
    }

    /// <summary>Returns the whole configuration as a document that <see cref="Read"/>
    /// reads back to the same values.</summary>
    public static string Write(FastblockConfig config)
    {
        StringBuilder text = new();
        string section = "";
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (key.Section != section)
            {
                section = key.Section;
                text.Append(text.Length > 0 ? "\n" : "").Append($"[{section}]\n");
            }
            text.Append($"{key.Name} = {key.Show(config)}\n");
        }
        return text.ToString();
    }

    private static FastblockConfig ReadSection(FastblockConfig config, string section, TomlTable table,
        List<string> keyNames, List<TomlError> mistakes)
    {
        foreach (string name in table.Names)
        {
            _ = table.TryGet(name, out TomlNode? node);
            ConfigKey? key = Find(section, name);
            string? whyNot;
            if (key is null) { whyNot = $"unknown key '{name}' in [{section}]{NearestName.Hint(name, keyNames)}"; }
            else
            {
                (config, whyNot) = key.TrySet(config with { InFile = [.. config.InFile, key.FullName] }, node!);
                whyNot = whyNot is null ? null : $"{key.FullName}: {whyNot}";
            }
            if (whyNot is not null) { mistakes.Add(new TomlError(node!.Line, node.Column, whyNot)); }
        }
        return config;
    }

    private static ConfigKey? Find(string section, string name)
    {
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (key.Section == section && key.Name == name) { return key; }
        }
        return null;
    }

    private static List<string> KeysOf(string section)
    {
        List<string> names = [];
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (key.Section == section) { names.Add(key.Name); }
        }
        return names;
    }

    private static SortedSet<string> Sections()
    {
        SortedSet<string> sections = new(StringComparer.Ordinal);
        foreach (ConfigKey key in ConfigSchema.Keys) { sections.Add(key.Section); }
        return sections;
    }
}
