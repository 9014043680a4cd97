using System;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Management;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Platforms.Csi;
using Fastblock.Tests.Integration.FrontEnd;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Map;

/// <summary>Goal: a device's I/O waits through every outage, and fails only once its attachment has ended. No step
/// leaves anything behind. Method: the real service and cluster, with <see cref="SocketKernel"/>.
/// tests/soak/mapped.py has the real kernel.</summary>
[Collection(E2eCollection.Name)]
public sealed class MapServiceTests(MapCluster shared) : IClassFixture<MapCluster>
{
    private const int SIGCONT = 18, SIGSTOP = 19;

    private readonly VstartCluster _cluster = shared.Cluster;

    [Fact]
    public void A_device_follows_its_image_and_goes_only_when_it_is_unused()
    {
        DeviceMapRequest image = Create("plain");
        using MapMachine a = new(_cluster, "a", FrontEndRig.TwoCores);
        string link = _cluster.Cli("map", image.Image, "--socket", a.Socket).Ok().Output.Trim();
        SocketKernel.Disk disk = a.Map(image);
        Assert.Equal(disk.Node, new FileInfo(link).LinkTarget);
        Assert.Equal(ErrorCode.Differs, a.Refusal(image with { ReadOnly = true }));
        _ = disk.Write(1).Ok();

        _ = _cluster.Cli("snap", "create", "vol/plain@s").Ok();
        _ = disk.Write(2).Ok();
        SocketKernel.Disk snapshot = a.Map(new("vol/plain@s"));
        Assert.Equal((2, 1, true), (disk.Read(), snapshot.Read(), snapshot.Write(3).DoNotRetry));

        _ = _cluster.Cli("image", "resize", image.Image, "--size", "16M").Ok();
        Shell.Until("the new size", () => disk.Scan() == 16 << 20);
        _ = disk.Write(3, block: 30_000).Ok();
        _ = _cluster.Cli("image", "rename", image.Image, "vol/other").Ok();
        Shell.Until("the new link", () => new FileInfo(a.PathOf("dev/vol/other")).LinkTarget == disk.Node);
        Assert.Null(new FileInfo(link).LinkTarget);

        a.Kernel.Use = "it is mounted";
        _cluster.Cli("unmap", "vol/other", "--socket", a.Socket).Refused(5, "it is mounted");
        Assert.Equal(2, disk.Read());
        a.Client.Remove("vol/other@s", force: true);
        a.Kernel.Use = "";
        for (int i = 0; i < 2; i++) { a.Client.Remove("vol/other"); }
        AssertNothingLeft(a, new("vol/other"));
    }

    [Fact]
    public void A_device_has_the_sectors_of_its_image()
    {
        DeviceMapRequest image = Create("large", "--sector-size", "4096");
        using MapMachine a = new(_cluster, "a");
        SocketKernel.Disk disk = a.Map(image);
        Assert.Equal(4096, disk.BlockBytes);
        _ = disk.Queue.Run(NvmeCommand.Any(2, 1, 4096)).Ok(); // reads the first block
        _ = _cluster.Cli("image", "resize", image.Image, "--size", "16M").Ok();
        Shell.Until("the new size", () => disk.Scan() == 16 << 20);
        a.Client.Remove(image.Image);
        AssertNothingLeft(a, image);
    }

    [Fact]
    public void Refused_requests_leave_nothing_behind()
    {
        DeviceMapRequest image = Create("refused");
        using MapMachine a = new(_cluster, "a"), namesake = new(_cluster, "a");
        Assert.Equal(ErrorCode.NoPool, a.Refusal(new("no/thing")));
        Assert.Equal(ErrorCode.NoImage, a.Refusal(new("vol/nothing")));
        Assert.Equal(ErrorCode.NoSnapshot, a.Refusal(new("vol/refused@no")));
        Assert.Equal(ErrorCode.Usage, a.Refusal(new("../x")));
        Assert.Equal(ErrorCode.Usage, a.Refusal(image with { ReadOnly = true, Shared = true }));
        Assert.Equal(ErrorCode.Differs, a.Refusal(image with { Cluster = Guid.NewGuid().ToString() }));
        Assert.Equal(ErrorCode.NotAttached, a.Refusal(image with { OnlyAttached = true }));
        a.Kernel.RefusesConnects = true;
        Assert.Equal(ErrorCode.Failed, a.Refusal(image));
        AssertNothingLeft(a, image);

        SocketKernel.Disk disk = namesake.Map(image);
        Assert.Equal(ErrorCode.Attached, a.Refusal(image));
        a.Client.Remove(image.Image);
        _ = disk.Write(1).Ok();
    }

    [Fact]
    public void A_failed_note_for_the_boot_removes_only_a_new_device()
    {
        DeviceMapRequest image = Create("unnoted");
        using MapMachine a = new(_cluster, "a");
        File.WriteAllText(a.PathOf("var"), "no folder");
        SocketKernel.Disk disk = a.Map(image);
        Assert.Equal(ErrorCode.Failed, a.Refusal(image with { AtBoot = true }));
        _ = disk.Write(1).Ok();
        a.Client.Remove(image.Image);
        Assert.Equal(ErrorCode.Failed, a.Refusal(image with { AtBoot = true }));
        File.Delete(a.PathOf("var"));
        AssertNothingLeft(a, image);
    }

    [Fact]
    public void A_restart_removes_the_controller_whose_file_is_lost()
    {
        DeviceMapRequest image = Create("unlisted");
        using MapMachine a = new(_cluster, "a");
        SocketKernel.Disk kept = a.Map(Create("listed")), lost = a.Map(image);
        _ = lost.Write(4).Ok();
        a.Stop();
        File.Delete(a.PathOf($"run/devices/{lost.Entry.Volume.Image.Value}-0.json"));
        a.Start();
        Shell.Until("the controller to go", () => a.Kernel.Subsystems().Count == 1);
        Assert.Equal(4, a.Map(image).Read());
        Assert.Contains(kept.Entry.Nqn, a.Kernel.Subsystems());
    }

    [Fact]
    public void A_node_has_more_devices_than_a_gateway_could_and_reports_its_limit_and_its_kernel()
    {
        const int Count = 180; // with three connections each
        using MapMachine a = new(_cluster, "a");
        a.Kernel.HasMultipath = false;
        using CsiDriver csi = new(_cluster, "--controller", "--node", "a", "--map-socket", a.Socket);
        SocketKernel.Disk[] disks = [.. Enumerable.Range(0, Count)
            .Select(i => a.Map(new(csi.Create(Claims.Claim($"many-{i}").With("pool", "vol"))) { Guest = i > 0 }))];
        Assert.All(disks, disk => Assert.Equal(0, disk.Read()));
        NodeAnswer node = csi.Call<NodeAnswer>("NodeGetInfo", new Nothing());
        Assert.Equal((999, "true"), (node.MostVolumes, node.Topology.Segments["csi.fastblock.io/node"]));
        Assert.Contains("nvme_core.multipath=Y", csi.Stop(), StringComparison.Ordinal);
    }

    /// <summary>Shows a fault of docs/operate/known-issues.md.</summary>
    [Fact]
    [KnownFault]
    public void A_key_that_only_reads_holds_an_image_until_its_host_is_detached()
    {
        DeviceMapRequest image = Create("held");
        string key = Path.Combine(_cluster.Root, "reader.key");
        _ = _cluster.Cli("auth", "add", "reader", "--read", image.Image, "--out", key).Ok();
        using MapMachine a = new(_cluster, "a", key: key);
        _ = a.Map(image with { ReadOnly = true });
        _cluster.Cli("image", "rm", image.Image).Refused(5, "image detach vol/held --host a");
        _ = _cluster.Cli("image", "detach", image.Image, "--host", "a").Ok();
        _ = _cluster.Cli("image", "rm", image.Image).Ok();
    }

    [Fact]
    public void An_unmap_for_another_cluster_leaves_the_device_of_that_name()
    {
        DeviceMapRequest image = Create("twin");
        using MapMachine a = new(_cluster, "a");
        SocketKernel.Disk disk = a.Map(image);
        string own = Path.Combine(_cluster.Root, "fastblock.key"), other = Path.Combine(_cluster.Root, "other.key");
        File.WriteAllText(other, KeyText.ToPem(KeyReader.Read(own, out _) with { Cluster = Guid.NewGuid() }));
        File.SetUnixFileMode(other, UnixFileMode.UserRead);
        Unmap(image.Image, other).Refused(5, "belongs to cluster");
        _ = Unmap("vol/unmapped", other).Ok();
        _ = disk.Write(1).Ok();
        _ = Unmap(image.Image, own).Ok();
        AssertNothingLeft(a, image);

        CommandResult Unmap(string name, string key) => _cluster.Cli("unmap", name, "--key", key, "--socket", a.Socket);
    }

    [Fact]
    public void The_first_write_of_an_incoming_host_ends_the_old_device_for_good()
    {
        DeviceMapRequest image = Create("moved");
        using MapMachine a = new(_cluster, "a"), b = new(_cluster, "b", FrontEndRig.TwoCores);
        SocketKernel.Disk source = a.Map(image), target = b.Map(image with { Incoming = true });
        Assert.Equal(("write", "incoming"), (a.Client.List()[0].Mode, b.Client.List()[0].Mode));
        Assert.Equal((false, true), (a.Client.List()[0].Guest, b.Client.List()[0].Guest));
        Assert.Equal(0, target.Read());
        _ = source.Write(1).Ok();
        Assert.Equal(1, target.Read());
        _ = target.Write(2).Ok();
        Assert.True(source.Write(3).DoNotRetry);
        b.Client.Remove(image.Image);
        a.Stop();
        a.Start();
        source.Reconnect();
        Assert.True(source.Write(4).DoNotRetry && source.TryRead().DoNotRetry);
        Assert.Equal(DeviceMapRow.Ended, Assert.Single(a.Client.List()).State);

        a.Kernel.Use = "it is mounted";
        Assert.Equal(ErrorCode.InUse, a.Refusal(image));
        a.Kernel.Use = "";
        SocketKernel.Disk again = a.Map(image);
        Assert.NotEqual(source.Entry.Nqn, again.Entry.Nqn);
        Assert.Equal(2, again.Read());
    }

    [Fact]
    public void A_detach_ends_one_of_two_sharing_hosts()
    {
        DeviceMapRequest image = Create("shared", "--writers", "2") with { Shared = true };
        using MapMachine a = new(_cluster, "a"), b = new(_cluster, "b");
        SocketKernel.Disk one = a.Map(image), other = b.Map(image);
        Assert.Equal(ErrorCode.Differs, a.Refusal(image with { Shared = false }));
        Assert.Matches(" shared +live", _cluster.Cli("map", "ls", "--socket", a.Socket).Ok().Output);
        _ = one.Write(1).Ok();
        Assert.Equal(1, other.Read());
        _ = _cluster.Cli("image", "detach", image.Image, "--host", "a").Ok();
        _ = other.Write(2).Ok();
        Assert.True(one.Write(3).DoNotRetry);
        Assert.Equal(2, other.Read());
    }

    [Fact]
    public async Task A_map_and_an_unmap_wait_for_the_monitors_as_long_as_their_callers()
    {
        DeviceMapRequest comes = Create("comes"), goes = Create("goes"), undone = Create("undone");
        using MapMachine a = new(_cluster, "a");
        _ = a.Map(goes);
        await While("mon.0", () =>
        {
            Task both = Task.WhenAll(Task.Run(() => a.Client.Add(comes)), Task.Run(() => a.Client.Remove(goes.Image)));
            Task<ErrorCode> third = Task.Run(() => a.Refusal(undone));
            // Without the unmaps, the first two calls would run out of time before the third one ends.
            while (!third.IsCompleted) { a.Client.Remove(undone.Image, force: true); }
            Thread.Sleep(TimeSpan.FromSeconds(5)); // the outage is longer than one attempt
            return Task.WhenAll(both, third);
        });
        Assert.Equal((1, 0, 0), (Attachments(comes), Attachments(goes), Attachments(undone)));
    }

    [Fact]
    public async Task A_map_that_waits_for_the_monitors_does_not_undo_a_later_unmap()
    {
        DeviceMapRequest image = Create("overtaken");
        using MapMachine a = new(_cluster, "a");
        Task<ErrorCode> map = While("mon.0", () =>
        {
            Task<ErrorCode> begun = Shell.Begin(() => a.Refusal(image));
            // Each waits 2 s for the monitors, so the map has arrived before the last one.
            for (int i = 0; i < 3; i++) { a.Client.Remove(image.Image, force: true); }
            return begun;
        });
        _ = await map;
        Assert.Equal(0, Attachments(image));
    }

    [Fact]
    public void Without_monitors_the_service_starts_holds_writes_and_unmaps_by_force()
    {
        DeviceMapRequest image = Create("waits"), forced = Create("forced");
        using MapMachine a = new(_cluster, "a");
        SocketKernel.Disk disk = a.Map(image);
        _ = a.Map(forced);
        a.Stop();
        HostIo write = While("mon.0", () =>
        {
            a.Start();
            disk.Reconnect();
            Assert.Equal(8 << 20, disk.SizeBytes);
            HostIo held = disk.BeginWrite(1);
            a.Client.Remove(forced.Image, force: true);
            Assert.Equal(DeviceMapRow.Connecting, Assert.Single(a.Client.List()).State);
            return held;
        });
        _ = disk.Queue.Finish(write).Ok();
        Assert.Equal(1, disk.Read());
        Shell.Until("the late detach", () => Attachments(forced) == 0);
    }

    [Fact]
    public void Repeated_time_outs_pile_nothing_up_and_the_last_write_wins()
    {
        using MapMachine a = new(_cluster, "a");
        SocketKernel.Disk disk = a.Map(Create("stalled"));
        _ = disk.Write(1).Ok();
        HostIo last = While("osd.0", () =>
        {
            for (byte value = 2; value < 12; value++)
            {
                _ = disk.BeginWrite(value);
                _ = disk.Queue.Submit(NvmeCommand.Read(1, 0, 8));
                _ = disk.Queue.Run(NvmeCommand.Flush(1)).Ok(); // the target has both now
                disk.Reconnect();
            }
            return disk.BeginWrite(99);
        });
        _ = disk.Queue.Finish(last).Ok();
        Assert.Equal(99, disk.Read());
        // Only the first connection's commands have reached the image.
        Assert.InRange(a.Metric("fastblock_nvmf_reads_total"), 1, 3);
    }

    [Fact]
    public void A_reboot_maps_the_boot_list_and_ends_only_the_other_attachments_of_the_service()
    {
        DeviceMapRequest kept = Create("kept"), dropped = Create("dropped"), given = Create("given");
        _ = _cluster.Cli("image", "attach", given.Image, "--host", "a").Ok();
        using MapMachine a = new(_cluster, "a");
        _ = a.Map(given);
        _ = a.Map(dropped);
        DeviceMapRow before = a.Client.Add(kept with { AtBoot = true });
        _ = a.Kernel[before].Write(7).Ok();
        _ = _cluster.Cli("image", "rename", kept.Image, "vol/kept2").Ok();
        _ = Create("kept");
        a.Reboot();
        _ = _cluster.Cli("map", "boot", "--socket", a.Socket).Ok();
        DeviceMapRow after = Assert.Single(a.Client.List());
        Assert.Equal(("vol/kept2", before.Attachment, 7), (after.Image, after.Attachment, a.Kernel[after].Read()));
        Shell.Until("the detach", () => Attachments(dropped) == 0);
        Assert.Equal(1, Attachments(given));
        a.Client.Remove(after.Image);
        AssertNothingLeft(a, new(after.Image));
    }

    [Fact]
    public void An_entry_without_a_controller_loses_its_link_and_can_be_mapped_or_unmapped()
    {
        DeviceMapRequest one = Create("cut1"), other = Create("cut2");
        using MapMachine a = new(_cluster, "a");
        string link = a.Client.Add(one).Link;
        _ = a.Map(other).Write(5).Ok();
        a.Kernel.Dispose();
        Assert.Equal(5, a.Map(other).Read()); // with the number that the first device had
        Assert.Null(new FileInfo(link).LinkTarget);
        a.Client.Remove(one.Image);
        a.Client.Remove(other.Image);
        AssertNothingLeft(a, one);
    }

    [Fact]
    public void A_given_key_outlives_a_restart_but_is_refused_for_the_boot()
    {
        using MapMachine a = new(_cluster, "a");
        string key = Path.Combine(_cluster.Root, "image.key");
        DeviceMapRequest image = Create("secret", "--encrypt", "--image-key", key);
        Assert.Equal(ErrorCode.NoImageKey, a.Refusal(image));
        Assert.Equal(ErrorCode.NoImageKey, a.Refusal(image with { ImageKey = "wrong" }));
        Assert.Equal(ErrorCode.NoImageKey, a.Refusal(image with { ImageKey = File.ReadAllText(key), AtBoot = true }));
        _ = _cluster.Cli("map", image.Image, "--image-key", key, "--socket", a.Socket).Ok();
        SocketKernel.Disk disk = a.Map(image);
        _ = disk.Write(1).Ok();
        a.Stop();
        a.Start();
        disk.Reconnect();
        Assert.Equal(1, disk.Read());
        a.Client.Remove(image.Image);
        AssertNothingLeft(a, image);
    }

    [Fact]
    public void Writes_wait_for_rights_that_come_back_and_a_removed_key_is_shown()
    {
        string key = Path.Combine(_cluster.Root, "node.key");
        _ = _cluster.Cli("auth", "add", "node", "--write", "vol", "--out", key).Ok();
        using MapMachine a = new(_cluster, "a", key: key);
        SocketKernel.Disk disk = a.Map(Create("rights"));
        _ = _cluster.Cli("auth", "rights", "node", "--read", Create("unrelated").Image).Ok();
        UntilItWaits("this key may not");
        HostIo write = disk.BeginWrite(1);
        _ = _cluster.Cli("auth", "rights", "node", "--write", "vol").Ok();
        _ = disk.Queue.Finish(write).Ok();
        _ = _cluster.Cli("auth", "rm", "node").Ok();
        UntilItWaits(key);

        void UntilItWaits(string why) => Shell.Until(why,
            () => a.Client.List() is [{ State: DeviceMapRow.Connecting } row]
                && row.Reason.Contains(why, StringComparison.Ordinal),
            () => a.Client.List()[0].ToString());
    }

    private DeviceMapRequest Create(string name, params string[] options)
    {
        _ = _cluster.Cli(["image", "create", $"vol/{name}", "--size", "8M", .. options]).Ok();
        return new DeviceMapRequest($"vol/{name}");
    }

    private int Attachments(DeviceMapRequest image) =>
        _cluster.Cli("image", "info", image.Image, "--json").Json().GetProperty("attachments").GetArrayLength();

    /// <summary>Runs work while a server stands still.</summary>
    private T While<T>(string frozen, Func<T> work)
    {
        _cluster.Signal(frozen, SIGSTOP);
        try { return work(); }
        finally { _cluster.Signal(frozen, SIGCONT); }
    }

    private void AssertNothingLeft(MapMachine machine, DeviceMapRequest image)
    {
        Assert.Equal(0, Attachments(image));
        Assert.Empty(machine.Client.List());
        Assert.Empty(machine.Kernel.Subsystems());
        Assert.Equal([machine.Socket], Directory.GetFiles(machine.PathOf(""), "*", SearchOption.AllDirectories));
    }
}
