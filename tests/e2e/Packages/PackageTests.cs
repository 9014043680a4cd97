using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>What the tools of the distributions say about the packages.</summary>
public sealed class PackageTests
{
    private static readonly string[] Units =
        ["fastblock-mon.service", "fastblock-osd@3.service", "fastblock-vhost.service", "fastblock-nvmf.service",
            "fastblock-osd-shared@0.service", "fastblock-worker.service"];

    [Needs("lintian", "dpkg-deb", "readelf")]
    public void Lintian_has_no_error_and_no_warning() => Assert.Equal("",
        Shell.Run("lintian", "--allow-root", "--fail-on", "error,warning", PackageFiles.PathOf(PackageFiles.DebName))
            .Ok().Output);

    [Needs("systemd-analyze", "dpkg-deb", "readelf")]
    public void Systemd_understands_the_units_and_rates_them_as_hardened()
    {
        // The tool wants to see the programs and the targets that the units name.
        string root = TestPackages.NewFolder();
        _ = Shell.Run("sh", "-c",
            "cp -a \"$1/.\" \"$2\" && cp -a /lib/systemd/system/*.target \"$2/usr/lib/systemd/system\" "
            + "&& mkdir \"$2/bin\" && cp /bin/sh /bin/chown /bin/systemctl \"$2/bin\"", "-",
            PackageFiles.Installed(""), root).Ok();
        CommandResult verified = Shell.Run("systemd-analyze",
            ["verify", $"--root={root}", "--man=no", .. Units, "fastblock-connect.service", "fastblock-map.service",
                "fastblock-mapped.service", "fastblock-map-guard.service", "fastblock-osd-shared.socket"]).Ok();
        Assert.Equal("", verified.Output + verified.Error);
        _ = Shell.Run("systemd-analyze", ["security", "--offline=true", $"--root={root}", "--threshold=30", .. Units])
            .Ok();
    }

    [Needs("rpm", "rpmbuild", "dpkg-deb", "readelf")]
    public void All_formats_have_the_same_files()
    {
        string tree = PackageFiles.Installed(""), rpm = PackageFiles.PathOf("fastblock-7.8.9~rc1-1.x86_64.rpm");
        string[] query = ["--dbpath", TestPackages.NewFolder(), "--query", "--package", rpm];
        const string Format = "[%{FILEMODES:perms} %{FILEUSERNAME} %{FILENAMES}\n]";
        string[] inRpm = [.. Shell.Run("rpm", [.. query, "--queryformat", Format])
            .Ok().Output.Split('\n').Where(line => line.StartsWith('-'))];
        Assert.Equal(["-rwxr-xr-x root /usr/bin/fastblock"],
            inRpm.Where(line => !line.StartsWith("-rw-r--r-- root ", StringComparison.Ordinal)));
        string[] files = [.. inRpm.Select(line => line.Split(' ')[2]).Order(StringComparer.Ordinal)];
        Assert.Equal(files, Shell.Run("tar", "-tf", PackageFiles.PathOf("fastblock-7.8.9~rc1-linux-amd64.tar.gz"))
            .Ok().Output.Split('\n').Where(name => name.Length > 0 && !name.EndsWith('/'))
            .Select(name => "/usr" + name[name.IndexOf('/', StringComparison.Ordinal)..])
            .Order(StringComparer.Ordinal));
        Assert.Equal(["/usr/share/doc/fastblock/LICENSE", "/usr/share/zsh/site-functions/_fastblock"],
            files.Where(file => !File.Exists(tree + file)));
        foreach (string folder in (string[])["units", "monitoring"])
        {
            Assert.All(Directory.GetFiles(RepositoryFiles.PathOf("Roles", "Setup", "files", folder)),
                source => Assert.Contains(files, file => Path.GetFileName(file) == Path.GetFileName(source)));
        }
        Assert.Equal(File.ReadAllText($"{tree}/usr/share/fastblock/libvirt.apparmor"),
            File.ReadAllText($"{tree}/etc/apparmor.d/abstractions/libvirt-qemu.d/fastblock"));
        Assert.NotEmpty(File.ReadAllText($"{tree}/usr/lib/python3/dist-packages/fastblock_cinder.py"));
        Assert.NotEmpty(File.ReadAllText($"{tree}/usr/share/perl5/PVE/Storage/Custom/FastblockPlugin.pm"));
        Assert.Contains("\nactivate-noawait pve-api-updates\n", Shell.Run("dpkg-deb", "--info",
            PackageFiles.PathOf(PackageFiles.DebName), "triggers").Ok().Output, StringComparison.Ordinal);
        Assert.Matches("(?s)dotnet-notices.txt.*Tomlyn.*== The .NET runtime ==.*Permission is hereby granted",
            File.ReadAllText($"{tree}/usr/share/doc/fastblock/copyright"));
        Assert.Contains("License notice for", File.ReadAllText($"{tree}/usr/share/fastblock/dotnet-notices.txt"),
            StringComparison.Ordinal);
        Assert.Contains("/usr/share/man/man5/fastblock.toml.5.gz", files);
        Assert.Contains("/usr/share/man/man1/fastblock-image-create.1.gz", files);
        string scripts = Shell.Run("rpm", [.. query, "--scripts"]).Ok().Output;
        Assert.Contains("systemd-sysusers", scripts, StringComparison.Ordinal);
        Assert.DoesNotMatch("systemctl.*start", scripts);
        Assert.Contains("/copyright", Shell.Run("rpm", [.. query, "--licensefiles"]).Ok().Output,
            StringComparison.Ordinal);
        Assert.Matches(@"GLIBC_2\.\d+", Shell.Run("rpm", [.. query, "--requires"]).Ok().Output);
        Assert.Contains("COPY fastblock_7.8.9~rc1_", File.ReadAllText(PackageFiles.PathOf("Containerfile")),
            StringComparison.Ordinal);
    }

    [NeedsTheory("readelf")]
    [InlineData("/nowhere", "1.0", "deb", "does not exist")]
    [InlineData("/etc/passwd", "1.0", "deb", "is no executable")]
    [InlineData("/bin/sh", "one", "deb", "is no version")]
    [InlineData("/bin/sh", "1.0/2", "deb", "is no version")]
    public void A_mistake_makes_no_package(string executable, string version, string format, string text)
    {
        string folder = TestPackages.NewFolder();
        Shell.Run("sh", RepositoryFiles.PathOf("Roles", "Setup", "Package", "pack.sh"), executable, version, folder,
            format).Refused(2, text);
        Assert.Empty(Directory.GetFileSystemEntries(folder));
    }

    [Fact]
    public void A_missing_address_has_an_exit_code_that_the_units_repeat()
    {
        string store = Path.Combine(TestPackages.NewFolder(), "mon.img");
        _ = Shell.Fastblock("mon", "mkfs", "--device", store, "--mons", "192.0.2.77:7300", "--out", $"{store}.key")
            .Ok();
        Shell.Fastblock("mon", "--device", store).Refused(5, "cannot listen");
        Shell.Run("env", $"NOTIFY_SOCKET={store}.sock", Binary.Path, "mon", "--device", store)
            .Refused(7, "cannot listen");
        string unit = File.ReadAllText(RepositoryFiles.PathOf("Roles", "Setup", "files", "units", Units[0]));
        Assert.Matches("^[^7]*5[^7]*$", Regex.Match(unit, "RestartPreventExitStatus=.*").Value);
    }
}
