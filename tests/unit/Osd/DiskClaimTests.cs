using System;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Label;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>The disks that the machine "b.example", which has joined as "second", may take.</summary>
public sealed class DiskClaimTests
{
    [Theory]
    [InlineData(null, "b.example", "first", true, ExitCode.Ok)] // an upgrade
    [InlineData(null, "a", "first", true, ExitCode.WrongState)]
    [InlineData(null, "a", "first", false, ExitCode.WrongState)]
    [InlineData(null, "a", "second", false, ExitCode.WrongState)] // no mark says that it has stopped
    [InlineData(null, "", "second", false, ExitCode.Ok)]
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
        MachineMark? mark = marked is null ? null : new MachineMark(marked, State: MarkState.Released);
        Assert.Equal(expected, Judge(mark, osd, isForced: false));
    }

    [Theory]
    [InlineData(nameof(MarkState.InUse))]
    [InlineData(nameof(MarkState.Pending))]
    public void A_move_is_not_enough_for_a_disk_that_was_not_released(string state)
    {
        MachineMark mark = new("a", State: Enum.Parse<MarkState>(state));
        OsdInfo moved = new() { RunsOn = "a", Host = "second" };
        Assert.Equal(ExitCode.WrongState, Judge(mark, moved, isForced: false));
        Assert.Equal(ExitCode.Ok, Judge(mark, moved, isForced: true));
    }

    [Theory]
    [InlineData("b", false, ExitCode.WrongState)]
    [InlineData("second", true, ExitCode.Failed)]
    [InlineData("second", false, ExitCode.Ok)]
    public void A_machine_of_the_same_name_that_has_joined_as_another_host_is_another_one(string host, bool isUp,
        object expected)
    {
        OsdInfo osd = new() { RunsOn = "b.example", Host = host, Up = isUp };
        Assert.Equal(expected, Judge(new MachineMark("b.example", "b", MarkState.Released), osd, isForced: false));
    }

    [Fact]
    public void The_option_overrides_all_but_a_running_osd()
    {
        Assert.Equal(ExitCode.Ok, Judge(new MachineMark("a"), null, isForced: true));
        OsdInfo running = new() { RunsOn = "a", Up = true };
        Assert.Equal(ExitCode.Failed, Judge(new MachineMark("a"), running, isForced: true));
    }

    private static ExitCode Judge(MachineMark? mark, OsdInfo? osd, bool isForced)
    {
        DiskClaim claim = new(new MachineMark("b.example", "second"), "second", isForced);
        Exception? refusal = Record.Exception(() => claim.Require(3, mark, osd));
        return refusal is null ? ExitCode.Ok : Assert.IsType<OperatorException>(refusal).Code;
    }
}
