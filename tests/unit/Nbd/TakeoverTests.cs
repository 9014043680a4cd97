using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: however long a proxy delays the writes of a dead client, none replaces an acknowledged write of its
/// successor. The server never learns of the death before the last of them.</summary>
public sealed class TakeoverTests
{
    private const int Blocks = 300, BlockBytes = 512, Seeds = 40, Greeting = 18;
    private const byte Old = 1, New = 2;

    [Fact]
    public void No_block_that_a_successor_has_written_is_changed_by_a_dead_client()
    {
        NbdBench bench = new();
        int written = 0;
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            Prng prng = new(seed);
            FakeStream old = bench.Ready();
            int early = prng.Below(2) * prng.Below(Blocks);
            old.Type(Writes(0, early, Old));
            Run(bench, prng, prng.Below(8));

            FakeStream next = bench.Connect();
            next.Type([0, 0, 0, 3, .. NbdBench.OptionBytes(NbdWire.OPT_EXPORT_NAME, []), .. Writes(0, Blocks, New)]);
            Run(bench, prng, prng.Below(20)); // the delay, which may outlast the wait of the handshake
            old.Type(Writes(early, Blocks - early, Old));
            old.EndInput();
            Run(bench, prng, 100);

            NbdReplies replies = new NbdReplies().Parse(next.Sent[(Greeting + 10)..]);
            Assert.Equal(Blocks, replies.Errors.Count);
            foreach (ulong block in replies.Errors.Where(one => one.Value == NbdError.None).Select(one => one.Key))
            {
                Assert.True(bench.Image.Data[block * BlockBytes] == New,
                    $"seed {seed}: the dead client has changed block {block}");
                written++;
            }
            bench.AssertAtRest();
        }
        Assert.InRange(written, Blocks, (Seeds - 1) * Blocks); // some successors have written, and some were refused
    }

    /// <summary>Runs steps of a tenth of a handshake's wait. The image works in three of four.</summary>
    private static void Run(NbdBench bench, Prng prng, int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            bench.Image.IsStuck = prng.Below(4) == 0;
            bench.Image.Kick();
            bench.Clock.NowNanos += NbdLimits.WriterNanos / 10;
            bench.Pump(3);
        }
    }

    /// <summary>The cookie of each write is its block.</summary>
    private static byte[] Writes(int first, int count, byte value) =>
    [
        .. Enumerable.Range(first, count).SelectMany(block =>
            NbdBench.Command(NbdWire.CMD_WRITE, (ulong)block, (ulong)block * BlockBytes, BlockBytes)
                .Concat(Enumerable.Repeat(value, BlockBytes))),
    ];
}
