using System;
using System.Diagnostics;
using System.Threading;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>A verifying load over an export of its own, on a cluster to which a test does harm meanwhile. It goes on
/// until <see cref="End"/>. The cluster stays the test's.</summary>
internal sealed class LoadRig : IDisposable
{
    private readonly VstartCluster _cluster;
    private readonly NbdServerProcess _nbd;
    private readonly FioLoad _load;

    /// <param name="image">Is made.</param>
    /// <param name="perSecond">How many blocks to write.</param>
    public LoadRig(VstartCluster cluster, string image, int perSecond = 300)
    {
        _cluster = cluster;
        cluster.Cli("image", "create", image, "--size", "64M").Ok();
        _nbd = NbdServerProcess.Start(cluster, image, FioLoad.ServerOptions);
        _load = FioLoad.Start(_nbd.Uri, mib: 64, perSecond);
        Phase("at rest");
        LetRun(seconds: 1);
    }

    /// <summary>What happens from now on, for the report.</summary>
    public void Phase(string what) => _load.Phase(what);

    /// <summary>Time under load is what is wanted here, not an event.</summary>
    public void LetRun(int seconds)
    {
        Stopwatch watch = Stopwatch.StartNew();
        while (watch.Elapsed.TotalSeconds < seconds)
        {
            _load.RequireSuccess(_cluster);
            Thread.Sleep(50);
        }
    }

    /// <summary>Ends the load, requires that it met no error, and that all replicas are equal.</summary>
    /// <param name="stallMaxMillis">Stalls are printed; only one that is far beyond any goal is a failure.</param>
    public void End(ITestOutputHelper output, double stallMaxMillis = 30_000)
    {
        double worst = _load.Finish(_cluster);
        foreach ((string name, double millis) in _load.Stalls())
        {
            string line = $"{name}: longest stall {millis:0} ms";
            output.WriteLine(line);
            Console.WriteLine(line);
        }
        Assert.InRange(worst, 0, stallMaxMillis);
        _cluster.RequireEqualReplicas();
    }

    public void Dispose()
    {
        _load.Dispose();
        _nbd.Dispose();
    }
}
