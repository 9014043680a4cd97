using System;
using System.IO;
using Fastblock.Tests.E2e.Kit;
using Xunit;
using static Fastblock.Tests.E2e.Platforms.Csi.Claims;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>Goal: before the driver discards the blocks of a deleted claim, its PGs refuse readers that have missed
/// the deletion.</summary>
[Collection(E2eCollection.Name)]
public sealed class CsiDeletionTests(CsiCluster rig) : IClassFixture<CsiCluster>
{
    [Needs("qemu-io")]
    public void The_PGs_log_the_deletion_before_the_first_discard()
    {
        string volume = rig.Controller.Create(Claim("gone"));
        rig.Io(volume, "write -P 1 0 8k");
        _ = rig.Controller.Snap(volume, "kept");
        rig.Controller.Delete(volume);
        rig.Cluster.Kill("osd.0"); // an orderly end may drop the entries
        string log = Shell.Fastblock("inspect", Path.Combine(rig.Cluster.Root, "osd.0.img"), "--records").Ok().Output;
        Assert.InRange(log.LastIndexOf("Withdrawal", StringComparison.Ordinal), 0,
            log.IndexOf("Discard", StringComparison.Ordinal));
    }
}
