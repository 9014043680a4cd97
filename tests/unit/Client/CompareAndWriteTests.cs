using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Routing;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

public sealed class CompareAndWriteTests
{
    private static ClientBench Bench() => ClientBench.Opened(new FakeCluster());

    private static Errno Swap(ClientBench bench, long offset, byte[] expected, byte[] written) =>
        bench.Run(ImageOp.CompareAndWrite, offset, expected.Length, [.. expected, .. written]).Status;

    [Theory]
    [InlineData(0, 512)]
    [InlineData(3584, 512)]
    [InlineData(8192 + 1024, 2048)]
    [InlineData(FakeCluster.ObjectBytes - 4096, 4096)]
    public void Writes_only_over_the_expected_contents(long offset, int length)
    {
        ClientBench bench = Bench();
        byte[] first = ClientBench.Pattern(length, 1), second = ClientBench.Pattern(length, 2);
        Assert.Equal(Errno.None, Swap(bench, offset, new byte[length], first));
        Assert.Equal(Errno.Differs, Swap(bench, offset, new byte[length], second));
        Assert.Equal(first, bench.Read(offset, length));
        Assert.Equal(Errno.None, Swap(bench, offset, first, second));
        Assert.Equal(second, bench.Read(offset, length));
    }

    [Fact]
    public void Stays_within_one_block()
    {
        ClientBench bench = Bench();
        Assert.Equal(Errno.Invalid, Swap(bench, 3584, new byte[1024], new byte[1024]));
        Assert.Equal(Errno.Invalid, Swap(bench, 512, new byte[4096], new byte[4096]));
        Assert.Equal(Errno.Invalid, bench.Run(ImageOp.CompareAndWrite, 0, 512, new byte[512]).Status);
        Assert.Equal(Errno.Invalid, bench.Run(ImageOp.CompareAndWrite, 0, 0, []).Status);
    }

    [Fact]
    public void Is_sent_again_from_a_copy_after_a_wrong_checksum()
    {
        ClientBench bench = Bench();
        int refusals = 2;
        bench.Cluster.Script = (_, op, _) =>
            op == DataOp.CompareAndWrite && refusals-- > 0 ? DataStatus.BadChecksum : null;
        byte[] first = ClientBench.Pattern(1024, 1);
        Assert.Equal(Errno.None, Swap(bench, 512, new byte[1024], first));
        Assert.Equal(first, bench.Read(512, 1024));
        bench.Close();
        Assert.Equal(0, bench.Buffers.Outstanding);
    }

    /// <summary>Each takes two numbers of the window, and gives both back.</summary>
    [Fact]
    public void Many_at_once_find_room_in_the_window()
    {
        ClientBench bench = Bench();
        ImageIo[] swaps = new ImageIo[100];
        for (int round = 0; round < 20; round++)
        {
            for (int i = 0; i < swaps.Length; i++)
            {
                byte[] data = new byte[1024];
                data.AsSpan(0, 512).Fill((byte)round);
                data.AsSpan(512).Fill((byte)(round + 1));
                swaps[i] = bench.Start(ImageOp.CompareAndWrite, i * 512, 512, data);
            }
            foreach (ImageIo swap in swaps) { bench.Finish(swap); }
            Assert.All(swaps, swap => Assert.Equal(Errno.None, swap.Status));
        }
        Assert.Equal(Errno.None, bench.Write(0, new byte[512]));
        Assert.InRange(bench.Cluster.HighestWindow, 1UL, (ulong)SequenceWindow.Size);
    }

    [Fact]
    public void Waits_for_room_only_until_it_holds_up_other_changes()
    {
        ClientBench bench = ClientBench.Opened(new FakeCluster(),
            new ImageClientOptions { WaitsWhenFull = () => true });
        bench.Cluster.Script = (_, op, _) => op == DataOp.CompareAndWrite ? DataStatus.NoSpace : null;
        ImageIo comparison = bench.Start(ImageOp.CompareAndWrite, 4096, 512, new byte[1024]);
        foreach (Errno status in (Errno[])[Errno.None, Errno.NoSpace])
        {
            for (int i = 0; i < 300; i++) { Assert.Equal(Errno.None, bench.Write(0, new byte[512])); }
            Assert.Equal(status, comparison.Status);
        }
    }
}
