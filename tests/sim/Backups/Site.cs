using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>A small cluster with workers. Most have one monitor and one OSD, since other scenarios test replication.
/// </summary>
internal sealed class Site : ClusterScenario
{
    public const string RepoName = "far";

    private readonly RepoScenario _scenario;

    public Site(RepoScenario scenario, string name, int mons, int osds) : base(scenario.World, draw => draw with
    {
        Mons = mons,
        Osds = osds,
        Shards = 1,
        Replicas = osds == 3 ? 3u : 1,
        PgCount = 2,
        Images = 0,
        ObjectBytes = 64 << 10,
        LogBytes = 8 * Units.MiB,
    })
    {
        (_scenario, Name, Watch) = (scenario, name, new SiteWatch(this));
        Protection = new ProtectionChecker(scenario, this);
        Workers = [.. Enumerable.Range(0, 2 + World.Prng.Below(2)).Select(i => new WorkerNode(scenario, this, i))];
        Admin = NewClient("admin");
    }

    public string Name { get; }

    public SiteWatch Watch { get; }

    public ProtectionChecker Protection { get; }

    public List<WorkerNode> Workers { get; }

    public List<Guest> Guests { get; } = [];

    public SiteClient Admin { get; private set; }

    public ulong Repo { get; private set; }

    public List<ISimNode> Servers => [.. Mons, .. Osds];

    public override BackupTimes BackupTimes { get; } = new()
    {
        WorkerTtlNanos = 500 * Units.NanosPerMilli,
        FirstPauseNanos = 50 * Units.NanosPerMilli,
        LongestPauseNanos = 400 * Units.NanosPerMilli,
        SweepNanos = 2 * Units.NanosPerSecond,
        LeastPeriodMillis = 100,
        LeastCycleMillis = 300,
        LongestCycleMillis = 500,
    };

    public SiteClient NewClient(string role) => new(this, World.AddHost($"{Name}-{role}"));

    /// <summary>Builds the cluster, and adds the repository.</summary>
    public void Open()
    {
        Build();
        RepoRecord repo = new() { Name = RepoName, Uuid = _scenario.Access.Uuid, Location = "/far" };
        Insist(new() { RepoAdd = new() { Repo = repo, Access = _scenario.Access } });
        Repo = Watch.Store.Backups.Repos.Keys.Single();
    }

    /// <summary>Repeats a command until the cluster is ready for it.</summary>
    /// <param name="before">Runs before each attempt.</param>
    public void Insist(ControlRequest request, Action? before = null) => _scenario.Until($"{request.CommandCase}", () =>
    {
        before?.Invoke();
        Admin.Finish();
        Admin.Begin(async () => await Admin.AskAsync(request.Clone()));
        Admin.Finish();
        return Admin.Failure;
    });

    public void Plan(Guest guest, PlanRules rules)
    {
        PlanRecord plan = new() { Repo = Repo, Rules = rules };
        if (guest.Name == Guest.Group) { plan.Group = Watch.Store.Map.Snapshots.Groups.Keys.Single(); }
        else { plan.Image = guest.Images[0].Id.Value; }
        Admin.Do(new ControlRequest { PlanChange = new() { Plan = plan } });
    }

    public void RestartAdmin()
    {
        SimHost host = Admin.Seat.Process.Host;
        host.Kill();
        Admin = new SiteClient(this, host);
    }

    public override string ToString() => $"\n{Name}: {string.Join("\n  ", Watch.Series.Values)}{State()}";
}
