using System;
using System.IO;
using System.Linq;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Packages;

/// <summary>The files that the package installs, as far as they can be tried without systemd.</summary>
public sealed partial class UnitFileTests
{
    /// <summary>The stand-in for nvme has a gateway "a" that answers only after "b" has.</summary>
    [Fact]
    public void A_host_tries_each_gateway_until_it_has_answered_twice()
    {
        using TempDirectory folder = new();
        File.WriteAllText(folder.File("conf"), "# gateways\n\n--traddr=a -l -1\n--traddr=b");
        string fakes = $$"""
            cd {{folder.File("")}}; : > answered; : > failed
            sleep() { command sleep 0.01; }
            nvme() {
                case $2 in
                    *a) grep -q b answered || { echo a >> failed; return 1; } ;;
                    *b) grep -q a failed || return 1 ;;
                esac
                echo "$# $*" >> answered
            }

            """;
        RunConnect(fakes);
        const string A = "4 connect-all --traddr=a -l -1", B = "2 connect-all --traddr=b";
        Assert.Equal([B, B, A, A], File.ReadAllLines(folder.File("answered")).Order(StringComparer.Ordinal));
        Assert.Equal("exec", Setting("connect", "Type"));
    }

    /// <summary>PVE::Diskmanage skips a device if a line of 'udevadm info' matches <c>^E: ID_CDROM</c>.</summary>
    [Fact]
    public void Proxmox_lists_the_disk_of_no_guest()
    {
        string rules = File.ReadAllText(RepositoryFiles.PathOf("Roles", "Setup", "files", "55-fastblock-map.rules"));
        string[] parts = rules.Split("LABEL=\"fastblock_map_guest\"");
        Assert.DoesNotContain("ENV{ID_CDROM", parts[0], StringComparison.Ordinal);
        Assert.Matches(@"(?m)^ENV\{ID_CDROM_\w+\}=""1""$", parts[1]);
    }

    [Fact]
    public void No_secret_of_a_host_stands_in_arguments()
    {
        using TempDirectory folder = new();
        File.WriteAllText(folder.File("conf"), "--dhchap-secret=DHHC-1:00:x: --traddr=a -C DHHC-1:00:y: -l -1\n");
        RunConnect($"cd {folder.File("")}; sleep() {{ :; }}; nvme() {{ echo \"$*\" >> asked; }}; ");
        Assert.Equal(["connect-all --traddr=a -l -1", "connect-all --traddr=a -l -1"],
            File.ReadAllLines(folder.File("asked")));
    }

    /// <summary>Controller 0 is idle, 1 is slow, 2 is stuck, 3 loses its connection later, and 4 is not ours.</summary>
    [Fact]
    public void A_shutdown_gives_up_only_mapped_images_that_stand_still()
    {
        using TempDirectory folder = new();
        string fakes = $$"""
            cd {{folder.File("")}}; now=0
            count() { echo 9 0 8 0 $now 0 $2 0 $3 $now $now 0 0 0 0 0 0 > nvme$1/nvme$1n1/stat; }
            for n in 0 1 2 3 4; do
                mkdir -p nvme$n/nvme${n}n1; count $n 0 0; echo live > nvme$n/state
                echo nqn.2026-01.io.fastblock:map:$n > nvme$n/subsysnqn
            done
            echo nqn.2026-01.io.fastblock:0a1b2c3d:db > nvme4/subsysnqn
            fastblock() { : > nvme${6##*:}/gone; }
            sleep() {
                wait
                for n in 0 1 2 3 4; do [ ! -e nvme$n/gone ] || { echo $n $now >&2; rm -r nvme$n; }; done
                now=$((now + 1))
                { count 1 $((now < 23 ? 0 : now)) 7; count 2 0 1; count 4 0 1; } 2> /dev/null
                [ $now != 41 ] || echo connecting > nvme3/state
                [ $now != 90 ]
            }

            """;
        Assert.Equal("2 26\n3 45\n", Shell.Run("sh", "-c",
            fakes + Read("map-guard.sh").Replace("/sys/class/nvme", ".", StringComparison.Ordinal)).Ok().Error);
    }

    private static void RunConnect(string fakes)
    {
        string script = Regex.Match(Read("units/fastblock-connect.service").Replace("\\\n", " ",
            StringComparison.Ordinal), "ExecStart=/bin/sh -c '(.*)'").Groups[1].Value;
        _ = Shell.Run("sh", "-c", fakes + script.Replace("$$", "$", StringComparison.Ordinal)
            .Replace("/etc/nvme/discovery.conf", "conf", StringComparison.Ordinal)).Ok();
    }

    [Theory]
    [InlineData("vhost")]
    [InlineData("nvmf")]
    public void A_front_end_can_run_a_key_program_with_the_capability_of_vault_and_gains_nothing(string unit)
    {
        Assert.Equal("CAP_IPC_LOCK", Setting(unit, "CapabilityBoundingSet"));
        Assert.Equal("yes", Setting(unit, "NoNewPrivileges"));
        Assert.DoesNotContain("AmbientCapabilities", Read($"units/fastblock-{unit}.service"), StringComparison.Ordinal);
    }

    [Fact]
    public void Front_ends_share_only_a_group_with_the_servers_and_no_store_is_open_to_it()
    {
        foreach (string unit in (string[])["vhost", "nvmf"])
        {
            Assert.Equal("fastblock-front", Setting(unit, "User"));
            Assert.Equal("fastblock", Setting(unit, "SupplementaryGroups"));
        }
        Assert.Matches("(?m)^u fastblock-front ", Read("sysusers.conf"));
        Assert.Contains("OWNER=\"fastblock\", GROUP=\"disk\", MODE=\"0660\"", Read("69-fastblock.rules"),
            StringComparison.Ordinal);
        using TempDirectory folder = new();
        foreach (string unit in (string[])["mon", "osd@"])
        {
            const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            string store = folder.File($"a {unit}");
            File.WriteAllText(store, "");
            File.SetUnixFileMode(store, Own | UnixFileMode.GroupRead | UnixFileMode.OtherRead);
            string script = Regex.Match(Read($"units/fastblock-{unit}.service"), "ExecStartPre=-/bin/sh -c '(.*)'")
                .Groups[1].Value.Replace("$$", "$", StringComparison.Ordinal);
            _ = Shell.Run("env", $"FASTBLOCK_DEVICE={store}", "sh", "-c", script).Ok();
            Assert.Equal(("fastblock", Own), (Setting(unit, "User"), File.GetUnixFileMode(store)));
        }
    }

    [Fact]
    public void AppArmor_lets_guests_reach_the_sockets_of_disks_and_nothing_beside_them()
    {
        string folder = $"/var/lib/{Setting("vhost", "StateDirectory")}";
        Assert.Equal(new FastblockConfig().Vhost.SocketDir, folder);
        Assert.Equal([$"{folder}/* rw,", $"deny {folder}/rpc.sock rw,", $"deny {folder}/.* rw,"],
            Read("libvirt.apparmor").Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                .Where(line => !line.StartsWith('#')));
    }

    [Fact]
    public void A_front_end_keeps_the_list_of_monitors_in_a_folder_that_it_may_not_change()
    {
        Assert.All((string[])["vhost", "nvmf"], unit => Assert.EndsWith(
            $"chown -fh fastblock-front {new HostLayout("/").Mons}", Setting(unit, "ExecStartPre"),
            StringComparison.Ordinal));
        using TempDirectory folder = new();
        string file = folder.File("mons"), place = Path.GetDirectoryName(file)!;
        File.WriteAllText(file, "127.0.0.1:7300\n127.0.0.2:7300\n");
        _ = Shell.Run("sh", "-c", "chmod 666 \"$1\" && chmod 555 \"$2\"", "-", file, place).Ok();
        int user = setfsuid(65534); // root would pass every check; for other users nothing changes
        try { MonsFile.Write(file, ["127.0.0.3:7300"]); }
        finally
        {
            _ = setfsuid(user);
            _ = Shell.Run("chmod", "700", place);
        }
        Assert.Equal(["127.0.0.3:7300"], MonsFile.Read(file));
    }

    /// <summary>Changes the calling thread only.</summary>
    [LibraryImport("libc")]
    private static partial int setfsuid(int user);

    private static string Read(string name) =>
        File.ReadAllText(RepositoryFiles.PathOf(["Roles", "Setup", "files", .. name.Split('/')]));

    private static string Setting(string unit, string name) =>
        Assert.Single(Regex.Matches(Read($"units/fastblock-{unit}.service"), $"(?m)^{name}=(.*)")).Groups[1].Value;

    [Fact]
    public void The_worker_has_its_own_user_and_key_and_does_not_see_that_of_the_host()
    {
        HostLayout files = new("/");
        string user = Setting("worker", "User");
        Assert.Matches($"(?m)^u {user} ", Read("sysusers.conf"));
        Assert.All((string[])["mon", "osd@", "vhost", "nvmf"], unit => Assert.NotEqual(user, Setting(unit, "User")));
        Assert.EndsWith($"{user} {files.WorkerKey}", Setting("worker", "ExecStartPre"), StringComparison.Ordinal);
        Assert.Contains($"KEY={files.WorkerKey} ", Setting("worker", "Environment"), StringComparison.Ordinal);
        Assert.Equal($"-{files.HostKey}", Setting("worker", "InaccessiblePaths"));
    }
}
