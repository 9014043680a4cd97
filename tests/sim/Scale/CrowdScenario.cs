using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Scale;

/// <summary>Forty clients with narrow watches make, open and close images at the same moments, while servers fail. No
/// id is given twice, no living owner ends, and an image that several want has one owner at a time.</summary>
internal sealed class CrowdScenario(SimWorld world) : ClusterScenario(world, Shape)
{
    private const int Crowd = 40, OnOneHost = 10, Contested = 4;
    private const long WaveNanos = 4 * Units.NanosPerSecond, PatienceNanos = 3600 * Units.NanosPerSecond;

    /// <summary>Time within which no ownership lapses: half of its time to live.</summary>
    private const long SureNanos = 5 * Units.NanosPerSecond;

    private readonly List<ulong> _ids = [];
    private readonly List<(ulong Image, Guid Client, long AskedNanos)> _holders = [];
    private readonly ulong[] _contested = new ulong[Contested];
    private int _working = Crowd;
    private int _grants;
    private bool _isOver;

    public override string Describe() => $"{base.Describe()}; {_grants} contests won";

    protected override void MakeTrouble()
    {
        for (int first = 0; first < Crowd; first += OnOneHost)
        {
            SimSeat seat = World.AddHost($"crowd{first}").Start().Seats[0];
            foreach (int number in Enumerable.Range(first, OnOneHost))
            {
                seat.Do(() => WorkAsync(seat, number).Start());
            }
        }
        for (int wave = 1; wave <= 2; wave++)
        {
            World.Schedule((wave * WaveNanos) - (World.Now % WaveNanos) + World.Prng.Between(1, 8_000_000), Strike);
        }
        base.MakeTrouble();
        World.RunFor(3 * WaveNanos);
    }

    protected override void Settle()
    {
        _isOver = true;
        Await("the crowd to end", () => _working == 0, 120 * Units.NanosPerSecond, State);
        Require(_ids.Distinct().Count() == _ids.Count, "an image id was given twice");
        Require(_grants > 0, "no contested image was ever granted");
        base.Settle();
    }

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Mons = 3,
        Images = 1,
        EmptyOneOsd = false,
        OperationsPerSecond = 10,
        RememberedRequests = 4096,
    };

    /// <summary>Ends the leading monitor in the middle of a wave.</summary>
    private void Strike()
    {
        if (Mons.FirstOrDefault(mon => mon.Server is { IsLeader: true }) is not { } leader) { return; }
        leader.Host.CutPower();
        leader.Start();
    }

    private async ReactorTask WorkAsync(SimSeat seat, int number)
    {
        MonClientOptions options = ClientOptions();
        MonClient mon = new(seat.Reactor, seat.Transport, options, World.Prng.Fork());
        OsdLinks links = new(seat.Reactor, seat.Transport, new MonImageAuthority(seat.Reactor, mon, options.Instance),
            new ImageClientOptions { Instance = options.Instance, MaxRequests = 4 });
        mon.Narrow();
        mon.Start();
        if (number < Contested) { _contested[number] = await CreateAsync(mon, $"contested{number}"); }
        _ = await CreateAsync(mon, $"kept{number}");
        _ = await CreateAsync(mon, $"brief{number}");
        ImageClient kept = await OpenAsync(links, $"kept{number}");
        while (!_isOver)
        {
            ImageClient brief = await OpenAsync(links, $"brief{number}");
            await seat.Reactor.Delay(WaveNanos - (World.Now % WaveNanos));
            await ContestAsync(seat, mon, options.Instance, _contested[number % Contested]);
            Require(kept.IsUsable && brief.IsUsable, $"living owner {number} has lost an image");
            Require(mon.Map.ImageCount == 2, $"client {number} watches {mon.Map.ImageCount} images");
            await brief.CloseAsync();
        }
        await kept.CloseAsync();
        mon.Stop();
        _working--;
    }

    private async ReactorTask<ulong> CreateAsync(MonClient mon, string name)
    {
        ImageCreateRequest image = new() { Pool = PoolName, Name = name, SizeBytes = Units.MiB, Spread = 1 };
        ControlReply made = await mon.RequestAsync(new() { ImageCreate = image }, PatienceNanos);
        Require(made.Status is ControlStatus.StatusOk, $"{name} was not made: {made.Text}");
        _ids.Add(made.ImageCreateResult.Id);
        return made.ImageCreateResult.Id;
    }

    private async ReactorTask<ImageClient> OpenAsync(OsdLinks links, string name)
    {
        ImageClient client = new(links, links.Options, World.Prng.Fork());
        ImageOpenResult opened = await client.OpenAsync(PoolName, name, ImageOpenMode.Write, name, PatienceNanos);
        Require(opened.IsOk, $"a living owner cannot open {name}: {opened.Text}");
        return client;
    }

    private async ReactorTask ContestAsync(SimSeat seat, MonClient mon, Guid client, ulong image)
    {
        long asked = World.Now;
        ImageAcquireRequest acquire = new() { Image = image, Instance = UuidBytes.ToBytes(client) };
        ControlReply reply = await mon.RequestAsync(new() { ImageAcquire = acquire }, PatienceNanos);
        if (reply.Status is not ControlStatus.StatusOk) { return; }
        Require(!_holders.Exists(one => one.Image == image && World.Now - Math.Min(asked, one.AskedNanos) < SureNanos),
            $"image {image} has two owners");
        _grants++;
        _holders.Add((image, client, asked));
        await seat.Reactor.Delay(World.Prng.Between(1, 200 * Units.NanosPerMilli));
        _ = _holders.Remove((image, client, asked));
        ImageReleaseRequest release =
            new() { Image = image, Instance = acquire.Instance, Generation = reply.ImageAcquireResult.Generation };
        _ = await mon.RequestAsync(new() { ImageRelease = release }, PatienceNanos);
    }
}
