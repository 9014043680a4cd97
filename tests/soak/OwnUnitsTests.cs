using System;
using System.IO;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Soak;

/// <summary>The steps of docs/operate/own-units.md under a real systemd.</summary>
[Collection(E2eCollection.Guests)]
public sealed class OwnUnitsTests
{
    private const string Own = "/etc/systemd/system";
    private const string Address = "--public-address 192.0.2.1";
    private const string OldUnits = "my-mon fastblock-osd@vdb fastblock-osd@vdc my-osd fastblock-vhost";
    private const string NewUnits = "fastblock-mon fastblock-osd@0 fastblock-osd@1 fastblock-osd@2 fastblock-vhost";

    [NeedsRelease("0.4.0", "qemu-system-x86_64", "busybox", "cpio", "gcc", "debugfs", "dpkg-deb", "readelf", "git")]
    public void The_package_takes_over_the_previous_release_under_load_with_its_devices_where_they_are()
    {
        string released = TestPackages.Released("0.4.0");
        using DebianGuest guest = new(disks: 2, TestPackages.Deb, released,
            RepositoryFiles.PathOf("tests", "e2e", "Packages", "testdata", "fastblock-vhost.service"));
        MakeByHand(guest, Path.GetFileName(released));
        ForgeSignatures(guest);
        SteadyLoad load = guest.Load("/var/lib/fastblock/vhost/vm");
        string pids = guest.Run($"systemctl show --value --property=MainPID {OldUnits}");

        guest.Install(TestPackages.Deb);
        _ = guest.Await("[ -e /dev/fastblock/osd-0 ] && [ -e /dev/fastblock/osd-1 ] && udevadm settle");
        _ = guest.Run($"mv {Own}/fastblock-*.service /opt && systemctl daemon-reload");
        Assert.Equal(pids, guest.Run($"systemctl show --value --property=MainPID {OldUnits}"));
        // udev has seen the disks in use, and has started nothing.
        Assert.Equal("", guest.Run("systemctl list-units --all --no-legend 'fastblock-osd@[0-9]*'"));

        Replace(guest, load, "my-mon", "mon", "FASTBLOCK_DEVICE=/srv/mon.img", "enable --now fastblock-mon");
        Assert.Contains("FASTBLOCK_ID=0\n", guest.Run("fastblock inspect --udev /dev/vdb"), StringComparison.Ordinal);
        Replace(guest, load, "fastblock-osd@vdb", "osd-0", $"FASTBLOCK_OPTIONS={Address}:0", "start fastblock-osd@0");
        // Here udev starts the OSD, as at a boot.
        _ = guest.Run("systemctl disable --no-reload --now fastblock-osd@vdc "
            + $"&& echo FASTBLOCK_OPTIONS={Address}:0 > /etc/fastblock/osd-1.env && udevadm trigger /dev/vdc");
        _ = guest.Await("systemctl is-active fastblock-osd@1");
        AwaitHealth(guest, load);
        Replace(guest, load, "my-osd", "osd-2", $"FASTBLOCK_OPTIONS={Address}:7410\\nFASTBLOCK_DEVICE=/srv/osd.img",
            "enable --now fastblock-osd@2");
        RequireOwnDisks(guest);
        _ = guest.Run("systemctl reenable fastblock-vhost && systemctl restart fastblock-vhost");
        load.Finish();

        Assert.Equal("4", guest.Run($"for pid in $(systemctl show --value --property=MainPID {NewUnits}); do "
            + "grep ^Uid: /proc/$pid/status; done | grep -c -w $(id -u fastblock)"));
        Assert.Equal("600\n600", guest.Run("stat -c %a /srv/mon.img /srv/osd.img"));
        Assert.Equal("fastblock-front kvm 660", guest.Run("stat -c '%U %G %a' /var/lib/fastblock/vhost/vm"));
        Assert.Equal("fastblock-mon.service fastblock-osd@2.service fastblock-vhost.service",
            guest.Run($"cd {Own}/multi-user.target.wants && echo *"));
    }

    /// <summary>A monitor in a file, two OSDs on disks and one in a file, and a disk for a virtual machine. All run as
    /// root, and one unit has the name of the package's template.</summary>
    private static void MakeByHand(DebianGuest guest, string executable)
    {
        const string Patient = "--timeout 200";
        _ = guest.Run($"mv /opt/{executable} /usr/bin/fastblock && mv /opt/fastblock-vhost.service {Own} "
            + "&& mkdir /etc/fastblock && printf '%s\\n' [cluster] 'mons = [\"192.0.2.1:7300\"]' [osd] "
            + "'poll = \"sleep\"' [vhost] 'poll = \"sleep\"' > /etc/fastblock/fastblock.toml");
        foreach ((string unit, string command) in ((string, string)[])[("my-mon", "mon --device /srv/mon.img"),
            ("fastblock-osd@", $"osd --device /dev/%i {Address}:0"),
            ("my-osd", $"osd --device /srv/osd.img {Address}:7410")])
        {
            _ = guest.Run($"printf '%s\\n' [Service] 'ExecStart=/usr/bin/fastblock {command}' Restart=always "
                + $"RestartSec=1 [Install] WantedBy=multi-user.target > {Own}/{unit}.service");
        }
        _ = guest.Run("fastblock mon mkfs --device /srv/mon.img --id 0 --mons 192.0.2.1:7300 --shards 1 "
            + "&& systemctl start my-mon");
        _ = guest.Run($"fastblock osd mkfs --device /dev/vdb {Patient} && fastblock osd mkfs --device /dev/vdc "
            + $"{Patient} && fastblock osd mkfs --device /srv/osd.img --size 1G {Patient}");
        _ = guest.Run($"systemctl enable --now {OldUnits}");
        _ = guest.Await("fastblock osd ls | grep -c -w up | grep -q -x 3");
        _ = guest.Await("fastblock pool create vol --replicas 3 --pgs 1 --failure-domain osd");
        _ = guest.Run($"fastblock image create vol/vm --size 16M {Patient}");
        _ = guest.Await("[ -S /var/lib/fastblock/vhost/rpc.sock ]");
        _ = guest.Run($"fastblock vhost disk create vm vol/vm {Patient}");
    }

    /// <summary>Puts into the last units of both disks what a client's data may be there: the signatures of a RAID and
    /// of ZFS. A rule in the place of those of md, btrfs and LVM asks blkid again, and takes what it finds.</summary>
    private static void ForgeSignatures(DebianGuest guest)
    {
        const string Put = "dd conv=notrunc,fsync status=none bs=512";
        const long Sectors = 2 << 20;
        _ = guest.Run($"printf 'Promise Technology, Inc.' | {Put} of=/dev/vdb seek={Sectors - 399}");
        _ = guest.Run($"for i in 0 2 4 6; do printf '\\x0c\\xb1\\xba' | {Put} of=/dev/vdc "
            + $"seek=$(({Sectors - 768} + i)); done");
        Assert.Equal("promise_fasttrack_raid_member\nzfs_member",
            guest.Run("blkid --probe --output value --match-tag TYPE /dev/vdb /dev/vdc"));
        _ = guest.Run("""mkdir -p /etc/udev/rules.d && printf '%s\n' 'KERNEL=="vd[bc]", IMPORT{builtin}="blkid"' """
            + """'ENV{ID_FS_TYPE}=="*_member", SYMLINK+="taken/%k"' > /etc/udev/rules.d/64-other.rules """
            + "&& udevadm control --reload && udevadm trigger --settle /dev/vdb /dev/vdc");
        Assert.Equal("vdb\nvdc", guest.Run("ls /dev/taken"));
    }

    /// <summary>The forged signatures stop no OSD, and other rules do not see them.</summary>
    private static void RequireOwnDisks(DebianGuest guest)
    {
        const string Pids = "systemctl show --value --property=MainPID fastblock-osd@0 fastblock-osd@1";
        string pids = guest.Run(Pids);
        _ = guest.Run("udevadm trigger --settle /dev/vdb /dev/vdc");
        Assert.Equal("/dev/vdb\n/dev/vdc", guest.Run("realpath /dev/fastblock/osd-[01]"));
        Assert.Equal("fastblock\nfastblock",
            guest.Run("udevadm info --query=property --property=ID_FS_TYPE --value /dev/vdb /dev/vdc"));
        Assert.Equal("", guest.Run("find /dev -path '/dev/taken/*'"));
        Assert.Equal(pids, guest.Run(Pids));
    }

    private static void Replace(DebianGuest guest, SteadyLoad load, string old, string name, string variables,
        string start)
    {
        _ = guest.Run($"systemctl disable --no-reload --now {old} && printf '{variables}\\n' "
            + $"> /etc/fastblock/{name}.env && systemctl --no-reload {start}");
        AwaitHealth(guest, load);
    }

    private static void AwaitHealth(DebianGuest guest, SteadyLoad load)
    {
        _ = guest.Await("health=$(fastblock health) && echo \"$health\" && [[ ! $health =~ OSD_DOWN|PG_ ]]");
        load.AwaitMore();
    }
}
