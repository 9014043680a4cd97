using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>One core of a client's process, with its own connections and its own map.</summary>
internal sealed class ClientSeat
{
    private const long OpenNanos = 30 * Units.NanosPerSecond;

    private readonly VolumeScenario _scenario;
    private readonly OsdLinks _links;

    public ClientSeat(VolumeScenario scenario, SimSeat seat, MonClientOptions options)
    {
        _scenario = scenario;
        Seat = seat;
        Mon = new MonClient(seat.Reactor, seat.Transport, options, scenario.World.Prng.Fork());
        MonImageAuthority authority = new(seat.Reactor, Mon, options.Instance);
        _links = new OsdLinks(seat.Reactor, seat.Transport, authority,
            new ImageClientOptions { Instance = options.Instance, MaxRequests = 64, IsShared = true });
        scenario.Maps.Add(Mon.Map);
        seat.Do(Mon.Start);
    }

    public SimSeat Seat { get; }
    public MonClient Mon { get; }
    public Guid Instance => _links.Options.Instance;
    public AttachmentAdmin Attachments => new(new MonCalls(Mon, OpenNanos), _links);

    /// <summary>Takes a volume from its owner, or opens a snapshot of it.</summary>
    /// <returns>Null after a failure.</returns>
    public ReactorTask<VolumePort?> OpenAsync(Volume volume, TakenSnapshot? snapshot = null) =>
        OpenAsync(NewPort(volume), snapshot is null ? ImageOpenMode.TakeOver : ImageOpenMode.ReadOnly, snapshot);

    /// <returns>Null after a failure.</returns>
    public async ReactorTask<VolumePort?> OpenAsync(Volume volume, ImageOpenMode mode, ulong attachment = 0)
    {
        bool isBanned = mode != ImageOpenMode.ReadOnly && volume.Banned.Contains(Instance);
        VolumePort? port = await OpenAsync(NewPort(volume, attachment), mode, snapshot: null);
        return port is not null && isBanned ? throw new SimFailure($"a banned client has opened {volume.Name}") : port;
    }

    /// <summary>Ends one writer, as 'image fence --writer' does.</summary>
    /// <param name="banned">Its process, if that is to stay away.</param>
    public async ReactorTask FenceAsync(Volume volume, ulong generation, Guid? banned)
    {
        MonImageAuthority authority = new(Seat.Reactor, Mon, Instance)
        {
            Ends = [generation],
            Ban = banned is null ? new() { Keep = true }
                : new() { Instance = UuidBytes.ToBytes(banned.Value), ForMs = ClusterLimits.MaxBanMillis },
        };
        ImageClient client = new(Seat.Reactor, Seat.Transport, authority, _links.Options, _scenario.World.Prng.Fork());
        if (await OpenAsync(new(_scenario, volume, Seat, client), ImageOpenMode.FenceSome, null) is null) { return; }
        if (!volume.Writers.Excludes(generation)) { throw new SimFailure($"a fence has spared {generation}"); }
        if (banned is not null) { volume.Banned.Add(banned.Value); }
        await client.CloseAsync();
    }

    private async ReactorTask<VolumePort?> OpenAsync(VolumePort port, ImageOpenMode mode, TakenSnapshot? snapshot)
    {
        Volume volume = port.Volume;
        ImageOpenResult opened = await port.Client.OpenAsync(volume.Pool,
            snapshot is null ? volume.Name : $"{volume.Name}@{snapshot.Name}", mode, Seat.Process.Host.Name, OpenNanos);
        _scenario.Note(Seat.Process.Host, $"open {port.Client.Name} as {port.Client.Generation}: {opened.Text}");
        if (opened.Status is Errno.NotFound or Errno.NotPermitted && !(snapshot?.IsRemoved ?? volume.IsRemoved))
        {
            throw new SimFailure($"{port.Client.Name} is gone: {opened.Text}");
        }
        if (!opened.IsOk) { return null; }
        if (port.Client.Generation > volume.Writers.Newest)
        {
            volume.Writers = volume.Writers with
            {
                Newest = port.Client.Generation,
                Fellows = port.Client.Share().Fellows ?? [],
            };
        }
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
    private VolumePort NewPort(Volume volume, ulong attachment = 0)
    {
        Prng prng = _scenario.World.Prng;
        ClientLocation place = new(_scenario.Osds[prng.Below(_scenario.Osds.Count)].Host.Name, "");
        OneImageKey? keys = volume.Key is null ? null : new(volume.Key);
        ImageClientOptions options = _scenario.Vary(_links.Options with { Place = place, Keys = keys });
        options = options with { Attachment = attachment, ReadsAfterTakeover = attachment != 0 };
        ImageClient client = new(_links, options, prng.Fork());
        return new VolumePort(_scenario, volume, Seat, client);
    }
}
