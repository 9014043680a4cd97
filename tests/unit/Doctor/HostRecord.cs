using System;
using System.IO;
using System.Text.RegularExpressions;
using Fastblock.Roles.Setup.Doctor;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Doctor;

/// <summary>A folder for 'doctor --root', unpacked from a file in testdata. That has a line for each entry:
/// "PATH = TEXT" with the escapes of C, "PATH -> TARGET", or "PATH/".</summary>
internal sealed class HostRecord : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fbhost");

    public HostRecord(string name = "hand-made")
    {
        foreach (string line in File.ReadLines(RepositoryFiles.PathOf("tests/unit/Doctor/testdata", $"{name}.host")))
        {
            if (!line.StartsWith('#')) { Change(line); }
        }
    }

    public string Root => _folder.FullName;

    /// <summary>Applies a line of the same form, or "PATH ~ OLD ~ NEW", or "PATH" alone to delete.</summary>
    public void Change(string line)
    {
        string[] parts = line.Split(' ', 3);
        string path = Root + parts[0], rest = parts.Length > 2 ? parts[2] : "";
        _ = Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        if (path.EndsWith('/')) { return; }
        if (parts is [_, "~", _])
        {
            string[] texts = rest.Split(" ~ ");
            Assert.Contains(texts[0], File.ReadAllText(path), StringComparison.Ordinal);
            File.WriteAllText(path, File.ReadAllText(path).Replace(texts[0], texts[1], StringComparison.Ordinal));
            return;
        }
        File.Delete(path);
        if (parts is [_, "->", _]) { _ = File.CreateSymbolicLink(path, rest); }
        else if (parts.Length > 1)
        {
            string text = Regex.Unescape(rest);
            File.WriteAllText(path, parts[0].EndsWith("/cmdline", StringComparison.Ordinal) ? text : text + "\n");
        }
    }

    public DoctorReport Examine() => Examine(new HostFiles(Root));

    public static DoctorReport Examine(HostFiles files) =>
        DoctorCommand.Examine(files, new FastblockConfig(), [], clusterTimeout: null);

    public static string TextOf(DoctorReport report)
    {
        using StringWriter text = new();
        report.WriteText(text);
        return text.ToString();
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
