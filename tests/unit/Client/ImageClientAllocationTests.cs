using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Unit.Native;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

public sealed class ImageClientAllocationTests : IImageIoListener
{
    private int _completed;

    /// <summary>Goal: the data path of the client allocates nothing. Method: warm up, then many writes and reads of one
    /// block at depth 8 over a fake cluster that recycles everything, and compare this
    /// thread's allocation counter.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 0)]
    [InlineData(false, 20)]
    public void A_read_or_write_allocates_nothing_in_steady_state(bool isEncrypted, ulong stamp)
    {
        ClientBench bench = isEncrypted ? EncryptionTests.Open() : ClientBench.Opened(new FakeCluster());
        if (stamp != 0) { ChangeGateTests.Show(bench, ChangeGateTests.Taken(stamp)); }
        bench.Cluster.TrackSequences = false;
        ImageIo[] ios = new ImageIo[8];
        PooledBuffer[] buffers = new PooledBuffer[8];
        for (int i = 0; i < ios.Length; i++)
        {
            ios[i] = new ImageIo(this);
            buffers[i] = bench.Buffers.TryRent(4096)!;
        }
        Rounds(bench, ios, buffers, 200);
        Assert.Equal(0, Allocations.LeastOf(() => Rounds(bench, ios, buffers, 5_000)));
    }

    /// <summary>With lists the owner asks the parent at once. Without them it mixes the blocks of both.</summary>
    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 1)]
    public void An_inherited_read_allocates_nothing_in_steady_state(bool hasLists, int inheritedBlocks)
    {
        FakeCluster cluster = new() { Inherited = [0b10] };
        if (!hasLists) { cluster.Script = (_, op, _) => op is DataOp.ListObjects ? DataStatus.Invalid : null; }
        cluster.PutImage(cluster.Data.Length, cluster.Map.Epoch);
        Array.Fill(cluster.Written, true);
        ClientBench bench = ClientBench.Opened(cluster);
        ImageIo[] ios = [new(this), new(this), new(this), new(this)];
        Read();
        bench.Client.Stats.InheritedBytes = 0;
        Read();
        Assert.Equal(500 * ios.Length * inheritedBlocks * 4096, bench.Client.Stats.InheritedBytes);
        Assert.Equal(0, Allocations.LeastOf(Read));

        void Read()
        {
            for (int round = 0; round < 500; round++)
            {
                _completed = 0;
                foreach (ImageIo io in ios)
                {
                    io.Prepare(ImageOp.Read, round * 8192, 8192);
                    bench.Client.Submit(io);
                }
                while (_completed < ios.Length) { bench.Step(); }
            }
        }
    }

    void IImageIoListener.OnCompleted(ImageIo io)
    {
        Invariant.Require(io.Status == Errno.None);
        io.Reset();
        _completed++;
    }

    private void Rounds(ClientBench bench, ImageIo[] ios, PooledBuffer[] buffers, int rounds)
    {
        for (int round = 0; round < rounds; round++)
        {
            _completed = 0;
            for (int i = 0; i < ios.Length; i++)
            {
                long offset = (long)((round * 8 + i) % 1500) * 4096 + (i & 1) * 512;
                ios[i].Prepare((round & 1) == 0 ? ImageOp.Write : ImageOp.Read, offset, 2048);
                if ((round & 1) == 0) { ios[i].AddData(buffers[i], 512, 2048); }
                bench.Client.Submit(ios[i]);
            }
            while (_completed < ios.Length) { bench.Step(); }
        }
    }
}
