using System;
using System.Collections.Generic;
using System.IO;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;

namespace Fastblock.Tests.Soak;

/// <summary>The life of one host with the package, under a real systemd. Few tests, since a boot is dear.</summary>
[Collection(E2eCollection.Guests)]
public sealed class NewHostTests
{
    private const string Units =
        "fastblock-mon fastblock-osd@0 fastblock-osd@1 fastblock-osd@2 fastblock-nvmf fastblock-worker fastblock-map";
    private const string Drivers = "/sys/bus/virtio/drivers/virtio_blk";

    /// <summary>The device behind /dev/vdd.</summary>
    private const string LateDisk = "virtio3";

    [Needs("qemu-system-x86_64", "busybox", "cpio", "gcc", "debugfs", "dpkg-deb", "readelf")]
    public void A_host_is_installed_begins_a_cluster_reboots_is_upgraded_and_keeps_its_data_when_purged()
    {
        using DebianGuest guest = new(disks: 3, TestPackages.Deb, TestPackages.NextDeb);
        guest.Install(TestPackages.Deb);
        Assert.Equal("", guest.Run("systemctl list-units --no-legend 'fastblock*'"));
        TryOneMachine(guest);
        BeginCluster(guest);
        MountVolume(guest);
        MapImage(guest);
        BootBeforeTheCluster(guest);
        _ = guest.Run("cmp /mnt/kept /usr/bin/bash");
        AwaitHealth(guest);
        SteadyLoad load = guest.Load("/mnt/load");
        PullDisk(guest, load);
        _ = guest.Await("cmp /media/kept /usr/bin/ls");
        SteadyLoad mapped = guest.Load("/media/load");
        Upgrade(guest, load);
        load.Finish();
        KillAndGrow(guest, mapped);
        ReuseDisk(guest);
        Purge(guest);
    }

    [Needs("qemu-system-x86_64", "busybox", "cpio", "gcc", "debugfs", "dpkg-deb", "readelf")]
    public void The_worker_backs_up_within_the_limits_of_its_unit()
    {
        const string Life = "systemctl show --property=MainPID,NRestarts fastblock-worker";
        using DebianGuest guest = new(disks: 3, TestPackages.Deb);
        guest.Install(TestPackages.Deb);
        BeginCluster(guest);
        string before = guest.Run(Life);
        _ = guest.Run("cd /run && cp /usr/bin/bash disk.raw && truncate --size 4M disk.raw "
            + "&& fastblock image import disk.raw vol/saved --timeout 200 "
            + "&& mkdir -p /srv/nas && mount -t tmpfs nas /srv/nas "
            + "&& fastblock repo add nas /srv/nas/fastblock --out nas.repo --timeout 200 "
            + "&& fastblock backup now vol/saved --timeout 200");
        _ = guest.Run("fastblock image export vol/saved@latest - --repo /run/nas.repo | cmp - /run/disk.raw");
        Assert.Equal(before, guest.Run(Life));
    }

    /// <summary>Runs the README's commands as a user without privileges.</summary>
    private static void TryOneMachine(DebianGuest guest)
    {
        const string AsUser = "cd /srv/user; HOME=/srv/user setpriv --reuid=nobody --regid=nogroup --clear-groups";
        _ = guest.Run("install -d -o nobody /srv/user");
        List<string> lines = ReadmeCommands.OfOneMachine;
        Assert.Contains(lines, line => line.StartsWith("fastblock vstart", StringComparison.Ordinal));
        List<string> servers = [];
        foreach (string line in lines)
        {
            if (!Regex.IsMatch(line, "^fastblock (vstart(?! stop|.*--detach)|nbd )"))
            {
                _ = guest.Run($"{AsUser} {line}");
                continue;
            }
            string log = $"/run/server{servers.Count}";
            servers.Insert(0, guest.Run($"{AsUser} {line} > {log} 2>&1 & echo $!"));
            _ = guest.Await($"cat {log}; ! kill -0 {servers[0]} || grep -q -E \"nbd://|export '\" {log}");
            _ = guest.Run($"kill -0 {servers[0]} || ! cat {log}");
        }
        foreach (string pid in servers)
        {
            _ = guest.Run($"kill {pid}");
            _ = guest.Await($"! kill -0 {pid}");
        }
        _ = guest.Await("! ps -o user | grep nobody");
    }

    /// <summary>Two disks go to init. The third is plugged in later, and gets nothing but its label.</summary>
    private static void BeginCluster(DebianGuest guest)
    {
        _ = guest.Run($"echo {LateDisk} > {Drivers}/unbind");
        List<string> lines = ReadmeCommands.OfHosts;
        int at = lines.FindIndex(line => line.StartsWith("fastblock init", StringComparison.Ordinal));
        string init = Regex.Replace(at < 0 ? "fastblock init" : lines[at], @"[\d.]+/\d+", "192.0.2.0/24");
        init = Regex.Replace(init, @" --(yes|disks \S+|serve \S+)", "");
        Assert.Contains("paste this token", guest.Run($"{init} --disks free --yes --serve nvmf --shards 1"),
            StringComparison.Ordinal);
        _ = guest.Run($"echo {LateDisk} > {Drivers}/bind && fastblock osd mkfs --device /dev/vdd --timeout 200");
        _ = guest.Await("systemctl is-active fastblock-osd@2");
        Assert.Equal("/dev/vdd", guest.Run("realpath /dev/fastblock/osd-2"));
        // The tests of two hosts run 'join'. Here one host has all OSDs, and few PGs spare the emulated processor.
        foreach (string line in lines.FindAll(line => !Regex.IsMatch(line, "^fastblock (init|join)")))
        {
            _ = guest.Await(Regex.Replace(line, "^fastblock pool create .*", "$0 --failure-domain osd --pgs 1"));
        }
    }

    /// <summary>Connects and mounts at boot, as docs/operate/nvmf.md says. The kernel of Debian 12 has no
    /// authentication, and needs none at the gateway of its own machine.</summary>
    private static void MountVolume(DebianGuest guest)
    {
        _ = guest.Await("fastblock pool create disks --replicas 3 --pgs 1 --failure-domain osd");
        _ = guest.Run("fastblock image create disks/data --size 32M --timeout 200 "
            + "&& fastblock subsystem create db --allow $(< /etc/nvme/hostnqn) --no-secret --timeout 200 "
            + "&& fastblock subsystem add db disks/data --timeout 200");
        string disk = Regex.Match(guest.Run("fastblock subsystem ls --timeout 200"), @"/dev/disk/by-id/\S+").Value;
        _ = guest.Run($"echo --transport=tcp --traddr={guest.Address} --trsvcid=8009 --ctrl-loss-tmo=-1 "
            + "--reconnect-delay=1 --keep-alive-tmo=120 > /etc/nvme/discovery.conf");
        _ = guest.Await($"[ -e {disk} ] || ! nvme connect-all");
        _ = guest.Run($"mkfs.ext4 -q -b 4096 -E nodiscard,lazy_journal_init {disk} && mkdir -p /mnt "
            + $"&& echo {disk} /mnt ext4 _netdev,nofail,x-systemd.device-timeout=0 0 0 > /etc/fstab "
            + "&& systemctl enable fastblock-connect remote-fs.target && mount /mnt");
        // Not synced: the shutdown must unmount while the servers still run.
        _ = guest.Run("cp /usr/bin/bash /mnt/kept && truncate --size 1M /mnt/load");
    }

    /// <summary>Remakes the OSD of a disk, which udev starts. Then one in a file grows, and is remade.</summary>
    [Needs("qemu-system-x86_64", "busybox", "cpio", "gcc", "debugfs", "dpkg-deb", "readelf")]
    public void Osds_grow_and_are_remade_as_units()
    {
        using DebianGuest guest = new(disks: 3, TestPackages.Deb);
        guest.Install(TestPackages.Deb);
        BeginCluster(guest);
        MountVolume(guest);
        const string Store = "/var/lib/fastblock/osd.img";
        const string Life = "systemctl show --property=MainPID,NRestarts,ActiveState,WatchdogUSec fastblock-osd@4";
        _ = guest.Run("fastblock osd remake 2 --allow-less-safety --core-mask 1");
        _ = guest.Run("systemctl is-active fastblock-osd@3 && ! systemctl is-active fastblock-osd@2");
        _ = guest.Run($"truncate --size 64M {Store} && fastblock join --disks {Store} --yes");
        string before = guest.Run(Life);
        _ = guest.Run($"truncate --size 128M {Store} && fastblock osd grow 4");
        Assert.Equal(before, guest.Run(Life));
        _ = guest.Run("fastblock osd remake 4");
        _ = guest.Run("systemctl is-enabled fastblock-osd@5 && ! systemctl is-enabled fastblock-osd@4");
        _ = guest.Run("umount /mnt && mount /mnt && cmp /mnt/kept /usr/bin/bash");
    }

    /// <summary>Follows docs/operate/shared-process.md there and back, with a crash and a reboot.</summary>
    [Needs("qemu-system-x86_64", "busybox", "cpio", "gcc", "debugfs", "dpkg-deb", "readelf")]
    public void Osds_share_a_process_as_units()
    {
        const string Config = "/etc/fastblock/fastblock.toml";
        using DebianGuest guest = new(disks: 3, TestPackages.Deb);
        guest.Install(TestPackages.Deb);
        BeginCluster(guest);
        MountVolume(guest);
        SteadyLoad load = guest.Load("/mnt/load");
        _ = guest.Run($"sed -i '/^.osd.$/a shared_dir = \"/var/lib/fastblock/shared\"' {Config} && fastblock restart");
        AwaitSharing(guest, processes: 1, disks: 3);

        _ = guest.Run("systemctl kill --signal=KILL 'fastblock-osd-shared@*'");
        AwaitSharing(guest, processes: 0, disks: 0);
        load.AwaitMore();
        _ = guest.Await("fastblock doctor 2>&1 | grep 'process lacks osd.0, osd.1 and osd.2'");
        _ = guest.Run("fastblock restart");
        AwaitSharing(guest, processes: 1, disks: 3);
        load.Finish();

        _ = guest.Run("cp /usr/bin/ls /mnt/late");
        guest.Reboot();
        _ = guest.Await("cmp /mnt/late /usr/bin/ls && systemctl is-active multi-user.target");
        _ = guest.Run("! journalctl -b -o short-monotonic | grep -B 40 'in a process of its own'");
        AwaitSharing(guest, processes: 1, disks: 3);

        _ = guest.Run($"sed -i /^shared_dir/d {Config} && fastblock restart");
        AwaitSharing(guest, processes: 0, disks: 0);
        _ = guest.Run("umount /mnt && mount /mnt && cmp /mnt/kept /usr/bin/bash");
    }

    /// <summary>Waits until so many shared processes run, and have so many disks open.</summary>
    private static void AwaitSharing(DebianGuest guest, int processes, int disks) => _ = guest.Await(
        "pids=$(systemctl show --value --property=MainPID 'fastblock-osd-shared@*'); echo $pids; "
        + $"[ $(echo $pids | wc -w) = {processes} ] "
        + $"&& [ $(for pid in $pids; do ls -l /proc/$pid/fd; done | grep -c /dev/vd) = {disks} ]");

    /// <summary>tests/soak/mapped.py has the long trials.</summary>
    private static void MapImage(DebianGuest guest)
    {
        _ = guest.Run("echo LABEL=mapped /media ext4 _netdev,nofail,x-systemd.device-timeout=0 0 0 >> /etc/fstab "
            + "&& systemctl enable --now fastblock-map && fastblock image create disks/map --size 16M --timeout 200 "
            + "&& disk=$(fastblock map disks/map --at-boot --timeout 200) "
            + "&& mkfs.ext4 -q -L mapped -b 4096 -E nodiscard,lazy_journal_init $disk");
        _ = guest.Run("timeout 90 systemctl start media.mount "
            + "|| { systemctl list-jobs; udevadm info /dev/fastblock/images/disks/map; false; }");
        _ = guest.Run("cp /usr/bin/ls /media/kept && truncate --size 1M /media/load");
        Assert.Equal("CapPrm:\t0000000000000000", guest.Run(
            "grep -h CapPrm /proc/$(systemctl show --value --property=MainPID fastblock-osd@0)/task/*/status | uniq"));
    }

    private static void KillAndGrow(DebianGuest guest, SteadyLoad mapped)
    {
        _ = guest.Run("systemctl kill --signal=KILL fastblock-map "
            + "&& fastblock image resize disks/map --size 32M --timeout 200");
        _ = guest.Await($"[ $(blockdev --getsize64 /dev/fastblock/images/disks/map) = {32 << 20} ]");
        mapped.AwaitMore();
        mapped.Finish();
        _ = guest.Run("umount /media");
        _ = guest.Await("fastblock unmap disks/map");
    }

    /// <summary>The boot ends without the monitor, and the volume is mounted when that comes.</summary>
    private static void BootBeforeTheCluster(DebianGuest guest)
    {
        _ = guest.Run("systemctl disable fastblock-mon");
        guest.Reboot();
        _ = guest.Await("systemctl is-active multi-user.target && systemctl is-active remote-fs.target");
        _ = guest.Await("systemctl show --property=StatusText fastblock-nvmf | grep 'waiting for the cluster'");
        _ = guest.Run("systemctl enable --now fastblock-mon");
        _ = guest.Await("[ -e /mnt/load ]");
        Assert.Equal("0", guest.Run("systemctl show --value --property=NRestarts fastblock-nvmf"));
        _ = guest.Await("! systemctl is-active fastblock-connect");
    }

    private static void PullDisk(DebianGuest guest, SteadyLoad load)
    {
        _ = guest.Run($"echo {LateDisk} > {Drivers}/unbind");
        _ = guest.Await("[[ $(systemctl is-active fastblock-osd@2) =~ inactive|failed ]]");
        load.AwaitMore();
        _ = guest.Run($"echo {LateDisk} > {Drivers}/bind");
        AwaitHealth(guest);
    }

    private static void Upgrade(DebianGuest guest, SteadyLoad load)
    {
        string[] before = Show(guest, "MainPID");
        guest.Install(TestPackages.NextDeb);
        Assert.Equal(before, Show(guest, "MainPID"));
        Assert.Equal(before.Length, OldProcesses(guest));
        load.AwaitMore();
        _ = guest.Run("fastblock restart");
        Assert.Equal(0, OldProcesses(guest));
        Assert.Equal(["fastblock", "fastblock", "fastblock", "fastblock", "fastblock-front", "fastblock-worker"],
            Show(guest, "User"));
        Assert.Equal("/etc/fastblock/host.key", guest.Run("for file in /etc/fastblock/*.key /dev/fastblock/* "
            + "/var/lib/fastblock/mon.img; do setpriv --reuid=fastblock-front --regid=kvm --groups=fastblock "
            + "head -c 1 $file > /dev/null 2>&1 && echo $file; done; true"));
        Assert.All(Show(guest, "StatusText"), status => Assert.Matches("^(ok|serving)$", status));
        string[] fed = Show(guest, "WatchdogTimestampMonotonic");
        Shell.Until("every watchdog to be fed", () =>
        {
            load.AwaitMore();
            return !Array.Exists(Show(guest, "WatchdogTimestampMonotonic"), time => Array.IndexOf(fed, time) >= 0);
        });
    }

    /// <summary>A file system that leaves a label at the end of the disk keeps its OSD from starting.</summary>
    private static void ReuseDisk(DebianGuest guest)
    {
        _ = guest.Run("systemctl stop fastblock-osd@2 && disk=$(realpath /dev/fastblock/osd-2) "
            + "&& mkfs.ext4 -q -F -E nodiscard -O ^has_journal $disk 8M && udevadm trigger --settle --action=add $disk "
            + "&& udevadm info $disk | grep ID_FS_TYPE=ext4 && [ ! -e /dev/fastblock/osd-2 ]");
        Assert.NotEqual(0, guest.Try("systemctl is-active fastblock-osd@2").Code);
    }

    private static void Purge(DebianGuest guest)
    {
        _ = guest.Run("umount /mnt && nvme disconnect-all && dpkg --force-unsafe-io --purge fastblock");
        Assert.Equal("", guest.Try("ps -o user,args | grep ^fastblo").Output);
        Assert.Equal("", guest.Run("find /etc/systemd/system -name 'fastblock*'"));
        Assert.Equal("fastblock.key", guest.Run("ls /etc/fastblock"));
        _ = guest.Run($"dpkg-deb --fsys-tarfile /opt/{Path.GetFileName(TestPackages.Deb)} "
            + "| tar -x -C /run ./usr/bin/fastblock && mv /run/usr/bin/fastblock /opt");
        Assert.Equal(4, Regex.Count(guest.Run("for device in /var/lib/fastblock/mon.img /dev/vd[b-z]; do "
            + "/opt/fastblock inspect --udev $device; done"), "FASTBLOCK_ID="));
    }

    private static void AwaitHealth(DebianGuest guest)
    {
        _ = guest.Await($"! systemctl is-active {Units} | grep -v -x active");
        _ = guest.Await("health=$(fastblock health) && echo \"$health\" && [[ ! $health =~ OSD_DOWN|PG_ ]]");
    }

    private static string[] Show(DebianGuest guest, string property) =>
        guest.Run($"systemctl show --value --property={property} {Units}")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Counts the servers whose executable was replaced.</summary>
    private static int OldProcesses(DebianGuest guest) =>
        Regex.Count(guest.Run($"cd /proc && readlink {string.Join("/exe ", Show(guest, "MainPID"))}/exe"), "deleted");
}
