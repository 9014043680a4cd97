using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Stores;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>The commands of docs/operate/backups.md, with a real worker. Each test has its own repository.</summary>
[Collection(E2eCollection.Name)]
public sealed class RepoCommandTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const int Mib = 1 << 20;

    [Fact]
    public void A_new_cluster_restores_a_group_from_the_file_alone()
    {
        Begin("a");
        Import("log");
        rig.Run("fastblock group create vol/db vol/a vol/log; fastblock image label vol/a csi.name=pvc team=red");
        const string Now = "fastblock backup now vol/db --group --to a --after 'echo thawed >> hooks'";
        rig.Try($"{Now} --before false").Refused(1, "--before ended");
        Assert.EndsWith("uploaded\nthawed\nthawed\n", rig.Run($"{Now}; cat hooks"), StringComparison.Ordinal);

        using BackupRig other = new();
        other.Run($"cp {rig.PathOf("a.repo")} .; fastblock backup restore vol/db vol/db --repo a.repo");
        other.Run("fastblock backup restore vol/log@latest vol/one --repo a.repo");
        Same(other, "a", "a");
        Same(other, "log", "log");
        Same(other, "one", "log");
        Assert.Matches("vol/db +vol/a vol/log", other.Run("fastblock group ls"));
        string info = other.Run("fastblock image info vol/a");
        Assert.Matches("team=red", info);
        Assert.DoesNotMatch("pvc", info);
        other.Try("fastblock backup restore vol/db vol/db --repo a.repo").Refused(4, "overwrites none");

        other.Run("fastblock repo add a --from a.repo --host nowhere");
        other.Try("fastblock backup now vol/a --timeout 2").Refused(5, "no worker runs on nowhere");
        other.Try("fastblock backup rm vol/db --all").Refused(5, "another cluster");
        other.Try("fastblock backup rm vol/log --all --force").Refused(3, "is that of 'vol/db'");
        other.Run("fastblock backup rm vol/db --all --force");
        Assert.Empty(Files("a", "pack"));
        Assert.Equal(0, Ask("backup ls --repo a").GetArrayLength());
    }

    [Fact]
    public void The_new_key_opens_a_backup_from_before_its_rotation()
    {
        Begin("b", "--encrypt --image-key old.key");
        string first = BackUp("b");
        Assert.Matches("repository b.*keep the old key",
            rig.Run("fastblock image key rotate vol/b --image-key old.key --new-key new.key 2>&1"));
        rig.Run("fastblock image key add vol/b --image-key new.key --new-key second.key");
        rig.Run("mkdir catalogs; cp b/series/*/catalog-* catalogs");
        _ = BackUp("b");
        Assert.Matches("stay in repository b", rig.Run("fastblock image rm vol/b 2>&1"));
        rig.Run($"fastblock backup restore {first} vol/b1 --repo b");
        Same(rig, "b1", "b", "--plain --image-key second.key");
        Assert.Equal(8, rig.Try("fastblock image export vol/b1 none --plain --image-key old.key").Code);
        rig.Run($"fastblock backup restore {first} vol/b2 --repo b --old-keys");
        Same(rig, "b2", "b", "--plain --image-key old.key");
        rig.Run("rm b/series/*/catalog-*; cp catalogs/* b/series/*/");
        Assert.Matches("its catalog is lost", rig.Run("fastblock backup ls --repo b"));
        CommandResult verified = rig.Try("fastblock backup verify --repo b.repo");
        Assert.Equal(1, verified.Code);
        Assert.Matches("its catalog is lost", verified.Output);
    }

    [Fact]
    public void A_deleted_pack_is_reported_and_the_next_backup_is_whole()
    {
        Begin("c");
        rig.Run("fastblock image label vol/c old=1");
        string first = BackUp("c"), restore = $"fastblock backup restore {first} --repo c";
        File.Delete(Assert.Single(Files("c", "pack")));
        CommandResult found = rig.Try("fastblock backup verify --repo c");
        Assert.Equal(1, found.Code);
        Assert.Matches($"^{first} .* 8 MiB at byte 0", found.Output);
        Shell.Until("the finding", () => Ask("backup status vol/c")[0].GetProperty("damage").GetString() != "");
        Assert.Matches("vol/c +c +- ", rig.Run("fastblock backup status vol/c"));
        Assert.Equal(1, rig.Try($"{restore} vol/c1 --skip-damaged").Code);
        rig.Run("fastblock snap create vol/c1@usable");
        rig.Try($"{restore} vol/c2").Refused(1, "--skip-damaged");
        rig.Try("fastblock snap create vol/c2@s").Refused(5, "'backup restore' has written only a part");

        rig.Run("fastblock image label vol/c new=1 --remove old");
        string second = BackUp("c");
        Assert.Equal($"vol/c@latest\n{first}\n{second}\n",
            rig.Run("fastblock complete 'fastblock backup restore --timeout 60 --repo c.repo vol/c@'"));
        rig.Run($"fastblock backup restore vol/c vol/c2 --repo c; fastblock backup rm {first} --repo c");
        Same(rig, "c2", "c");
        Assert.Equal(rig.Run("fastblock image label vol/c"), rig.Run("fastblock image label vol/c2"));
        Assert.Equal(1, Ask("backup verify --repo c.repo --key none").GetProperty("backups").GetInt32());
        rig.Run("truncate -c -s 9 c/series/*/catalog-*");
        Assert.Matches($"{second} .* may be incomplete", rig.Run("fastblock backup ls vol/c --repo c"));
        Assert.Equal(1, rig.Try("fastblock backup verify --repo c.repo").Code);
    }

    [Fact]
    public void A_lost_newest_catalog_fails_the_verification_and_the_restore_of_the_latest_backup()
    {
        Begin("f");
        string newest = Enumerable.Range(0, 3).Select(_ => BackUp("f")).ToList()[^1];
        Shell.Until("the first catalog to be deleted", () => Files("f", "catalog").Length == 2);
        File.Delete(Files("f", "catalog").Max(StringComparer.Ordinal)!);
        Assert.Equal(1, rig.Try("fastblock backup verify --repo f.repo").Code);
        rig.Try("fastblock backup restore vol/f vol/f1 --repo f").Refused(1, "Name one of these");
        rig.Run($"fastblock backup restore {newest} vol/f1 --repo f");
        Same(rig, "f1", "f");
    }

    [Fact]
    public void An_idle_image_whose_folder_is_deleted_gets_a_warning_and_a_new_series()
    {
        Begin("idle");
        rig.Run("fastblock backup plan add vol/idle --to idle --every 10s");
        _ = BackUp("idle");
        rig.Run("mv idle/series lost");
        Shell.Until("the warning", () => rig.Try("fastblock health").Output.Contains("its newest catalog is gone",
            StringComparison.Ordinal));
        Shell.Until("a new backup", () => Ask("backup status vol/idle")[0].GetProperty("backups").GetInt32() > 0);
        rig.Run("fastblock backup plan rm vol/idle");
        // Nothing in the repository says which of the two series is the newer one.
        rig.Try("fastblock backup restore vol/idle vol/idle2 --repo idle").Refused(2, "several series");

        rig.Try("fastblock backup rm vol/idle --all --repo idle").Refused(2, "several series");
        CommandResult found = rig.Try("fastblock backup verify --repo idle.repo");
        Assert.Equal(1, found.Code);
        string remedy = found.Output.Split('\'').Single(part => part.Contains("backup rm", StringComparison.Ordinal));
        rig.Run($"{remedy} --repo idle; fastblock backup verify --repo idle.repo");
        rig.Run("fastblock backup restore vol/idle vol/idle2 --repo idle");
        Same(rig, "idle2", "idle");
    }

    [Fact]
    public void No_key_is_overwritten_and_nothing_is_written_to_a_missing_mount()
    {
        Begin("d");
        Assert.Equal("600\n", rig.Run("stat -c %a d.repo; cp d.repo kept"));
        rig.Try("fastblock repo add x x --out d.repo").Refused(4, "not overwritten");
        rig.Try("fastblock repo add x d").Refused(4, "holds a repository already");
        rig.Try("fastblock repo add x x --out missing/x.repo").Refused(1, "cannot be written");
        rig.Run("test ! -e x.repo; rmdir x");
        rig.Try("mkdir z; ln -s z link; fastblock repo add z link --out z/z.repo").Refused(2, "beside the backups");
        // These are the states after a kill at each step.
        foreach (string undo in (string[])["fastblock repo rm d; rm d/repository", "fastblock repo rm d", ":"])
        {
            rig.Run($"{undo}; fastblock repo add d d; cmp d.repo kept");
        }
        if (Environment.IsPrivilegedProcess)
        {
            rig.Try("sed 's,/d\"$,/y\",' kept > y.repo; chown 1 y.repo; fastblock repo add y y")
                .Refused(4, "another user");
        }
        rig.Try("sed '/^key/y/0123/1230/' kept > bad; fastblock backup ls --repo bad").Refused(8, "key does not open");

        rig.Run("mv d moved; mkdir d");
        rig.Try("fastblock repo add d d").Refused(7, "is mounted");
        rig.Try("fastblock backup now vol/d --to d").Refused(1, "is mounted");
        rig.Run("rmdir d; fastblock repo add d moved --from d.repo --out d.repo");
        _ = BackUp("d");
        Assert.Equal(2, Ask("backup ls vol/d --repo d.repo").GetArrayLength());
        CommandResult found = rig.Try("rm moved/repository; fastblock backup verify --repo d.repo");
        Assert.Equal(1, found.Code);
        Assert.Matches("^the file 'repository' .*\nbackups: 2 intact", found.Output);
    }

    [Fact]
    public void The_file_of_a_copy_removes_nothing_from_the_live_repository()
    {
        Begin("g");
        string backup = BackUp("g");
        rig.Run("cp -r g copy; sed 's,/g\"$,/copy\",' g.repo > copy.repo");
        rig.Try($"fastblock backup rm {backup} --repo copy.repo").Refused(5, "may be a copy");
        rig.Try("fastblock backup rm vol/g --all --repo copy.repo").Refused(5, "may be a copy");
        rig.Run($"fastblock backup rm {backup} --repo g.repo");
    }

    [Fact]
    public void The_new_key_of_a_restored_image_opens_the_series_that_it_came_from()
    {
        Begin("h", "--encrypt --image-key h1.key");
        JsonElement first = Ask("backup now vol/h --to h");
        rig.Run($"""
            fastblock image rename vol/h h-old; fastblock backup restore vol/h vol/h --repo h
            fastblock image key rotate vol/h --image-key h1.key --new-key h2.key 2> notice
            grep -q 'keep the old key as long as' notice; fastblock backup now vol/h --to h
            fastblock image rename vol/h h-new; fastblock backup now vol/h-new --to h
            fastblock backup restore vol/h@{first.GetProperty("backup")} vol/h2 --repo h \
                --series {first.GetProperty("series")}
            """);
        Same(rig, "h2", "h", "--plain --image-key h2.key");
        Assert.NotEqual(0, rig.Try("fastblock image export vol/h2 h2.raw --plain --image-key h1.key").Code);
        rig.Run($"""
            fastblock backup now vol/h-old --to h
            fastblock image export vol/h@{first.GetProperty("backup")} first.raw --repo h --plain --image-key h2.key \
                --series {first.GetProperty("series")}
            """);
    }

    /// <summary>The second manifest gets the contents of the first, as if a diff had missed all changes.</summary>
    [Fact]
    public void A_backup_that_differs_from_its_snapshot_is_reported_and_a_full_one_follows()
    {
        Begin("i");
        _ = BackUp("i");
        rig.Run("fastblock bench rw vol/i --rw randwrite --time 0.1; fastblock image export vol/i changed.raw");
        string wrong = BackUp("i");
        RepoAccess access = RepoFile.Read(rig.PathOf("i.repo"));
        string[] files = [.. Files("i", "manifest").Order(StringComparer.Ordinal)],
            paths = Array.ConvertAll(files, file => Path.GetRelativePath(access.Folder, file));
        File.WriteAllBytes(files[1],
            Envelope.Seal(access, paths[1], Envelope.Open(access, paths[0], File.ReadAllBytes(files[0]))).Span);

        rig.Run("fastblock backup plan add vol/i --to i --every 1d --verify-every 10s");
        Shell.Until("a full backup", () =>
            rig.Try("fastblock image export vol/i@latest - --repo i.repo | cmp - changed.raw").Code == 0);
        Assert.Matches($"{wrong} .* may differ", rig.Run("fastblock backup ls vol/i --repo i"));
        Shell.Until("the warning", () => rig.Cluster.HealthCodes().Contains("BACKUP_DIFFERS"));
        Shell.Until("its metric", () => rig.Cluster.Metric("mon.0", "fastblock_mon_backup_volumes") == 1);
        rig.Run("fastblock backup plan rm vol/i");
    }

    [Needs(S3Server.Minio, "openssl")]
    public void A_plan_backs_up_to_S3()
    {
        using S3Server server = new();
        Import("e");
        rig.Run($"fastblock repo add e s3://{S3Server.Bucket}/site --endpoint {server.Endpoint} --ca {server.CaFile} "
            + $"--region {S3Server.Region} --credentials {server.CredentialsFile}");
        rig.Try($"sed s/secret/wrong/ {server.CredentialsFile} > wrong; fastblock repo add e --credentials wrong")
            .Refused(8, "secret");
        Assert.Equal("e\n", rig.Run("fastblock complete 'fastblock backup now --timeout 60 --to e'"));
        Assert.Equal(2 * Mib, Ask("backup plan add vol/e --to e --keep 3").GetProperty("estimated_bytes").GetInt32());
        Assert.Equal("last=3", Ask("backup plan add vol/e --to e --every 1d").GetProperty("keep").GetString());
        Shell.Until("a backup", () => rig.Try("fastblock backup restore vol/e vol/e1 --repo e.repo").Code == 0,
            rig.Cluster.Logs);
        Same(rig, "e1", "e");
        rig.Try("fastblock repo rm e").Refused(5, "the plan of vol/e");
        rig.Run("fastblock backup plan rm vol/e; fastblock backup rm vol/e --all --repo e; fastblock repo rm e");
        rig.Try("fastblock backup verify --repo e.repo").Refused(3, "no backup");
    }

    [Fact]
    public void Images_without_backups_are_listed_and_a_plan_takes_a_time_of_day()
    {
        Begin("night");
        Assert.Matches("vol/night +- +- +0 +0 B +not backed up", rig.Run("fastblock backup status vol"));
        const string Add = "backup plan add vol/night --to night";
        Assert.Contains("every 1d at 02:30 Europe/Paris,",
            rig.Run($"fastblock {Add} --at 2:30 --time-zone Europe/Paris"), StringComparison.Ordinal);
        Assert.Equal("02:30", Ask($"{Add} --every 12h").GetProperty("at").GetString());
        rig.Try($"fastblock {Add} --every 1h").Refused(2, "whole days");
        rig.Try($"fastblock {Add} --at 24:30").Refused(2, "00:00 to 23:59");
        rig.Try($"fastblock {Add} --time-zone Paris").Refused(2, "Europe/Paris");
        Assert.Equal("", Ask($"{Add} --at any").GetProperty("time_zone").GetString());
        Shell.Until("the backup", () => rig.Try("fastblock backup status vol/night | grep ' ok$'").Code == 0);
        Assert.Equal(1, Ask("backup status vol/night").GetArrayLength());
        rig.Run("fastblock backup plan rm vol/night");
    }

    [Fact]
    public void S3_is_reached_through_the_proxy_of_the_environment()
    {
        ConcurrentQueue<string> requests = [];
        using LoopbackServer proxy = new((stream, _) =>
        {
            using StreamReader reader = new(stream);
            string head = "";
            while (reader.ReadLine() is { Length: > 0 } line) { head += line + "\n"; }
            requests.Enqueue(head);
            string status = head.Contains("Basic dTpw", StringComparison.Ordinal) ? "403 No"
                : "407 Who\r\nProxy-Authenticate: Basic";
            string answer = $"HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
            stream.Write(Encoding.ASCII.GetBytes(answer));
        });
        CommandResult refused = rig.Try($"""
            printf 'AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b' > s3.env; unset no_proxy NO_PROXY
            https_proxy=http://u:p@{proxy.Address} fastblock repo add far s3://b --endpoint s3.test --credentials s3.env
            """);
        refused.Refused(7, $"s3.test (through the proxy {proxy.Address}) is not reached");
        Assert.DoesNotContain("u:p", refused.Error, StringComparison.Ordinal);
        Assert.Contains(requests, head => head.StartsWith("CONNECT s3.test:443 ", StringComparison.Ordinal)
            && head.Contains("Basic dTpw", StringComparison.Ordinal));
    }

    /// <summary>Makes an image, and a repository of the same name.</summary>
    private void Begin(string name, string options = "")
    {
        Import(name, options);
        rig.Run($"fastblock repo add {name} {name}");
    }

    private void Import(string name, string options = "")
    {
        rig.MakeDisk($"{name}.raw", 8 * Mib, (0, Mib), (5 * Mib, Mib));
        rig.Run($"fastblock image import {name}.raw vol/{name} {options}");
    }

    private JsonElement Ask(string command) => rig.Try($"fastblock {command} --json").Json();

    private string BackUp(string name) =>
        $"vol/{name}@{Ask($"backup now vol/{name} --to {name}").GetProperty("backup")}";

    private string[] Files(string repo, string kind) =>
        Directory.GetFiles(rig.PathOf(repo), $"{kind}-*", SearchOption.AllDirectories);

    private void Same(BackupRig site, string image, string model, string options = "") =>
        site.Run($"fastblock image export vol/{image} - {options} | cmp - {rig.PathOf(model)}.raw");
}
