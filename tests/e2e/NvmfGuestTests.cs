using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: Linux uses volumes over NVMe/TCP with what it has, and no tool complains. Method: its driver and
/// nvme-cli in a guest.</summary>
[Collection(E2eCollection.Guests)]
public sealed class NvmfGuestTests
{
    private const long Mib = 1 << 20;

    /// <summary>One guest for all of it, since its start takes longest.</summary>
    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "nvme", "udevadm", "gcc")]
    public void Linux_lives_on_volumes()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "1G", "--pgs", "16", "--nvmf");
        cluster.Cli("image", "create", "vol/disk", "--size", "128M").Ok();
        cluster.Cli("image", "create", "vol/shared", "--size", "16M").Ok();
        cluster.Cli("subsystem", "create", "db", "--allow", "any").Ok();
        cluster.Cli("subsystem", "add", "db", "vol/disk").Ok();
        cluster.Cli("subsystem", "add", "db", "vol/shared").Ok();
        using NvmfProcess gateway = new(cluster, "a", "--core-mask", "0x3");
        using NvmfGuest guest = new(hasMultipath: false); // it is two hosts
        JsonElement subsystem = cluster.Cli("subsystem", "ls", "db", "--json").Json().GetProperty("subsystems")[0];
        string nqn = subsystem.GetProperty("nqn").GetString()!;
        List<string> devices = [];
        foreach (JsonElement volume in subsystem.GetProperty("volumes").EnumerateArray())
        {
            devices.Add(volume.GetProperty("device").GetString()!);
        }
        NvmfHost host = new(guest, nqn, gateway.Port, 1);

        Assert.Contains(nqn, host.Discover(), StringComparison.Ordinal);
        host.Connect("--nr-io-queues=2");
        Assert.Equal("3", guest.Run("cat /sys/class/nvme/nvme0/queue_count")); // two for I/O
        foreach (string device in devices) { _ = guest.UntilRuns($"test -b {device}"); }
        (string disk, string shared) = (devices[0], devices[1]);

        LivesOnExt4(cluster, guest, disk);
        _ = guest.Run($"head -c 1048576 /dev/urandom > /tmp/data && dd if=/tmp/data of={shared} bs=64k oflag=direct");
        _ = guest.Run($"nvme write-zeroes {shared} -s 8 -c 15"); // zero-based: 16 blocks
        _ = guest.Run("dd if=/dev/zero of=/tmp/data bs=512 seek=8 count=16 conv=notrunc; "
            + $"dd if={shared} bs=64k count=16 iflag=direct | cmp - /tmp/data");
        Reports(guest, disk);

        cluster.Cli("image", "resize", "vol/disk", "--size", "192M").Ok();
        _ = guest.UntilRuns($"test $(blockdev --getsize64 {disk}) = {192 * Mib}");

        // Disconnected, and connected again with each kind of digest.
        foreach (string digests in (string[])["--hdr-digest", "--data-digest", "--hdr-digest --data-digest"])
        {
            host.Disconnect();
            host.Connect(digests);
            _ = guest.UntilRuns($"test -b {disk} -a -b {shared}");
            _ = guest.Run($"dd if=/tmp/data of={shared} bs=64k oflag=direct && echo 3 > /proc/sys/vm/drop_caches && "
                + $"dd if={shared} bs=1M count=1 iflag=direct | cmp - /tmp/data");
            Verify(guest, disk);
        }
        Restart(guest, host, gateway.Port, disk);
        _ = guest.Run("nvme disconnect-all");
        host.Connect("");
        Reserve(guest, host, new NvmfHost(guest, nqn, gateway.Port, 2));
        FollowVstart(cluster, guest);
        Assert.DoesNotContain("I/O error", guest.Run("dmesg"), StringComparison.Ordinal);
    }

    /// <summary>Runs the line that vstart prints, as it is.</summary>
    private static void FollowVstart(VstartCluster cluster, NvmfGuest guest)
    {
        Match line = Regex.Match(cluster.Said, "(?m)^ +sudo (nvme connect .*)$");
        Assert.True(line.Success, cluster.Said);
        _ = guest.Run("nvme disconnect-all && ! test -e /dev/nvme0");
        _ = guest.Run(line.Groups[1].Value);
        string disk = guest.UntilRuns("ls /dev/nvme*n1");
        _ = guest.Run($"mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 {disk} && mount {disk} /data");
        _ = guest.Run("cd /data && head -c 100000 /dev/urandom > f && sha256sum f > sums && cd / && umount /data");
        Verify(guest, disk);
        Assert.True(Used(cluster, "vol/nvme") >= 100_000, "the file system is on another image");
    }

    private static void LivesOnExt4(VstartCluster cluster, NvmfGuest guest, string disk)
    {
        _ = guest.Run($"mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 {disk} && mount {disk} /data");
        _ = guest.Run("cd /data && for i in $(seq 12); do head -c 2000000 /dev/urandom > f$i; done && sync");
        _ = guest.Run("cd /data && rm f?? && sha256sum f? > sums && rm f9 && sed -i '/f9/d' sums && sync");
        long before = Used(cluster);
        _ = guest.Run("fstrim /data && umount /data");
        Assert.True(Used(cluster) <= before - (3 * 2_000_000), "discards do not reach the cluster");
        Verify(guest, disk);
    }

    /// <summary>Whatever the guest has in its memory is thrown away first.</summary>
    private static void Verify(NvmfGuest guest, string disk) =>
        _ = guest.Run($"echo 3 > /proc/sys/vm/drop_caches; mount {disk} /data && "
            + "(cd /data && sha256sum -c sums) && umount /data");

    private static long Used(VstartCluster cluster, string image = "vol/disk") =>
        cluster.Cli("image", "du", image, "--json").Json().GetProperty("used_bytes").GetInt64();

    private static void Reports(NvmfGuest guest, string disk)
    {
        foreach (string report in (string[])["id-ctrl", "ana-log", "smart-log", "error-log", "changed-ns-list-log",
            "fw-log", "list-ns"])
        {
            _ = guest.Run($"nvme {report} /dev/nvme0");
        }
        string ids = guest.Run($"nvme id-ns {disk} --output-format=json");
        using JsonDocument page = JsonDocument.Parse(ids);
        Assert.Equal(128 * Mib / 512, page.RootElement.GetProperty("nsze").GetInt64());
        Assert.Contains("uuid", guest.Run($"nvme ns-descs {disk}"), StringComparison.Ordinal);
        Assert.Contains("live", guest.Run("nvme list-subsys"), StringComparison.Ordinal);
        Assert.Contains("fastblock", guest.Run("nvme list"), StringComparison.Ordinal);
    }

    /// <summary>Two hosts on one machine: the second preempts the first.</summary>
    private static void Reserve(NvmfGuest guest, NvmfHost first, NvmfHost second)
    {
        const string Write = "dd if=/dev/zero bs=4k count=1 oflag=direct of=";
        second.ConnectBeside();
        string one = first.DeviceOf(nsid: 2), two = second.DeviceOf(nsid: 2);
        Assert.NotEqual(one, two);
        _ = guest.Run($"nvme resv-register {one} --nrkey=0x11 --rrega=0");
        _ = guest.Run($"nvme resv-acquire {one} --crkey=0x11 --rtype=3 --racqa=0"); // write exclusive, registrants only
        _ = guest.Run(Write + one);
        Assert.NotEqual(0, guest.Try(Write + two).Code);
        _ = guest.Run($"nvme resv-register {two} --nrkey=0x22 --rrega=0");
        _ = guest.Run(Write + two);
        _ = guest.Run($"nvme resv-acquire {two} --crkey=0x22 --prkey=0x11 --rtype=3 --racqa=1");
        Assert.NotEqual(0, guest.Try(Write + one).Code);
        _ = guest.Run(Write + two);
        string text = guest.Run($"nvme resv-report {two} --eds --output-format=json");
        using (JsonDocument report = JsonDocument.Parse(text))
        {
            Assert.Equal(1, report.RootElement.GetProperty("regctl").GetInt32());
            Assert.Equal(3, report.RootElement.GetProperty("rtype").GetInt32());
        }
        _ = guest.Run($"nvme resv-release {two} --crkey=0x22 --rtype=3 --rrela=0");
        _ = guest.Run(Write + one);
    }

    /// <summary>All that a machine knows after its start is in files.</summary>
    private static void Restart(NvmfGuest guest, NvmfHost host, int port, string disk)
    {
        _ = guest.Run("nvme disconnect-all && ! test -e /dev/nvme0");
        host.Settle();
        _ = guest.Run(string.Create(CultureInfo.InvariantCulture,
            $"echo '--transport=tcp --traddr=127.0.0.1 --trsvcid={port}' > /etc/nvme/discovery.conf"));
        _ = guest.Run("nvme connect-all");
        _ = guest.UntilRuns($"test -b {disk}");
        Verify(guest, disk);
    }
}
