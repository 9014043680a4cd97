using System;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Linux;
using Fastblock.Tests.E2e.Backups;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Clones;

/// <summary>Goal: writers of one image see each other's data, and a fence ends exactly those that it names.</summary>
[Collection(E2eCollection.Name)]
public sealed class SharedVolumeTests(BackupRig rig) : IClassFixture<BackupRig>
{
    [Needs("qemu-io")]
    public void A_fence_ends_one_writer_or_all()
    {
        rig.Run("fastblock image create vol/s --size 8M --writers 3");
        using NbdServerProcess one = Start("vol/s"), two = Start("vol/s"), three = Start("vol/s");
        Io(one, "write -P 1 0 512");
        Io(two, "write -P 2 512 512", "read -P 1 0 512");
        rig.Run("fastblock snap create vol/s@both");
        Io(three, "read -P 2 512 512", "write -P 3 0 4K");
        rig.Try("fastblock image export vol/s s.raw").Refused(5, "is open for writing (nbd");
        rig.Try("fastblock snap rollback vol/s@both").Refused(5, "nbd");
        rig.Try("fastblock image set vol/s --writers 2").Refused(5, "is in use");

        JsonElement writers = Json("image info vol/s").GetProperty("writers");
        Assert.Equal((1, 2), Fence($"vol/s --writer {writers[1].GetProperty("generation")}"));
        Assert.Equal((0, 2), Fence($"vol/s --writer {writers[1].GetProperty("generation")}"));
        Assert.Equal((1, 1), Fence($"vol/s --writer {writers[2].GetProperty("instance")} --for 1h --client"));
        Io(one, "write -P 4 4M 4K", "read -P 3 0 4K");
        using NbdServerProcess four = Start("vol/s");
        Assert.Equal((2, 0), Fence("vol/s"));
        Assert.All([one, two, three, four], RequireFenced);
        Assert.Contains($"vol/s was fenced against {writers[1].GetProperty("description")} (by",
            rig.Run("fastblock events"), StringComparison.Ordinal);
        rig.Run("""
            fastblock snap rollback vol/s@both; fastblock image export vol/s s.raw
            qemu-io -f raw -c 'read -P 1 0 512' -c 'read -P 2 512 512' -c 'read -P 0 1K 7M' s.raw
            """);
    }

    [Fact]
    public void Bans_add_up_and_are_lifted_without_a_fence()
    {
        rig.Run("fastblock image create vol/b --size 8M");
        rig.Try("fastblock image fence vol/b --writer 1").Refused(5, "only one writer");
        rig.Try("fastblock image set vol/b --writers 17").Refused(2, "1 to 16");
        using (NbdServerProcess.Start(rig.Cluster, "vol/b", "--read-only"))
        {
            Shell.Until("the reader to be known", () => Json("image watchers vol/b").GetArrayLength() > 0);
            rig.Try("fastblock image set vol/b --writers 2").Refused(5, "is in use");
        }
        rig.Run("fastblock image set vol/b --writers 2");
        using NbdServerProcess first = Start("vol/b");
        rig.Try($"fastblock image fence vol/b --writer {ulong.MaxValue}").Refused(3, "never had");
        rig.Try("fastblock image fence vol/b --writer 1 --for 0").Refused(2, "--for 0");
        rig.Try("fastblock image fence vol/b --host other --for 1h").Refused(5, "give --writer");
        rig.Try("fastblock image fence vol/b --writer other --for 1h").Refused(3, "knows no host other");
        rig.Try($"fastblock image fence vol/b --writer {Guid.NewGuid()}").Refused(3, "knows no client");
        Assert.Empty(Bans());
        Assert.Equal((0, 1), Fence("vol/b --writer other --for 1h --force"));
        Assert.Equal("other\n", rig.Run("fastblock complete 'fastblock --timeout 60 image fence vol/b --writer oth'"));
        Assert.Equal((1, 0), Fence($"vol/b --writer {HostName.Full} --for 1h"));
        RequireFenced(first);
        Assert.Equal(["other", HostName.Full], Bans());
        rig.Try("fastblock bench rw vol/b --rw write --time 0.1").Refused(5, "a fence keeps");

        _ = Fence($"vol/b --writer {HostName.Full} --for 0");
        using NbdServerProcess second = Start("vol/b");
        Assert.Equal((0, 1), Fence($"vol/b --writer {HostName.Full} --for 0"));
        Assert.Equal(["other"], Bans());
        Assert.Equal((0, 1), Fence("vol/b --for 0"));
        Assert.Empty(Bans());

        string[] Bans() => [.. Json("image info vol/b").GetProperty("bans").EnumerateArray()
            .Select(ban => $"{ban.GetProperty("host")}")];
    }

    [Fact]
    public void A_detach_fails_unless_its_name_fits_one_host_and_can_be_repeated()
    {
        rig.Run("""
            fastblock image create vol/d --size 8M
            fastblock image attach vol/d --host db.east; fastblock image attach vol/d --host db.west --read-only
            """);
        rig.Try("fastblock image detach vol/d --host bd.east").Refused(3, "it is used by db.east, db.west");
        Assert.Equal(2, Json("image detach vol/d --host never --force").GetProperty("attachments").GetArrayLength());
        Assert.Equal(1, Json("image detach vol/d --host db.west").GetProperty("detached").GetArrayLength());
        rig.Try("fastblock image detach vol/d --host db").Refused(3, "give the full name");
        JsonElement repeated = Json("image detach vol/d --host db.west");
        Assert.Equal(0, repeated.GetProperty("detached").GetArrayLength());
        Assert.Equal(1, repeated.GetProperty("attachments").GetArrayLength());
    }

    [Fact]
    public void A_fence_fails_until_it_has_reached_all_PGs()
    {
        rig.Run("fastblock image create vol/f --size 8M --writers 2");
        using NbdServerProcess server = Start("vol/f");
        string fence = $"vol/f --writer {Json("image info vol/f").GetProperty("owner_generation")}";
        rig.Cluster.Kill("osd.0");
        try
        {
            // A slow machine may need longer than that to reach the monitors.
            Shell.Until("the monitors to end the writer", FailsAtPgs);
            Shell.Until("the repetition to ask the PGs", FailsAtPgs);
        }
        finally { rig.Cluster.StartMissing(); }
        Assert.Equal(0, Fence(fence).Left);
        RequireFenced(server);

        bool FailsAtPgs()
        {
            CommandResult result = rig.Try($"fastblock image fence {fence} --timeout 1");
            Assert.NotEqual(0, result.Code);
            return result.Error.Contains("but not every PG has", StringComparison.Ordinal);
        }
    }

    private static void RequireFenced(NbdServerProcess server)
    {
        Shell.Until("the fenced server to end", () => server.Process.HasExited);
        Assert.True(server.Process.ExitCode == 5, server.Said);
    }

    private static void Io(NbdServerProcess server, params string[] commands) =>
        Shell.Run("qemu-io", ["-f", "raw", .. commands.Select(command => $"--cmd={command}"), server.Uri]).Ok();

    private NbdServerProcess Start(string image) => NbdServerProcess.Start(rig.Cluster, image);

    private JsonElement Json(string line) => rig.Try($"fastblock {line} --json").Json();

    private (int Ended, int Left) Fence(string line)
    {
        JsonElement result = Json($"image fence {line}");
        return (result.GetProperty("ended").GetArrayLength(), result.GetProperty("writers").GetArrayLength());
    }
}
