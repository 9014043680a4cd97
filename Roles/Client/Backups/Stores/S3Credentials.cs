using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>Reads S3 credentials from an ini file (AWS, s3cmd, rclone), from KEY=value lines, from JSON, from the
/// CSV file of AWS's console, or from a folder with a file for each value. Messages never quote a file.</summary>
internal static class S3Credentials
{
    private enum Field { None, AccessKey, SecretKey, Token, Region }

    private sealed record Setting(string Profile, Field Field, string Value)
    {
        public bool MayHaveEscapes { get; init; }
    }

    /// <summary>Sets the keys and the token, and the region unless there is one. Blocks, and throws
    /// <see cref="OperatorException"/>.</summary>
    public static void Read(string path, RepoAccess into)
    {
        string name = $"the credentials file '{path}'";
        bool isFolder = Directory.Exists(path);
        List<Setting> settings = isFolder ? ReadFolder(path) : ReadText(AccessText.Read(path, name), name);
        if (Fill(into, settings) is not { } wrong) { return; }
        throw new OperatorException(ExitCode.Usage, isFolder
            ? $"the folder '{path}': {wrong}. It needs the files AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            : $"{name}: {wrong}. It needs one line AWS_ACCESS_KEY_ID=... and one line AWS_SECRET_ACCESS_KEY=...");
    }

    /// <summary>Reads a Secret that Kubernetes has mounted.</summary>
    private static List<Setting> ReadFolder(string folder)
    {
        List<Setting> settings = [];
        foreach (string path in Directory.EnumerateFiles(folder, "*", new EnumerationOptions()))
        {
            Field field = FieldOf(Path.GetFileName(path));
            if (field is Field.None) { continue; }
            settings.Add(new Setting("", field, AccessText.Read(path, $"the credentials file '{path}'").Trim()));
        }
        return settings;
    }

    private static List<Setting> ReadText(string text, string name)
    {
        if (text.AsSpan().TrimStart() is ['{', ..]) { return ReadJson(text, name); }
        string[] lines =
            Array.FindAll(text.Split('\n', StringSplitOptions.TrimEntries), line => line is not ("" or ['#', ..]));
        return ReadTable(lines) ?? ReadAssignments(lines);
    }

    private static List<Setting> ReadJson(string text, string name)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(text);
            JsonElement keys = json.RootElement;
            // 'aws sts' and 'aws iam' wrap their answers.
            foreach (string wrapper in (string[])["Credentials", "AccessKey"])
            {
                bool isWrapped = keys.TryGetProperty(wrapper, out JsonElement inner);
                if (isWrapped && inner.ValueKind is JsonValueKind.Object) { keys = inner; }
            }
            return [.. keys.EnumerateObject().Where(one => one.Value.ValueKind is JsonValueKind.String)
                .Select(one => new Setting("", FieldOf(one.Name), one.Value.GetString()!.Trim()))];
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw new OperatorException(ExitCode.Usage, $"{name} begins like JSON, but is cut off or damaged");
        }
    }

    /// <returns>The first mistake, or null.</returns>
    private static string? Fill(RepoAccess into, List<Setting> settings)
    {
        _ = settings.RemoveAll(one => one.Field is Field.None || one.Value.Length == 0);
        List<Setting> keys = settings.FindAll(one => one.Field is Field.AccessKey or Field.SecretKey);
        string profile = keys.Count == 0 || keys.Exists(one => one.Profile == "default") ? "default" : keys[0].Profile;
        if (profile != "default" && keys.Exists(one => one.Profile != profile))
        {
            return "it has several profiles, and none is [default]";
        }
        _ = settings.RemoveAll(one => one.Profile != profile);
        if (settings.Exists(one => one.MayHaveEscapes && one.Value.Contains('\\')))
        {
            return "a value has a backslash, which shells read in different ways; write it plainly, in single quotes";
        }
        string[] values = ["", "", "", "", ""];
        foreach ((_, Field field, string value) in settings)
        {
            if (values[(int)field] is not "" and string other && other != value)
            {
                return field is Field.Region ? "it has several regions" : "it has several sets of credentials";
            }
            if (value[0] is '"' or '\'' || value[^1] is '"' or '\''
                || value.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            {
                return "a value has an unmatched quote, or a character that is not ASCII";
            }
            values[(int)field] = value;
        }
        into.AccessKey = values[(int)Field.AccessKey];
        into.SecretKey = values[(int)Field.SecretKey];
        into.SessionToken = values[(int)Field.Token];
        if (into.Region.Length == 0) { into.Region = values[(int)Field.Region]; }
        return ObjectStores.WhyNoCredentials(into);
    }

    private static List<Setting> ReadAssignments(string[] lines)
    {
        List<Setting> settings = [];
        string profile = "";
        foreach (string line in lines)
        {
            if (line[0] == '[') { profile = LastWord(line[1..].Split(']')[0]).ToLowerInvariant(); }
            if (line[0] is '[' or ';') { continue; }
            foreach (string assignment in AssignmentsIn(line))
            {
                if (assignment.Split('=', 2, StringSplitOptions.TrimEntries) is not [string key, string value])
                {
                    continue;
                }
                settings.Add(new Setting(profile, FieldOf(LastWord(key)), ValueOf(value, profile.Length == 0))
                {
                    MayHaveEscapes = profile.Length == 0 && !value.StartsWith('\''),
                });
            }
        }
        return settings;
    }

    /// <summary>Batch files and systemd put their quotes around a whole assignment.</summary>
    private static IEnumerable<string> AssignmentsIn(string line)
    {
        const string Unit = "Environment=";
        bool isOfUnit = line.StartsWith(Unit, StringComparison.Ordinal);
        if (isOfUnit) { line = line[Unit.Length..]; }
        bool isQuoted = isOfUnit ? line.StartsWith('"') : line.StartsWith("set \"", StringComparison.OrdinalIgnoreCase);
        if (isQuoted) { return line.Split('"').Where((_, index) => index % 2 == 1); }
        return isOfUnit ? line.Split(' ') : [line];
    }

    /// <summary>Drops "export", "set", "$Env:" or "profile".</summary>
    private static string LastWord(string text) => text.Trim().Split(' ', '\t', ':')[^1];

    /// <summary>Drops quotes, and a comment after the value.</summary>
    /// <param name="isOfScript">True outside of any section, where a last semicolon ends the statement.</param>
    private static string ValueOf(string text, bool isOfScript)
    {
        if (text is ['"' or '\'', ..] && text.IndexOf(text[0], 1) is > 0 and int end) { return text[1..end].Trim(); }
        string value = text.Split([" #", "\t#", " ;", "\t;"], StringSplitOptions.TrimEntries)[0];
        return isOfScript ? value.TrimEnd(';') : value;
    }

    /// <returns>Null if no line is a header with both keys.</returns>
    private static List<Setting>? ReadTable(string[] lines)
    {
        foreach (char separator in ",;\t|")
        {
            int header = Array.FindIndex(lines, line => IsHeader(CellsOf(line, separator)));
            if (header < 0) { continue; }
            List<string> names = CellsOf(lines[header], separator);
            int last = names.FindLastIndex(name => FieldOf(name) is Field.AccessKey or Field.SecretKey);
            List<Setting> settings = [];
            foreach (string line in lines[(header + 1)..])
            {
                List<string> cells = CellsOf(line, separator);
                if (cells.Count <= last || cells[last].Length == 0 || IsHeader(cells)) { continue; }
                for (int i = 0; i < Math.Min(cells.Count, names.Count); i++)
                {
                    settings.Add(new Setting("", FieldOf(names[i]), cells[i]));
                }
            }
            return settings;
        }
        return null;
    }

    private static bool IsHeader(List<string> cells) => cells.Exists(cell => FieldOf(cell) is Field.AccessKey)
        && cells.Exists(cell => FieldOf(cell) is Field.SecretKey);

    private static List<string> CellsOf(string line, char separator)
    {
        List<string> cells = [];
        bool isQuoted = false;
        for (int at = 0, start = 0; at <= line.Length; at++)
        {
            isQuoted ^= at < line.Length && line[at] == '"';
            if (at < line.Length && (isQuoted || line[at] != separator)) { continue; }
            string cell = line[start..at].Trim();
            cells.Add(cell is ['"', .. string inner, '"'] ? inner.Replace("\"\"", "\"").Trim() : cell);
            start = at + 1;
        }
        return cells;
    }

    private static Field FieldOf(string name) => name.Length > 64 ? Field.None
        : new string(Array.FindAll(name.ToLowerInvariant().ToCharArray(), char.IsAsciiLetterOrDigit)) switch
        {
            "awsaccesskeyid" or "awsaccesskey" or "accesskeyid" or "accesskey" => Field.AccessKey,
            "awssecretaccesskey" or "awssecretkey" or "secretaccesskey" or "secretkey" => Field.SecretKey,
            "awssessiontoken" or "sessiontoken" or "accesstoken" => Field.Token,
            "awsregion" or "awsdefaultregion" or "region" => Field.Region,
            _ => Field.None,
        };
}
