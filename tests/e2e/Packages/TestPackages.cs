using System;
using System.IO;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>Packages of the executable under test, for guests. Each is made once, without compression: unpacking would
/// cost an emulated processor seconds.</summary>
internal static class TestPackages
{
    private static readonly Lazy<string> Top = new(() =>
    {
        string folder = Directory.CreateTempSubdirectory("fbp").FullName;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Directory.Delete(folder, recursive: true);
        return folder;
    });

    private static readonly Lazy<string> Present = new(() => Make(ThisAssembly.Version));
    private static readonly Lazy<string> Next = new(() => Make($"{ThisAssembly.Version}.1"));

    public static string Deb => Present.Value;

    /// <summary>The same executable in a package of a higher version.</summary>
    public static string NextDeb => Next.Value;

    /// <summary>Returns the executable of a release, such as 0.2.0.</summary>
    public static string Released(string version)
    {
        CommandResult result =
            Shell.Run("bash", RepositoryFiles.PathOf("tests", "e2e", "guest", "released.sh"), version);
        Assert.True(result.Code == 0, result.Error);
        return result.Output.Trim();
    }

    /// <summary>Makes a folder that is deleted when the tests end.</summary>
    public static string NewFolder() =>
        Directory.CreateDirectory(Path.Combine(Top.Value, Path.GetRandomFileName())).FullName;

    private static string Make(string version)
    {
        string folder = NewFolder();
        CommandResult result = Shell.Run("env", "DPKG_DEB_OPTIONS=-Znone", "sh",
            RepositoryFiles.PathOf("Roles", "Setup", "Package", "pack.sh"), Binary.Path, version, folder, "deb");
        Assert.True(result.Code == 0, result.Error);
        return Directory.GetFiles(folder, "*.deb")[0];
    }
}
