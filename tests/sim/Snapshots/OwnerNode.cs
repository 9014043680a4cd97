using System;
using System.Collections.Generic;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>A machine that opens volumes on two cores, offers them to the scenario's chains of I/O, and closes them
/// again.</summary>
/// <param name="users">Each has one volume open at a time, and chooses the next; null = none for now.</param>
internal sealed class OwnerNode(VolumeScenario scenario, string name, List<Func<VolumeUse?>> users) : ISimNode
{
    private int _working;

    /// <summary>Makes an owner of given volumes.</summary>
    public OwnerNode(VolumeScenario scenario, string name, List<Volume> volumes) : this(scenario, name,
        volumes.ConvertAll<Func<VolumeUse?>>(one => () => new(one, ImageOpenMode.TakeOver, 8000)))
    { }

    /// <summary>A command that the machine keeps giving, and that dies with it.</summary>
    public Func<ClientSeat, ReactorTask>? Chore { get; init; }

    public SimHost Host { get; } = scenario.World.AddHost(name);

    /// <summary>True if it mostly leaves its volumes to other machines.</summary>
    public bool IsRival { get; init; }

    public bool IsAtRest => _working == 0;

    public void Start()
    {
        SimProcess process = Host.Start(2);
        MonClientOptions options = scenario.ClientOptions();
        ClientSeat first = new(scenario, process.Seats[0], options);
        ClientSeat second = new(scenario, process.Seats[1], options);
        if (Chore is null) { scenario.MaybeNarrow(first.Mon); }
        scenario.MaybeNarrow(second.Mon);
        _working = users.Count + (Chore is null ? 0 : 1);
        foreach (Func<VolumeUse?> user in users) { first.Seat.Do(() => OwnAsync(first, second, user).Start()); }
        if (Chore is not null) { second.Seat.Do(() => RepeatAsync().Start()); }

        async ReactorTask RepeatAsync()
        {
            while (!scenario.IsOver) { await Chore(second); }
            _working--;
        }
    }

    private async ReactorTask OwnAsync(ClientSeat first, ClientSeat second, Func<VolumeUse?> user)
    {
        while (!scenario.IsOver)
        {
            await first.PauseAsync(IsRival ? 10_000 : 1000);
            if (user() is not { } use || await first.OpenAsync(use.Volume, use.Mode) is not { } port) { continue; }
            long until = scenario.World.Now + scenario.Pause(use.MaxMillis);
            SharedImage shared = port.Client.Share();
            bool isJoined = true;
            second.Seat.Do(() => JoinAsync().Start());
            await OfferAsync(port, until);
            while (isJoined) { await first.PauseAsync(20); }
            await port.Client.CloseAsync();

            async ReactorTask JoinAsync()
            {
                if (await second.JoinAsync(use.Volume, shared) is { } joined)
                {
                    await OfferAsync(joined, until);
                    await joined.Client.CloseAsync();
                }
                isJoined = false;
            }
        }
        _working--;
    }

    /// <summary>The last I/O must end by itself. Before that, a close may give I/O up.</summary>
    private async ReactorTask OfferAsync(VolumePort port, long until)
    {
        scenario.Ports.Add(port);
        while (scenario.IsOver ? port.Client.Outstanding > 0
            : scenario.World.Now < until && !port.IsFenced && !port.Volume.IsRemoved)
        {
            await port.Seat.Reactor.Delay(scenario.Pause(200));
        }
        _ = scenario.Ports.Remove(port);
    }
}
