using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Trunks;

/// <summary>Connections come and go in one trunk, and send frames of all sizes while their pools run empty. One end
/// keeps its buffers, like an OSD with a hung disk. All frames of the others must arrive meanwhile, whole and in order.
/// In the end the trunk is lost, and every buffer is back.</summary>
internal sealed class TrunkScenario(SimWorld world) : Scenario(world)
{
    private const long StepNanos = 50 * Units.NanosPerMicro;
    private const long HangNanos = 3600 * Units.NanosPerSecond;
    private const int MostSteps = 100_000;

    private readonly TrunkEnd _near = new(world, connects: true), _far = new(world, connects: false);
    private readonly List<(ChannelEnd Near, ChannelEnd Far)> _open = [];
    private readonly List<ChannelEnd> _all = [];
    private long _frames, _closes;

    public override long Operations => _frames;

    public override long Faults => _closes;

    public override string Describe() => "one trunk";

    public override void Run()
    {
        try
        {
            for (int count = 2 + World.Prng.Below(4); count > 0; count--) { Open(); }
            ChannelEnd hung = World.Prng.Chance(500_000) ? _open[0].Near : _open[0].Far;
            hung.LongestHoldNanos = HangNanos;
            for (int burst = 0; burst < 60; burst++) { Burst(); }
            Until("a hung end holds up no other", end => end == hung || end.HasAll || end.Reason is not null);
            Require(_all.FindAll(end => end.Reason is null).Count >= 2 * _open.Count, "a channel has ended by itself");
            Until("the peer of a hung end gets its buffers back", end =>
            {
                end.Channel.YieldBuffers();
                return end == hung || end.HoldsNoBuffer;
            });
            hung.LongestHoldNanos = 0;
            World.RunFor(HangNanos);
            Until("all frames and ends arrive", end => IsUsed(end) ? end.HasAll : end.Reason is not null);
            Burst();
            _near.Close(Errno.ConnectionReset);
            _far.Close(Errno.ConnectionReset);
            Until("a lost trunk gives all back", end => end is { Reason: not null, HoldsNoBuffer: true }
                || _far.Offered.ContainsValue(end.Channel));
            _all.ForEach(end => _frames += end.Frames);
        }
        finally
        {
            _near.Dispose();
            _far.Dispose();
            _all.ForEach(end => end.Dispose());
        }
    }

    private bool IsUsed(ChannelEnd end) => _open.Exists(pair => pair.Near == end || pair.Far == end);

    private void Open()
    {
        (ChannelEnd near, ChannelEnd far) = (new(World, _near), new(World, _far));
        Guid ticket = new(_all.Count, 0, 0, new byte[8]);
        _far.Offered.Add(ticket, far.Channel);
        _near.Trunk.Open(near.Channel, ticket);
        _open.Add((near, far));
        _all.AddRange([near, far]);
    }

    private void Burst()
    {
        for (int count = World.Prng.Below(12); count > 0; count--)
        {
            (ChannelEnd near, ChannelEnd far) = _open[World.Prng.Below(_open.Count)];
            if (World.Prng.Chance(500_000)) { near.SendTo(far); } else { far.SendTo(near); }
        }
        if (World.Prng.Chance(100_000))
        {
            int at = 1 + World.Prng.Below(_open.Count - 1), sides = 1 + World.Prng.Below(3);
            if ((sides & 1) != 0) { _open[at].Near.Channel.Close(Errno.Stale); }
            if ((sides & 2) != 0) { _open[at].Far.Channel.Close(Errno.Stale); }
            _open.RemoveAt(at);
            _closes++;
            Open();
        }
        for (int steps = World.Prng.Below(20); steps > 0; steps--) { Step(); }
    }

    private void Until(string what, Predicate<ChannelEnd> holds)
    {
        for (int steps = 0; !_all.TrueForAll(holds); steps++)
        {
            Require(steps < MostSteps, $"not in time: {what}");
            Step();
        }
    }

    private void Step()
    {
        _near.Step(_far);
        _far.Step(_near);
        World.RunFor(StepNanos);
        Require((_near.Reason ?? _far.Reason) is null or Errno.ConnectionReset, "the trunk has ended by itself");
    }
}
