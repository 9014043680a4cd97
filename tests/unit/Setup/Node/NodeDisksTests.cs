using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Node;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Setup.Node;

/// <summary>A node in a folder. Its disks are sparse files.</summary>
public sealed class NodeDisksTests : IDisposable
{
    private static readonly Guid Ours = new("11111111-0000-0000-0000-000000000000"),
        Other = new("22222222-0000-0000-0000-000000000000");

    private readonly HostLayout _files = new(Directory.CreateTempSubdirectory("fbnode").FullName);
    private readonly List<string> _formatted = [];

    public NodeDisksTests()
    {
        HostLayout.MakeFolder(_files.Etc);
        Notes.Listed = ["/dev/sdb", "file:1G"];
    }

    private NodeNotes Notes => new(_files);
    private NodeDisks Disks => new(_files);

    public void Dispose() => Directory.Delete(_files.Root, recursive: true);

    [Fact]
    public void An_entry_formats_once_even_if_the_command_fails_after_the_label()
    {
        _ = Add("sdb");
        _ = Assert.Throws<IOException>(() => Disks.Take("/dev/sdb", Ours, _ => throw new IOException()));
        _ = Assert.Throws<IOException>(() => Disks.Take("/dev/sdb", Ours, path => throw new IOException(Label(path))));
        _ = Add("sdb");
        Assert.Matches("has had an OSD", Take("/dev/sdb"));
        Assert.Empty(_formatted);
    }

    [Fact]
    public void Only_an_empty_disk_is_formatted()
    {
        using (FileStream used = File.OpenWrite(Add("sdc"))) { used.Write("XFSB"u8); }
        _ = (Label(Add("sdd"), cluster: Other), Label(Add("sde")), Add("nvme0n1", "fastblock guest"));
        Assert.Matches("does not exist", Take("/dev/sdb"));
        Assert.Matches("not empty", Take("/dev/sdc"));
        Assert.Matches($"belongs to .* {Other}", Take("/dev/sdd"));
        Assert.Null(Take("/dev/sde"));
        Assert.Matches("is a volume", Take("/dev/nvme0n1"));
        _ = Add("sdb");
        Assert.Matches("was refused", Take("/dev/sdb"));
        string empty = Add("sdf");
        Assert.Null(Take("/dev/sdf"));
        Assert.Equal([empty], _formatted);
    }

    [Fact]
    public void A_node_that_has_lost_its_notes_makes_only_its_files_again()
    {
        _ = Add("sdb");
        Disks.SpendDevices();
        Assert.NotNull(Take("/dev/sdb"));
        Assert.Null(Take("file:1G"));
        Assert.Equal(Units.GiB, new FileInfo(Assert.Single(_formatted)).Length);
    }

    [Fact]
    public void A_label_on_any_disk_but_a_volume_counts_against_blank()
    {
        Assert.Equal("cannot read /dev/sdb", Disks.Report());
        _ = (Add("sdb"), Label(Add("nvme0n1", "fastblock guest")));
        Assert.Equal(NodeReport.Blank, Disks.Report());
        _ = Label(Add("sdz"));
        Assert.Equal($"has disks of cluster {Ours}", Disks.Report());
    }

    [Fact]
    public void OSDs_follow_their_labels_unless_there_are_two()
    {
        Notes.Joined = Ours;
        DetachedServers servers = new(_files, "n");
        string moved = Label(Add("sdb"), id: 1);
        servers.NoteDevice(Server.Osd(0), moved);
        servers.NoteDevice(Server.Osd(1), Label(Add("sdc"), id: 1, cluster: Other));
        _ = (Label(Add("sdd")), Label(Add("sde")));
        Assert.Equal([Server.Osd(0)],
            new NodeServers(_files, "n", Log.Silent(BootClock.Instance)).Locate(servers.Osds(), out _));
        Assert.Equal([Server.Osd(1)], servers.Osds().FindAll(osd => servers.DeviceOf(osd) == moved));
    }

    [Fact]
    public void A_disk_that_hangs_is_named_and_holds_up_only_its_own_OSD()
    {
        Notes.Joined = Ours;
        DetachedServers noted = new(_files, "n");
        NodeServers servers = new(_files, "n", Log.Silent(BootClock.Instance));
        (string hung, string moved) = (Label(Add("sdb")), Label(Add("sdc"), id: 1));
        noted.NoteDevice(Server.Osd(0), hung);
        noted.NoteDevice(Server.Osd(1), hung);
        using ManualResetEventSlim answer = new();
        _ = Assert.Throws<OperatorException>(() => DiskPatience.Read(hung, answer.Wait, limitMillis: 1));
        Assert.Equal([Server.Osd(0)], servers.Locate(noted.Osds(), out string? why));
        Assert.Matches("sdb does not answer", why);
        Assert.Equal((hung, moved), (noted.DeviceOf(Server.Osd(0)), noted.DeviceOf(Server.Osd(1))));
        Assert.Equal($"has disks of cluster {Ours}", Disks.Report());
        answer.Set();
        Assert.True(SpinWait.SpinUntil(() => servers.Locate(noted.Osds(), out _).Count == 0, TimeSpan.FromMinutes(2)));
    }

    [Fact]
    public void A_disk_that_hangs_is_neither_blank_nor_empty_and_spends_its_entry()
    {
        string hung = Add("sdb");
        using ThisHost host = new(CommandTree.Root.Parse(["leave", "--root", _files.Root]), null);
        host.Servers.NoteDevice(Server.Osd(8), hung);
        host.Servers.NoteDevice(Server.Osd(9), Add("sdc"));
        using ManualResetEventSlim answer = new();
        _ = Assert.Throws<OperatorException>(() => DiskPatience.Read(hung, answer.Wait, limitMillis: 1));
        host.ForgetRemovedOsds(new MonFixture().Map);
        Assert.Equal([Server.Osd(8)], host.Servers.Osds());
        Assert.Equal($"cannot read {hung}", Disks.Report());
        _ = Assert.Throws<OperatorException>(() => Disk.Examine(hung, Ours));
        _ = Assert.Throws<OperatorException>(() => Take("/dev/sdb"));
        answer.Set();
        Assert.True(SpinWait.SpinUntil(() => Disks.Report() == NodeReport.Blank, TimeSpan.FromMinutes(2)));
        Assert.Matches("was refused", Take("/dev/sdb"));
    }

    [Fact]
    public void An_erasure_touches_only_the_named_cluster()
    {
        Notes.Joined = Ours;
        (string own, string foreign) = (Label(Add("sdb")), Label(Add("sdc"), cluster: Other));
        using ThisHost host = new(CommandTree.Root.Parse(["leave", "--yes", "--root", _files.Root]), null);
        _ = Assert.Throws<OperatorException>(() => NodeErasure.Run(host, Guid.Empty));
        Assert.Equal([foreign], NodeErasure.Run(host, Other));
        Assert.Equal((Ours, false), (Notes.Joined, Notes.IsErased));
        _ = Label(foreign, cluster: Other);
        Assert.Equal([own], NodeErasure.Run(host, Ours));
        Assert.Equal(foreign, Assert.Single(Disks.Labelled()).Path);
        Assert.Empty(Directory.GetFiles(_files.Etc));
        Assert.True(Notes.HasLeft);
    }

    [Fact]
    public void Logs_are_relayed_once_and_stay_small()
    {
        string path = Path.Combine(_files.Root, "mon.log");
        File.WriteAllText(path, new string('\n', LogRelay.FileBytesMax));
        using StringWriter output = new();
        LogRelay relay = new(_files.Root, output);
        foreach (string line in (string[])["one\n", "two\n", ""])
        {
            File.AppendAllText(path, line);
            relay.Step();
        }
        Assert.Equal(("one\ntwo\n", "two\n"), (output.ToString(), File.ReadAllText(path)));
    }

    private static string Label(string path, uint id = 0, Guid? cluster = null)
    {
        using IDeviceFile file = DeviceFile.Open(path, "test", new DeviceAccess());
        using ClientReactor thread = ClientReactor.Create();
        FormatOptions options = new()
        {
            Cluster = cluster ?? Ours,
            Kind = NodeKind.Osd,
            NodeId = id,
            Device = Guid.NewGuid(),
            Shards = 1,
            CreatedWallMillis = 1,
        };
        Assert.Equal(LabelStatus.Ok,
            thread.RunToEnd(() => LabelledDevice.FormatAsync(thread.Reactor, file.On(thread.Reactor), options)).Status);
        return path;
    }

    private string? Take(string entry) => Disks.Take(entry, Ours, _formatted.Add);

    /// <summary>Gives a name to a new, empty disk.</summary>
    private string Add(string name, string model = "Some SSD")
    {
        File.WriteAllText($"{Directory.CreateDirectory($"{_files.Root}/sys/block/{name}/device")}/model", model);
        using FileStream device = File.Create($"{Directory.CreateDirectory($"{_files.Root}/dev")}/{name}");
        device.SetLength(64 * Units.MiB);
        return device.Name;
    }
}
