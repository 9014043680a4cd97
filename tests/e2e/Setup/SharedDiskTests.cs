using System.Diagnostics;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Local;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>Goal: an OSD starts on another machine only after 'osd move'. Method: two loop devices on one file share no
/// lock, and a namespace gives the second machine its name. That machine has no key but the OSD's.</summary>
[Collection(E2eCollection.Name)]
public sealed class SharedDiskTests
{
    private const long DiskBytes = 256 * Units.MiB;

    [Needs("ip", "nft", "nsenter", "unshare", "losetup", "hostname")]
    public void A_second_machine_leaves_the_disk_alone_until_it_is_moved()
    {
        using TempDirectory folder = new();
        using LoopDisk disk = new(folder.File("disk"), DiskBytes), twin = new(folder.File("disk"), DiskBytes);
        using NetLab net = NetLab.Create(["h1"]); // ends the servers, too
        LabHost host = new(net, folder.File(""), "h1");
        _ = host.Do("init", "--host", "h1", "--disks", disk.Path, "--shards", "1", "--yes").Ok();
        string config = folder.File("other.toml");
        File.WriteAllText(config, $"[cluster]\nmons = [\"{host.Address}:7300\"]\n");
        string[] onOther = ["unshare", "--uts", "sh", "-c", "hostname other && exec \"$@\"", "sh", Binary.Path, "osd",
            "--device", twin.Path, "--config", config, "--public-address", $"{host.Address}:0"];
        host.Program(onOther).Refused(5, "It still runs there");
        host.Program([.. onOther, "--take-disk"]).Refused(1, "It still runs there");

        using (FileStream file = File.OpenWrite(folder.File("disk"))) { file.SetLength(2 * DiskBytes); }
        _ = Shell.Run("losetup", "--set-capacity", twin.Path).Ok();
        string label = LabelOf(twin);
        host.Program([.. onOther, "--grow"]).Refused(5, "It still runs there");
        Assert.Equal(label, LabelOf(twin));

        DetachedServers servers = new(host.Files, "h1");
        servers.Stop(Server.Osd(0));
        AwaitOsd(host, "down");
        host.Program(onOther).Refused(5, "'fastblock osd move 0 --host other'");
        host.Program([.. onOther, "--host", "third"]).Refused(5, "'fastblock osd move 0 --host third'");
        host.Program([.. onOther, "--mon", $"{host.Address}:7399"]).Refused(7, "--take-disk");

        _ = host.Cli("osd", "move", "0", "--host", "other").Ok();
        string[] enter = net.Enter("h1");
        using Process moved = Shell.Start(enter[0], [.. enter[1..], .. onOther, "--grow"]);
        AwaitOsd(host, "up");
        Assert.NotEqual(label, LabelOf(twin));
        _ = Shell.Run("losetup", "--set-capacity", disk.Path).Ok();
        host.Cli("osd", "--device", disk.Path).Refused(5, "osd.0 on other");

        // The other machine freezes, and would write when it wakes.
        _ = Shell.Run("kill", "-STOP", $"{moved.Id}").Ok();
        AwaitOsd(host, "down");
        _ = host.Cli("osd", "move", "0", "--host", "h1").Ok();
        host.Cli("osd", "--device", disk.Path).Refused(5, $"--take-disk --device {disk.Path}");

        // An operator is wrong about it: it has not been powered off.
        _ = host.Cli("osd", "--take-disk", "--device", disk.Path).Ok();
        _ = Shell.Run("kill", "-CONT", $"{moved.Id}").Ok();
        Shell.Until("the former machine to give the disk up", () => moved.HasExited);
        Assert.Contains("That machine has just taken it", moved.StandardError.ReadToEnd());
        AwaitOsd(host, "down");
        using Process back = Shell.Start(enter[0], [.. enter[1..], Binary.Path, "osd", "--device", disk.Path,
            "--config", config, "--host", "h1", "--public-address", $"{host.Address}:0"]);
        AwaitOsd(host, "up");
    }

    private static string LabelOf(LoopDisk disk) => Shell.Run("sh", "-c",
        "dd if=$0 bs=4096 count=1 iflag=direct status=none | od -x", disk.Path).Ok().Output;

    private static void AwaitOsd(LabHost host, string state) => Shell.Until($"osd.0 to be {state}",
        () => host.Cli("osd", "ls", "--json").Json()[0].GetProperty("up").GetBoolean() == (state == "up"));
}
