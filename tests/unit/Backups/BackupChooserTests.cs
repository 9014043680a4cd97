using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Backups;

/// <summary>Backup number N is taken in second N, and has the name <see cref="At"/>N.</summary>
public sealed class BackupChooserTests
{
    private const string At = "@19700101-00000";

    private readonly SeriesBench _bench = new(isEncrypted: false);
    private readonly List<string> _warnings = [];
    private uint _count;

    [Fact]
    public void A_name_in_two_series_needs_the_series_or_the_backup_even_if_the_index_lacks_one()
    {
        Add(1, "a");
        Add(2, "a");
        _bench.Store.Files.Remove(_bench.Store.Files.Keys.Last(path => path[0] == 'n'));
        Refused("vol/a", ExitCode.Usage, "--series 0000000000000002  image vol/a, 1970-01-01");
        Assert.Equal($"vol/a{At}1", $"{Choose("vol/a@latest", series: 1)}");
        Assert.Equal(2UL, Choose($"vol/a{At}2").Head.Folder.Id);
        Refused("vol/b", ExitCode.NotFound, "no backup", series: 1);
        Refused("vol/a", ExitCode.NotFound, "no series", series: 3);
    }

    [Fact]
    public void A_former_name_reaches_only_the_backups_of_its_time()
    {
        Add(1, "a");
        Add(1, "b");
        Refused("vol/a", ExitCode.NotFound, $"Its last backup is vol/a{At}1");
        Refused($"vol/a{At}2", ExitCode.NotFound, "no backup");
        Assert.Equal($"vol/a{At}1", $"{Choose($"vol/b{At}1")}");
        Add(2, "a");
        Add(1, "b");
        Assert.Equal($"vol/a{At}3", $"{Choose("vol/a")}");
        Add(3, "g", "x", "a");
        Add(3, "g", "x");
        Refused("vol/a", ExitCode.Usage, "several series");
        Assert.Empty(_warnings);
    }

    [Fact]
    public void A_group_gives_all_members_or_one()
    {
        Add(1, "g", "a", "b");
        Add(1, "g", "a", "c", "d");
        Assert.Equal(3, Choose("vol/g").Images.Count);
        Assert.Equal("b", Assert.Single(Choose($"vol/c{At}1").Images).Record.Name);
        Refused($"vol/d{At}1", ExitCode.NotFound, "no backup");
    }

    [Fact]
    public void A_backup_that_differs_from_its_snapshot_is_used_only_by_its_name()
    {
        Add(1, "a");
        (_, string catalog) = Add(1, "a");
        SeriesHead head = _bench.Run(SeriesHead.ReadAsync(_bench.Repo, _bench.Folder with { Id = 1 }));
        head.Catalog.Backups[^1].Differs = true;
        _bench.Store.Files.Remove(catalog);
        _bench.Run(_bench.Repo.WriteAsync(catalog, head.Catalog));
        Refused("vol/a", ExitCode.Failed, "or 19700101-000002 to use it anyway");
        Assert.Equal($"vol/a{At}2", $"{Choose($"vol/a{At}2")}");
    }

    [Fact]
    public void Latest_is_never_an_older_backup()
    {
        Add(1, "a");
        (string manifest, string catalog) = Add(1, "a");
        _bench.Store.Files[manifest].Bytes[20] ^= 1;
        Refused("vol/a", ExitCode.Failed, manifest);
        _bench.Store.Files[manifest].Bytes[20] ^= 1;

        _bench.Store.Files[catalog].Bytes[20] ^= 1;
        Refused("vol/a", ExitCode.Failed, "Name one of these: 19700101-000001, 19700101-000002");
        Assert.Equal($"vol/a{At}2", $"{Choose($"vol/a{At}2")}");
        Assert.Contains(catalog, Assert.Single(_warnings));

        _bench.Store.Files.Remove(catalog);
        Refused("vol/a", ExitCode.Failed, "its catalog is lost. Name one of these: 19700101-000001, 19700101-000002");
        Assert.Equal($"vol/a{At}1", $"{Choose($"vol/a{At}1")}");
        Assert.Equal($"vol/a{At}2", $"{Choose($"vol/a{At}2")}");
    }

    [Fact]
    public void Latest_waits_for_the_catalog_of_a_backup_that_is_ending()
    {
        Add(1, "a");
        string catalog = Add(1, "a").Catalog;
        _bench.Store.Files.Remove(catalog, out (byte[], long) late);
        ReactorTask<ChosenBackup> choice = Begin("vol/a", series: null);
        Pass(seconds: 2, choice);
        Assert.False(choice.IsCompleted);

        _bench.Store.Files[catalog] = late;
        Pass(seconds: 2, choice);
        Assert.Equal($"vol/a{At}2", $"{_bench.Run(choice)}");
    }

    [Fact]
    public void A_lost_catalog_is_told_from_a_running_backup_by_the_deletions_that_followed_it()
    {
        string first = Add(1, "a").Catalog;
        Add(1, "a");
        string third = Add(1, "a").Catalog;
        _bench.Store.Files.Remove(third, out (byte[], long) lost);
        Refused("vol/a", ExitCode.Failed, "000003 is unfinished");

        _bench.Store.Files.Remove(first);
        Refused("vol/a", ExitCode.Failed, "catalog-0000000000000003-* is missing. Name one of these: ");
        Assert.Equal($"vol/a{At}3", $"{Choose($"vol/a{At}3")}");
        FoundSeries listed = _bench.Run(FoundSeries.ReadAsync(_bench.Repo, _bench.Folder with { Id = 1 }))!;
        Assert.Equal((3, true), (listed.Head.Listed.Count, listed.Damage is not null));

        _bench.Store.Files[third] = lost;
        Assert.Equal($"vol/a{At}3", $"{Choose("vol/a")}");
    }

    [Fact]
    public void Keys_come_from_the_site_that_was_backed_up_last_whatever_its_era()
    {
        Add(1, "a");
        Add(_bench.Folder with { Id = 2, Era = 7 }, "a");
        Assert.Equal(2U, KeysOfFirst());
        Add(1, "a");
        Assert.Equal(3U, KeysOfFirst());
    }

    [Fact]
    public void Keys_come_from_a_copy_that_was_restored_under_a_later_name()
    {
        Add(1, "a");
        Add(1, "b");
        Add(_bench.Folder with { Id = 2, Lineage = 77 }, "b");
        Add(_bench.Folder with { Id = 3, Lineage = 78 }, "stranger");
        Assert.Equal(3U, KeysOfFirst());
    }

    /// <summary>The second step shows a limit that the manual names.</summary>
    [Fact]
    public void Keys_come_from_a_later_group_until_its_member_is_renamed()
    {
        Add(1, "a");
        Add(_bench.Folder with { Id = 2, Lineage = 77 }, "g", "a");
        Assert.Equal(2U, KeysOfFirst());
        Add(_bench.Folder with { Id = 2, Lineage = 77 }, "g", "b");
        Assert.Equal(1U, KeysOfFirst());
    }

    private ChosenBackup Choose(string name, ulong? series = null)
    {
        ReactorTask<ChosenBackup> choice = Begin(name, series);
        Pass(seconds: 60, choice);
        return _bench.Run(choice);
    }

    private ReactorTask<ChosenBackup> Begin(string name, ulong? series) =>
        new BackupChooser(_bench.Repo, ImageSpec.ParseImageOrSnapshot(name), series, _warnings.Add).ChooseAsync();

    /// <summary>Lets time pass, but only until the choice is made.</summary>
    private void Pass(int seconds, ReactorTask<ChosenBackup> choice)
    {
        for (int millis = 0; millis < seconds * 1000 && !choice.IsCompleted; millis++)
        {
            _bench.Clock.NowNanos += Units.NanosPerMilli;
            _bench.Repo.Reactor.RunOnce();
        }
    }

    private void Refused(string name, ExitCode code, string words, ulong? series = null)
    {
        OperatorException error = Assert.ThrowsAny<OperatorException>(() => Choose(name, series));
        Assert.True(error.Code == code && error.Message.Contains(words), $"{error.Code}: {error.Message}");
    }

    private (string Manifest, string Catalog) Add(ulong series, string name, params string[] members) =>
        Add(_bench.Folder with { Id = series }, name, members);

    /// <summary>Returns the number of the backup whose key slots a restore of the first one takes.</summary>
    private uint KeysOfFirst()
    {
        ChosenBackup first = Choose($"vol/a{At}1", series: 1);
        return _bench.Run(first.WithLaterKeysAsync(first.Manifest.Images[0]))[0].Keys[0].Number;
    }

    private (string Manifest, string Catalog) Add(SeriesFolder folder, string name, params string[] members)
    {
        Repository repo = _bench.Repo;
        BackupManifest manifest = new() { Name = $"vol/{name}", Group = members.Length > 0, TakenMs = ++_count * 1000 };
        manifest.Images.AddRange(members.DefaultIfEmpty(name).Select((one, i) =>
            new ManifestImage { Member = (ulong)i + 1, Pool = "vol", Name = one, SizeBytes = 512 }));
        manifest.Images[0].Keys.Add(new ImageKeySlot { Number = _count });
        SeriesHead head = _bench.Run(SeriesHead.ReadAsync(repo, folder));
        RepoFileName file = repo.NewName(RepoFileKind.Manifest, _count);
        string catalog = folder.PathOf(repo.NewName(RepoFileKind.Catalog, _count));
        CatalogEntries.Append(head.Catalog, file, manifest);
        head.Catalog.Follows = $"{head.File}";
        _bench.Run(repo.WriteAsync(folder.PathOf(file), manifest));
        _bench.Run(repo.WriteAsync(catalog, head.Catalog));
        _bench.Run(SeriesIndex.AddAsync(repo, folder, head.Names));
        return (folder.PathOf(file), catalog);
    }
}
