using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Forks;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>Goal: 'mon recover' drops no change unasked, if anything hints at that change. Method: the OSDs
/// that come have stopped before the last image was made.</summary>
public sealed class LastChangesTests : IDisposable
{
    private const string Dropped = "the last changes are dropped";

    private readonly ForkBench _bench = new(osds: 3);
    private readonly byte[]?[] _copy;

    public LastChangesTests()
    {
        _copy = Mon.Host.Disks[0].Copy();
        MakeImage("early");
    }

    private MonNode Mon => _bench.Mons[0];

    private bool HasLateImage => Mon.Server!.Store.Map.TryGetImage(ClusterScenario.PoolName, "late", out _);

    public void Dispose() => _bench.Dispose();

    [Fact]
    public void A_recovery_waits_for_an_OSD_that_may_have_a_newer_map()
    {
        foreach (OsdNode osd in _bench.Followers) { osd.Host.Kill(); }
        MakeImage("late");
        _bench.Admin.Stop();
        _bench.Leader.Host.Kill();
        AdminNode rescuer = RestoreMonitor(_bench.Followers);
        RequireRefusal(rescuer, $"osd.{_bench.Leader.Id} ran with it");
        _bench.Leader.Start();
        MonRecoverResult result = rescuer.Command("mon recover", new() { MonRecover = new() }).MonRecoverResult;
        Assert.Empty(result.Losses);
        Assert.True(HasLateImage);
    }

    [Fact]
    public void Changes_that_only_a_client_has_seen_are_given_up_only_on_request()
    {
        foreach (OsdNode osd in _bench.Osds) { osd.Host.Kill(); }
        MakeImage("late");
        AdminNode rescuer = RestoreMonitor([.. _bench.Osds]);
        _ = _bench.Admin.Try(new() { Status = new() });
        RequireRefusal(rescuer, "the cluster has reached");
        MonRecoverResult result = MonRecovery.AcceptingGap(rescuer).MonRecoverResult;
        Assert.Contains("may lack the last changes", result.Losses.Single(), StringComparison.Ordinal);
        Assert.False(HasLateImage);
    }

    [Fact]
    public void A_recovery_without_that_OSD_is_noticed() => Defect.MustBeNoticed(
        SabotageKind.LastChangesDropped, Dropped, A_recovery_waits_for_an_OSD_that_may_have_a_newer_map);

    private static void RequireRefusal(AdminNode admin, string reason)
    {
        ControlReply reply = admin.Command("mon recover", new() { MonRecover = new() }, ControlStatus.StatusWrongState);
        Assert.True(reply.Status is ControlStatus.StatusWrongState, Dropped);
        Assert.Contains(reason, reply.Text, StringComparison.Ordinal);
        Assert.EndsWith("--without-last-changes", reply.Text, StringComparison.Ordinal);
    }

    private void MakeImage(string name)
    {
        ImageCreateRequest image = new() { Pool = ClusterScenario.PoolName, Name = name, SizeBytes = Units.MiB };
        _ = _bench.Admin.Command("image create", new() { ImageCreate = image });
        _bench.World.RunFor(Units.NanosPerSecond);
    }

    private AdminNode RestoreMonitor(OsdNode[] started)
    {
        Mon.Host.CutPower();
        Mon.Host.Disks[0].PutBack(_copy);
        Mon.Start();
        foreach (OsdNode osd in started) { osd.Start(); }
        _bench.Until("the old store is noticed", () => Mon.Server is { IsLeader: true, IsStoreOld: true });
        AdminNode rescuer = new(_bench, "rescuer");
        rescuer.Start();
        return rescuer;
    }
}
