using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: no copy trusts the part that it had done before a recovery, which may have lost writes.</summary>
[Collection(E2eCollection.Name)]
public sealed class RecoveredCopyTests
{
    [Needs("qemu-img")]
    public void A_running_import_fails_and_repeated_commands_start_over()
    {
        using BackupRig rig = new(osds: 3);
        rig.MakeDisk("a.raw", 24 << 20, (0, 24 << 20));
        rig.Run("fastblock image import a.raw vol/a; fastblock snap create vol/a@s");
        rig.Run("fastblock snap create vol/a@t; mkdir d; fastblock image export-diff --from-snap s vol/a@t d/t.diff");
        rig.Kill("image export vol/a a.out", "a.out");
        rig.During("image import a.raw vol/b --timeout 300", "vol/b", _ =>
        {
            foreach (string osd in (string[])["osd.1", "osd.2"]) { rig.Cluster.Kill(osd); }
            foreach (string step in (string[])["osd rm 1 --force --allow-data-loss",
                "osd rm 2 --force --allow-data-loss", "pg recover --all --accept-data-loss --yes --json | grep done"])
            {
                Shell.Until(step, () => rig.Try($"fastblock {step}").Code == 0);
            }
        }).Refused(5, "a recovery may have changed");
        Assert.Equal(0, rig.Repeat("image import a.raw vol/b"));
        Assert.Equal(0, rig.Repeat("image export vol/a a.out"));
        rig.Same("vol/b", "a.raw");
        rig.Try("fastblock image export-diff --from-snap s vol/a a.diff").Refused(5, "full backup");
        foreach (string use in (string[])["image export vol/a@s s.out", "image clone vol/a@s vol/clone",
            "snap rollback vol/a@s", "nbd vol/a@s --socket s.sock"])
        {
            rig.Try($"fastblock {use}").Refused(5, "'fastblock snap trust vol/a@s'");
        }
        rig.Run("fastblock snap trust vol/a@s");
        rig.Try("fastblock image export vol/a@t t.out").Refused(5, "snap trust");
        rig.Try("fastblock image export-diff --from-snap s vol/a a.diff").Refused(5, "full backup");
        rig.Run("fastblock image export-diff vol/a@s d/s.diff; fastblock image import-diff d/s.diff vol/c");
        rig.Try("fastblock image check-diff d").Refused(5, "two snapshots of the same name");
        rig.Try("fastblock image import-diff d/t.diff vol/c").Refused(5, "never existed");
        rig.Run("fastblock snap rollback vol/a@s");
    }
}
