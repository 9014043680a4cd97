using System;
using System.Collections.Generic;
using System.Formats.Tar;
using System.IO;
using Fastblock.Roles.Cli.Files;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Goal: neither a guest's archive nor a user's path can do more than name a file.</summary>
public sealed class GuestFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("fbg").FullName;
    private readonly List<string> _warnings = [];

    private string Top => Path.Join(_root, "top");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Every_byte_of_an_argument_is_escaped() => Assert.Equal(
        """download "\x22\x0a\x21\xc3\xa9" "\x2d" """.TrimEnd(),
        Guestfish.LineOf("download", Guestfish.RawOf("\"\n!é"), "-"));

    [Fact]
    public void A_folder_keeps_its_links_but_no_devices_or_privileges()
    {
        GnuTarEntry program = FileAt("./program");
        program.Mode = UnixFileMode.SetUser | UnixFileMode.UserRead | UnixFileMode.UserExecute;
        Unpack(program, Link(TarEntryType.HardLink, "./same", "./program"),
            Link(TarEntryType.SymbolicLink, "./link", "/etc"), new(TarEntryType.BlockDevice, "./disk"));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserExecute, File.GetUnixFileMode($"{Top}/program"));
        Assert.Equal("new", File.ReadAllText($"{Top}/same"));
        Assert.Equal("/etc", new FileInfo($"{Top}/link").LinkTarget);
        Assert.False(Path.Exists($"{Top}/disk"));
        Assert.Contains("./disk", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("../added", null)]
    [InlineData("./..", null)]
    [InlineData("./folder/added", null)]
    [InlineData("./file", null)]
    [InlineData("./same", "../old")]
    [InlineData("./same", "./folder/old")]
    public void No_entry_reaches_outside(string name, string? linkedTo)
    {
        string old = Path.Join(_root, "old");
        File.WriteAllText(old, "old");
        Assert.Throws<OperatorException>(() => Unpack(Link(TarEntryType.SymbolicLink, "./folder", _root),
            Link(TarEntryType.SymbolicLink, "./file", old),
            linkedTo is null ? FileAt(name) : Link(TarEntryType.HardLink, name, linkedTo)));
        Assert.Equal("old", File.ReadAllText(old));
        Assert.Equal(2, Directory.GetFileSystemEntries(_root).Length);
        Assert.Equal(2, Directory.GetFileSystemEntries(Top).Length);
    }

    private static GnuTarEntry FileAt(string name) =>
        new(TarEntryType.RegularFile, name) { DataStream = new MemoryStream("new"u8.ToArray()) };

    private static GnuTarEntry Link(TarEntryType type, string name, string target) =>
        new(type, name) { LinkName = target };

    private void Unpack(params GnuTarEntry[] entries)
    {
        using MemoryStream archive = new();
        using (TarWriter writer = new(archive, leaveOpen: true))
        {
            writer.WriteEntry(new GnuTarEntry(TarEntryType.Directory, "./"));
            foreach (GnuTarEntry entry in entries) { writer.WriteEntry(entry); }
        }
        archive.Position = 0;
        new LocalCopy(Top, _warnings.Add).WriteFolder(archive);
    }
}
