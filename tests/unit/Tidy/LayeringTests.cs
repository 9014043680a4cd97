using System;
using System.Collections.Generic;
using System.Text.RegularExpressions;
using Xunit;

namespace Fastblock.Tests.Unit.Tidy;

/// <summary>One executable has no project references to keep its layers apart; these tests do. They read every mention
/// of a Fastblock namespace, in using lines and in code.</summary>
public sealed class LayeringTests
{
    /// <summary>Folders that count as one with their sub-folders: their parts may use each other.</summary>
    private static readonly string[] Units = ["Roles/Osd/Pg", "Roles/Client/Images", "Storage/Objects"];

    /// <summary>Folder prefix (longest match wins) and the namespace prefixes that it
    /// may mention besides itself.</summary>
    private static readonly (string Folder, string[] May)[] Rules =
    [
        ("Native/Base", []),
        ("Native/Linux", ["Native.Base"]),
        ("Native/IoUring", ["Native.Base", "Native.Linux"]),
        ("Native/Reactor", ["Native.Base", "Native.Linux", "Native.IoUring"]),
        ("Native/Rdma", ["Native.Base", "Native.Linux", "Native.IoUring", "Native.Reactor"]),
        ("Native", ["Native.Base", "Native.Linux"]),
        ("Raft/Host", ["Native", "Net", "Raft", "Storage"]),
        ("Raft", ["Native.Base"]),
        ("Net", ["Native", "Net"]),
        ("Storage", ["Native", "Storage"]),
        ("Roles/Shared", ["Native", "Net", "Raft", "Storage"]),
        ("Roles/Migration", ["Native", "Net", "Raft", "Storage", "Roles.Shared"]),
        ("Roles", ["Native", "Net", "Raft", "Storage", "Roles.Shared", "Roles.Client", "Roles.Migration"]),
    ];

    [Fact]
    public void Nothing_imports_upwards_or_sideways()
    {
        List<string> violations = [];
        foreach ((string path, string text) in SourceFiles.Product())
        {
            if (path == "Program.cs") { continue; }
            foreach (string mentioned in Mentioned(text))
            {
                if (!IsAllowed(path, mentioned)) { violations.Add($"{path} mentions Fastblock.{mentioned}"); }
            }
        }
        Assert.True(violations.Count == 0, string.Join("\n", violations));
    }

    [Fact]
    public void Namespaces_are_folders()
    {
        List<string> violations = [];
        foreach ((string path, string text) in SourceFiles.Product())
        {
            if (path == "Program.cs") { continue; }
            string expected = "Fastblock." + Folder(path).Replace('/', '.');
            Match match = Regex.Match(text, @"^namespace ([\w.]+);", RegexOptions.Multiline);
            if (match.Groups[1].Value != expected)
            {
                violations.Add($"{path}: namespace '{match.Groups[1].Value}' instead of '{expected}'");
            }
        }
        Assert.True(violations.Count == 0, string.Join("\n", violations));
    }

    [Fact]
    public void No_folders_import_each_other_in_a_circle()
    {
        Dictionary<string, HashSet<string>> imports = Imports();
        HashSet<string> done = [];
        List<string> way = [];
        List<string> circles = [];
        foreach (string folder in imports.Keys) { Follow(folder); }
        Assert.True(circles.Count == 0, string.Join("\n", circles));

        void Follow(string folder)
        {
            int at = way.IndexOf(folder);
            if (at >= 0) { circles.Add(string.Join(" -> ", way.GetRange(at, way.Count - at)) + " -> " + folder); }
            if (at >= 0 || !done.Add(folder)) { return; }
            way.Add(folder);
            foreach (string next in imports[folder]) { Follow(next); }
            way.RemoveAt(way.Count - 1);
        }
    }

    [Theory]
    [InlineData("Raft/RaftNode.cs", "Native.Base", true)]
    [InlineData("Raft/RaftNode.cs", "Storage.Log", false)]
    [InlineData("Raft/RaftNode.cs", "Raft.Host", false)]
    [InlineData("Raft/Host/RaftHost.cs", "Storage.Log", true)]
    [InlineData("Raft/Host/RaftHost.cs", "Roles.Shared.Access", false)]
    [InlineData("Roles/Shared/Hosting/ServerProcess.cs", "Roles.Client.Sessions", false)]
    [InlineData("Storage/Log/DiskLog.cs", "Net.Codec", false)]
    [InlineData("Roles/Osd/OsdServer.cs", "Roles.Mon", false)]
    [InlineData("Roles/Osd/OsdServer.cs", "Roles.Client", true)]
    [InlineData("Roles/Shared/Hosting/ServerProcess.cs", "Roles.Osd", false)]
    [InlineData("Native/Base/Prng.cs", "Native.Linux", false)]
    public void The_rules_say_who_may_import_whom(string path, string mentioned, bool isAllowed) =>
        Assert.Equal(isAllowed, IsAllowed(path, mentioned));

    private static bool IsAllowed(string path, string mentioned)
    {
        string folder = Folder(path), own = folder.Replace('/', '.');
        // A folder may mention itself, and a type's own role with its sub-folders. The protocol knows no host.
        string ownRole = own.StartsWith("Roles.", StringComparison.Ordinal)
            ? string.Join('.', own.Split('.')[..2]) : own;
        if (own == "Raft" ? mentioned == own : Covers(ownRole, mentioned)) { return true; }
        foreach ((string ruled, string[] may) in Rules)
        {
            if (folder != ruled && !folder.StartsWith(ruled + "/", StringComparison.Ordinal)) { continue; }
            return Array.Exists(may, prefix => Covers(prefix, mentioned));
        }
        return false;
    }

    /// <summary>Folders by the folders that they import. Types of a folder above need no
    /// using line: their names count.</summary>
    private static Dictionary<string, HashSet<string>> Imports()
    {
        Dictionary<string, HashSet<string>> imports = [], types = [];
        List<(string Folder, string Text)> files = [];
        foreach ((string path, string text) in SourceFiles.Product())
        {
            if (path == "Program.cs") { continue; }
            string folder = UnitOf(Folder(path));
            files.Add((folder, text));
            imports.TryAdd(folder, []);
            types.TryAdd(folder, []);
            foreach (Match match in Regex.Matches(text, @"^(?:\w+ )*(?:class|struct|interface|enum|record) (\w+)",
                RegexOptions.Multiline))
            {
                types[folder].Add(match.Groups[1].Value);
            }
        }
        foreach ((string folder, string text) in files)
        {
            foreach (string mentioned in Mentioned(text))
            {
                string other = UnitOf(mentioned.Replace('.', '/'));
                if (other != folder && imports.ContainsKey(other)) { imports[folder].Add(other); }
            }
            for (int end = folder.LastIndexOf('/'); end > 0; end = folder.LastIndexOf('/', end - 1))
            {
                string above = folder[..end];
                if (types.TryGetValue(above, out HashSet<string>? names) && MentionsAny(text, names))
                {
                    imports[folder].Add(above);
                }
            }
        }
        return imports;
    }

    private static bool MentionsAny(string text, HashSet<string> names)
    {
        foreach (string line in SourceFiles.CodeLines(text))
        {
            foreach (Match word in Regex.Matches(line, @"(?<![\w.])[A-Z]\w*"))
            {
                if (names.Contains(word.Value)) { return true; }
            }
        }
        return false;
    }

    private static string Folder(string path) => path[..path.LastIndexOf('/')];

    private static string UnitOf(string folder) =>
        Array.Find(Units, unit => folder.StartsWith(unit + "/", StringComparison.Ordinal)) ?? folder;

    private static bool Covers(string prefix, string name) =>
        name == prefix || name.StartsWith(prefix + ".", StringComparison.Ordinal);

    private static HashSet<string> Mentioned(string text)
    {
        HashSet<string> found = [];
        foreach (string line in SourceFiles.CodeLines(text))
        {
            if (line.StartsWith("namespace ", StringComparison.Ordinal)) { continue; }
            foreach (Match match in Regex.Matches(line,
                @"\bFastblock\.((?:Native|Raft|Storage|Net|Roles)(?:\.[A-Z]\w*)*)"))
            {
                found.Add(match.Groups[1].Value);
            }
        }
        return found;
    }
}
