using System;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>The disks that the machine "b.example", which has joined as "second", may take.</summary>
public sealed class DiskClaimTests
{
    [Theory]
    [InlineData(null, "b.example", "first", true, ExitCode.Ok)] // an upgrade
    [InlineData(null, "a", "first", true, ExitCode.WrongState)]
    [InlineData(null, "a", "first", false, ExitCode.WrongState)]
    [InlineData(null, null, "", false, ExitCode.Ok)]
    [InlineData("a", null, "", false, ExitCode.NoConnection)]
    [InlineData("a", "b.example", "a", false, ExitCode.WrongState)] // it has been moved away, and is starting there
    [InlineData("a", "a", "second", false, ExitCode.Ok)]
    [InlineData("a", "a", "b", false, ExitCode.Ok)]
    [InlineData("a", "a", "second", true, ExitCode.Failed)]
    public void A_disk_of_another_machine_needs_a_move(string? marked, string? runsOn, string host, bool isUp,
        object expected)
    {
        OsdInfo? osd = runsOn is null ? null : new OsdInfo { RunsOn = runsOn, Host = host, Up = isUp };
        Assert.Equal(expected, Judge(marked, osd, isForced: false));
    }

    [Fact]
    public void The_option_overrides_all_but_a_running_osd()
    {
        Assert.Equal(ExitCode.Ok, Judge("a", null, isForced: true));
        Assert.Equal(ExitCode.Failed, Judge("a", new OsdInfo { RunsOn = "a", Up = true }, isForced: true));
    }

    private static ExitCode Judge(string? marked, OsdInfo? osd, bool isForced)
    {
        DiskClaim claim = new("b.example", "second", isForced);
        Exception? refusal = Record.Exception(() => claim.Require(3, marked, osd));
        return refusal is null ? ExitCode.Ok : Assert.IsType<OperatorException>(refusal).Code;
    }
}
