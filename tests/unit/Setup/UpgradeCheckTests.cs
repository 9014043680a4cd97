using System;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>Goal: before it stops anything, <c>restart</c> names all that the new release would lock out.</summary>
public sealed class UpgradeCheckTests
{
    private readonly VersionsResult _versions = new()
    {
        HasSums = true,
        Servers =
        {
            new ServerVersion { Name = "mon.0", Host = "a", Version = "0.5.0" },
            new ServerVersion { Name = "osd.0", Host = "a", Version = "0.4.0", WritesOnce = true },
            new ServerVersion { Name = "osd.1", Host = "b" }, // down, so nothing is known
        },
    };

    [Fact]
    public void A_cluster_that_the_previous_release_has_made_passes() =>
        Assert.Null(Record.Exception(() => UpgradeCheck.Require(_versions)));

    [Fact]
    public void Plain_CRCs_are_no_obstacle()
    {
        _versions.HasSums = false;
        Assert.Null(Record.Exception(() => UpgradeCheck.Require(_versions)));
    }

    [Fact]
    public void All_obstacles_are_named_at_once_with_their_remedies()
    {
        _versions.Servers[1].WritesOnce = false;
        _versions.Servers.Add(new ServerVersion { Name = "vhost", Host = "c", Version = "0.3.0" });
        OperatorException refusal = Assert.Throws<OperatorException>(() => UpgradeCheck.Require(_versions));
        Assert.Equal(ErrorCode.UpgradeNeeded, refusal.Reason);
        string[] parts = ["vhost (c) would be locked out: upgrade to 0.4.0",
            "twice on osd.0 (a): run 'fastblock config set osd write_once all'"];
        Assert.All(parts, part => Assert.Contains(part, refusal.Message, StringComparison.Ordinal));
    }
}
