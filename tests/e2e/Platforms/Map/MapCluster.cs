using System;
using Fastblock.Tests.E2e.Kit;

namespace Fastblock.Tests.E2e.Platforms.Map;

/// <summary>The cluster that the tests of the map service share.</summary>
public sealed class MapCluster : IDisposable
{
    internal VstartCluster Cluster { get; } = VstartCluster.Start("--osds", "1", "--size", "512M", "--pgs", "2");

    public void Dispose() => Cluster.Dispose();
}
