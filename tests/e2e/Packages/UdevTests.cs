using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Storage.Label;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary><c>fastblock inspect --udev</c>. The guests test the rule that calls it.</summary>
[Collection(E2eCollection.Name)]
public sealed class UdevTests
{
    [Fact]
    public void A_device_in_use_names_its_owner_and_only_the_key_of_its_cluster_claims_it()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "1G", "--pgs", "1");
        string osd = Path.Combine(cluster.Root, "osd.0.img"), key = Path.Combine(cluster.Root, "fastblock.key");
        Assert.Matches(
            "^FASTBLOCK_KIND=osd\nFASTBLOCK_ID=0\nFASTBLOCK_CLUSTER=[-0-9a-f]{36}\nFASTBLOCK_OWN_CLUSTER=1\n$",
            UdevProperties.Of(osd, key));
        Assert.Matches("OWN_CLUSTER=0", UdevProperties.Of(osd, Path.Combine(cluster.Root, "fastblock.toml")));
        Assert.Matches("(?s)KIND=mon.*OWN_CLUSTER=0", UdevProperties.Of(NewStore(), key));
    }

    [Fact]
    public void An_empty_device_says_nothing_and_a_damaged_label_is_an_error()
    {
        string store = NewStore();
        Shell.Fastblock("inspect", "--udev", store, "--log").Refused(2, "no other option");
        using (FileStream file = new(store, FileMode.Open))
        {
            for (int copy = 0; copy < LabelFormat.Copies; copy++)
            {
                Assert.Matches("KIND=mon", UdevProperties.Of(store));
                file.Position = LabelFormat.CopyOffset(copy, file.Length) + LabelFormat.NodeIdAt;
                file.WriteByte(9);
                file.Flush();
            }
            Shell.Fastblock("inspect", "--udev", store).Refused(1, "damaged");
            file.SetLength(0);
            Assert.Equal("", Shell.Fastblock("inspect", "--udev", store).Ok().Output);
            file.SetLength(Units.GiB);
            Assert.Equal("", Shell.Fastblock("inspect", "--udev", store).Ok().Output);
        }
        Shell.Fastblock("inspect", "--udev", store + "x").Refused(3, "cannot be opened");
        Shell.Fastblock("inspect", "--udev", Path.GetDirectoryName(store)!).Refused(2, "neither");
    }

    /// <summary>A guest writes blocks that look like those of VMFS, until the first MiBs of the log are full of
    /// them.</summary>
    [Needs("fio", "blkid", "mkswap")]
    public void No_data_of_a_client_looks_like_a_signature_but_another_use_of_the_device_does()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "256M", "--pgs", "1");
        _ = Shell.Run("fio", "--name=signatures", "--ioengine=nbd", $"--uri={cluster.NbdUri}", "--rw=write", "--bs=32k",
            "--iodepth=16", "--size=6m", "--buffer_pattern=0x0dd001c0").Ok();
        cluster.Stop();
        string osd = Path.Combine(cluster.Root, "osd.0.img");
        CommandResult probed = Shell.Run("blkid", "--probe", osd);
        Assert.Equal((2, ""), (probed.Code, probed.Output + probed.Error));
        Assert.DoesNotMatch("OTHER_USE", UdevProperties.Of(osd));
        _ = Shell.Run("mkswap", osd).Ok();
        Assert.Matches("\nFASTBLOCK_OTHER_USE=swap space\n", UdevProperties.Of(osd));
    }

    private static string NewStore()
    {
        string store = Path.Combine(TestPackages.NewFolder(), "mon.img");
        _ = Shell.Fastblock("mon", "mkfs", "--device", store, "--mons", "127.0.0.1:1", "--out", $"{store}.key").Ok();
        return store;
    }
}
