using System;
using System.Linq;
using System.Text.Json;
using Fastblock.Tests.E2e.Backups;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Clones;

/// <summary>Goal: a clone behaves like a full copy, for every command. Method: raw files get the same
/// changes.</summary>
[Collection(E2eCollection.Name)]
public sealed class CloneTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const int Mib = 1 << 20;

    [Needs("qemu-img", "qemu-io")]
    public void Copies_diffs_and_rollbacks_hold_before_and_after_a_flatten()
    {
        MakeTemplate("a");
        rig.Run("""
            fastblock image clone vol/a@v1 vol/a1 --size 40M; truncate -s 40M a.raw
            fastblock snap create vol/a1@1; cp a.raw a1.raw
            """);
        Assert.Equal(0, Json("image du vol/a1").GetProperty("used_bytes").GetInt64());
        rig.Change("vol/a1", "a.raw", "write -P 1 4095K 2K", "write -zu 513K 64K", "write -zu 20M 4M", "write 36M 4K");
        rig.Run("fastblock snap create vol/a1@2; cp a.raw a2.raw; fastblock image cp vol/a1 vol/a-copy");
        rig.Same("vol/a-copy", "a2.raw");
        foreach (int n in (int[])[1, 2]) { RollBack(n); }

        Assert.Equal(2, Json("image flatten vol/a1").GetProperty("snapshots_with_parent").GetInt32());
        Says("image flatten vol/a1", "is flat already");
        Says("image children vol/a", "vol/a@v1, only of older snapshots");
        Says("image info vol/a1@2", "vol/a@v1");
        rig.Change("vol/a1", "a.raw", "write -zu 0 256K", "write -zu 8M 4M");
        rig.Run("""
            fastblock image resize vol/a1 --size 24M --allow-shrink; fastblock image resize vol/a1 --size 40M
            truncate -s 24M a.raw; truncate -s 40M a.raw
            fastblock snap create vol/a1@3; cp a.raw a3.raw
            for from in 1 '2 --from-snap 1' '3 --from-snap 2'; do
                fastblock image export-diff vol/a1@$from - | fastblock image import-diff - vol/a-chain
            done
            """);
        foreach (int n in (int[])[1, 3, 2])
        {
            rig.Same($"vol/a-chain@{n}", $"a{n}.raw");
            RollBack(n);
        }
        rig.Run("fastblock snap purge vol/a1");
        Assert.Equal(0, Json("image children vol/a").GetArrayLength());

        void RollBack(int n)
        {
            rig.Run($"fastblock snap rollback vol/a1@{n} --no-undo");
            rig.Same("vol/a1", $"a{n}.raw");
        }
    }

    [Needs("qemu-img", "qemu-io")]
    public void A_clone_takes_the_diffs_of_its_parent_unless_they_cut_it()
    {
        MakeTemplate("d");
        rig.Change("vol/d", "d.raw", "write -P 1 8K 4K", "write -zu 20M 64K");
        rig.Run("""
            fastblock snap create vol/d@v2; fastblock image clone vol/d@v1 vol/d1; fastblock snap create vol/d1@v1
            fastblock image export-diff --from-snap v1 vol/d@v2 - | fastblock image import-diff - vol/d1
            fastblock image resize vol/d --size 8M --allow-shrink
            fastblock image export-diff --from-snap v2 vol/d cut.diff
            """);
        rig.Try("fastblock image import-diff cut.diff vol/d1").Refused(5, "first 'fastblock image flatten vol/d1'");
        rig.Same("vol/d1", "d.raw");
    }

    [Needs("qemu-img", "qemu-io")]
    public void Removed_parents_stay_until_their_last_clone_is_flattened_in_use()
    {
        MakeTemplate("r");
        rig.Run("""
            fastblock image clone vol/r@v1 vol/r1; fastblock snap create vol/r1@s; fastblock image clone vol/r1@s vol/r2
            """);
        Assert.True(Json("snap rm vol/r@v1").GetProperty("kept_for_clones").GetBoolean());
        Assert.Equal(0, Json("snap ls vol/r").GetArrayLength());
        Says("snap ls vol/r --all", "removed, 1 clone");
        Says("snap purge vol/r1", "'fastblock image children vol/r1'");
        rig.Run("fastblock image rm vol/r; fastblock image rm vol/r1");
        Assert.Equal((0, 2), (CountRetired(""), CountRetired("--all")));
        Assert.Equal(2, Json("image children vol/r --descendants").GetArrayLength());
        Assert.True(Json("image du vol/r").GetProperty("used_bytes").GetInt64() > Mib);
        Assert.True(Json("image info vol/r2").GetProperty("parent").GetProperty("removed").GetBoolean());

        using NbdServerProcess server = NbdServerProcess.Start(rig.Cluster, "vol/r2");
        rig.Run($"""
            fastblock image flatten vol/r2 --rate 8M &
            for disk in '{server.Uri}' r.raw; do
                qemu-io -f raw -d unmap -c 'write 1K 1K' -c 'write -zu 20M 64K' -c 'write 8193K 8K' "$disk"
            done
            wait $!
            """);
        Shell.Until("the parents to be freed", () => CountRetired("--all") == 0);
        rig.Run($"qemu-img compare -f raw -F raw '{server.Uri}' r.raw");
        Says("events", "vol/r was removed; its data stays", "vol/r2 was flattened", "vol/r is not needed any more");

        int CountRetired(string options) => Json($"image ls {options}").EnumerateArray()
            .Count(image => image.GetProperty("state").GetString() == "retired");
    }

    [Needs("qemu-img", "qemu-io")]
    public void A_key_for_a_clone_reads_what_it_inherits_and_nothing_else_of_that_pool()
    {
        MakeTemplate("k");
        rig.Run("""
            fastblock pool create guests --replicas 1 --pgs 2 --object-size 1M
            fastblock auth add tenant --manage guests; fastblock auth add maker --manage guests --read vol/k
            """);
        rig.Try("fastblock image clone vol/k@v1 guests/k --key tenant.key").Refused(3, "--read vol/k");
        rig.Try("fastblock image clone vol/k@v1 vol/k1 --key maker.key").Refused(8, "--manage vol");
        rig.Run("fastblock image clone vol/k@v1 guests/k --key maker.key; fastblock auth add guest --write guests/k");
        Write("guests/k", "k.raw", "--key", "guest.key");
        rig.Same("guests/k --key guest.key", "k.raw");
        Says("image ls --key guest.key", "vol/#");
        rig.Try("fastblock image export vol/k@v1 k.out --key guest.key").Refused(3, "--read vol/k");
        rig.Try("fastblock image flatten guests/k --key guest.key").Refused(8, "was not flattened");
        rig.Try("fastblock image limit guests/k --weight 9 --key tenant.key").Refused(8, "no administrator");
        rig.Run("fastblock image flatten guests/k --key tenant.key");
        rig.Same("guests/k --key guest.key", "k.raw");
    }

    [Needs("qemu-img", "qemu-io")]
    public void An_encrypted_clone_opens_with_its_own_key_alone()
    {
        MakeTemplate("e");
        rig.Run("fastblock image clone vol/e@v1 vol/e1 --encrypt --image-key e1.key");
        Write("vol/e1", "e.raw", "--image-key", "e1.key");
        rig.Run("fastblock snap create vol/e1@s");
        rig.Try("fastblock image clone vol/e1@s vol/e2").Refused(2, "give --image-key");
        rig.Try("fastblock image clone vol/e1@s vol/e2 --image-key e2.key").Refused(8, "--parent-key");
        rig.Run("""
            fastblock image clone vol/e1@s vol/e2 --image-key e2.key --parent-key e1.key --share-parent-key
            fastblock image clone vol/e1@s vol/e3 vol/e4 --image-key - < e1.key
            fastblock snap create vol/e2@s
            fastblock bench rw vol/e2 --fill --bs 1M --qd 1 --time 0.1 --image-key e2.key
            fastblock snap rollback vol/e2@s --image-key e2.key
            """);
        rig.Same("vol/e2 --plain --image-key e2.key", "e.raw");
        Assert.Equal(4, Json("image diff vol/e3 --image-key e1.key --offset 2M").GetArrayLength());
        rig.Try("fastblock image export vol/e2 e.out --plain --image-key e1.key").Refused(8, "vol/e2");
        rig.Try("fastblock image export-diff vol/e4 e.out --ciphertext").Refused(5, "'fastblock image flatten vol/e4'");
        rig.Run("""
            fastblock image flatten vol/e4 --image-key e1.key; fastblock image export-diff vol/e4 e.out --ciphertext
            fastblock image key export vol/e4 e4.data --image-key e1.key
            fastblock image import-diff e.out vol/e5 --data-key e4.data
            """);
        rig.Same("vol/e5", "e.raw");
    }

    [Fact]
    public void A_clone_gets_a_key_that_its_parent_lacks_only_on_request()
    {
        rig.Run("""
            fastblock image create vol/p --size 1M --encrypt --image-key p.key; fastblock snap create vol/p@s
            fastblock image clone vol/p@s vol/p1 --image-key p.key; mkdir -p keys/vol; cp p.key keys/vol/p
            """);
        foreach (string line in (string[])["clone vol/p@s vol/p2 --parent-key p.key --image-key other.key",
            "clone vol/p@s vol/p2 --image-key keys", "key add vol/p1 --image-key p.key --new-key other.key"])
        {
            rig.Try($"fastblock image {line}").Refused(5, "--share-parent-key");
        }
        rig.Run("""
            test ! -e other.key; test ! -e keys/vol/p2; cp p.key keys/vol/p2
            fastblock image clone vol/p@s vol/p2 --image-key keys
            fastblock image key add vol/p2 --image-key p.key --new-key other.key --share-parent-key
            """);
        const string Rotate = "fastblock image key rotate vol/p1 --image-key p.key --new-key other.key";
        rig.Try(Rotate).Refused(5, "image cp");
        rig.Run($"fastblock image key add vol/p --image-key p.key --new-key other.key; {Rotate}");
        rig.Run("""
            fastblock image key rm vol/p 1 2> told; grep 'image children vol/p' told
            fastblock image flatten vol/p1 --image-key other.key
            fastblock image key add vol/p1 --image-key other.key --new-key own.key
            """);
    }

    [Fact]
    public void One_command_makes_many_clones_or_says_why_not()
    {
        rig.Run("fastblock image create vol/m --size 8M; fastblock snap create vol/m@v1");
        Assert.Equal(20, Json("image clone vol/m@v1 vol/m --count 20 --writers 2").GetProperty("clones")
            .GetArrayLength());
        Says("image info vol/m-20", "vol/m@v1", "0 of 2");
        foreach ((string line, int code, string text) in ((string, int, string)[])
        [
            ("clone vol/m@v1 vol/new vol/m-7", 4, "no clone was made"), ("clone vol/m@v2 vol/new", 3, "v2"),
            ("clone vol/m@v1 vol/new vol/new", 2, "twice"), ("clone vol/m@v1 vol/new --count 0", 2, "--count"),
            ("clone vol/m@v1 vol/new --size 4M", 2, "cannot be smaller"), ("flatten vol/m", 5, "is no clone"),
            ("clone vol/m@v1 vol/new --image-key m.key", 2, "needs --encrypt"),
        ])
        {
            rig.Try($"fastblock image {line}").Refused(code, text);
        }
        Assert.Equal(20, Json("image children vol/m@v1").GetArrayLength());
        Says("complete 'fastblock --timeout 60 image clone vol/m@'", "vol/m@v1");
    }

    private JsonElement Json(string line) => rig.Try($"fastblock {line} --json").Json();

    private void Says(string line, params string[] texts)
    {
        string said = rig.Run($"fastblock {line}");
        Assert.All(texts, text => Assert.Contains(text, said, StringComparison.Ordinal));
    }

    private void MakeTemplate(string name)
    {
        rig.MakeDisk($"{name}.raw", 32 * Mib, (0, Mib), (4000 << 10, 256 << 10), (8 * Mib, 65536), (20 * Mib, Mib),
            (30 * Mib, 8192));
        rig.Run($"fastblock image import {name}.raw vol/{name}; fastblock snap create vol/{name}@v1");
    }

    /// <summary>Changes parts of inherited blocks, and whole ones, with a key.</summary>
    private void Write(string image, string model, string option, string key)
    {
        using NbdServerProcess server = NbdServerProcess.Start(rig.Cluster, image, option, rig.PathOf(key));
        rig.Run($"""
            for disk in '{server.Uri}' {model}; do
                qemu-io -f raw -d unmap -c 'write 1K 9K' -c 'write -zu 65K 64K' "$disk"
            done
            """);
    }
}
