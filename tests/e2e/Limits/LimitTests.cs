using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Vhost;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.E2e.Limits;

/// <summary>Goal: limits and quotas reach running front ends, which can still stop. tests/soak/limits.py measures the
/// rates.</summary>
[Collection(E2eCollection.Name)]
public sealed class LimitTests : IDisposable
{
    private readonly VstartCluster _cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");

    public void Dispose() => _cluster.Dispose();

    [Needs("qemu-io")]
    public void An_export_obeys_the_limit_of_its_pool_and_stops_with_writes_that_wait()
    {
        Cli("image create vol/a --size 64M").Ok();
        NbdServerProcess nbd = NbdServerProcess.Start(_cluster, "vol/a");
        Process writer;
        using (nbd)
        {
            Cli("image limit vol/a --burst-iops 10").Refused((int)ExitCode.Usage, "needs a limit");
            Cli("image limit vol/a --bytes 100").Refused((int)ExitCode.Usage, "give a unit");
            Cli("pool set vol --max-used 100").Refused((int)ExitCode.Usage, "give a unit");
            Cli("image limit vol/a --unset speed").Refused((int)ExitCode.Usage, "is none of");
            Cli("image limit vol/b").Refused((int)ExitCode.NotFound, "no image");
            Cli("pool limit vol --iops 5 --write-bytes 4K").Ok();
            Cli("image limit vol/a --iops 0 --write-bytes 1G --weight 3").Ok();
            JsonElement limits = Cli("image limit vol/a --unset write-bytes --json").Json();
            Assert.Equal([0, 4096, 3], Numbers(limits, "iops", "write_bytes", "weight"));
            Assert.Equal("write_bytes", Assert.Single(limits.GetProperty("from_pool").EnumerateArray()).GetString());
            Assert.Contains("weight 3", Cli("events").Ok().Output, StringComparison.Ordinal);
            writer = Shell.Start("qemu-io", "-f", "raw", "-c", "write 0 8M", nbd.Uri); // 34 minutes at that rate
            UntilSays("top --once", "throttled");
            Shell.Run("qemu-io", "-r", "-f", "raw", "-c", "read 0 16M", nbd.Uri).Ok();
        }
        using (writer)
        {
            Assert.StartsWith("wrote", Shell.Finish(writer, "qemu-io", []).Output, StringComparison.Ordinal);
        }
    }

    [Needs("qemu-io")]
    public void A_guest_waits_in_a_full_pool_until_there_is_room()
    {
        Cli("image create vol/vm --size 1M").Ok();
        Cli("pool set vol --max-provisioned 1M").Ok();
        Cli("image create vol/more --size 1M").Refused((int)ExitCode.WrongState, "vol --max-provisioned 130M'");
        Cli("config set vhost when_full wait").Ok();
        using VhostProcess vhost = new(_cluster, "--core-mask", "0x3");
        vhost.Disk("create", "vm", "vol/vm").Ok();
        FillPool();
        Assert.Contains("POOL_QUOTA", Cli("health").Output, StringComparison.Ordinal);
        Assert.Contains("of 4 MiB stored", Cli("df").Output, StringComparison.Ordinal);
        OnDemo("write 0 1M").Ok();

        using GuestRig rig = new();
        SplitDriver driver = new(rig, 256, hasEventIndex: true);
        GuestLoad load = new(rig, driver, 1 << 20, seed: 5, serial: "vm");
        using GuestSession guest = new(vhost.SocketOf("vm"), rig, driver, driver.FirstBase, queue: 1);
        Fill(load, guest);
        Shell.Until("writes to wait", () => vhost.Log.Contains("wait for free", StringComparison.Ordinal));
        Cli("snap create vol/vm@full").Ok();
        OnDemo("discard 0 16M").Ok();
        load.Drain(guest);
        UntilSays("events", "POOL_NOT_FULL");
    }

    [Fact]
    public void A_throttled_guest_moves_away_from_a_shared_image_and_its_disk_keeps_its_limits()
    {
        Cli("image create vol/vm --size 1M --writers 2").Ok();
        using VhostProcess vhost = new(_cluster, "--core-mask", "0x3");
        vhost.Disk("create", "vm", "vol/vm").Ok();
        vhost.Disk("create", "fellow", "vol/vm").Ok();
        Limit(vhost, "w_mbytes_per_sec", 70);
        Limit(vhost, "rw_ios_per_sec", 1);
        _ = Assert.Throws<OperatorException>(() => Limit(vhost, "r_mbytes_per_sec", long.MaxValue));
        vhost.KillAndStartAgain();
        JsonElement bdev = vhost.Call("bdev_get_bdevs", json => json.WriteString("name", "vm"))[0];
        Assert.Equal([1, 70], Numbers(bdev.GetProperty("assigned_rate_limits"), "rw_ios_per_sec", "w_mbytes_per_sec"));
        Shell.Until("both disks", () => vhost.Log.Split("' of volume '").Length == 5);

        using GuestRig rig = new();
        SplitDriver driver = new(rig, 256, hasEventIndex: true);
        GuestLoad load = new(rig, driver, 1 << 20, seed: 5, serial: "vm");
        using GuestSession guest = new(vhost.SocketOf("vm"), rig, driver, driver.FirstBase, queue: 1);
        UntilThrottled();
        guest.BeginMove();
        uint ringBase = guest.StopRing();
        Assert.DoesNotContain("cannot move yet", vhost.Log, StringComparison.Ordinal);
        Assert.Contains("'fellow'", Assert.Single(Writers()), StringComparison.Ordinal);
        guest.StartRing(ringBase);
        UntilThrottled();
        Limit(vhost, "rw_ios_per_sec", 0);
        load.Drain(guest);
        Assert.Equal(2, Writers().Length);

        void UntilThrottled()
        {
            long before = Metric(vhost.Metrics, "throttled");
            Shell.Until("I/O to wait", () =>
            {
                Fill(load, guest);
                return Metric(vhost.Metrics, "throttled") > before + 10;
            });
        }
    }

    [Needs("qemu-io")]
    public void A_gateway_serves_reads_beside_writes_that_wait_and_gives_its_image_back()
    {
        const string Nqn = TargetBench.Nqn;
        Cli("image create vol/vm --size 64M").Ok();
        Cli("image limit vol/vm --write-bytes 4K").Ok();
        Cli("config set nvmf when_full wait").Ok();
        FillPool();
        List<SocketWire> wires = [];
        using (NvmfProcess gateway = new(_cluster, "a", "vol/vm", "--nqn", Nqn))
        {
            HostQueue queue = HostController.Connect(() =>
            {
                wires.Add(new SocketWire(new IPEndPoint(IPAddress.Loopback, gateway.Port)));
                return wires[^1];
            }, HostName.Number(1), Nqn, keepAliveMillis: 0).Queues[0];
            byte[] data = Bytes.Random(1, 1 << 20);
            for (int i = 0; i < 32; i++) { _ = queue.Submit(NvmeCommand.Write(1, i * 2048, 2048), data); }
            Shell.Until("writes to wait", () => queue.Run(NvmeCommand.Read(1, 0, 8)).Ok().IsDone
                && Metric(gateway.Metrics, "throttled") > 10 && Metric(gateway.Metrics, "waits_for_room") > 0);
            Assert.Equal(32, queue.OpenCount);
            _ = Assert.Single(Writers());
        }
        wires.ForEach(wire => wire.Dispose());
        Assert.Empty(Writers());
    }

    private void FillPool()
    {
        Cli("pool set vol --max-used 4M").Ok();
        OnDemo("write 0 4M").Ok();
        UntilSays("events", "POOL_FULL");
        int block = 1024;
        Shell.Until("a refusal",
            () => OnDemo($"write {4 * block++}k 4k").Output.Contains("No space", StringComparison.Ordinal));
    }

    private static long Metric(Uri address, string name)
    {
        using HttpClient http = new();
        string page = http.GetStringAsync(address).GetAwaiter().GetResult();
        return Regex.Matches(page, $@"^fastblock_client_{name}_total\S* (\d+)", RegexOptions.Multiline)
            .Sum(row => long.Parse(row.Groups[1].Value, CultureInfo.InvariantCulture));
    }

    private static void Fill(GuestLoad load, GuestSession guest)
    {
        load.Reap();
        for (int i = 0; i < 100; i++) { _ = load.TrySubmit(); }
        guest.KickIfNeeded();
    }

    private static void Limit(VhostProcess vhost, string name, long value) => vhost.Call("bdev_set_qos_limit", json =>
    {
        json.WriteString("name", "vm");
        json.WriteNumber(name, value);
    });

    private static int[] Numbers(JsonElement json, params string[] names) =>
        Array.ConvertAll(names, name => json.GetProperty(name).GetInt32());

    private string[] Writers() => [.. Cli("session ls").Ok().Output.Split('\n')
        .Where(line => Regex.IsMatch(line, "^vol/vm +(?!read| )"))];

    private CommandResult Cli(string line) => _cluster.Cli(line.Split(' '));

    private CommandResult OnDemo(string command) => Shell.Run("qemu-io", "-f", "raw", "-c", command, _cluster.NbdUri);

    private void UntilSays(string line, string text) =>
        Shell.Until($"'{line}' to say {text}", () => Cli(line).Output.Contains(text, StringComparison.Ordinal));
}
