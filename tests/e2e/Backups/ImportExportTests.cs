using System;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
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
        rig.Try("fastblock image export vol/demo e.diff --ciphertext").Refused(2, "not encrypted");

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
