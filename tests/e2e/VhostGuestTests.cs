using System;
using System.Diagnostics;
using System.IO;
using System.Net.Http;
using System.Text.Json;
using System.Threading.Tasks;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a virtual machine has an image as its disk, and notices nothing of what happens behind it. Method:
/// disk.sh boots Linux in QEMU with an ext4 file system on the disk, writes and verifies; meanwhile servers are
/// killed and the disk grows.</summary>
[Collection(E2eCollection.Guests)]
public sealed class VhostGuestTests
{
    private const int NotPossibleHere = 77;

    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4")]
    public void A_guest_lives_on_an_image_while_servers_are_killed()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "1G", "--pgs", "16");
        cluster.Cli("image", "create", "vol/vm", "--size", "128M").Ok();
        using VhostProcess vhost = new(cluster, "--core-mask", "0x3"); // each of the two queues has a core
        vhost.Disk("create", "vm", "vol/vm").Ok();
        using Guest guest = new(vhost, isPacked: false, files: 60);

        guest.Until("wrote 5");
        vhost.KillAndStartAgain();
        guest.Until("wrote 20");
        Faults.Dead osd = cluster.KillHard(cluster.LeaderOf("vol/vm"));
        guest.Until("wrote 30");
        osd.Restart();
        cluster.UntilOsdsUp(3);
        cluster.UntilClean();
        osd = cluster.KillHard(cluster.LeaderOf("vol/vm"));
        vhost.KillAndStartAgain();
        guest.Until("waits for a larger disk");
        osd.Restart();
        cluster.UntilOsdsUp(3);
        guest.GrowAndEnd(cluster);

        JsonElement disk = vhost.Disk("ls", "--json").Json()[0];
        Assert.False(disk.GetProperty("connected").GetBoolean());
        vhost.Disk("rm", "vm").Ok();
        Assert.Equal(3, vhost.Disk("rm", "vm").Code);
        Assert.Equal(192 << 20,
            cluster.Cli("image", "info", "vol/vm", "--json").Json().GetProperty("size_bytes").GetInt64());
    }

    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4")]
    public void A_guest_with_a_packed_ring_moves_to_another_host()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "1G", "--pgs", "16");
        cluster.Cli("image", "create", "vol/vm", "--size", "128M").Ok();
        using VhostProcess vhost = new(cluster), next = new(cluster);
        vhost.Disk("create", "vm", "vol/vm").Ok();
        Assert.NotEqual(0, next.Disk("create", "vm", "vol/vm").Code);
        next.Disk("create", "vm", "vol/vm", "--incoming").Ok();
        using Guest guest = new(vhost, isPacked: true, files: 32, next);
        guest.Until("wrote 2");
        vhost.KillAndStartAgain();
        // QEMU would move a guest without its server, too, and lose its requests.
        Shell.Until("QEMU to connect again",
            () => vhost.Disk("ls", "--json").Json()[0].GetProperty("connected").GetBoolean());
        File.WriteAllText($"{next.SocketOf("vm")}.move", "");
        guest.Until("waits for a larger disk");
        Shell.Until("the guest to have moved",
            () => vhost.Disk("ls", "--json").Json()[0].GetProperty("incoming").GetBoolean());
        next.KillAndStartAgain();
        guest.GrowAndEnd(cluster);
    }

    /// <summary>The BIOS has a driver of its own, which polls its ring and asks for no interrupts. The memory
    /// of this machine is a file.</summary>
    [Needs("qemu-system-x86_64", "nbdcopy")]
    public Task A_machine_starts_from_its_disk() => BootAsync("memory-backend-file,mem-path=/dev/shm");

    [Needs("qemu-system-x86_64", "nbdcopy")]
    public async Task A_machine_with_huge_pages_starts_from_its_disk()
    {
        // 32 free pages of 2 MiB, and their file system.
        Shell.RunOrSkip("sh", "-c", "[ $(cat /sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages) -ge 32 ] "
            + "&& mountpoint /dev/hugepages && [ -w /dev/hugepages ] || ! echo no huge pages are reserved >&2");
        await BootAsync("memory-backend-file,mem-path=/dev/hugepages");
        await BootAsync("memory-backend-memfd,hugetlb=on");
    }

    private static async Task BootAsync(string memory)
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        cluster.Cli("image", "create", "vol/boot", "--size", "1M").Ok();
        string disk = Path.GetTempFileName();
        File.WriteAllBytes(disk, BootSector("fastblock boots"));
        using (NbdServerProcess nbd = NbdServerProcess.Start(cluster, "vol/boot"))
        {
            Shell.Run("nbdcopy", disk, nbd.Uri).Ok();
        }
        File.Delete(disk);
        using VhostProcess vhost = new(cluster);
        vhost.Disk("create", "boot", "vol/boot").Ok();
        CommandResult result = Shell.Run("bash", RepositoryFiles.PathOf("tests", "e2e", "guest", "boot.sh"),
            vhost.SocketOf("boot"), "120", memory);
        Assert.True(result.Code == 33 && result.Output.Contains("fastblock boots", StringComparison.Ordinal),
            $"{result.Code}\n{result.Output}\n{result.Error}\n{vhost.Log}");
        using HttpClient client = new();
        Assert.Matches("fastblock_client_stage_seconds_count{volume=\"boot\",op=\"read\",stage=\"wire\"} [1-9]",
            await client.GetStringAsync(vhost.Metrics));
    }

    /// <summary>A megabyte that begins with a program for the 8086: writes a text to the first serial
    /// port, then 16 to port 0xf4.</summary>
    private static byte[] BootSector(string text)
    {
        byte[] disk = new byte[1 << 20];
        byte[] program =
        [
            0x31, 0xC0,             // xor ax, ax
            0x8E, 0xD8,             // mov ds, ax
            0xFC,                   // cld
            0xBE, 0x1B, 0x7C,       // mov si, the text
            0xBA, 0xF8, 0x03,       // mov dx, 0x3f8
            0xAC,                   // next: lodsb
            0x84, 0xC0,             // test al, al
            0x74, 0x03,             // jz done
            0xEE,                   // out dx, al
            0xEB, 0xF8,             // jmp next
            0xBA, 0xF4, 0x00,       // done: mov dx, 0xf4
            0xB0, 0x10,             // mov al, 16
            0xEE,                   // out dx, al
            0xF4, 0xF4,             // hlt
        ];
        program.CopyTo(disk, 0);
        System.Text.Encoding.ASCII.GetBytes(text).CopyTo(disk, program.Length);
        (disk[510], disk[511]) = (0x55, 0xAA);
        return disk;
    }

    private sealed class Guest : IDisposable
    {
        private readonly string _console = Path.GetTempFileName();
        private readonly string[] _arguments;
        private readonly Process _process;
        private readonly VhostProcess _last;

        /// <param name="next">Where it moves to.</param>
        public Guest(VhostProcess vhost, bool isPacked, int files, VhostProcess? next = null)
        {
            _last = next ?? vhost;
            _arguments = [RepositoryFiles.PathOf("tests", "e2e", "guest", "disk.sh"), vhost.SocketOf("vm"),
                _console, isPacked ? "on" : "off", $"{files}", next?.SocketOf("vm") ?? ""];
            _process = Shell.Start("bash", _arguments);
        }

        /// <summary>Waits for a line of the guest's.</summary>
        public void Until(string line)
        {
            Shell.Until($"the guest to say '{line}'", () => _process.HasExited
                || File.ReadAllText(_console).Contains($"guest: {line}\r\n", StringComparison.Ordinal),
                () => $"{File.ReadAllText(_console)}\n{_last.Log}");
            if (_process.HasExited) { _ = Finish(); } // which says why
        }

        /// <summary>Makes its disk larger, for which it waits with nine deleted files, and lets it end: what it
        /// discards then leaves the cluster.</summary>
        public void GrowAndEnd(VstartCluster cluster)
        {
            (long used, long discards, long flushes) = Usage(cluster);
            _last.Disk("resize", "vm", "--size", "192M").Ok();
            CommandResult result = Finish();
            Assert.Contains("guest: disk of 262144 sectors, 2 queues", result.Output, StringComparison.Ordinal);
            Assert.Contains("guest: the disk has 393216 sectors", result.Output, StringComparison.Ordinal);
            (long usedNow, long discardsNow, long flushesNow) = Usage(cluster);
            Assert.True(discardsNow > discards && flushesNow > flushes,
                $"{discardsNow - discards} discards, {flushesNow - flushes} flushes");
            Assert.True(usedNow <= used - (8 * 500_000),
                $"{used} bytes of the image were in use, and after the discards of nine files of 500,000 bytes "
                    + $"{usedNow}");
        }

        private (long Bytes, long Discards, long Flushes) Usage(VstartCluster cluster)
        {
            JsonElement disk = _last.Call("bdev_get_iostat").GetProperty("bdevs")[0];
            return (cluster.Cli("image", "du", "vol/vm", "--json").Json().GetProperty("used_bytes").GetInt64(),
                disk.GetProperty("num_unmap_ops").GetInt64(), disk.GetProperty("num_flush_ops").GetInt64());
        }

        /// <summary>Waits for its end, which has to be a success.</summary>
        private CommandResult Finish()
        {
            CommandResult result = Shell.Finish(_process, "bash", _arguments);
            Assert.SkipWhen(result.Code == NotPossibleHere, result.Error.Trim());
            Assert.True(result.Code == 0, $"{result.Output}\n{result.Error}\n{_last.Log}");
            return result;
        }

        public void Dispose()
        {
            if (!_process.HasExited) { _process.Kill(entireProcessTree: true); }
            _process.Dispose();
            File.Delete(_console);
        }
    }
}
