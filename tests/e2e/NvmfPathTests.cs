using System;
using System.Globalization;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a host with two gateways loses no write and gets no old one, whatever happens to a gateway. Method:
/// Linux' own multipathing in a guest, under a load that knows each block's last version (nvmfload.c).</summary>
[Collection(E2eCollection.Guests)]
public sealed class NvmfPathTests(ITestOutputHelper output)
{
    private int _reported;

    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "nvme", "udevadm", "gcc")]
    public void Writes_survive_dead_and_frozen_gateways()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "512M", "--pgs", "16");
        cluster.Cli("image", "create", "vol/disk", "--size", "32M").Ok();
        cluster.Cli("subsystem", "create", "db", "--allow", "any").Ok();
        cluster.Cli("subsystem", "add", "db", "vol/disk").Ok();
        using NvmfProcess a = new(cluster, "a"), b = new(cluster, "b");
        using NvmfGuest guest = new(hasMultipath: true);
        new NvmfHost(guest, "", a.Port, 1).Settle();
        _ = guest.Run(string.Create(CultureInfo.InvariantCulture,
            $"nvme connect-all -t tcp -a 127.0.0.1 -s {a.Port} --keep-alive-tmo=2 --reconnect-delay=1"));
        UntilPaths(guest, 2);
        string disk = cluster.Cli("subsystem", "ls", "--json").Json().GetProperty("subsystems")[0]
            .GetProperty("volumes")[0].GetProperty("device").GetString()!;
        _ = guest.UntilRuns($"test -b {disk}");
        _ = guest.Run($"(nvmfload {disk} 16 4 /tmp/stop > /tmp/load 2>&1; echo ended $? >> /tmp/load) &");
        UntilWritten(guest);

        NvmfProcess used = Optimized(guest, a, b), other = used == a ? b : a;
        used.Kill();
        UntilWritten(guest);
        used.StartAgain();
        UntilPaths(guest, 2);
        Report(guest, "a gateway was killed");
        other.Kill();
        UntilWritten(guest);
        other.StartAgain();
        UntilPaths(guest, 2);
        Report(guest, "the other one was killed");

        // Frozen with writes in it. The host goes on at the other one, and writes the same blocks again.
        used = Optimized(guest, a, b);
        used.Signal(Faults.SIGSTOP);
        UntilWritten(guest, 2000);
        used.Signal(Faults.SIGCONT);
        UntilPaths(guest, 2);
        UntilWritten(guest, 2000);
        Report(guest, "a gateway was frozen");

        _ = guest.Run("touch /tmp/stop");
        string end = guest.UntilRuns("grep -A1 -E 'verified|FAILED' /tmp/load && grep ended /tmp/load");
        string line = Regex.Match(end, "verified.*").Value;
        Assert.True(line.Length > 0 && end.Contains("ended 0", StringComparison.Ordinal),
            $"{end}\n{a.Log}\n{b.Log}{cluster.Logs()}");
        Print(line);
    }

    private void Print(string line)
    {
        output.WriteLine(line);
        Console.WriteLine($"NVMe/TCP with two gateways: {line}");
    }

    /// <summary>Prints the slowest I/O since the last report.</summary>
    private void Report(NvmfGuest guest, string what)
    {
        MatchCollection seconds = Regex.Matches(guest.Run("cat /tmp/load"), "slowest (\\d+) ms");
        int slowest = 0;
        for (int i = _reported; i < seconds.Count; i++)
        {
            slowest = Math.Max(slowest, int.Parse(seconds[i].Groups[1].Value, CultureInfo.InvariantCulture));
        }
        _reported = seconds.Count;
        Print($"{what}: longest stall {slowest} ms");
    }

    /// <summary>Waits until all paths are usable.</summary>
    private static void UntilPaths(NvmfGuest guest, int count) =>
        _ = guest.UntilRuns($"test $(cat /sys/class/nvme/nvme*/state | grep -c live) = {count} "
            + $"&& test $(ls -d /sys/class/nvme/nvme*/nvme*c*n* | wc -l) = {count}");

    /// <summary>Waits for further writes: the load must not have ended, and a stall is over.</summary>
    private static void UntilWritten(NvmfGuest guest, int more = 500)
    {
        long from = Written(guest);
        Shell.Until("the guest to write", () => Written(guest) >= from + more);
    }

    private static long Written(NvmfGuest guest)
    {
        string text = guest.Try("tail -n 3 /tmp/load").Output;
        Assert.DoesNotContain("ended", text, StringComparison.Ordinal);
        MatchCollection lines = Regex.Matches(text, "^(\\d+) writes", RegexOptions.Multiline);
        return lines.Count == 0 ? 0 : long.Parse(lines[^1].Groups[1].Value, CultureInfo.InvariantCulture);
    }

    /// <summary>The gateway to which the host writes at present.</summary>
    private static NvmfProcess Optimized(NvmfGuest guest, NvmfProcess a, NvmfProcess b)
    {
        string address = guest.UntilRuns("for c in /sys/class/nvme/nvme*; do "
            + "grep -q -x optimized $c/nvme*c*n*/ana_state && cat $c/address && exit 0; done; exit 1");
        return address.Contains($"trsvcid={a.Port}", StringComparison.Ordinal) ? a : b;
    }
}
