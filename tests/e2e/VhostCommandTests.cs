using System;
using System.IO;
using System.Net.Sockets;
using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Disks as an operator has them, without a guest.</summary>
[Collection(E2eCollection.Name)]
public sealed class VhostCommandTests
{
    [Fact]
    public void Disks_are_made_listed_kept_and_removed()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        foreach (string image in (string[])["vol/a", "vol/b", "vol/c"])
        {
            cluster.Cli("image", "create", image, "--size", "8M").Ok();
        }
        using VhostProcess vhost = new(cluster, "--core-mask", "0x3"); // disks are dealt out to two cores
        JsonElement made = vhost.Disk("create", "one", "vol/a", "--json").Json();
        Assert.Equal(("one", "vol/a", vhost.SocketOf("one")), (made.GetProperty("disk").GetString(),
            made.GetProperty("image").GetString(), made.GetProperty("socket").GetString()));
        vhost.Disk("create", "two", "vol/b").Ok();
        vhost.Disk("create", "three", "vol/a", "--read-only").Ok();
        Assert.True(File.Exists(vhost.SocketOf("two")));

        Refused(4, "writes to image 'vol/a' already", vhost.Disk("create", "four", "vol/a"));
        Refused(4, "there is a volume 'two' already", vhost.Disk("create", "two", "vol/c"));
        Refused(3, "there is no pool 'none'", vhost.Disk("create", "four", "none/a"));
        Refused(3, "there is no image 'none'", vhost.Disk("create", "four", "vol/none"));
        Refused(2, "is not a volume name", vhost.Disk("create", "no/name", "vol/c"));
        Refused(5, "--allow-shrink", vhost.Disk("resize", "one", "--size", "4M"));
        Refused(3, "there is no volume 'four'", vhost.Disk("rm", "four"));
        Assert.Equal(3, vhost.Disk("ls", "--json").Json().GetArrayLength());

        vhost.KillAndStartAgain();
        Shell.Until("all disks to be back", () => vhost.Disk("ls", "--json").Json() is var rows
            && rows.GetArrayLength() == 3 && Array.TrueForAll([.. rows.EnumerateArray()], IsSound));
        Assert.Equal(16 << 20,
            vhost.Disk("resize", "two", "--size", "16M", "--json").Json().GetProperty("size_bytes").GetInt64());
        Shell.Until("the new size", () => RowOf(vhost, "two").GetProperty("size_bytes").GetInt64() == 16 << 20);

        // Somebody else takes an image: it does not come back to the guest by itself.
        cluster.Cli("image", "fence", "vol/b").Ok();
        Shell.Until("the loss to be seen", () => !IsSound(RowOf(vhost, "two")));
        vhost.KillAndStartAgain();
        Assert.Contains("taken the image over", RowOf(vhost, "two").GetProperty("problem").GetString(),
            StringComparison.Ordinal);
        vhost.Disk("rm", "two").Ok();
        vhost.Disk("create", "two", "vol/b").Ok();
        Assert.Equal("one", vhost.Disk("rm", "one", "--json").Json().GetProperty("removed").GetString());
        Assert.False(File.Exists(vhost.SocketOf("one")));

        // What cannot be noted is done all the same.
        string obstacle = vhost.SocketOf(".disks.json.new");
        _ = Directory.CreateDirectory(obstacle);
        Refused(1, "cannot be written", vhost.Disk("rm", "two"));
        Assert.False(File.Exists(vhost.SocketOf("two")));
        Directory.Delete(obstacle);
        Assert.Equal(8 << 20,
            cluster.Cli("image", "info", "vol/a", "--json").Json().GetProperty("size_bytes").GetInt64());
    }

    [Fact]
    public void A_restart_finds_a_renamed_image_and_snapshot_although_others_have_their_names()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2", "--osds", "1");
        cluster.Cli("image", "create", "vol/a", "--size", "8M").Ok();
        cluster.Cli("snap", "create", "vol/a@s").Ok();
        using VhostProcess vhost = new(cluster);
        vhost.Disk("create", "live", "vol/a").Ok();
        vhost.Disk("create", "old", "vol/a@s").Ok();
        cluster.Cli("snap", "rename", "vol/a@s", "vol/a@t").Ok();
        cluster.Cli("image", "rename", "vol/a", "vol/b").Ok();
        cluster.Cli("image", "create", "vol/a", "--size", "4M").Ok();
        cluster.Cli("snap", "create", "vol/a@s").Ok();
        long generation = NumberOf(cluster, "vol/a", "owner_generation");
        vhost.KillAndStartAgain();
        Shell.Until("both disks to be back", () => IsSound(RowOf(vhost, "live")) && IsSound(RowOf(vhost, "old")));
        Assert.Equal(("vol/b", "vol/b@t"), (RowOf(vhost, "live").GetProperty("image").GetString(),
            RowOf(vhost, "old").GetProperty("image").GetString()));
        Assert.Equal(generation, NumberOf(cluster, "vol/a", "owner_generation")); // it was never taken
    }

    [Fact]
    public void Commands_tell_a_renamed_image_from_the_one_that_has_its_name()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2", "--osds", "1");
        using VhostProcess vhost = new(cluster, "--core-mask", "0x3");
        foreach (string name in (string[])["a", "b"]) // one for each core
        {
            cluster.Cli("image", "create", $"vol/{name}", "--size", "8M").Ok();
            vhost.Disk("create", name, $"vol/{name}").Ok();
        }
        foreach (string name in (string[])["a", "b"])
        {
            (string image, string old) = ($"vol/{name}", $"vol/old-{name}");
            cluster.Cli("image", "rename", image, old).Ok();
            cluster.Cli("image", "create", image, "--size", "4M").Ok();
            Shell.Until("the new name", () => RowOf(vhost, name).GetProperty("image").GetString() == old);

            vhost.Disk("resize", name, "--size", "16M").Ok();
            Assert.Equal((16 << 20, 4 << 20),
                (NumberOf(cluster, old, "size_bytes"), NumberOf(cluster, image, "size_bytes")));
            Refused(4, $"writes to image '{old}' already", vhost.Disk("create", "twin", old));
            vhost.Disk("create", $"new-{name}", image).Ok();
            Assert.True(IsSound(RowOf(vhost, name)));
        }
        cluster.Cli("image", "fence", "vol/a").Ok();
        cluster.Cli("image", "rm", "vol/a").Ok();
        cluster.Cli("image", "rename", "vol/old-a", "vol/a").Ok();
        Refused(3, "the image of volume 'new-a' was removed", vhost.Disk("resize", "new-a", "--size", "32M"));
    }

    [Fact]
    public void A_resize_tells_a_hung_monitor_from_a_dead_one()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "2", "--osds", "1");
        using VhostProcess vhost = new(cluster);
        cluster.Cli("image", "create", "vol/a", "--size", "8M").Ok();
        vhost.Disk("create", "a", "vol/a").Ok();
        cluster.Signal("mon.0", Faults.SIGSTOP);
        Refused(6, "was not resized", vhost.Disk("resize", "a", "--size", "16M", "--timeout", "2"));
        cluster.Kill("mon.0");
        Refused(7, "was not resized", vhost.Disk("resize", "a", "--size", "16M", "--timeout", "2"));
    }

    [Needs("setpriv")]
    public void Who_cannot_reach_the_server_hears_why()
    {
        using TempDirectory folder = new();
        using Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        socket.Bind(new UnixDomainSocketEndPoint(folder.File("rpc.sock")));
        Refused(7, "no server listens on", Shell.Fastblock("vhost", "disk", "ls", "--socket-dir", folder.File("")));
        string deep = folder.File(new string('a', 100));
        Refused(2, "must have 1 to 107 bytes", Shell.Fastblock("vhost", "disk", "ls", "--socket-dir", deep));
        Refused(2, "must have 1 to 107 bytes", Shell.Fastblock("vhost", "--rpc-socket", deep));
        string[] asOther = ["--reuid", "65534", "--clear-groups", Binary.Path];
        Shell.RunOrSkip("setpriv", [.. asOther, "--version"]);
        Refused(8, "is not for this user",
            Shell.Run("setpriv", [.. asOther, "vhost", "disk", "ls", "--socket-dir", folder.File("")]));
    }

    private static long NumberOf(VstartCluster cluster, string image, string field) =>
        cluster.Cli("image", "info", image, "--json").Json().GetProperty(field).GetInt64();

    private static bool IsSound(JsonElement row) => row.GetProperty("problem").GetString() == "";

    private static JsonElement RowOf(VhostProcess vhost, string disk)
    {
        foreach (JsonElement row in vhost.Disk("ls", "--json").Json().EnumerateArray())
        {
            if (row.GetProperty("disk").GetString() == disk) { return row; }
        }
        throw new InvalidOperationException(disk);
    }

    private static void Refused(int code, string text, CommandResult result)
    {
        Assert.Contains(text, result.Error, StringComparison.Ordinal);
        Assert.Equal(code, result.Code);
    }
}
