using System;
using System.Linq;
using Fastblock.Roles.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Goal: each chosen context gets one chunk with its own flags, and only the last ends the reply.</summary>
public sealed class DirtyBitmapTests
{
    private const string Hole = "00000001" + "00001000" + "00000003", Clean = "00000002" + "00001000" + "00000000";

    [Theory]
    [InlineData("qemu:dirty-bitmap:s", Clean)]
    [InlineData("base:allocation qemu:dirty-bitmap:other qemu:", Hole)]
    [InlineData("qemu:dirty-bitmap:s base:allocation", Hole + " " + Clean)]
    public void The_chosen_contexts_are_answered(string queries, string bodies)
    {
        NbdBench bench = new(bitmap: new DirtyBitmap("s", 7, SizeBytes: 4096));
        FakeStream stream = bench.Ready(queries: queries.Split(' '));
        stream.Type(NbdBench.Command(NbdWire.CMD_BLOCK_STATUS, cookie: 9, offset: 0, length: 4096));
        bench.Pump();
        byte[][] chunks = [.. stream.Sent.Chunk(32)];
        Assert.Equal(bodies.Split(' '), chunks.Select(chunk => Convert.ToHexString(chunk, 20, 12)).Order());
        Assert.Equal(chunks.Length - 1, Array.FindIndex(chunks, chunk => chunk[5] == NbdWire.REPLY_FLAG_DONE));
    }

    [Fact]
    public void All_beyond_the_size_of_the_earlier_snapshot_is_dirty()
    {
        NbdBench bench = new(bitmap: new DirtyBitmap("s", 7, SizeBytes: 512));
        FakeStream stream = bench.Ready(queries: ["qemu:dirty-bitmap:s"]);
        stream.Type(NbdBench.Command(NbdWire.CMD_BLOCK_STATUS, cookie: 9, offset: 0, length: 8192));
        bench.Pump();
        Assert.Equal("00000200" + "00000000" + "00001E00" + "00000001", Convert.ToHexString([.. stream.Sent[24..]]));
    }
}
