using System.Collections.Generic;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Monitors;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>A machine that opens volumes on two cores, offers them to the scenario's chains of I/O, and closes them
/// again. In one life of four it has a version without snapshots.</summary>
internal sealed class OwnerNode(SnapshotScenario scenario, string name, List<Volume> volumes) : ISimNode
{
    private int _working;

    public SimHost Host { get; } = scenario.World.AddHost(name);

    /// <summary>True if it mostly leaves its volumes to other machines.</summary>
    public bool IsRival { get; init; }

    public bool IsAtRest => _working == 0;

    public void Start()
    {
        SimProcess process = Host.Start(2);
        MonClientOptions options = scenario.ClientOptions();
        bool isOlder = scenario.World.Prng.Below(4) == 0;
        ClientSeat first = new(scenario, process.Seats[0], options, isOlder);
        ClientSeat second = new(scenario, process.Seats[1], options, isOlder);
        _working = volumes.Count;
        foreach (Volume volume in volumes) { first.Seat.Do(() => OwnAsync(first, second, volume).Start()); }
    }

    private async ReactorTask OwnAsync(ClientSeat first, ClientSeat second, Volume volume)
    {
        while (!scenario.IsOver)
        {
            await first.PauseAsync(IsRival ? 10_000 : 1000);
            if (await first.OpenAsync(volume) is not { } port) { continue; }
            long until = scenario.World.Now + scenario.Pause(8000);
            SharedImage shared = port.Client.Share();
            bool isJoined = true;
            second.Seat.Do(() => JoinAsync().Start());
            await OfferAsync(port, until);
            while (isJoined) { await first.PauseAsync(20); }
            await port.Client.CloseAsync();

            async ReactorTask JoinAsync()
            {
                if (await second.JoinAsync(volume, shared) is { } joined)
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
        while (scenario.IsOver ? port.Client.Outstanding > 0 : scenario.World.Now < until && !port.IsFenced)
        {
            await port.Seat.Reactor.Delay(scenario.Pause(200));
        }
        _ = scenario.Ports.Remove(port);
    }
}
