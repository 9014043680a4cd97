using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: whenever a congested client dies, and whatever its successor did before, no block changes after the
/// successor has read or written it. Live clients that use the same blocks get all their answers.</summary>
public sealed class TakeoverTests
{
    private const int Blocks = 600, BlockBytes = 512, Seeds = 25;
    private const byte Old = 1, New = 2;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_block_that_a_successor_has_used_is_changed_by_a_dead_client(bool isTcp)
    {
        NbdBench bench = new() { Order = new NbdOrder() };
        for (ulong seed = 1; seed <= Seeds; seed++)
        {
            Prng prng = new(seed);
            bench.Image.Data.AsSpan(0, Blocks * BlockBytes).Clear();
            Client old = new(bench, prng, isTcp);
            Client? standby = prng.Below(2) == 0 ? new Client(bench, prng, isTcp) : null;
            for (int i = 0; i < 2000; i++) { old.Write(prng.Below(Blocks), Old); }
            bench.Image.IsStuck = true;
            standby?.Write(Blocks, New);
            Run(bench, prng, 20, stalls: false, old, standby);
            Run(bench, prng, prng.Below(8), stalls: true, old, standby);
            old.Die();

            Client next = standby ?? new Client(bench, prng, isTcp);
            int[] used = [.. Enumerable.Range(0, 40).Select(_ => prng.Below(Blocks)).Distinct()];
            ulong[] cookies = [.. used.Select(block => block % 2 == 0 ? next.Write(block, New) : next.Read(block))];
            Run(bench, prng, 2000, stalls: true, old, next);
            NbdReplies replies = next.AssertAnswered();
            foreach ((int block, ulong cookie) in used.Zip(cookies))
            {
                byte expected = block % 2 == 0 ? New : replies.Data(cookie)[0];
                Assert.True(bench.Image.Data[block * BlockBytes] == expected,
                    $"seed {seed}: the dead client has changed block {block}");
            }
            bench.AssertAtRest();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Congested_clients_that_contend_for_blocks_get_all_their_answers(bool isTcp)
    {
        NbdBench bench = new() { Order = new NbdOrder() };
        for (ulong seed = 1; seed <= Seeds / 5; seed++)
        {
            Prng prng = new(seed);
            Client[] clients = [new(bench, prng, isTcp), new(bench, prng, isTcp), new(bench, prng, isTcp)];
            for (int i = 0; i < 1500; i++)
            {
                Client client = clients[prng.Below(clients.Length)];
                _ = prng.Below(4) == 0 ? client.Read(prng.Below(Blocks)) : client.Write(prng.Below(Blocks), New);
            }
            Run(bench, prng, 10_000, stalls: true, clients);
            foreach (Client client in clients) { _ = client.AssertAnswered(); }
            bench.AssertAtRest();
        }
    }

    /// <summary>Runs steps of a millisecond. With stalls, the image works in one of four.</summary>
    private static void Run(NbdBench bench, Prng prng, int steps, bool stalls, params Client?[] clients)
    {
        for (int i = 0; i < steps; i++)
        {
            if (stalls) { bench.Image.IsStuck = prng.Below(4) > 0; }
            bench.Image.Kick();
            bench.Clock.NowNanos += Units.NanosPerMilli;
            foreach (Client? client in clients) { client?.Tcp?.Pump(bench.Clock.NowNanos); }
            bench.Pump(1);
        }
    }

    private sealed class Client
    {
        private readonly FakeStream _stream;
        private readonly NbdReplies _replies = new();
        private ulong _cookies;

        public Client(NbdBench bench, Prng prng, bool isTcp)
        {
            _stream = bench.Ready(structured: prng.Below(2) == 0);
            Tcp = isTcp ? new FakeTcp(_stream, prng.Below(20) * Units.NanosPerMilli) : null;
            Tcp?.Pump(bench.Clock.NowNanos);
        }

        public FakeTcp? Tcp { get; }

        public ulong Write(int block, byte value)
        {
            _stream.Type(NbdBench.Command(NbdWire.CMD_WRITE, ++_cookies, (ulong)block * BlockBytes, BlockBytes));
            _stream.Type([.. Enumerable.Repeat(value, BlockBytes)]);
            return _cookies;
        }

        public ulong Read(int block)
        {
            _stream.Type(NbdBench.Command(NbdWire.CMD_READ, ++_cookies, (ulong)block * BlockBytes, BlockBytes));
            _replies.Expect(_cookies, block * BlockBytes, BlockBytes);
            return _cookies;
        }

        public void Die()
        {
            if (Tcp is null) { _stream.IsPeerGone = true; } else { Tcp.IsDead = true; }
            _stream.EndInput();
        }

        public NbdReplies AssertAnswered()
        {
            Assert.Equal((int)_cookies, _replies.Parse(_stream.Sent).Errors.Values.Count(error => error == 0));
            return _replies;
        }
    }
}
