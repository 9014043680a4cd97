using System;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

[Collection(E2eCollection.Name)]
public sealed class VhostTimeLimitTests
{
    /// <summary>With its usual 10 s, the server would name the cause only after the command has given up.</summary>
    [Fact]
    public void The_time_limit_of_a_caller_reaches_the_server()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "256M", "--pgs", "1");
        using VhostProcess vhost = new(cluster);
        cluster.Kill("mon.0");
        Assert.Contains("monitor", vhost.Disk("create", "vm", "vol/demo", "--timeout", "8").Error,
            StringComparison.Ordinal);
    }
}
