using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Access;

/// <summary>Commands find the key of the cluster that they talk to, and leave those of others alone.</summary>
public sealed class KeyPlacesTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fastblock-keys-");

    public void Dispose() => _folder.Delete(recursive: true);

    private string Write(string file, string name, params string[] mons)
    {
        string path = Path.Combine(_folder.FullName, file);
        KeyReader.Write(path, KeyText.ToPem(KeyTextTests.KeyOf(name, mons)));
        return path;
    }

    /// <summary>Returns the names of the keys found in the test's folder.</summary>
    private string Found(KeyPlaces places) => string.Join(',', places.Find()
        .Where(key => key.Place.StartsWith(_folder.FullName, StringComparison.Ordinal)).Select(key => key.File.Name));

    [Theory]
    [InlineData("10.0.0.1:7300", "near")]
    [InlineData("10.0.0.1", "near")]
    [InlineData("10.0.0.9:7300", "other")]
    [InlineData("mon1.example", "near,other")] // a name may be that of any monitor
    [InlineData("127.0.0.1:7300", "")]
    public void A_key_is_taken_for_its_own_monitors_only(string mon, string found)
    {
        _ = Write("a.key", "near", "10.0.0.1:7300", "10.0.0.2:7300");
        _ = Write("b.key", "other", "10.0.0.9:7300");
        Assert.Equal(found, Found(new KeyPlaces { Home = _folder.FullName, Mons = [mon] }));
    }

    [Fact]
    public void The_key_beside_the_configuration_comes_before_others()
    {
        _ = Write("a.key", "of-home", "10.0.0.1:7300");
        _ = Write(KeyPlaces.FileName, "beside", "10.0.0.1:7300");
        KeyPlaces places = new()
        {
            Home = _folder.FullName,
            ConfigFile = Path.Combine(_folder.FullName, "fastblock.toml"),
            Mons = ["10.0.0.1:7300"],
            AreMonsOfConfig = true,
        };
        Assert.Equal("beside,of-home", Found(places));
    }

    [Fact]
    public void The_named_key_of_a_second_cluster_brings_its_monitors()
    {
        _ = Write(KeyPlaces.HostFileName, "host", "10.0.0.1:7300");
        string second = Path.Combine(_folder.FullName, "second.key");
        KeyReader.Write(second,
            KeyText.ToPem(KeyTextTests.KeyOf("b", ["10.2.0.1:7300"]) with { Cluster = Guid.NewGuid() }));
        Assert.Equal(["10.2.0.1:7300"], MonsOf(second, hasMonOption: false));
        Assert.Equal(["10.0.0.1:7300"], MonsOf(second, hasMonOption: true));
        Assert.Equal(["10.0.0.1:7300"], MonsOf(Write("stale.key", "a", "10.0.0.7:7300"), hasMonOption: false));

        IReadOnlyList<string> MonsOf(string key, bool hasMonOption) => new KeyPlaces
        {
            Named = key,
            ConfigFile = Path.Combine(_folder.FullName, "fastblock.toml"),
            Mons = ["10.0.0.1:7300"],
            AreMonsOfConfig = !hasMonOption,
            MayLeaveConfig = true,
        }.EffectiveMons;
    }

    [Fact]
    public void An_empty_name_is_not_the_usual_key() => Assert.Equal(ExitCode.Usage, Assert.Throws<OperatorException>(
        () => CommonOptions.ConfigOf(Fastblock.Program.CreateRoot().Parse(["df", "--key", ""]), path: null)).Code);

    [Fact]
    public void A_named_key_is_the_only_one_and_must_be_there()
    {
        string named = Write("a.key", "a", "10.0.0.1:7300");
        _ = Write("b.key", "b", "10.0.0.1:7300");
        Assert.Equal("a", Found(new KeyPlaces { Named = named, Home = _folder.FullName, Mons = ["10.9.9.9:7300"] }));
        Assert.Empty(new KeyPlaces { Named = KeyPlaces.None, Home = _folder.FullName }.Find());
        OperatorException gone = Assert.Throws<OperatorException>(() => new KeyPlaces { Named = named + "x" }.Find());
        Assert.Contains($"'{named}x' does not exist", gone.Message, StringComparison.Ordinal);
    }
}
