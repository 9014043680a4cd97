using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>The ways of docs/operate/lost-cluster.md, between clusters that share a folder.</summary>
[Collection(E2eCollection.Name)]
public sealed partial class SiteRestoreTests
{
    private const string Host = "nqn.2014-08.com.example:web1";

    private const string Setup = $"""
        one='--replicas 1 --pgs 2 --failure-domain osd'
        fastblock pool create fast $one; fastblock pool create acme $one --object-size 1M
        fastblock pool set fast --grace 2d --max-lock 7d; fastblock pool limit fast --iops 9000
        fastblock pool set acme --tenant 2% --max-used 100M
        fastblock image create vol/a --size 8M; fastblock image create vol/gone --size 1M
        fastblock image create fast/log --size 1M --sector-size 4096; fastblock image create acme/disk --size 2M
        fastblock image create vol/secret --size 1M --encrypt --image-key secret.key
        for x in vol/a fast/log acme/disk; do fastblock bench rw $x --rw randwrite --time 0.2; done
        fastblock bench rw vol/secret --image-key secret.key --rw randwrite --time 0.1
        fastblock group create vol/db vol/a fast/log; fastblock group create vol/empty
        fastblock image limit vol/a --iops 2000; fastblock image label acme/disk team=web csi.claim=x
        fastblock snap schedule add vol/db --group --every 1d --keep last=2
        fastblock snap schedule add acme --every 1d --keep last=3; fastblock snap schedule pause acme
        fastblock auth add guest --write vol/a --read fast --out guest.key
        fastblock auth add tenant --manage acme --out tenant.key
        fastblock auth add prom --may see-status --out prom.key
        fastblock subsystem create web --allow {Host} > connect.txt; fastblock subsystem add web vol/a --nsid 7
        fastblock repo add nas $PWD/nas --out nas.repo
        for x in vol fast acme; do fastblock backup plan add $x --keep last=5; done
        fastblock backup plan add vol/db --group --every 2h; fastblock backup now vol/db --group
        for x in vol/demo vol/gone vol/secret acme/disk; do fastblock backup now $x; done
        fastblock image rm vol/gone; fastblock image rename acme/disk acme/renamed
        """;

    /// <summary>All listings, of which <see cref="OwnFields"/> differ between clusters.</summary>
    private const string Listings = """
        fastblock pool ls --json | grep -v '"images"'; fastblock image ls --json | grep '"name"' | grep -v own | sort
        fastblock pool limit fast --json; fastblock image limit vol/a --json
        fastblock image label acme/renamed --json; fastblock group ls --json; fastblock snap schedule ls --json
        fastblock backup plan ls --json; fastblock subsystem ls web --json | grep -v by-id
        fastblock auth ls | grep '^guest\|^tenant\|^prom' | sed 's/  */ /g; s/ [^ ]* ago.*//; s/ never.*//'
        for x in vol/a fast/log acme/renamed; do fastblock image export $x - | sha256sum; done
        fastblock image export vol/secret - --image-key "$KEYS/secret.key" --plain | sha256sum
        """;

    [Fact]
    public void A_lost_cluster_comes_back_with_one_command()
    {
        using BackupRig a = new(), b = new();
        a.Run(Setup);
        Shell.Until("the description", () => b.Try(Restore(a, "--dry-run")).Output.Contains("acme/renamed"));
        string listings = ListingsOf(a, a);
        Assert.Matches("vol/gone .* deleted +ok\n", a.Run("fastblock backup ls"));
        Assert.Matches("vol/secret .* live +ok\n", a.Run("fastblock backup ls"));

        b.Run("fastblock image rename vol/demo vol/own");
        b.Try(Restore(a, "") + " < /dev/null").Refused(2, "--yes");
        Assert.DoesNotContain("acme", b.Run("fastblock pool ls"), StringComparison.Ordinal);
        using (Process slow = b.Start($"exec {Restore(a, "--yes --rate 1M")}"))
        {
            Shell.Until("the restore to begin", () => b.Try("fastblock auth ls | grep ^tenant").Code == 0);
            slow.Kill();
        }
        JsonElement result = b.Try(Restore(a, "--yes --json")).Json();
        Assert.Equal(listings, ListingsOf(b, a));
        b.Try("fastblock image info vol/gone").Refused(3, "no image");
        Assert.Equal(0, b.Try(Restore(a, "--json")).Json().GetProperty("steps").GetArrayLength());

        string move = result.GetProperty("key_command").GetString()!.Replace("FILE", "guest.key");
        b.Run($"cp {a.PathOf("guest.key")} .; {move} --key none; fastblock image export vol/a a.raw --key guest.key");
        b.Try("fastblock image export acme/renamed x.raw --key guest.key").Refused(3, "acme");
        string oldSecret = SecretIn(a.Run("cat connect.txt"));
        Assert.NotEqual(oldSecret, SecretIn(b.Run($"fastblock subsystem allow web {Host}")));

        b.Run($"fastblock auth rm prom; fastblock subsystem deny web {Host}");
        Assert.Equal(0, b.Try(Restore(a, "--json")).Json().GetProperty("steps").GetArrayLength());
    }

    [Needs("python3")]
    public void A_site_switches_to_its_mirror_and_back_and_is_then_restored() => Shell.Run("env",
        $"FASTBLOCK_BINARY={Binary.Path}", "bash", RepositoryFiles.PathOf("tests", "e2e", "Backups", "whole-site.sh"),
        "12").Ok();

    [Fact]
    public void A_restore_that_meets_damage_ends_the_protection()
    {
        using BackupRig a = new();
        a.Run("""
            fastblock repo add nas $PWD/nas --out nas.repo
            for x in x y; do
                head -c 1M /dev/urandom | fastblock image import - vol/$x; fastblock backup now vol/$x
            done
            for pack in nas/series/*/pack-*; do printf rot | dd of=$pack bs=1 seek=99 conv=notrunc; done
            """);
        a.Try("fastblock backup restore vol/x vol/back").Refused(1, "a worker will verify");
        a.Try("fastblock image export vol/y@latest y.raw --repo nas").Refused(1, "a worker will verify");
        Shell.Until("the findings", () => a.Try("fastblock backup status | grep -c damage:").Output == "2\n");
    }

    [Fact]
    public void A_stranger_of_the_same_name_gets_no_rights_and_a_damaged_volume_stops_no_other()
    {
        using BackupRig a = new(), b = new();
        a.Run("""
            for x in w x y z; do
                fastblock image create vol/$x --size 1M; fastblock bench rw vol/$x --rw write --time 0.1
            done
            fastblock auth add one --write vol/x --write vol/y --out one.key
            fastblock auth add all --read vol --out all.key
            fastblock repo add nas $PWD/nas --out nas.repo; for x in x y z; do fastblock backup now vol/$x; done
            """);
        Shell.Until("the description", () => IsDescribed(a));
        a.Run("""
            fastblock backup restore vol rescue --yes
            fastblock image export rescue/z - | cmp - <(fastblock image export vol/z -)
            series=$(fastblock backup ls vol/z --json | sed -n 's/.*"series": "\(.*\)",/\1/p' | head -1)
            rm nas/series/*-$series/{manifest,catalog}-*
            """);
        b.Run("fastblock image create vol/x --size 1M; fastblock image create vol/private --size 1M");
        b.Try(Restore(a, "--yes")).Refused(5, "client all: it would get vol/");
        b.Try("fastblock image info vol/y").Refused(3, "no image");
        CommandResult restored = b.Try(Restore(a, "--yes --partial"));
        Assert.Equal(1, restored.Code);
        Assert.Contains("vol/z: series", restored.Error, StringComparison.Ordinal);
        Assert.Contains("vol/x: there is another image", restored.Error, StringComparison.Ordinal);
        Assert.Matches("without a backup in this repository: .*vol/w", restored.Error);
        string rights = b.Run("fastblock auth ls | grep ^one");
        Assert.Contains("vol/y", rights, StringComparison.Ordinal);
        Assert.DoesNotContain("vol/x", rights, StringComparison.Ordinal);
        b.Run("fastblock image export vol/x - | cmp - <(head -c 1M /dev/zero)");
        Assert.Equal(a.Run("fastblock image export vol/y - | sha256sum"),
            b.Run("fastblock image export vol/y - | sha256sum"));
    }

    [Fact]
    public void A_lost_catalog_brings_back_no_older_backup()
    {
        using BackupRig a = new();
        a.Run("""
            fastblock repo add nas $PWD/nas --out nas.repo; fastblock image create vol/x --size 1M
            for n in 1 2; do fastblock bench rw vol/x --rw write --time 0.1; fastblock backup now vol/x; done
            """);
        const string Plan = "fastblock backup restore vol rescue --dry-run";
        Shell.Until("the description", () => a.Try(Plan).Output.Contains("rescue/x"));
        a.Run("rm $(ls nas/series/*/catalog-* | tail -1)");
        a.Run("""
            fastblock backup restore vol whole --yes
            fastblock image export whole/x - | cmp - <(fastblock image export vol/x -)
            truncate -s 99 $(ls nas/series/*/manifest-* | tail -1)
            """);
        CommandResult planned = a.Try(Plan);
        Assert.Equal(1, planned.Code);
        Assert.Contains("cannot be restored: vol/x", planned.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_key_opens_all_backups_and_the_old_one_is_refused()
    {
        using BackupRig a = new();
        a.Run("""
            fastblock image create vol/x --size 4M; fastblock bench rw vol/x --rw write --time 0.3
            fastblock repo add nas $PWD/nas --out 1.repo; fastblock backup now vol/x
            for n in 2 3; do
                fastblock repo rotate nas --out $n.repo
                fastblock bench rw vol/x --rw randwrite --time 0.1
                fastblock backup now vol/x
            done
            fastblock backup verify --repo 3.repo
            fastblock image export vol/x@latest - --repo 3.repo | cmp - <(fastblock image export vol/x -)
            """);
        a.Try("fastblock backup ls --repo 2.repo").Refused(8, "has a newer key");
        a.Try("fastblock repo rotate nas --out 3.repo").Refused(4, "its rotation is complete");
        a.Try("fastblock repo rotate nas --out 1.repo").Refused(4, "is not overwritten");
        // Without the markers, the old key still decrypts nothing new.
        a.Run("mv nas/keys keys");
        Assert.NotEqual(0, a.Try("fastblock image export vol/x@latest x.raw --repo 1.repo").Code);
        a.Try("fastblock repo add nas --from 1.repo").Refused(4, "another key");
    }

    /// <summary>True once the description knows that three series have backups.</summary>
    private static bool IsDescribed(BackupRig site)
    {
        if (site.Try("ls nas/sites/*/[0-9a-f]* | tail -1").Output.Trim() is not ['n', ..] file) { return false; }
        try
        {
            byte[] plain = Envelope.Open(RepoFile.Read(site.PathOf("nas.repo")), file["nas/".Length..],
                File.ReadAllBytes(site.PathOf(file)));
            return SiteDescription.Parser.ParseFrom(plain).Series.Count(series => series.HasBackups) == 3;
        }
        catch (FileNotFoundException) { return false; } // it was just replaced
    }

    private static string Restore(BackupRig lost, string options) =>
        $"fastblock backup restore --all --repo {lost.PathOf("nas.repo")} {options}";

    private static string ListingsOf(BackupRig site, BackupRig keys) =>
        OwnFields().Replace(site.Run($"KEYS={keys.PathOf("")}\n{Listings}"), "");

    private static string SecretIn(string text) => text.Split([' ', '\n']).Single(word => word.Contains("DHHC-1:"));

    [GeneratedRegex("""^ *"(id|image_id|nqn|uuid|nguid|created_ms|series|late|late_series|snapshots)":.*\n""",
        RegexOptions.Multiline)]
    private static partial Regex OwnFields();
}
