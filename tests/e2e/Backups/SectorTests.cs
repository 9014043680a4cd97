using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: the size of a disk's sectors goes wherever its contents go.</summary>
[Collection(E2eCollection.Name)]
public sealed class SectorTests(BackupRig rig) : IClassFixture<BackupRig>
{
    [Needs("fdisk", "qemu-img", "nbdinfo")]
    public void Imports_copies_diffs_and_backups_carry_large_sectors()
    {
        rig.Run("""
            truncate -s 8M a.raw; printf 'g\nn\n\n\n\nw\n' | fdisk -b 4096 a.raw
            qemu-img convert -O qcow2 a.raw a.qcow2
            fastblock image import a.qcow2 vol/a | grep 'sectors of 4096 bytes'
            cat a.raw | fastblock image import - vol/piped
            fastblock snap create vol/a@1; fastblock snap create vol/a@2; fastblock image cp vol/a@1 vol/copy
            fastblock image export-diff vol/a@1 - | fastblock image import-diff - vol/diff
            fastblock repo add safe $PWD/safe --out safe.repo
            fastblock backup now vol/a; fastblock backup restore vol/a vol/restored
            fastblock image cp vol/a@1 vol/small --sector-size 512; fastblock snap create vol/small@1
            fastblock image export-diff --from-snap 1 vol/a@2 2.diff
            """);
        Assert.All(["a", "piped", "copy", "diff", "restored"], name => Assert.Equal(4096, SectorsOf(name)));
        Assert.Equal(512, SectorsOf("small"));
        rig.Same("vol/piped", "a.raw");
        rig.Try("fastblock image import-diff 2.diff vol/small").Refused(5, "sectors of 4096 bytes");
        using NbdServerProcess server = NbdServerProcess.Start(rig.Cluster, "vol/a");
        rig.Run($"nbdinfo '{server.Uri}' | grep 'block_size_minimum: 4096'");
    }

    [Needs("losetup")]
    public void A_device_gives_its_sectors()
    {
        rig.MakeDisk("device", 1 << 20, (0, 4096));
        Shell.RunOrSkip("losetup", "--find", "--sector-size", "4096", rig.PathOf("device"));
        rig.Run("""
            loop=$(losetup -nO NAME -j device); trap "losetup -d $loop" EXIT
            fastblock image import $loop vol/device
            """);
        Assert.Equal(4096, SectorsOf("device"));
    }

    [NeedsRelease("0.4.0")]
    public void The_previous_release_neither_opens_nor_restores_large_sectors()
    {
        string old = $"'{TestPackages.Released("0.4.0")}'";
        rig.Run($"""
            fastblock image create vol/new --size 1M --sector-size 4096; fastblock image create vol/usual --size 1M
            fastblock image export-diff vol/new new.diff; {old} image export vol/usual usual.raw
            """);
        rig.Try($"{old} image export vol/new new.raw").Refused(3, "vol/new");
        rig.Try($"{old} image import-diff new.diff vol/wrong").Refused(1, "behind its last record");
    }

    private int SectorsOf(string name) =>
        rig.Try($"fastblock image info vol/{name} --json").Json().GetProperty("sector_bytes").GetInt32();
}
