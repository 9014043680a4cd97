using System;
using System.IO;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: long work goes on after a kill, but only with the same source, and half of it never counts as the
/// whole. Method: slow runs are killed when they have stored an offset.</summary>
[Collection(E2eCollection.Name)]
public sealed class ResumeTests(BackupRig rig) : IClassFixture<BackupRig>
{
    private const int Size = 48 << 20;

    [Needs("qemu-img")]
    public void A_disk_passes_through_all_commands_although_each_is_killed()
    {
        rig.MakeDisk("a.raw", 2 * Size, (4096, Size));
        KillAndRepeat("image import a.raw vol/a", "vol/a");
        KillAndRepeat("image export vol/a a.qcow2", "a.qcow2");
        rig.Run("qemu-img check a.qcow2; fastblock image import a.qcow2 vol/b; fastblock snap create vol/b@s");
        KillAndRepeat("image export-diff vol/b@s b.diff", "b.diff");
        KillAndRepeat("image import-diff b.diff vol/c", "vol/c");
        rig.Run("fastblock image resize vol/c --size 1M --allow-shrink");
        KillAndRepeat("snap rollback vol/c@s", "vol/c");
        rig.Run("fastblock snap create vol/c@back");
        KillAndRepeat("image cp vol/c@back vol/d", "vol/d");
        rig.Run("""
            fastblock group create vol/g; fastblock group add vol/g vol/c vol/d; fastblock group snap create vol/g@t
            fastblock image resize vol/d --size 1M --allow-shrink
            """);
        rig.Run("fastblock subsystem create busy --allow any; fastblock subsystem add busy vol/d");
        rig.Try("fastblock group snap rollback vol/g@t").Refused(5, "subsystem");
        rig.Try("fastblock snap revert vol/d@t").Refused(5, "subsystem");
        Assert.Equal(1, rig.Try("fastblock snap ls vol/d --json").Json().GetArrayLength()); // none for undoing
        rig.Run("fastblock image diff vol/c; fastblock subsystem remove busy vol/d"); // no member stays marked
        rig.Kill("group snap rollback vol/g@t", "vol/d");
        rig.Try("fastblock image diff vol/c").Refused(5, "unfinished"); // although its own part is done
        Assert.InRange(rig.Repeat("group snap rollback vol/g@t"), (2 * Size) + 1, 3 * Size);
        rig.Same("vol/d", "a.raw");
    }

    [Needs("qemu-img", "qemu-io")]
    public void Another_source_starts_over()
    {
        rig.MakeDisk("o.raw", Size, (0, Size));
        rig.Kill("image import o.raw vol/o", "vol/o");
        rig.Run("qemu-io -f raw -c 'write -z 0 1M' o.raw");
        Assert.Equal(0, rig.Repeat("image import o.raw vol/o"));

        rig.Run("fastblock snap create vol/o@s");
        rig.Kill("image cp vol/o@s vol/p", "vol/p");
        rig.During("image export vol/o o.out", "o.out", _ => rig.Change("vol/o", "o.raw", "write -zu 1M 4K"))
            .Refused(5, "several moments");
        Assert.Equal(0, rig.Repeat("image export vol/o o.out"));
        rig.Run("cmp o.out o.raw; fastblock snap rm vol/o@s --force; fastblock snap create vol/o@s");
        Assert.Equal(0, rig.Repeat("image cp vol/o@s vol/p"));
        rig.Same("vol/p", "o.raw");

        rig.Kill("image cp vol/o@s vol/cut", "vol/cut");
        rig.Run("fastblock image resize vol/cut --size 1M --allow-shrink; fastblock image cp vol/o@s vol/cut");
        rig.Same("vol/cut", "o.raw");
    }

    /// <summary>The line of progress comes from the reactor, like the renewals of the ownership.</summary>
    [Needs("script")]
    public void The_reactor_runs_while_a_pipe_stands_still() => rig.Run("""
        cat > slow.sh <<'END'
        head -c 3M /dev/zero
        until [ $(grep -o '50 %, 2 MiB of 4 MiB' terminal | wc -l) -ge 3 ]; do sleep 0.1; done
        head -c 1M /dev/zero
        END
        script -efqc 'sh slow.sh | fastblock image import - vol/slow --size 4M' terminal
        """);

    private void KillAndRepeat(string command, string target)
    {
        rig.Kill(command, target);
        if (target.StartsWith("vol/", StringComparison.Ordinal))
        {
            rig.Try($"fastblock image diff {target}").Refused(5, "unfinished");
        }
        else { Assert.False(File.Exists(rig.PathOf(target))); }
        Assert.InRange(rig.Repeat(command), 1, Size);
    }
}
