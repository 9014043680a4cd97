using System;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Cinder;

/// <summary>Runs driver_tests.py: Cinder's own manager with the driver, on a real cluster.</summary>
[Collection(E2eCollection.Name)]
public sealed class CinderTests
{
    /// <summary>Debian's Python, which sees Debian's modules.</summary>
    private const string Python = "/usr/bin/python3";

    [Needs("python3", "nbdcopy")]
    [KnownFault]
    public void The_volume_manager_of_Cinder_runs_every_method()
    {
        Shell.RunOrSkip(Python, "-c", "import cinder");
        _ = Shell.Run(TimeSpan.FromMinutes(15), "env", $"FASTBLOCK_BINARY={Binary.Path}",
            $"PYTHONPATH={RepositoryFiles.PathOf("tests", "soak")}", Python, "-B",
            RepositoryFiles.PathOf("tests", "e2e", "Platforms", "Cinder", "driver_tests.py")).Ok();
    }
}
