using System.IO;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: a group's snapshot has one moment for a real file system. Method: Linux stripes ext4 over two volumes
/// at two gateways, and writes during the snapshots. Each is restored, and checked.</summary>
[Collection(E2eCollection.Guests)]
public sealed class StripedGuestTests
{
    private const int VolumeBytes = 64 << 20, StripeBytes = 4096, Snapshots = 3;

    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "nvme", "udevadm", "gcc", "dmsetup", "debugfs")]
    public void A_striped_file_system_is_clean_and_has_all_that_was_synced_before_and_nothing_later()
    {
        using BackupRig rig = new();
        rig.Run("fastblock group create vol/db");
        using NvmfProcess first = new(rig.Cluster, "a"), second = new(rig.Cluster, "b");
        using NvmfGuest guest = new(hasMultipath: false);
        string disks = $"{Attach(rig, guest, first, 1)} 0 {Attach(rig, guest, second, 2)} 0";
        guest.Run($"dmsetup create db --noudevsync --table '0 {2 * VolumeBytes / 512} striped 2 {StripeBytes / 512} "
            + $"{disks}' && mkfs.ext4 -q /dev/dm-0 && mount /dev/dm-0 /data");
        guest.Run("cd /data; for i in $(seq 9999); do mkdir $i; seq $i 12000 > $i/f; rm -rf $((i - 500)); sync; "
            + "echo $i >> /tmp/synced; done > /dev/null 2>&1 &");
        guest.Run("while dd if=/dev/zero of=/data/log bs=12k count=200 oflag=direct; do :; done > /dev/null 2>&1 &");
        string[] synced = new string[Snapshots];
        for (int n = 0; n < Snapshots; n++)
        {
            synced[n] = guest.UntilRuns($"tail -n 1 /tmp/synced | grep -vx '{(n > 0 ? synced[n - 1] : "")}'");
            rig.Run($"fastblock group snap create vol/db@{n}");
            guest.Run($"touch /data/after{n} && sync");
        }
        guest.Run("dmsetup suspend db --nolockfs --noudevsync");
        for (int n = 0; n < Snapshots; n++)
        {
            rig.Run($"""
                for v in 1 2; do
                    fastblock image export-diff {(n > 0 ? $"--from-snap {n - 1}" : "")} vol/v$v@{n} - |
                        fastblock image import-diff - vol/restored$v
                    fastblock image export vol/restored$v $v.raw --force
                done
                """);
            JoinStripes(rig);
            rig.Run($"""
                e2fsck -p -E journal_only db.raw
                e2fsck -fn db.raw
                debugfs -R 'cat {synced[n]}/f' db.raw | cmp - <(seq {synced[n]} 12000)
                test $(debugfs -R 'ls -p' db.raw | grep -c /after) = {n}
                """);
        }
    }

    /// <returns>The device of a new volume in the guest.</returns>
    private static string Attach(BackupRig rig, NvmfGuest guest, NvmfProcess gateway, int number)
    {
        rig.Run($"""
            v=v{number}
            fastblock image create vol/$v --size {VolumeBytes}; fastblock group add vol/db vol/$v
            fastblock subsystem create $v --allow any; fastblock subsystem add $v vol/$v
            """);
        string nqn = rig.Try($"fastblock subsystem ls v{number} --json").Json().GetProperty("subsystems")[0]
            .GetProperty("nqn").GetString()!;
        NvmfHost host = new(guest, nqn, gateway.Port, number);
        host.Connect("");
        return host.DeviceOf(1);
    }

    private static void JoinStripes(BackupRig rig)
    {
        byte[][] volumes = [File.ReadAllBytes(rig.PathOf("1.raw")), File.ReadAllBytes(rig.PathOf("2.raw"))];
        using FileStream whole = File.Create(rig.PathOf("db.raw"), bufferSize: 1 << 20);
        for (int at = 0; at < VolumeBytes; at += StripeBytes)
        {
            foreach (byte[] volume in volumes) { whole.Write(volume, at, StripeBytes); }
        }
    }
}
