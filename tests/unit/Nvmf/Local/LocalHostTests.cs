using System;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Nvmf.Local;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Local;

/// <summary>The files and sockets from which the map service learns about its machine.</summary>
public sealed class LocalHostTests : IDisposable
{
    private static readonly DeviceEntry Entry = new(Guid.NewGuid(), new NamespaceInfo(1, new ImageId(7), 3), "vol/a@s")
    {
        Nqn = DeviceEntry.NewNqn("vol/a@s"),
        Port = 294,
        SizeBytes = 1 << 20,
        AtomicBytes = 1 << 16,
        Attachment = 5,
        Guest = true,
        Ended = "detached",
    };

    private readonly string _root = Directory.CreateTempSubdirectory("fbmap").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void An_entry_is_read_back_and_a_damaged_one_is_refused()
    {
        byte[] bytes = Entry.ToBytes();
        Assert.Equal(Entry, DeviceEntry.TryRead(bytes));
        for (int length = 0; length < bytes.Length; length += 7) { Assert.Null(DeviceEntry.TryRead(bytes[..length])); }
        Assert.Null(DeviceEntry.TryRead((Entry with { Name = "../../etc" }).ToBytes()));
        Assert.Null(DeviceEntry.TryRead((Entry with { SizeBytes = -512 }).ToBytes()));
        Assert.True(Nqns.IsValid(DeviceEntry.NewNqn(new string('x', 194))));
    }

    [Fact]
    public void A_long_host_name_gets_a_permanent_short_one()
    {
        string name = "Worker." + new string('a', 246);
        Assert.Equal($"worker-{new string('a', 40)}-eeb55df78c1305d0", AttachedName.Of(name));
        Assert.NotEqual(AttachedName.Of(name), AttachedName.Of($"{name[..^1]}b"));
        Assert.All([name[..64], $"{name}a", $"{name[..70]}/"], kept => Assert.Equal(kept, AttachedName.Of(kept)));
    }

    [Fact]
    public void Multipath_is_missed_once_the_driver_is_loaded()
    {
        NvmeSysfs sysfs = new(_root);
        Assert.False(sysfs.LacksMultipath());
        string folder = Directory.CreateDirectory($"{_root}/module/nvme_core/parameters").FullName;
        Assert.True(sysfs.LacksMultipath());
        File.WriteAllText($"{folder}/multipath", "N\n");
        Assert.True(sysfs.LacksMultipath());
        File.WriteAllText($"{folder}/multipath", "Y\n");
        Assert.False(sysfs.LacksMultipath());
    }

    [Fact]
    public void Controllers_are_told_apart_by_their_port()
    {
        string folder = Directory.CreateDirectory($"{_root}/class/nvme/nvme0").FullName;
        File.WriteAllText($"{folder}/subsysnqn", Entry.Nqn);
        File.WriteAllText($"{folder}/address", "traddr=127.0.0.1,trsvcid=2940,src_addr=127.0.0.1\n");
        Assert.Equal(Entry.Nqn, Assert.Single(new NvmeSysfs(_root).Controllers(2940)).Key);
        Assert.Empty(new NvmeSysfs(_root).Controllers(294));
    }

    [Fact]
    public void A_machine_keeps_its_id_and_a_copy_gets_another()
    {
        string first = IdOf("one", "board 1");
        Assert.Equal(first, IdOf("one", "board 1"));
        Assert.NotEqual(first, IdOf("one", "board 2"));
        Assert.NotEqual(first, IdOf("two", "board 1"));
        using MachineId held = new($"{_root}/one", []);
        Assert.Equal(ExitCode.WrongState, Assert.Throws<OperatorException>(() => IdOf("one", "")).Code);

        string IdOf(string folder, string board)
        {
            Write("board", board);
            using MachineId id = new($"{_root}/{folder}", [$"{_root}/board", $"{_root}/missing"]);
            return id.Text;
        }
    }

    [Fact]
    public async Task A_waiting_service_gets_the_id_only_when_the_first_has_ended()
    {
        using MachineId first = new(_root);
        Task<MachineId> waiting = Task.Run(() => MachineId.Await(_root));
        _ = await Assert.ThrowsAsync<TimeoutException>(() => waiting.WaitAsync(TimeSpan.FromMilliseconds(200)));
        first.Dispose();
        using MachineId second = await waiting.WaitAsync(TimeSpan.FromMinutes(2));
        Assert.Equal(first.Text, second.Text);
    }

    [Theory]
    [InlineData("nvme12c3n1", "nvme12n1")]
    [InlineData("nvme3n1", "nvme3n1")]
    public void A_device_is_found_by_its_subsystem_and_checked_by_its_uuid(string listed, string disk)
    {
        Write("class/nvme/nvme0/subsysnqn", "nqn.2026-01.io.fastblock:12345678:map");
        Write("class/nvme/nvme3/subsysnqn", Entry.Nqn);
        Write("class/nvme/nvme3/state", "live");
        Write($"class/nvme/nvme3/{listed}/size", "1");
        Write($"class/block/{disk}/size", "2048");
        Write($"class/block/{disk}/uuid", Entry.Uuid.ToString());
        Write($"class/block/{disk}/{disk}p1/size", "8");
        Write($"class/block/{disk}p1/holders/dm-0", "");
        NvmeSysfs sysfs = new(_root);
        Assert.Equal("nvme3", Assert.Single(sysfs.Controllers()).Value);
        Assert.Equal(new KernelDevice($"/dev/{disk}", 1 << 20, true), sysfs.DeviceOf("nvme3", Entry.Uuid));
        Assert.Equal("", sysfs.DeviceOf("nvme3", Guid.NewGuid()).Path);
        Assert.Equal(["dm-0", $"{disk}p1", disk], sysfs.FamilyOf(disk));
    }

    [Theory]
    [InlineData("live", 0, 0, false)]
    [InlineData("live", 2, 8, false)]
    [InlineData("live", 2, 0, true)]
    [InlineData("connecting", 0, 0, true)]
    public void A_device_stalls_if_it_waits_and_moves_nothing(string state, int inFlight, int written, bool stalls)
    {
        StallWatch watch = new(new NvmeSysfs(_root));
        Write("class/nvme/nvme3/subsysnqn", Entry.Nqn);
        Write("class/nvme/nvme3/state", state);
        Write("class/nvme/nvme3/nvme1c3n1/stat", $"  1 0  8 5  1 0 0 5  {inFlight} 10 10  0 0 0 0 0 0");
        Write("class/nvme/nvme4/subsysnqn", Entry.Nqn + "0");
        Assert.Empty(watch.FindStalled());
        Write("class/nvme/nvme3/nvme1c3n1/stat", $"  1 0  8 5  1 0 {written} 5  {inFlight} 99 99  0 0 0 0 0 0");
        Assert.Equal(stalls ? [Entry.Nqn] : [], watch.FindStalled());
    }

    [Fact]
    public void The_check_of_the_service_fails_only_if_devices_wait_and_none_works()
    {
        DeviceMapRow live = new("vol/a", 1), waiting = live with { State = DeviceMapRow.Connecting };
        MapCommand.RequireServed([live with { State = DeviceMapRow.Ended }]);
        MapCommand.RequireServed([waiting, live]);
        _ = Assert.Throws<OperatorException>(() => MapCommand.RequireServed([waiting]));
    }

    [Fact]
    public void A_peer_has_its_user_until_it_closes()
    {
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using Socket peer = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        peer.Connect(listener.LocalEndPoint!);
        using Socket accepted = listener.Accept();
        Assert.Equal(Libc.geteuid(), SocketOwner.OfPeer((int)accepted.Handle));
        peer.Close();
        Assert.Equal(0, accepted.Receive(new byte[1]));
        Assert.Null(SocketOwner.OfPeer((int)accepted.Handle));
    }

    private void Write(string name, string text)
    {
        _ = Directory.CreateDirectory(Path.GetDirectoryName($"{_root}/{name}")!);
        File.WriteAllText($"{_root}/{name}", text + "\n");
    }
}
