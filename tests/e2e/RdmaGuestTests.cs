using System;
using System.Globalization;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a cluster works over real RDMA, and goes on when that goes away. Method: a monitor, three OSDs and a
/// verifying client in one guest, each with an address of its own on one soft-RoCE device. The guest needs two
/// cores, so it runs alone: beside other tests it takes over four times as long, and reaches its time limit.</summary>
[Collection("kernel")]
public sealed class RdmaGuestTests(ITestOutputHelper output) : IDisposable
{
    private const string Config = "/tmp/fastblock.toml";
    private const string Exports = $"export FASTBLOCK_CONFIG={Config};";
    private const string Load = "fastblock bench rw vol/a --rw randwrite --verify --poll sleep --timeout 90";

    private NvmfGuest _guest = null!;

    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "nvme", "udevadm", "gcc", "rdma")]
    public void A_cluster_uses_RDMA_while_there_is_some()
    {
        _guest = new NvmfGuest(hasMultipath: true, hasRdma: true);
        try
        {
            StartCluster();
            WritesGoByRdma();
            _ = Run("fastblock cluster set encrypt --timeout 90");
            LoadSurvives();
            RequiredRdmaIsWaitedFor();
            NvmfRdmaSteps.Run(_guest, Config);
        }
        catch (Exception failure)
        {
            output.WriteLine(failure.ToString()); // the next line throws if the guest has ended
            output.WriteLine(_guest.Try("tail -n 20 /tmp/*.log").Output);
            throw;
        }
    }

    public void Dispose() => _guest?.Dispose();

    private void StartCluster()
    {
        _ = Run("printf '[cluster]\\nmons = [\"192.0.2.1:7300\"]\\n"
            + $"[osd]\\npoll = \"sleep\"\\n[net]\\nrdma = \"auto\"\\n' > {Config}");
        _ = Run("fastblock mon mkfs --device /tmp/mon.img --size 64M --shards 1 --mons 192.0.2.1:7300");
        _ = Run("fastblock mon --device /tmp/mon.img > /tmp/mon.log 2>&1 &");
        _ = Run("fastblock cluster unset encrypt --timeout 90"); // encrypted data is never sent directly
        for (int osd = 0; osd < 3; osd++)
        {
            _ = Run($"fastblock osd mkfs --device /tmp/osd{osd}.img --size 256M --host h{osd} --timeout 90");
            StartOsd(osd);
        }
        _ = UntilRuns("fastblock pool create vol --replicas 3 --pgs 4");
        _ = Run("fastblock image create vol/a --size 16M --timeout 90");
        UntilAllBetweenOsds("rdma");
    }

    private void WritesGoByRdma()
    {
        // A large part is copied, too, until its piece of the pool is registered.
        foreach ((string size, string how) in ((string, string)[])[("4k", "copied"), ("128k", "direct")])
        {
            Shell.Until($"256 KiB to be sent {how}", () =>
            {
                Assert.Contains("all as written", Run($"{Load} --bs {size} --qd 4 --time 1 --rdma require"));
                return Metric($"fastblock_net_rdma_sent_bytes_total{{how=\"{how}\"}}") > 256 * 1024;
            });
        }
    }

    private void LoadSurvives()
    {
        _ = Run($"(while [ ! -e /tmp/enough ]; do {Load} --bs 64k --qd 2 --time 4 || echo FAILED; done; echo ENDED) "
            + "> /tmp/load.log 2>&1 &");
        UntilClientUses("rdma");
        _ = Run("kill -9 $(cat /tmp/osd2.pid)");
        StartOsd(2);
        UntilAllBetweenOsds("rdma");

        UntilClientUses("rdma");
        _ = Run("timeout 60 rdma link delete rxe0");
        UntilAllBetweenOsds("tcp");
        UntilClientUses("tcp");
        _ = UntilRuns("grep 'I/O goes over TCP, since RDMA does not work with osd.1 at' /tmp/osd0.log");
    }

    private void RequiredRdmaIsWaitedFor()
    {
        _ = Run("fastblock image create vol/b --size 1M --timeout 90");
        _ = Run("(fastblock bench rw vol/b --rw randwrite --verify --qd 1 --time 0.2 --timeout 600 --rdma require; "
            + "echo ENDED $?) > /tmp/required.log 2>&1 &");
        Assert.Matches("osd.. with admin at 192.0.2..: .*no RDMA device",
            UntilRuns("fastblock health | grep -A 9 RDMA_MISSING"));
        Assert.Contains("I/O waits, since RDMA is required", UntilRuns("grep . /tmp/required.log"));

        _ = Run("rdma link add rxe0 type rxe netdev dummy0");
        UntilAllBetweenOsds("rdma");
        Assert.Equal("ENDED 0", UntilRuns("grep ENDED /tmp/required.log"));
        _ = Run("touch /tmp/enough");
        string load = UntilRuns("grep -q ENDED /tmp/load.log && cat /tmp/load.log");
        Assert.Contains("all as written", load);
        Assert.DoesNotContain("FAILED", load);
    }

    private void StartOsd(int osd) => Run($"fastblock osd --device /tmp/osd{osd}.img --public-address "
        + $"192.0.2.{osd + 2}:7400 --metrics 127.0.0.1:970{osd} >> /tmp/osd{osd}.log 2>&1 & echo $! > /tmp/osd{osd}.pid");

    private void UntilAllBetweenOsds(string way) => Shell.Until($"all connections between OSDs to use {way}", () =>
    {
        string page = Metrics();
        long wanted = Sum(page, Connections("osd", way));
        return wanted >= 6 && wanted == Sum(page, Connections("osd", "tcp")) + Sum(page, Connections("osd", "rdma"));
    });

    private void UntilClientUses(string way) =>
        Shell.Until($"the client to use {way}", () => Metric(Connections("client", way)) > 0);

    private static string Connections(string peer, string way) =>
        $"fastblock_net_connections{{peer=\"{peer}\",way=\"{way}\"}}";

    private long Metric(string series) => Sum(Metrics(), series);

    private string Metrics() => _guest.Try("sleep 0.3; for osd in 0 1 2; do wget -q -O - "
        + "http://127.0.0.1:970$osd/metrics; done | grep ^fastblock_net").Output;

    private static long Sum(string page, string series) =>
        Regex.Matches(page, $@"(?m)^{Regex.Escape(series)} (\S+)")
            .Sum(match => (long)double.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture));

    private string UntilRuns(string command) => _guest.UntilRuns($"sleep 0.2; {Exports} {command}");

    private string Run(string command)
    {
        string text = _guest.Run($"{Exports} {command}");
        output.WriteLine($"{_guest.Run("cut -d ' ' -f 1 /proc/uptime")} s: {command}\n{text}");
        return text;
    }
}
