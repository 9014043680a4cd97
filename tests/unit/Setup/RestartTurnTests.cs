using System;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>The turn of a host while monitors of the first release lead now and then.</summary>
public sealed class RestartTurnTests
{
    private static readonly ControlReply Old = new()
    {
        Status = ControlStatus.StatusInvalid,
        Text = "this monitor does not know the command: it may be older than the program",
    };

    private static RestartTurn Turn(bool isAlone) =>
        new(new ClusterCalls(() => new FastblockConfig(), "restart", TimeSpan.Zero, null), "a", Guid.Empty, isAlone);

    [Fact]
    public void Without_turns_only_a_host_that_is_alone_goes_on()
    {
        using RestartTurn usual = Turn(isAlone: false), alone = Turn(isAlone: true);
        Assert.Contains("--alone", Assert.Throws<OperatorException>(() => usual.WhyNot(Old)).Message,
            StringComparison.Ordinal);
        Assert.Null(alone.WhyNot(Old));
        _ = Assert.Throws<OperatorException>(
            () => alone.WhyNot(new ControlReply { Status = ControlStatus.StatusInvalid, Text = "no name of a host" }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_last_answer_holds_under_an_old_leader(bool isAlone)
    {
        using RestartTurn turn = Turn(isAlone);
        Assert.Equal("b has the turn", turn.WhyNot(new ControlReply { TurnResult = new() { Host = "b" } }));
        Assert.StartsWith("b had the turn", turn.WhyNot(Old), StringComparison.Ordinal);
        Assert.Null(turn.WhyNot(new ControlReply { TurnResult = new() { Granted = true } }));
        Assert.Null(turn.WhyNot(Old));
    }
}
