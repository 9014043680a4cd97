using System.Diagnostics;
using Fastblock.Roles.Setup.Node;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>Goal: no command holds up a storage pod for ever.</summary>
public sealed class NodeChangesTests
{
    [Fact]
    public void A_command_that_does_not_end_is_killed()
    {
        using Process hung = Process.Start("sleep", "60");
        Assert.False(NodeChanges.Succeeds(hung, limitMillis: 1));
        hung.WaitForExit();
        Assert.Equal(128 + 9, hung.ExitCode);
    }
}
