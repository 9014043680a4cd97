using System;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Storage.Label;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>Goal: 'restart' remakes an OSD whose disk lacks margins, as soon as its data can move. Method: a disk gets
/// the layout of the first releases by being too small for margins at its mkfs.</summary>
[Collection(E2eCollection.Name)]
public sealed class OldDiskTests
{
    [Needs("ip", "nft", "nsenter", "losetup")]
    public void Restart_remakes_a_disk_without_margins_once_its_data_can_move()
    {
        using TempDirectory folder = new();
        using LoopDisk disk = new(folder.File("disk"), Margins.MinDeviceBytes - Units.MiB);
        using NetLab net = NetLab.Create(["h1"]); // ends the servers, too
        LabHost host = new(net, folder.File(""), "h1");
        _ = host.Do("init", "--host", "h1", "--disks", disk.Path, "--shards", "1", "--yes").Ok();
        _ = host.Do("worker", "disable").Ok();
        _ = host.Cli("pool", "create", "vol", "--replicas", "1", "--pgs", "1").Ok();
        string data = folder.File("data");
        File.WriteAllText(data, new string('x', 65536));
        _ = host.Cli("image", "import", data, "vol/a").Ok();
        disk.Enlarge(Units.GiB);

        Assert.Contains("osd.0 is not remade", host.Do("restart").Ok().Error, StringComparison.Ordinal);
        Shell.Until("the error", HasError);

        _ = host.Do("join", "--disks", "free", "--yes").Ok();
        Assert.Contains("osd.0 has become osd.2", host.Do("restart").Ok().Error, StringComparison.Ordinal);
        Assert.Equal(Margins.HeadBytes, ThisHost.LabelOf(disk.Path)!.FirstPartBytes);
        Assert.False(HasError());
        Assert.Equal(File.ReadAllText(data), host.Cli("image", "export", "vol/a", "-").Ok().Output);

        bool HasError() => host.Cli("health").Output.Contains("OSD_NO_MARGINS", StringComparison.Ordinal);
    }
}
