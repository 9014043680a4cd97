using System;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>The procedures of the manual for hosts and monitors that come and go, on a cluster made by init.</summary>
[Collection(E2eCollection.Name)]
public sealed class YearsTests
{
    [Needs("ip", "nft", "nsenter", "python3")]
    public void A_cluster_outlives_all_its_hosts_and_monitors_without_a_lost_write()
    {
        NetLab.Create(["probe"]).Dispose(); // skips the test where there are no namespaces
        CommandResult lived = Shell.Run(TimeSpan.FromMinutes(15), "env", $"FASTBLOCK_BINARY={Binary.Path}", "python3",
            "-B", RepositoryFiles.PathOf("tests", "soak", "years.py"));
        Assert.Contains("no write is lost", lived.Ok().Output, StringComparison.Ordinal);
    }
}
