using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Lanes;

/// <summary>Lanes of RDMA, one after the other. Both ends send bursts of frames of all sizes, while their pools run
/// empty. Frames must arrive whole and in order, and all of them unless the connection is lost. In the end every buffer
/// and every slot is back.</summary>
internal sealed class LaneScenario(SimWorld world) : Scenario(world)
{
    private const int Lives = 4;

    private long _frames, _losses;

    public override long Operations => _frames;

    public override long Faults => _losses;

    public override string Describe() => $"{Lives} lanes";

    public override void Run()
    {
        for (int life = 0; life < Lives; life++)
        {
            using LaneEnd one = new(World), other = new(World);
            (one.Peer, other.Peer) = (other, one);
            for (int burst = 0; burst < 20; burst++)
            {
                for (int count = World.Prng.Below(12); count > 0; count--)
                {
                    (World.Prng.Chance(600_000) ? one : other).SendOne();
                }
                World.RunFor(1L << (10 + World.Prng.Below(13)));
            }
            if (World.Prng.Chance(500_000)) { Lose(one, other); }
            else { Await("all frames arrive", () => one.IsAtRest && other.IsAtRest, 10 * Units.NanosPerSecond); }
            _frames += one.Frames + other.Frames;
            if (one.State.IsOpen) { Lose(one, other); }
        }
    }

    private void Lose(LaneEnd one, LaneEnd other)
    {
        _losses++;
        one.Lose();
        World.RunFor(World.Prng.Between(0, Units.NanosPerMilli));
        other.Lose();
        World.RunFor(Units.NanosPerSecond);
        one.State.Dispose();
        other.State.Dispose();
        Require(one.HoldsNothing && other.HoldsNothing, "a lost connection keeps buffers or slots");
    }
}
