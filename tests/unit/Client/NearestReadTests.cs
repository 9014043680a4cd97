using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>Goal: with a place of its own a client reads from the nearest replica, and loses nothing by it when that
/// one cannot serve. Method: three OSDs on hosts 0 to 2, of which 0 and 1 share a rack. OSD 0 leads every PG.</summary>
public sealed class NearestReadTests
{
    private static ClientBench Open(string host, string rack, PlaceAliases? aliases = null)
    {
        FakeCluster cluster = new() { OwnPlace = aliases };
        System.Array.Clear(cluster.Leaders);
        ClientBench bench = ClientBench.Opened(cluster,
            new ImageClientOptions { Place = new ClientLocation(host, rack) });
        Assert.Equal(Errno.None, bench.Write(0, ClientBench.Pattern(4096, 1)));
        _ = bench.Read(0, 4096); // the first one makes the connection, and does not wait for it
        for (int i = 0; i < 10; i++) { bench.Step(); }
        System.Array.Clear(bench.Cluster.Reads);
        return bench;
    }

    private static int[] ReadTen(ClientBench bench)
    {
        byte[] data = ClientBench.Pattern(4096, 1);
        for (int i = 0; i < 10; i++) { Assert.Equal(data, bench.Read(0, 4096)); }
        return bench.Cluster.Reads;
    }

    [Theory]
    [InlineData("host2", "", 2)]
    [InlineData("host9", "rack1", 2)]
    [InlineData("host0", "rack0", 0)]
    [InlineData("host1", "rack1", 1)]
    [InlineData("host9", "rack0", 0)] // the leader is as near as any
    [InlineData("host9", "rack9", 0)]
    public void Reads_where_it_is_near(string host, string rack, int expected)
    {
        ClientBench bench = Open(host, rack);
        Assert.Equal(10, ReadTen(bench)[expected]);
    }

    [Theory]
    [InlineData("host2", "rack9")]
    [InlineData("host9", "rack1")]
    public void Finds_its_place_in_a_map_with_aliases(string host, string rack)
    {
        ClientBench bench = Open("mine", "ours", aliases: new PlaceAliases { Hosts = { host }, Rack = rack });
        Assert.Equal(10, ReadTen(bench)[2]);
    }

    [Fact]
    public void A_replica_that_cannot_serve_is_left_alone_for_a_while()
    {
        ClientBench bench = Open("host2", "");
        int refused = 0;
        bench.Cluster.Script = (connection, op, _) =>
        {
            if (op != DataOp.Read || connection.Osd == 0) { return null; }
            refused++;
            return DataStatus.NotLeader;
        };
        Assert.Equal(10, ReadTen(bench)[0]);
        Assert.Equal(1, refused);
        bench.Cluster.Script = null;
        bench.Clock.NowNanos += 2 * Units.NanosPerSecond;
        bench.Step();
        Assert.Equal(10, ReadTen(bench)[2]);
    }

    [Fact]
    public void A_replica_that_is_gone_or_silent_costs_no_read()
    {
        ClientBench bench = Open("host2", "");
        _ = bench.Cluster.Mute.Add(2);
        Assert.Equal(10, ReadTen(bench)[0]);
        bench.Cluster.Kill(2);
        Assert.Equal(20, ReadTen(bench)[0]);
    }
}
