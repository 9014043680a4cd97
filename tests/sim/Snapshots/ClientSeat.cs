using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Images.Routing;
using Fastblock.Roles.Shared.Client.Monitors;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>One core of a client's process, with its own connections and its own map.</summary>
internal sealed class ClientSeat
{
    private const long OpenNanos = 30 * Units.NanosPerSecond;

    private readonly SnapshotScenario _scenario;
    private readonly OsdLinks _links;

    /// <param name="isOlder">True for a version without snapshots.</param>
    public ClientSeat(SnapshotScenario scenario, SimSeat seat, MonClientOptions options, bool isOlder = false)
    {
        (_scenario, Seat) = (scenario, seat);
        Mon = new MonClient(seat.Reactor, seat.Transport, options, scenario.World.Prng.Fork());
        MonImageAuthority authority = new(seat.Reactor, Mon, options.Instance)
        {
            OwnFeatures = isOlder ? HelloFeatures.EncryptedImages : AnnouncedFeatures.OfClient,
        };
        _links = new OsdLinks(seat.Reactor, seat.Transport, authority,
            new ImageClientOptions { Instance = options.Instance, MaxRequests = 64, IsShared = true });
        seat.Do(Mon.Start);
    }

    public SimSeat Seat { get; }
    public MonClient Mon { get; }

    /// <summary>Takes a volume from its owner, or opens a snapshot of it.</summary>
    /// <returns>Null after a failure.</returns>
    public async ReactorTask<VolumePort?> OpenAsync(Volume volume, TakenSnapshot? snapshot = null)
    {
        VolumePort port = NewPort(volume);
        ImageOpenResult opened = await port.Client.OpenAsync(ClusterScenario.PoolName,
            snapshot is null ? volume.Name : $"{volume.Name}@{snapshot.Name}",
            snapshot is null ? ImageOpenMode.TakeOver : ImageOpenMode.ReadOnly, Seat.Process.Host.Name, OpenNanos);
        _scenario.Note(Seat.Process.Host, $"open {port.Client.Name} as {port.Client.Generation}: {opened.Text}");
        if (opened.Status == Errno.NotFound && snapshot is not { IsRemoved: true })
        {
            throw new SimFailure($"{port.Client.Name} is gone: {opened.Text}");
        }
        if (!opened.IsOk) { return null; }
        volume.Owner = Math.Max(volume.Owner, port.Client.Generation);
        return port;
    }

    /// <returns>Null after a failure.</returns>
    public async ReactorTask<VolumePort?> JoinAsync(Volume volume, SharedImage open)
    {
        VolumePort port = NewPort(volume);
        return (await port.Client.JoinAsync(open, OpenNanos)).IsOk ? port : null;
    }

    /// <summary>Waits for a random time, which is longer in long runs.</summary>
    public async ReactorTask PauseAsync(int maxMillis) => await Seat.Reactor.Delay(_scenario.Pause(maxMillis));

    /// <summary>Each port stands beside another OSD, and reads from its replicas.</summary>
    private VolumePort NewPort(Volume volume)
    {
        Prng prng = _scenario.World.Prng;
        ClientLocation place = new(_scenario.Osds[prng.Below(_scenario.Osds.Count)].Host.Name, "");
        ImageClient client = new(_links, _links.Options with { Place = place }, prng.Fork());
        return new VolumePort(_scenario, volume, Seat, client);
    }
}
