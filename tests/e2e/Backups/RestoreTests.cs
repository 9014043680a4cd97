using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: no restore ends well with a disk that never existed.</summary>
[Collection(E2eCollection.Name)]
public sealed class RestoreTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const int Mib = 1 << 20;

    [Needs("qemu-img", "qemu-io")]
    public void A_diff_fits_its_base_and_copies_of_it_but_no_other_snapshot_of_that_name()
    {
        rig.MakeDisk("a.raw", 4 * Mib, (0, Mib));
        rig.Run("""
            fastblock image import a.raw vol/a; fastblock snap create vol/a@mon; cp a.raw b.raw
            fastblock image export-diff vol/a@mon - | fastblock image import-diff - vol/copy
            fastblock image export-diff vol/a@mon - | head -c -92 | fastblock image import-diff - vol/bare
            """);
        rig.Change("vol/a", "a.raw", "write -zu 0 64K");
        rig.Run("fastblock snap rm vol/a@mon; fastblock snap create vol/a@mon");
        rig.Change("vol/a", "a.raw", "write 2M 4K");
        rig.Run("fastblock snap create vol/a@tue; fastblock image export-diff --from-snap mon vol/a@tue tue.diff");
        rig.Try("fastblock image import-diff tue.diff vol/bare").Refused(5, "never existed"); // by its contents
        rig.Run("fastblock image export-diff vol/a@mon mon.diff; fastblock snap rm vol/a@mon");
        rig.Try("fastblock image import-diff mon.diff vol/copy").Refused(5, "has another snapshot");
        rig.Try("fastblock image import-diff tue.diff vol/copy").Refused(5, "never existed"); // by its label
        rig.Try("cat tue.diff | fastblock image import-diff - vol/copy").Refused(5, "never existed");
        rig.Same("vol/copy", "b.raw");

        // There is no label, and nothing to compare with. A diff without its seal has no ids at all.
        rig.Run("head -c -92 tue.diff > bare.diff");
        rig.Try("fastblock image import-diff tue.diff vol/bare").Refused(5, "--trust-base");
        rig.Try("fastblock image import-diff bare.diff vol/copy").Refused(5, "--trust-base");
        rig.Try("cat bare.diff | fastblock image import-diff - vol/copy").Refused(5, "--trust-base");
        rig.Try("fastblock image import-diff tue.diff vol/copy --trust-base").Refused(5, "never existed");
        rig.Same("vol/bare", "b.raw");
        rig.Same("vol/copy", "b.raw");
        rig.Run("fastblock image import-diff tue.diff vol/bare --trust-base");

        rig.Run("fastblock image export-diff vol/a@tue - | fastblock image import-diff - vol/away");
        rig.Change("vol/away", "a.raw", "write 3M 4K");
        rig.Run("fastblock image export-diff --from-snap tue vol/away back.diff; fastblock snap rm vol/away@tue");
        Assert.Equal("", rig.Try("fastblock image import-diff back.diff vol/a").Ok().Error);
        rig.Same("vol/a", "a.raw");
    }

    [Needs("qemu-img", "qemu-io")]
    public void A_chain_is_written_once_goes_on_after_a_kill_and_is_verified()
    {
        rig.MakeDisk("c.raw", 64 * Mib, (0, 48 * Mib));
        rig.Run("""
            fastblock image import c.raw vol/c; fastblock snap create vol/c@1
            mkdir c; fastblock image export-diff vol/c@1 c/1.diff
            """);
        rig.Change("vol/c", "c.raw", "write -P 1 0 4M", "write -zu 4M 43M");
        rig.Run("fastblock snap create vol/c@2; fastblock image export-diff --from-snap 1 vol/c@2 c/2.diff");
        rig.Try("fastblock image check-diff c").Refused(2, "with --to");
        rig.Try("fastblock image import-diff c vol/back").Refused(2, "with --to");
        const string Restore = "fastblock image import-diff c vol/back --to 2 --json";
        Assert.Equal(5 * Mib, rig.Try(Restore).Json().GetProperty("copied_bytes").GetInt64());
        rig.Same("vol/back@2", "c.raw");
        foreach ((string place, int fill) in ((string, int)[])[("1M", 1), ("20M", 0), ("63M", 0)])
        {
            rig.Change("vol/back", "c.raw", $"write -P 9 {place} 512");
            rig.Try(Restore).Refused(5, "differs from");
            rig.Change("vol/back", "c.raw", $"write -P {fill} {place} 512");
        }
        Assert.Equal(0, rig.Try(Restore).Json().GetProperty("copied_bytes").GetInt64());

        rig.Kill("image import-diff c vol/first --to 1", "vol/first");
        Assert.InRange(rig.Repeat("image import-diff c vol/first --to 1"), 1, 48 * Mib);
    }

    [Fact]
    public void A_restore_verifies_the_snapshot_that_it_names()
    {
        rig.MakeDisk("s.raw", Mib, (0, 4096));
        rig.Run("""
            fastblock image import s.raw vol/s; fastblock snap create vol/s@1
            mkdir s; fastblock image export-diff vol/s@1 s/1.diff
            fastblock image create vol/t --size 1M; fastblock snap create vol/t@1
            fastblock image export-diff vol/s - | fastblock image import-diff - vol/t
            """);
        rig.Try("fastblock image import-diff s vol/t --to 1").Refused(5, "has another snapshot");
    }

    [Fact]
    public void Ciphertext_is_refused_without_its_key()
    {
        rig.Run("""
            for i in e f; do
                fastblock image create vol/$i --size 1M --encrypt --image-key $i.key
                fastblock image key export vol/$i $i.data --image-key $i.key
            done
            mkdir e; fastblock image export-diff vol/e e/e.diff --ciphertext
            """);
        rig.Try("fastblock image import-diff e/e.diff vol/noise").Refused(2, "is ciphertext:");
        rig.Try("fastblock image import-diff e vol/noise --data-key f.data").Refused(2, "of another key");
        rig.Run("fastblock image import-diff e vol/noise --data-key e.data");
    }

    [Fact]
    public void The_server_of_a_bitmap_protects_its_snapshot()
    {
        rig.Run("fastblock image create vol/n --size 1M; fastblock snap create vol/n@1");
        using (NbdServerProcess.Start(rig.Cluster, "vol/n", "--changed-since", "1"))
        {
            rig.Try("fastblock snap rm vol/n@1").Refused(5, "nbd");
        }
        rig.Run("fastblock snap rm vol/n@1");
    }
}
