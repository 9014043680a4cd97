using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: a rollback in a full pool costs no working image.</summary>
[Collection(E2eCollection.Name)]
public sealed class FullPoolTests
{
    [Needs("qemu-io")]
    public void A_rollback_begins_only_if_it_may_fit()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "512M", "--pgs", "4");
        const string Fill = "--fill --bs 1M --qd 1 --time 0.1";
        foreach (string line in (string[])["image create vol/a --size 32M", $"bench rw vol/a {Fill}",
            "snap create vol/a@old", $"bench rw vol/a {Fill}", "snap create vol/a@new", $"bench rw vol/a {Fill}",
            "image create vol/rest --size 1G"])
        {
            _ = Run(line).Ok();
        }
        Assert.NotEqual(0, Run($"bench rw vol/rest {Fill}").Code);
        Shell.Until("a full pool", () => Run("health").Output.Contains("OSD_FULL", System.StringComparison.Ordinal));
        Assert.Contains("full.md", Run("health").Output, System.StringComparison.Ordinal);
        Assert.NotEqual(0, Shell.Run("qemu-io", "-f", "raw", "-c", "write 100M 16M", cluster.NbdUri).Code);
        Shell.Until("the line of the front end",
            () => cluster.Logs().Contains("vol/demo: writes fail with ENOSPC", System.StringComparison.Ordinal));
        Run("snap rollback vol/a@new").Refused(5, "nothing was rolled back: that needs about 35.4 MiB");
        Assert.Equal(2, Run("snap ls vol/a --json").Json().GetArrayLength());
        _ = Run("snap rollback vol/a@new --no-undo").Ok();

        Run("snap rollback vol/a@old --force").Refused(5, "'fastblock snap rollback vol/a@undo-");
        _ = Run($"snap rollback vol/a@{Run("snap ls vol/a --json").Json()[2].GetProperty("name")}").Ok();

        CommandResult Run(string line) => cluster.Cli(line.Split(' '));
    }
}
