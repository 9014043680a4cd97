using System;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: whole disks go in and out unchanged. Method: qemu-img makes the files, and judges ours.</summary>
[Collection(E2eCollection.Name)]
public sealed class ImportExportTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const int Mib = 1 << 20;

    [Needs("qemu-img", "qemu-io")]
    public void Files_of_qemu_come_in()
    {
        rig.MakeDisk("q.raw", (600 * Mib) + 512, (512, 3 * Mib), (511 * Mib, 2 * Mib), (600 * Mib, 512));
        string[] kinds = ["-o compat=0.10", "-c -o cluster_size=512", "-c -o cluster_size=2M",
            "-o preallocation=metadata", "-c"];
        for (int i = 0; i < kinds.Length; i++)
        {
            rig.Run($"qemu-img convert -f raw -O qcow2 {kinds[i]} q.raw q.qcow2");
            rig.Run($"fastblock image import q.qcow2 vol/q{i}");
            rig.Same($"vol/q{i}", "q.raw");
        }
        rig.Run("""
            qemu-img snapshot -c inner q.qcow2
            for format in raw qcow2; do qemu-io -f $format -c 'write 1M 1M' -c 'write -z 512K 1M' q.$format; done
            cat q.qcow2 | fastblock image import - vol/zeros --format qcow2
            """);
        rig.Same("vol/zeros", "q.raw");
    }

    [Needs("qemu-img", "qemu-nbd", "zstd", "sfdisk", "mke2fs")]
    public void Foreign_files_of_a_partitioned_disk_come_in_after_a_kill_or_a_cut()
    {
        Directory.CreateDirectory(rig.PathOf("tree"));
        rig.MakeDisk("tree/data", 32 * Mib, (0, 32 * Mib));
        rig.Run("""
            truncate -s 64M f.raw; echo 2048,60M | sfdisk -q -X gpt f.raw
            mke2fs -qF -t ext4 -E offset=1048576 -d tree f.raw 60M
            qemu-img convert -f raw -O vmdk f.raw f.vmdk; tar cf f.ova f.vmdk
            zstd -q1 f.raw; head -c -1 f.raw.zst > cut.raw.zst
            """);
        rig.Kill("image import f.ova vol/f1", "vol/f1");
        Assert.NotEqual(0, rig.Repeat("image import f.ova vol/f1"));
        rig.Same("vol/f1", "f.raw");

        rig.Try("fastblock image import cut.raw.zst vol/f2").Refused(1, "cut off");
        rig.Try("(head -c 512 /dev/zero | gzip; echo sign) > s.img.gz; fastblock image import s.img.gz vol/f9")
            .Refused(1, "unpack it first");
        rig.Try("fastblock image export vol/f2 f.out").Refused(5, "unfinished");
        rig.Kill("image import f.raw.zst vol/f3", "vol/f3");
        Assert.Equal(0, rig.Repeat("image import f.raw.zst vol/f3"));
        rig.Same("vol/f3", "f.raw");
        rig.Try("fastblock image export vol/f3 out.vmdk").Refused(2, "what its name says");
        rig.Try("fastblock image export vol/f3 out.raw --rate 0").Refused(2, "at least 1M");
    }

    [Needs("qemu-img", "qemu-nbd", "qemu-io")]
    public void A_file_is_not_shared_with_a_QEMU_that_writes()
    {
        const string Hold = "trap 'kill $(cat $$.pid)' EXIT; qemu-nbd --fork --pid-file $PWD/$$.pid -f raw -k $PWD/$$";
        rig.MakeDisk("l1", 32 * Mib, (0, 32 * Mib));
        rig.Run("truncate -s 1M l2 l3");
        rig.Try($"{Hold} l2; fastblock image import l2 vol/l").Refused(5, "locked by QEMU");
        rig.Run($"{Hold} -r l3; fastblock image import l3 vol/l");
        rig.Try($"{Hold} -r l3; fastblock image export vol/l l3 --force").Refused(5, "locked by QEMU");
        rig.During("image import l1 vol/l1", "vol/l1", process =>
        {
            Assert.Contains("lock", rig.Try("qemu-io -f raw -c quit l1").Error, StringComparison.Ordinal);
            process.Kill();
        });
    }

    [Fact]
    public void A_pipe_needs_no_more_quota_than_its_size()
    {
        rig.MakeDisk("p.raw", 9 * Mib, (8 * Mib, Mib));
        rig.Run("fastblock pool create tight --replicas 1 --pgs 2; fastblock pool set tight --max-provisioned 9M");
        rig.Try("head -c 10M /dev/zero | fastblock image import - tight/p").Refused(5, "quota");
        rig.Run("cat p.raw | fastblock image import - tight/p; fastblock image export tight/p - | cmp - p.raw");
    }

    [Needs("qemu-img")]
    public void Our_files_are_sound_and_sparse_for_qemu()
    {
        const long Far = Units.TiB - Mib;
        rig.MakeDisk("s.raw", Units.TiB + 512, (0, Mib), (511 * Mib, 2 * Mib), (Far, Mib + 512));
        rig.Run("""
            fastblock image import s.raw vol/s
            fastblock pool create other --replicas 1 --pgs 2
            fastblock image cp vol/s other/s
            fastblock image export other/s file.qcow2
            fastblock image export other/s - --format qcow2 | cat > pipe.qcow2
            fastblock image export other/s file.raw
            qemu-img check file.qcow2
            qemu-img check pipe.qcow2
            """);
        foreach (string file in (string[])["file.qcow2", "pipe.qcow2", "file.raw"])
        {
            rig.Run($"qemu-img compare s.raw {file}");
            Assert.Equal((4 * Mib) + 512, rig.Try($"qemu-img map --output=json {file}").Json().EnumerateArray()
                .Where(one => one.GetProperty("data").GetBoolean()).Sum(one => one.GetProperty("length").GetInt64()));
        }
    }

    [Needs("qemu-img", "losetup")]
    public void A_block_device_with_old_contents_takes_and_gives_each_format()
    {
        rig.MakeDisk("device", 8 * Mib, (0, 8 * Mib));
        rig.MakeDisk("d.raw", 8 * Mib, (Mib + 512, Mib));
        Shell.RunOrSkip("losetup", "--find", rig.PathOf("device"));
        rig.Run("""
            loop=$(losetup -nO NAME -j device); trap "losetup -d $loop" EXIT
            fastblock image import d.raw vol/d1
            fastblock image export-diff vol/d1 $loop --force; fastblock image import-diff $loop vol/d2
            fastblock image export vol/d2 $loop --force --format qcow2; fastblock image import $loop vol/d3 --format qcow2
            fastblock image export vol/d3 $loop --force; fastblock image import $loop vol/d4
            """);
        rig.Same("vol/d4", "d.raw");
    }

    /// <summary>The test takes the claim that a mount would take.</summary>
    [Needs("losetup")]
    public void A_block_device_that_is_in_use_is_not_imported()
    {
        rig.MakeDisk("used", Mib, (0, 4096));
        Shell.RunOrSkip("losetup", "--find", rig.PathOf("used"));
        string loop = rig.Try("losetup -nO NAME -j used").Ok().Output.Trim();
        try
        {
            using (OpenFile.At(loop, Libc.O_RDONLY | Libc.O_EXCL))
            {
                rig.Try($"fastblock image import {loop} vol/used").Refused(5, "is mounted or in use");
                rig.Try($"fastblock image import - vol/used --format raw < {loop}").Refused(5, "is mounted or in use");
            }
            rig.Run($"fastblock image import {loop} vol/used");
        }
        finally { rig.Run($"losetup -d {loop}"); }
        rig.Same("vol/used", "used");
    }

    /// <summary>Whoever holds a device may write it through another one, or through its file.</summary>
    [Needs("losetup")]
    public void A_read_only_device_that_is_in_use_is_not_imported()
    {
        rig.MakeDisk("frozen", Mib, (0, 4096));
        Shell.RunOrSkip("losetup", "--find", "--read-only", rig.PathOf("frozen"));
        string loop = rig.Try("losetup -nO NAME -j frozen").Ok().Output.Trim();
        try
        {
            using OpenFile claim = OpenFile.At(loop, Libc.O_RDONLY | Libc.O_EXCL);
            rig.Try($"fastblock image import {loop} vol/frozen").Refused(5, "is mounted or in use");
        }
        finally { rig.Run($"losetup -d {loop}"); }
    }

    [Needs("qemu-img")]
    public void Bad_input_leaves_nothing_that_looks_complete()
    {
        rig.MakeDisk("b.raw", 9 * Mib, (0, 7 * Mib));
        rig.Run("""
            qemu-img convert -O qcow2 b.raw b.img
            head -c 3M b.img > cut.qcow2
            qemu-img create -f qcow2 -b b.raw -F raw backed.qcow2
            qemu-img create -f qcow2 -o data_file=data.raw external.qcow2 1M
            qemu-img create -f qcow2 huge.qcow2 65T
            """);
        rig.Try("fastblock image import b.img vol/b").Refused(2, "--format qcow2");
        rig.Try("fastblock image import cut.qcow2 vol/b").Refused(1, "cut off");
        rig.Try("fastblock image import backed.qcow2 vol/b").Refused(1, "backing file");
        rig.Try("fastblock image import external.qcow2 vol/b").Refused(1, "external data file");
        rig.Try("fastblock image import huge.qcow2 vol/b").Refused(1, "at most 64 TiB");
        rig.Try("fastblock image export vol/b b.out").Refused(3, "no image");

        rig.Try("head -c 8M /dev/urandom | fastblock image import - vol/b --size 9M --format raw")
            .Refused(1, "cut off");
        rig.Try("fastblock image export vol/b b.out").Refused(5, "unfinished");
        rig.Try("fastblock snap create vol/b@half").Refused(5, "unfinished");
        Assert.Empty(Directory.GetFiles(rig.PathOf(""), "b.out*"));
        rig.Run("cat b.raw | fastblock image import - vol/b; fastblock image export vol/b - | cmp - b.raw");

        rig.Try("fastblock image import b.raw vol/b").Refused(4, "already");
        rig.Try("fastblock image export vol/b b.img").Refused(4, "--force");
        rig.Try("fastblock image export vol/b - | true").Refused(1, "its reader has ended");
        rig.Try("fastblock image export vol/b - > /dev/full").Refused(5, "no space");
        rig.Try("fastblock image export vol/demo demo.raw").Refused(5, "snap create");
    }

    [Needs("sfdisk")]
    public void A_raw_disk_that_looks_truncated_comes_in_only_with_its_size()
    {
        rig.Run("truncate -s 8M t.raw; echo 2048,6M | sfdisk -q t.raw; truncate -s 4M t.raw");
        rig.Try("fastblock image import t.raw vol/t").Refused(1, "give --size 4194304");
        rig.Try("fastblock image info vol/t").Refused(3, "no image");
        rig.Try("cat t.raw | fastblock image import - vol/t").Refused(1, "looks truncated");
        rig.Try("fastblock image export vol/t t.out").Refused(5, "unfinished");
        rig.Run("fastblock image import t.raw vol/t --size 4M; fastblock image export vol/t - | cmp - t.raw");
    }

    [Needs("qemu-img")]
    public void Encrypted_images_give_plain_text_only_on_request()
    {
        rig.MakeDisk("e.raw", 64 * Mib, (512, 48 * Mib));
        rig.Run("""
            fastblock image import e.raw vol/e --encrypt --image-key e.key
            fastblock image key export vol/e data.key --image-key e.key
            fastblock snap create vol/e@s
            """);
        rig.Try("fastblock image export-diff vol/e@s e.diff --image-key e.key").Refused(2, "--ciphertext");
        rig.Try("fastblock image cp vol/e@s vol/e2 --image-key e.key").Refused(2, "--encrypt");
        rig.Try("fastblock image export-diff vol/demo e.diff --ciphertext").Refused(2, "not encrypted");
        rig.Try("fastblock image export vol/e@s e.out").Refused(2, "'image export-diff --ciphertext'");

        // A draft with plain text must not become a part of the ciphertext.
        rig.Kill("image export-diff vol/e@s e.diff --plain --image-key e.key", "e.diff");
        Assert.Equal(0, rig.Repeat("image export-diff vol/e@s e.diff --ciphertext"));
        byte[] plain = File.ReadAllBytes(rig.PathOf("e.raw"))[512..600];
        Assert.Equal(-1, File.ReadAllBytes(rig.PathOf("e.diff")).AsSpan().IndexOf(plain));

        rig.Try("fastblock image import-diff e.diff vol/e2 --encrypt --image-key e2.key").Refused(2, "--data-key");
        rig.Run("""
            fastblock image import-diff e.diff vol/e2 --data-key data.key --encrypt --image-key e2.key
            fastblock image cp vol/e2@s vol/e3 --encrypt --image-key e2.key
            """);
        rig.Same("vol/e3 --plain --image-key e2.key", "e.raw");
    }
}
