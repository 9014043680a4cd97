using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Vhost;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Disks as programs have them that know SPDK: what rpc.py sends is done, or
/// refused because it cannot be.</summary>
[Collection(E2eCollection.Name)]
public sealed class VhostRpcTests
{
    private static readonly string[] Methods =
    [
        "bdev_enable_histogram", "bdev_fastblock_create", "bdev_fastblock_delete", "bdev_fastblock_resize",
        "bdev_get_bdevs", "bdev_get_histogram", "bdev_get_iostat",
        "bdev_set_qos_limit", "framework_get_reactors", "rpc_get_methods", "vhost_create_blk_controller",
        "vhost_delete_controller", "vhost_get_controllers",
    ];

    [Fact]
    public void A_disk_has_the_sectors_of_its_image()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "256M", "--pgs", "1");
        _ = cluster.Cli("image", "create", "vol/a", "--size", "1M", "--sector-size", "4096").Ok();
        using VhostProcess vhost = new(cluster);
        _ = vhost.Call("bdev_fastblock_create", Given("""{"name":"a","pool_name":"vol","image_name":"a"}"""));
        Assert.Equal(4096, vhost.Call("bdev_get_bdevs")[0].GetProperty("block_size").GetInt32());
    }

    [Fact]
    public void What_rpc_py_sends_is_understood()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        using VhostProcess vhost = new(cluster, "--core-mask", "0x3");
        Assert.Equal(Methods, vhost.Call("rpc_get_methods", Given("""{"current":false,"include_aliases":false}"""))
            .Deserialize<string[]>());
        string monitor = Regex.Match(File.ReadAllText(Path.Combine(cluster.Root, "fastblock.toml")),
            "mons = \\[\"([^\"]+)\"").Groups[1].Value;
        foreach (string name in (string[])["a", "b"])
        {
            string create =
                $$"""{"name":"{{name}}","pool_id":null,"pool_name":"vol","image_name":"{{name}}","image_size":1048576,"object_size":4194304,"block_size":512,"monitor_address":"{{monitor}}"}""";
            Assert.Equal(name, vhost.Call("bdev_fastblock_create", Given(create)).GetString());
        }
        Assert.Equal((1, 1), DisksOnCores(vhost));

        Refused(vhost, "vhost_create_blk_controller", """{"ctrlr":"one","dev_name":"a","cpumask":"0x4"}""",
            "none of the cores 0x4");
        Refused(vhost, "vhost_create_blk_controller", """{"ctrlr":"one","dev_name":"a","cpumask":"[1"}""",
            "must be a bit mask");
        foreach ((string disk, string volume) in ((string, string)[])[("one", "a"), ("two", "b")])
        {
            Assert.True(vhost.Call("vhost_create_blk_controller",
                Given(
                    $$"""{"ctrlr":"{{disk}}","dev_name":"{{volume}}","cpumask":"{{(disk == "one" ? "0x2" : "[1]")}}","readonly":false,"packed_ring":false}""")).GetBoolean());
        }
        Assert.Equal((0, 2), DisksOnCores(vhost));
        Assert.Equal("0x2", vhost.Call("vhost_get_controllers")[1].GetProperty("cpumask").GetString());
        string uuid = vhost.Call("bdev_get_bdevs")[0].GetProperty("uuid").GetString()!;
        vhost.KillAndStartAgain();
        Assert.Equal((0, 2), DisksOnCores(vhost));
        Shell.Until("both disks to be back", () => File.Exists(vhost.SocketOf("one")) && vhost.Disk("ls").Code == 0
            && !vhost.Disk("ls", "--json").Output.Contains("opened", StringComparison.Ordinal));

        JsonElement same = vhost.Call("bdev_get_bdevs", Given($$"""{"name":"{{uuid}}"}"""))[0];
        Assert.Equal(("a", uuid), (same.GetProperty("name").GetString(), same.GetProperty("uuid").GetString()));
        Assert.Equal((uuid, false),
            (same.GetProperty("aliases")[0].GetString(), same.GetProperty("zoned").GetBoolean()));
        Assert.NotEqual(uuid, vhost.Call("bdev_get_bdevs")[1].GetProperty("uuid").GetString());

        using GuestRig rig = new();
        SplitDriver driver = new(rig, 64, hasEventIndex: true);
        using GuestSession guest = new(vhost.SocketOf("one"), rig, driver, driver.FirstBase);
        GuestLoad load = new(rig, driver, 1 << 20, seed: 91, serial: "a");
        while (load.Done < 300) { load.Step(guest); }
        load.Drain(guest);

        JsonElement all = vhost.Call("bdev_get_iostat", Given("""{"per_channel":false,"reset_mode":"none"}"""))
            .GetProperty("bdevs");
        Assert.Equal(2, all.GetArrayLength());
        JsonElement stats = Assert.Single(
            vhost.Call("bdev_get_iostat", Given("""{"names":["a"]}""")).GetProperty("bdevs").EnumerateArray());
        Assert.Equal(stats.ToString(), all[0].ToString());
        long reads = stats.GetProperty("num_read_ops").GetInt64(),
            writes = stats.GetProperty("num_write_ops").GetInt64();
        Assert.InRange(reads, 1, load.Done);
        Assert.InRange(writes, 1, load.Done);
        Assert.InRange(stats.GetProperty("bytes_written").GetInt64(), writes * 512, writes * 32768);
        Assert.InRange(stats.GetProperty("write_latency_ticks").GetInt64(), writes * 1000, long.MaxValue);
        Assert.Equal(0, all[1].GetProperty("num_read_ops").GetInt64());
        long median = stats.GetProperty("read_latency_p50_ticks").GetInt64();
        (long count, double longest) = Histogram(vhost);
        Assert.Equal(reads + writes, count);
        Assert.InRange(longest, median, stats.GetProperty("read_latency_ticks").GetInt64()
            + (1.1 * stats.GetProperty("write_latency_ticks").GetInt64()));
        Assert.True(vhost.Call("bdev_enable_histogram", Given("""{"name":"a","enable":true}""")).GetBoolean());
        Assert.Equal((0, 0), Histogram(vhost));
        Refused(vhost, "bdev_get_iostat", """{"name":"a","per_channel":true}""", "'per_channel' must be false");
        Refused(vhost, "bdev_get_iostat", """{"reset_mode":"all"}""", "'reset_mode' must be none");
        Refused(vhost, "bdev_get_bdevs", """{"name":"c","timeout":20}""", "there is no volume 'c'");
        Refused(vhost, "bdev_get_bdevs", """{"nane":"a"}""", "there is no parameter 'nane'");

        // A running guest keeps its disk, unless that is meant.
        string who = $"a guest ({Path.GetFileName(Environment.ProcessPath)}, pid {Environment.ProcessId})";
        JsonElement one = vhost.Call("vhost_get_controllers", Given("""{"name":"one"}"""))[0];
        Assert.Equal(who, one.GetProperty("sessions")[0].GetProperty("guest").GetString());
        Refused(vhost, "vhost_delete_controller", """{"ctrlr":"one"}""", $"disk 'one' is in use by {who}");
        CommandResult kept = AtTerminal("n", vhost, "one");
        Assert.Contains($"disk 'one' is in use by {who}", kept.Output, StringComparison.Ordinal);
        Assert.Equal(5, kept.Code);
        while (load.Done < 600) { load.Step(guest); }
        load.Drain(guest);
        Assert.Equal(0, AtTerminal("y", vhost, "one").Code);
        guest.FrontEnd.UntilClosed();
        using FrontEnd other = new(vhost.SocketOf("two"));
        Shell.Until("the second guest to be connected", () => HasGuest(vhost));
        Assert.True(vhost.Call("vhost_delete_controller", Given("""{"ctrlr":"two","force":true}""")).GetBoolean());
        other.UntilClosed();
        Assert.True(vhost.Call("vhost_create_blk_controller", Given("""{"ctrlr":"b","dev_name":"b"}""")).GetBoolean());
        using FrontEnd third = new(vhost.SocketOf("b"));
        Shell.Until("the third guest to be connected", () => HasGuest(vhost));
        vhost.Disk("rm", "b").Refused(5, "or give --force");
        Assert.True(HasGuest(vhost));
        vhost.Disk("rm", "b", "--force").Ok();
        third.UntilClosed();
    }

    /// <summary>rpc.py -b: each call finds what those before it have made.</summary>
    [Fact]
    public void Calls_may_come_as_a_batch()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        using VhostProcess vhost = new(cluster);
        using JsonDocument answers = vhost.Ask("""
            [{"jsonrpc":"2.0","id":1,"method":"bdev_fastblock_create","params":{"name":"a","pool_name":"vol","image_name":"a","image_size":1048576}},
             {"jsonrpc":"2.0","method":"vhost_create_blk_controller","params":{"ctrlr":"one","dev_name":"a","cpumask":"[0]"}},
             {"jsonrpc":"2.0","id":"three","method":"vhost_get_controllers"}, 4,
                 {"jsonrpc":"2.0","id":5,"method":"none"}]
            """);
        JsonElement[] all = [.. answers.RootElement.EnumerateArray()];
        Assert.Equal(["1", "\"three\"", "null", "5"], all.Select(one => one.GetProperty("id").GetRawText()));
        Assert.Equal("a", all[0].GetProperty("result").GetString());
        Assert.Equal("one", all[1].GetProperty("result")[0].GetProperty("ctrlr").GetString());
        Assert.Equal([-32600, -32601], all[2..].Select(one => one.GetProperty("error").GetProperty("code").GetInt32()));
        using JsonDocument empty = vhost.Ask("[]");
        Assert.Equal(-32600, empty.RootElement.GetProperty("error").GetProperty("code").GetInt32());
    }

    /// <summary>Disks are on their way from core to core when the end is asked for: each image is
    /// closed there and opened here.</summary>
    [Fact]
    public async Task A_stop_in_the_middle_of_changes_gives_all_images_back()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        string[] names = [.. Enumerable.Range(0, 8).Select(i => $"disk{i}")];
        using VhostProcess vhost = new(cluster, "--core-mask", "0x3");
        foreach (string name in names)
        {
            _ = vhost.Call("bdev_fastblock_create",
                Given($$"""{"name":"{{name}}","pool_name":"vol","image_name":"{{name}}","image_size":1048576}"""));
        }
        Assert.Equal((4, 4), DisksOnCores(vhost));
        Task[] moves = [.. names.Select((name, i) => Task.Run(() =>
        {
            try
            {
                _ = vhost.Call("vhost_create_blk_controller", Given(
                    $$"""{"ctrlr":"{{name}}","dev_name":"{{name}}","cpumask":"{{(i % 2 == 0 ? "0x2" : "0x1")}}"}"""));
            }
            catch (OperatorException) { } // the process has ended, or refuses changes
        }))];
        _ = await Task.WhenAny(moves);
        vhost.Stop();
        await Task.WhenAll(moves);
        Assert.All(names, name => Assert.Equal("",
            cluster.Cli("image", "info", $"vol/{name}", "--json").Json().GetProperty("owner").GetString()));
    }

    /// <summary>Read as SPDK's histogram.py does it: 2^granularity buckets for each power of two.</summary>
    private static (long Count, double LongestNanos) Histogram(VhostProcess vhost)
    {
        JsonElement histogram = vhost.Call("bdev_get_histogram", Given("""{"name":"a"}"""));
        int granularity = histogram.GetProperty("granularity").GetInt32(),
            ranges = histogram.GetProperty("max_range").GetInt32() - histogram.GetProperty("min_range").GetInt32();
        byte[] buckets = histogram.GetProperty("histogram").GetBytesFromBase64();
        Assert.Equal(ranges << granularity, buckets.Length / 8);
        (long count, double longest) = (0, 0);
        for (int i = 0; i < buckets.Length / 8; i++)
        {
            long here = BitConverter.ToInt64(buckets, i * 8);
            if (here == 0) { continue; }
            int range = i >> granularity, step = (i & ((1 << granularity) - 1)) + 1;
            count += here;
            longest = 1e9 / histogram.GetProperty("tsc_rate").GetInt64()
                * (range == 0 ? step : (1L << (range + granularity - 1)) + ((long)step << (range - 1)));
        }
        return (count, longest);
    }

    private static bool HasGuest(VhostProcess vhost) =>
        vhost.Call("vhost_get_controllers")[0].GetProperty("connected").GetBoolean();

    /// <summary>`vhost disk rm` as a person gives it, who is asked something.</summary>
    private static CommandResult AtTerminal(string answer, VhostProcess vhost, string disk)
    {
        string command =
            $"'{Binary.Path}' vhost disk rm {disk} --socket-dir '{Path.GetDirectoryName(vhost.SocketOf(disk))}'";
        return Shell.Run("sh", "-c", $"echo {answer} | script -qec \"{command}\" /dev/null");
    }

    private static (int First, int Second) DisksOnCores(VhostProcess vhost)
    {
        JsonElement reactors = vhost.Call("framework_get_reactors").GetProperty("reactors");
        Assert.Equal((2, 0, 1), (reactors.GetArrayLength(), reactors[0].GetProperty("lcore").GetInt32(),
            reactors[1].GetProperty("lcore").GetInt32()));
        return (reactors[0].GetProperty("disks").GetInt32(), reactors[1].GetProperty("disks").GetInt32());
    }

    private static void Refused(VhostProcess vhost, string method, string parameters, string text) =>
        Assert.Contains(text, Assert.Throws<OperatorException>(() => vhost.Call(method, Given(parameters))).Message,
            StringComparison.Ordinal);

    /// <summary>The parameters as they are sent.</summary>
    private static Action<Utf8JsonWriter> Given(string parameters) => json =>
    {
        using JsonDocument document = JsonDocument.Parse(parameters);
        foreach (JsonProperty property in document.RootElement.EnumerateObject()) { property.WriteTo(json); }
    };
}
