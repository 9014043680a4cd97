using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: diffs and rollbacks rebuild exactly the image of their snapshot. Method: raw files get the same
/// changes; rbd reads our diffs.</summary>
[Collection(E2eCollection.Name)]
public sealed class IncrementTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const int Mib = 1 << 20;

    [Needs("qemu-img", "qemu-io", "rbd")]
    public void Diffs_with_holes_and_new_sizes_rebuild_the_image_also_after_a_merge_by_rbd()
    {
        Import("a", 600 * Mib, (0, 9 * Mib), (590 * Mib, Mib));
        rig.Change("vol/a", "a.raw", "write -P 1 4092K 8K", "write -zu 6M 1M", "write -P 2 307201K 512");
        rig.Run("fastblock snap create vol/a@2; cp a.raw a2.raw");
        Assert.Equal([(4092 << 10, 8192, true), (6 * Mib, Mib, false), (300 * Mib, 4096, true)],
            Extents("--from-snap 1 vol/a@2"));
        Assert.Equal([(6656 << 10, Mib / 2, false), (300 * Mib, 4096, true)],
            Extents("--from-snap 1 vol/a --offset 6656K"));
        rig.Run("""
            fastblock image resize vol/a --size 8193K --allow-shrink; truncate -s 8193K a.raw
            fastblock snap create vol/a@3; cp a.raw a3.raw
            fastblock image resize vol/a --size 700M; truncate -s 700M a.raw
            """);
        rig.Change("vol/a", "a.raw", "write -zu 0 4M", "write -P 3 650M 64K");
        rig.Run("""
            fastblock snap create vol/a@4; cp a.raw a4.raw
            fastblock image export-diff vol/a@1 1.diff
            for n in 2 3 4; do fastblock image export-diff --from-snap $((n - 1)) vol/a@$n $n.diff; done
            for n in 1 2 3 4; do fastblock image import-diff $n.diff vol/chain; done
            for copy in ours theirs jump; do fastblock image import-diff 1.diff vol/$copy; done
            fastblock image export-diff --from-snap 1 vol/a@4 - | fastblock image import-diff - vol/jump
            fastblock image merge-diff 2.diff 3.diff - | fastblock image merge-diff - 4.diff ours.diff
            fastblock image import-diff ours.diff vol/ours
            rbd -c /dev/null merge-diff 2.diff 3.diff 23.diff
            rbd -c /dev/null merge-diff 23.diff 4.diff - | fastblock image import-diff - vol/theirs --trust-base
            rbd -c /dev/null merge-diff 1.diff ours.diff - | fastblock image import-diff - vol/whole
            """);
        foreach (string copy in (string[])["ours", "theirs", "jump", "whole"]) { rig.Same($"vol/{copy}@4", "a4.raw"); }
        foreach (int n in (int[])[2, 3, 1, 4])
        {
            rig.Same($"vol/chain@{n}", $"a{n}.raw");
            rig.Run($"fastblock snap rollback vol/a@{n}");
            rig.Same("vol/a", $"a{n}.raw");
        }
    }

    [Needs("qemu-img", "qemu-io")]
    public void A_diff_on_the_wrong_base_is_refused()
    {
        Import("w", 16 * Mib, (0, 4 * Mib));
        rig.Change("vol/w", "w.raw", "write -P 1 3M 8M");
        rig.Run("""
            fastblock snap create vol/w@2
            fastblock image export-diff vol/w@2 full.diff
            fastblock image export-diff --from-snap 1 vol/w@2 w.diff
            head -c 6M w.diff > cut.diff
            fastblock image cp vol/w@1 vol/x
            """);
        const string Apply = "fastblock image import-diff w.diff vol/x";
        rig.Try("fastblock image diff --from-snap 2 vol/w@1").Refused(2, "not older");
        rig.Try("fastblock image import-diff full.diff vol/x").Refused(5, "has data");
        rig.Try($"{Apply}2").Refused(3, "earlier diffs");
        rig.Try(Apply).Refused(5, "does not have");
        rig.Run("fastblock snap create vol/x@1");
        foreach (string change in (string[])["write 15M 512", "write -zu 0 1M"])
        {
            rig.Run("cp w1.raw x.raw");
            rig.Change("vol/x", "x.raw", change);
            rig.Try(Apply).Refused(5, "has changed since");
            rig.Same($"vol/x@{RollBack("snap rollback vol/x@1")}", "x.raw");
        }
        rig.Run("fastblock auth add writer --write vol/x");
        rig.Try($"{Apply} --key writer.key").Refused(8, "cannot be taken");
        rig.Try("fastblock image import-diff cut.diff vol/x").Refused(1, "cut off");
        rig.Same("vol/x", "w1.raw");

        rig.Try("cat cut.diff | fastblock image import-diff - vol/x").Refused(1, "unfinished");
        rig.Try("fastblock image export vol/x@2 half.raw").Refused(3, "no snapshot");
        rig.Try("fastblock image import-diff full.diff vol/x").Refused(5, "another snapshot");
        rig.Run("""
            fastblock image import w1.raw vol/idle; fastblock snap create vol/idle@1
            fastblock image export-diff --from-snap 1 vol/idle - | fastblock image import-diff - vol/x
            """);
        rig.Same("vol/x", "w1.raw"); // nothing of the broken diff is left
        rig.Run(Apply);
        rig.Same("vol/x@2", "w.raw");
        rig.Try(Apply).Refused(4, "has already");
    }

    [Needs("qemu-img", "fio")]
    public void Diffs_miss_no_write_that_was_under_way()
    {
        Import("busy", 64 * Mib);
        using NbdServerProcess server = NbdServerProcess.Start(rig.Cluster, "vol/busy");
        rig.Run($"""
            fastblock image export-diff vol/busy@1 - | fastblock image import-diff - vol/follower
            fio --name=w --thread --ioengine=nbd --uri='{server.Uri}' --rw=randwrite --iodepth=32 --rate_iops=5000 \
                --refill_buffers --time_based --runtime=300 &
            trap "kill $!" EXIT
            for n in 2 3 4 5; do
                until fastblock image diff --from-snap $((n - 1)) vol/busy | grep -c data; do kill -0 $!; done
                fastblock snap create vol/busy@$n
                fastblock image export-diff --from-snap $((n - 1)) vol/busy@$n - | fastblock image import-diff - vol/follower
                fastblock image export vol/busy@$n busy.raw --force
                fastblock image export vol/follower - | cmp - busy.raw
            done
            """);
    }

    [Needs("qemu-img", "qemu-io")]
    public void A_group_rolls_back_as_a_whole_and_only_with_its_members_of_that_time()
    {
        foreach (string name in (string[])["g", "h", "late"]) { Import(name, 4 * Mib, (0, Mib)); }
        rig.Run("fastblock group create vol/db; fastblock group add vol/db vol/g vol/h");
        rig.Run("fastblock group snap create vol/db@s");
        foreach (string name in (string[])["g", "h"]) { rig.Change($"vol/{name}", $"{name}.raw", "write 512K 1M"); }
        const string Back = "group snap rollback vol/db@s";
        rig.Run("fastblock group add vol/db vol/late; fastblock group remove vol/db vol/h");
        rig.Try($"fastblock {Back}").Refused(5, "vol/late has joined, vol/h has left");
        rig.Run("fastblock group remove vol/db vol/late; fastblock group add vol/db vol/h");
        using (NbdServerProcess.Start(rig.Cluster, "vol/h")) { rig.Try($"fastblock {Back}").Refused(5, "nbd on"); }
        rig.Same("vol/g", "g.raw");

        string undo = RollBack(Back);
        foreach (string name in (string[])["g", "h"]) { rig.Same($"vol/{name}", $"{name}1.raw"); }
        rig.Run($"fastblock group snap rollback vol/db@{undo} --no-undo");
        foreach (string name in (string[])["g", "h"]) { rig.Same($"vol/{name}", $"{name}.raw"); }
        rig.Run("fastblock snap rm vol/h@s --force; fastblock group remove vol/db vol/h");
        rig.Try($"fastblock {Back}").Refused(5, "only 1 of");
    }

    [Needs("qemu-img", "qemu-io")]
    public void Scripts_of_operators_back_up_merge_and_restore()
    {
        string[] scripts = DiffScripts.For("vm1");
        File.WriteAllText(rig.PathOf("nightly"), scripts[0]);
        Import("vm1", 8 * Mib, (0, Mib));
        for (int night = 1; night <= 3; night++)
        {
            rig.Change("vol/vm1", "vm1.raw", $"write -P {night} {night}M 2M");
            rig.Run("while test -e backup/vm1/*$(date -u +%H%M%S).diff; do sleep 0.1; done");
            if (night == 2) { rig.Run("rm backup/vm1/latest"); } // as after a crash
            rig.Run("sh nightly vol/vm1 backup/vm1");
        }
        string restore = $"export FASTBLOCK_CONFIG=$PWD/fastblock.toml\n{scripts[2]}";
        rig.Run("mkdir backup/empty");
        Assert.NotEqual(0, rig.Try(restore.Replace("backup/vm1", "backup/empty", StringComparison.Ordinal)).Code);
        Assert.Equal(1, rig.Try("flock backup/vm1 sh nightly vol/vm1 backup/vm1").Code);
        rig.Run(scripts[1]);
        rig.Run("set -- backup/vm1/*.diff; cp $2 good; printf x | dd of=$2 bs=1 seek=9999 conv=notrunc");
        Assert.All([scripts[1], restore, "fastblock image check-diff backup/vm1 --to $(cat backup/vm1/latest)"],
            script => rig.Try(script).Refused(1, "checksum is wrong"));
        rig.Run("set -- backup/vm1/*.diff; rm $2; mkdir future; touch future/backup-9.diff");
        rig.Try(restore).Refused(3, "no diff in");
        Assert.Contains("is missing", rig.Try("sh nightly vol/vm1 backup/vm1").Error, StringComparison.Ordinal);
        Assert.Contains("the clock", rig.Try("sh nightly vol/vm1 future").Error, StringComparison.Ordinal);
        rig.Run($"fastblock image check-diff good; mv good backup/vm1/$(cat backup/vm1/latest).diff\n{restore}");
        Assert.Equal(2, Directory.GetFiles(rig.PathOf("backup/vm1"), "*.diff").Length);
        rig.Same("vol/vm1-restored", "vm1.raw");
        rig.Run("""
            last=$(cat backup/vm1/latest); fastblock snap rename vol/vm1@$last kept; fastblock snap create vol/vm1@$last
            fastblock image export-diff --from-snap kept --after backup/vm1/$last.diff vol/vm1 renamed.diff
            fastblock image merge-diff backup/vm1/$last.diff renamed.diff both.diff
            while test -e backup/vm1/*$(date -u +%H%M%S).diff; do sleep 0.1; done
            """);
        rig.Try("sh nightly vol/vm1 backup/vm1 > /dev/null").Refused(1, "two snapshots of the same name");
        rig.Try("fastblock image export-diff --from-snap kept --after both.diff vol/vm1 ./both.diff --force")
            .Refused(2, "name a new file");
    }

    [Needs("qemu-img")]
    public void Scripts_of_operators_heed_the_checksums_in_a_folder_without_seals()
    {
        string[] scripts = DiffScripts.For("aged", " --trust-base");
        Import("aged", Mib, (0, Mib));
        rig.Run("""
            d=backup/aged; mkdir -p $d; fastblock snap create vol/aged@2
            fastblock image export-diff vol/aged@1 $d/1.diff
            fastblock image export-diff --from-snap 1 vol/aged@2 $d/2.diff
            truncate -s -92 $d/*.diff # the seals
            for diff in $d/*.diff; do sha256sum < $diff > $diff.sum; done
            cp $d/1.diff sound; printf x | dd of=$d/1.diff bs=1 seek=9999 conv=notrunc
            """);
        const string Check = "fastblock image check-diff --trust-base backup/aged";
        rig.Try(DiffScripts.For("aged")[2]).Refused(5, "--trust-base");
        Assert.All([scripts[1], scripts[2], $"{Check} --to 2", $"{Check}/1.diff"],
            script => rig.Try(script).Refused(1, "is not in 1.diff.sum"));
        Assert.Contains("sound has no checksum",
            rig.Try("fastblock image merge-diff sound backup/aged/2.diff unsure --trust-base").Ok().Error,
            StringComparison.Ordinal);
        Assert.Equal("", rig.Try($"mv sound backup/aged/1.diff\n{scripts[1]}{scripts[2]}").Ok().Error);
        rig.Same("vol/aged-restored@2", "aged.raw");
        rig.Try($"touch backup/aged/3.diff.sum\n{scripts[2]}").Refused(3, "no diff in");
    }

    /// <summary>Makes vol/NAME with the snapshot 1, and their models NAME.raw and NAME1.raw.</summary>
    private void Import(string name, long size, params (long, int)[] ranges)
    {
        rig.MakeDisk($"{name}.raw", size, ranges);
        rig.Run($"n={name}; fastblock image import $n.raw vol/$n; fastblock snap create vol/$n@1");
        rig.Run($"cp {name}.raw {name}1.raw");
    }

    private string RollBack(string command) =>
        rig.Try($"fastblock {command} --json").Json().GetProperty("undo_snapshot").GetString()!;

    private List<(int, int, bool)> Extents(string arguments) =>
    [
        .. rig.Try($"fastblock image diff {arguments} --json").Json().EnumerateArray().Select(one => (
            one.GetProperty("offset").GetInt32(), one.GetProperty("length").GetInt32(),
            one.GetProperty("exists").GetBoolean())),
    ];
}
