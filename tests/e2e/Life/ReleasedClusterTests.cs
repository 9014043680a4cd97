using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Life;

/// <summary>Goal: a cluster of any release starts on this version, with all its data. Method: the released executables
/// have written the archives in tests/fixtures, and check-cluster.sh there reads, writes and checks them.</summary>
[Collection(E2eCollection.Name)]
public sealed class ReleasedClusterTests
{
    [NeedsTheory("unshare", "ip", "qemu-io", "xz")]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("upgraded")]
    public void A_cluster_that_was_killed_under_load_has_every_acknowledged_write(string release) =>
        Check($"killed-{release}", "killed");

    [NeedsTheory("unshare", "ip", "qemu-io", "xz")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    public void A_backup_of_the_monitors_is_restored(string release) => Check($"killed-{release}", "restored");

    [NeedsTheory("unshare", "ip", "qemu-io", "xz")]
    [InlineData("0.1.0")]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    public void A_full_shard_is_read_and_takes_writes_after_a_removal(string release) =>
        Check($"full-{release}", "full");

    private static void Check(string archive, string trial)
    {
        Shell.RunOrSkip("unshare", "--map-root-user", "--net", "--uts", "--pid", "--mount-proc", "--fork", "true");
        _ = Shell.Run("env", $"FASTBLOCK={Binary.Path}", "bash",
            RepositoryFiles.PathOf("tests", "fixtures", "check-cluster.sh"),
            RepositoryFiles.PathOf("tests", "fixtures", $"{archive}.tar.xz"), trial).Ok();
    }
}
