using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Worker.Jobs;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Google.Protobuf;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>A machine with the production <see cref="JobRunner"/>. It may fail at each call of the store.</summary>
internal sealed class WorkerNode(RepoScenario scenario, Site site, int number) : ISimNode
{
    private readonly SimWorld _world = scenario.World;
    private readonly List<(Guid Instance, string Path, long At)> _damageRead = [];
    private JobRunner? _runner;

    public SimHost Host { get; } = scenario.World.AddHost($"{site.Name}-worker{number}");

    /// <summary>Those of all its lives.</summary>
    public List<Guid> Instances { get; } = [];

    /// <summary>The repositories that its present process has opened.</summary>
    public List<StoreLink> Stores { get; } = [];

    public void Start()
    {
        if (Host.IsRunning) { return; }
        Stores.Clear();
        SiteClient client = new(site, Host);
        Instances.Add(client.Links.Options.Instance);
        _runner = new(new WorkerContext(client.Mon, client.Links, new Log(Host.Name, Host.Clock, new TraceLog(Host)),
            _ => Open(client))
        {
            Host = Host.Name,
            Description = Host.Name,
            MaxJobs = 1 + _world.Prng.Below(4),
            Repos = scenario.Options,
            PollNanos = 150 * Units.NanosPerMilli,
            TimeoutNanos = 3 * Units.NanosPerSecond,
            ProbeNanos = Units.NanosPerSecond,
            DescribeNanos = 300 * Units.NanosPerMilli,
            DescriptionCheckNanos = 2 * Units.NanosPerSecond,
            CheckpointNanos = Units.NanosPerMilli << _world.Prng.Below(8),
            SliceNanos = (20 * Units.NanosPerMilli) << _world.Prng.Below(5),
        });
        client.Seat.Do(_runner.Start);
    }

    /// <summary>Lists the damaged files of a folder that one of its lives has read, with the times.</summary>
    public IEnumerable<(string Path, long At)> DamageRead(ByteString instance, string folder) => _damageRead
        .Where(one => UuidBytes.ToBytes(one.Instance) == instance && one.Path.Split('/')[1] == folder)
        .Select(one => (one.Path, one.At));

    public void MayFail()
    {
        if (!_world.Prng.Chance(scenario.WorkerFaultsPerMillion)) { return; }
        _world.Schedule(_world.Prng.Between(0, 2 * Units.NanosPerMilli), Fail);
    }

    private StoreLink Open(SiteClient client)
    {
        Stores.Add(new StoreLink(scenario.Store, client.Seat)
        {
            OnCall = MayFail,
            OnDamage = (path, at) => _damageRead.Add((client.Links.Options.Instance, path, at)),
        });
        return Stores[^1];
    }

    private void Fail()
    {
        if (Host.Process is not { IsPaused: false } process || _runner is not { } runner) { return; }
        scenario.CountFault();
        switch (_world.Prng.Below(6))
        {
            case 0: End(process); break;
            case 1: Host.StandStill(scenario.Millis(2000)); break;
            case 2:
                _runner = null;
                process.Seats[0].Do(() => StopAsync().Start());
                break;
            default: process.Pause(scenario.Millis(2000)); break;
        }

        async ReactorTask StopAsync()
        {
            await runner.StopAsync();
            _world.Schedule(1, () => End(process));
        }
    }

    private void End(SimProcess process)
    {
        if (!process.IsAlive) { return; }
        Host.Kill();
        _world.Schedule(scenario.Millis(500), Start);
    }
}
