using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Vhost;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Fastblock.Tests.Unit.Vhost;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: every front end serves a snapshot as it was, and lets no client change it. QEMU and libnbd make an
/// incremental backup by the dirty bitmap.</summary>
[Collection(E2eCollection.Name)]
public sealed class SnapshotExportTests : IDisposable
{
    private const int WriteProtected = 0x20;

    private readonly VstartCluster _cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
    private readonly List<SocketWire> _wires = [];

    public void Dispose()
    {
        _wires.ForEach(wire => wire.Dispose());
        _cluster.Dispose();
    }

    [Needs("nbdinfo", "qemu-img", "qemu-io")]
    public void A_backup_pulls_only_the_changed_blocks_of_an_encrypted_image()
    {
        string keyFile = Path.Combine(_cluster.Root, "a.key"), backup = Path.Combine(_cluster.Root, "backup.raw");
        string[] key = ["--image-key", keyFile];
        _cluster.Cli(["image", "create", "vol/a", "--size", "6G", "--encrypt", .. key]).Ok();
        using NbdServerProcess live = NbdServerProcess.Start(_cluster, "vol/a", key);
        Io(live.Uri, "write -P 1 0 1M", "write -P 1 2G 64k", "write -P 1 3G 64k").Ok();
        Run("snap create vol/a@mon");
        Io(live.Uri, "write -P 2 8704 512", "discard 3G 64k", "write -P 2 5G 128k").Ok();
        Run("snap create vol/a@tue");
        Io(live.Uri, "write -P 3 0 2M").Ok();

        using NbdServerProcess monday = NbdServerProcess.Start(_cluster, "vol/a@mon", key);
        Shell.Run("qemu-img", "convert", "-f", "raw", monday.Uri, backup).Ok();
        using NbdServerProcess tuesday =
            NbdServerProcess.Start(_cluster, "vol/a@tue", ["--changed-since", "mon", .. key]);
        JsonElement export = Shell.Run("nbdinfo", "--json", tuesday.Uri).Json().GetProperty("exports")[0];
        Assert.True(export.GetProperty("is_read_only").GetBoolean());
        Assert.Equal(["base:allocation", "qemu:dirty-bitmap:mon"],
            export.GetProperty("contexts").EnumerateArray().Select(name => name.GetString()));
        (long, long)[] dirty = [(8192, 4096), (3 * Units.GiB, 65536), (5 * Units.GiB, 131072)];
        Assert.Equal(dirty, Extents(Shell.Run("nbdinfo", "--json", "--map=qemu:dirty-bitmap:mon", tuesday.Uri),
            "offset", extent => extent.GetProperty("type").GetInt32() == 1));
        Assert.Equal(dirty, Extents(Shell.Run("qemu-img", "map", "--output=json", "--image-opts",
            $"driver=nbd,server.type=unix,server.path={tuesday.Socket},x-dirty-bitmap=qemu:dirty-bitmap:mon"),
            "start", extent => !extent.GetProperty("data").GetBoolean())); // QEMU shows the dirty flag as a hole
        foreach ((long offset, long length) in dirty)
        {
            string slice = $"driver=raw,offset={offset},size={length},";
            Shell.Run("qemu-img", "convert", "-n", "--image-opts", "--target-image-opts",
                $"{slice}file.driver=nbd,file.server.type=unix,file.server.path={tuesday.Socket}",
                $"{slice}file.filename={backup}").Ok();
        }
        Shell.Run("qemu-img", "compare", "-f", "raw", "-F", "raw", tuesday.Uri, backup).Ok();
        Io(backup, "read -P 1 0 8704", "read -P 2 8704 512", "read -P 0 3G 64k", "read -P 2 5G 128k").Ok();

        Run("snap rm vol/a@mon --force");
        Shell.Until("the export to end", () => monday.Process.HasExited);
        Assert.Contains("the snapshot was removed", monday.Said, StringComparison.Ordinal);
        Shell.Until("the bitmap to fail",
            () => Shell.Run("nbdinfo", "--map=qemu:dirty-bitmap:mon", tuesday.Uri).Code != 0);
    }

    [Fact]
    public void Wrong_snapshots_are_refused()
    {
        Run("snap create vol/demo@one", "snap create vol/demo@two");
        string socket = Path.Combine(_cluster.Root, "s");
        _cluster.Cli("nbd", "vol/demo@none", "--socket", socket).Refused(3, "none");
        _cluster.Cli("nbd", "vol/demo@", "--socket", socket).Refused(2, "not a snapshot name");
        _cluster.Cli("nbd", "vol/demo@one", "--socket", socket, "--take-over").Refused(2, "has no owner");
        _cluster.Cli("nbd", "vol/demo@one", "--socket", socket, "--changed-since", "none").Refused(3, "none");
        _cluster.Cli("nbd", "vol/demo@one", "--socket", socket, "--changed-since", "two").Refused(2, "is newer");
        Assert.False(File.Exists(socket));
    }

    [Fact]
    public void A_guest_reads_a_snapshot_also_after_a_restart()
    {
        Run("image create vol/a --size 1M");
        using VhostProcess vhost = new(_cluster);
        vhost.Disk("create", "live", "vol/a").Ok();
        byte[] then = Use(vhost, "live", new byte[Units.MiB], seed: 1);
        Run("snap create vol/a@s");
        Assert.NotEqual(then, Use(vhost, "live", then, seed: 2));
        vhost.Disk("create", "old", "vol/a@s").Ok();
        Assert.Contains("vol/a@s", vhost.Disk("ls").Ok().Output, StringComparison.Ordinal);
        vhost.Disk("resize", "old", "--size", "2M").Refused(2, "keeps its size");
        vhost.KillAndStartAgain();
        Shell.Until("the disk to open again", () => vhost.Log.Split("disk 'old' of").Length == 3, () => vhost.Log);
        _ = Use(vhost, "old", then, seed: 3);

        Run("snap rm vol/a@s --force", "snap create vol/a@s");
        vhost.KillAndStartAgain();
        Shell.Until("the refusal", () => vhost.Log.Contains("is another one", StringComparison.Ordinal));
    }

    [Fact]
    public void A_host_reads_a_snapshot_beside_its_image()
    {
        const string Nqn = "nqn.2026-01.org.example:db", Alone = "nqn.2026-01.org.example:alone";
        byte[] then = ClientBench.Pattern(4096, 1), now = ClientBench.Pattern(4096, 2);
        Run("image create vol/a --size 1M", $"subsystem create {Nqn} --allow any", $"subsystem add {Nqn} vol/a");
        using NvmfProcess gateway = new(_cluster, "a");
        HostQueue host = Connect(gateway, Nqn);
        _ = host.Run(NvmeCommand.Write(1, 0, 8), then).Ok();
        Run("snap create vol/a@s", "image resize vol/a --size 2M", $"subsystem add {Nqn} vol/a@s");
        _ = host.Run(NvmeCommand.Write(1, 0, 8), now).Ok();
        Shell.Until("the new volume", () => host.Run(NvmeCommand.Read(2, 0, 8)).Status == 0, () => gateway.Log);
        RequireSnapshot(host, 2, then);
        Assert.Equal(now, host.Run(NvmeCommand.Read(1, 0, 8)).Ok().Received);

        gateway.Kill();
        Run("snap rename vol/a@s vol/a@t");
        gateway.StartAgain();
        RequireSnapshot(Connect(gateway, Nqn), 2, then);
        using NvmfProcess alone = new(_cluster, "b", "vol/a@t", "--nqn", Alone);
        RequireSnapshot(Connect(alone, Alone), 1, then);
    }

    private static void RequireSnapshot(HostQueue host, uint nsid, byte[] first)
    {
        Assert.Equal(WriteProtected, host.Run(NvmeCommand.Write(nsid, 0, 8), new byte[4096]).Status);
        Assert.Equal(WriteProtected, host.Run(NvmeCommand.Register(nsid, 0), NvmeCommand.Keys(0, 7)).Status);
        Assert.Equal(first, host.Run(NvmeCommand.Read(nsid, 0, 8)).Ok().Received);
        Assert.NotEqual(0, host.Run(NvmeCommand.Read(nsid, 2048, 1)).Status);
    }

    /// <summary>Lets a guest work on a disk with known contents, and returns them afterwards.</summary>
    private static byte[] Use(VhostProcess vhost, string disk, byte[] contents, ulong seed)
    {
        using GuestRig rig = new();
        SplitDriver driver = new(rig, 64, hasEventIndex: true);
        using GuestSession guest = new(vhost.SocketOf(disk), rig, driver, driver.FirstBase);
        GuestLoad load = new(rig, driver, contents.Length, seed, disk) { OnlyReads = disk != "live" };
        contents.CopyTo(load.Model, 0);
        while (load.Done < 200) { load.Step(guest); }
        load.Drain(guest);
        return load.Model;
    }

    private static IEnumerable<(long, long)> Extents(CommandResult map, string start, Func<JsonElement, bool> counts) =>
        map.Json().EnumerateArray().Where(counts)
            .Select(extent => (extent.GetProperty(start).GetInt64(), extent.GetProperty("length").GetInt64()));

    private static CommandResult Io(string target, params string[] commands) =>
        Shell.Run("qemu-io", ["-f", "raw", .. commands.SelectMany(command => (string[])["-c", command]), target]);

    private HostQueue Connect(NvmfProcess gateway, string nqn) => HostController.Connect(() =>
    {
        _wires.Add(new SocketWire(new IPEndPoint(IPAddress.Loopback, gateway.Port)));
        return _wires[^1];
    }, HostName.Number(1), nqn, keepAliveMillis: 0).Queues[0];

    private void Run(params string[] commands) => Array.ForEach(commands, line => _cluster.Cli(line.Split(' ')).Ok());
}
