using System;
using System.Globalization;
using System.IO;
using System.Security.Cryptography;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a server's memory says what it holds, not what it has held. Left alone the
/// collector fills the processor's largest cache with garbage before it looks, which takes a monitor
/// half an hour and looks like a leak.</summary>
[Collection(E2eCollection.Name)]
public sealed class MemoryTests
{
    private const long MiB = 1 << 20;

    [Fact]
    public void A_monitor_does_not_grow_by_what_it_has_answered()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--replicas", "1", "--size",
            "512M", "--pgs", "512");
        long before = Resident(cluster, "mon.0");
        for (int i = 0; i < 60; i++) { _ = cluster.Cli("status").Ok(); }
        Assert.InRange(Resident(cluster, "mon.0") - before, long.MinValue, 6 * MiB);
    }

    /// <summary>The limit on data refuses large mappings, as a small machine does.</summary>
    [Needs("nbdcopy")]
    public void Every_server_works_in_little_memory_and_says_when_there_is_too_little()
    {
        static string[] Within(int mib) =>
            ["/bin/sh", "-c", $"ulimit -d {mib << 10} && exec \"$@\"", "-", Binary.Path];
        static CommandResult Run(string[] command) => Shell.Run(command[0], command[1..]);
        using VstartCluster cluster =
            VstartCluster.Over(Path.Combine(Directory.CreateTempSubdirectory("fb").FullName, "c"), _ => []);
        string[] vstart = ["vstart", "--dir", cluster.Root, "--no-bench", "--detach", "--nbd-port", "0", "--nvmf",
            "--size", "256M", "--pgs", "4"];
        Run([.. Within(150), .. vstart]).Refused(5, "MiB of memory, but 'ulimit -d' is 150 MiB");
        _ = Run([.. Within(500), .. vstart]).Ok();
        foreach (string server in (string[])["mon.0", "osd.0", "osd.1", "osd.2"])
        {
            cluster.Run(server, [.. Within(180), .. cluster.StopCleanly(server).Command[1..]]);
            Shell.Until($"{server} to start with fewer buffers", () => Says(server, "24 MiB of buffers instead of"));
            cluster.UntilClean();
        }
        Assert.True(Says("nbd", "MiB of I/O in flight instead of 48 MiB"));
        string data = Path.Combine(cluster.Root, "data");
        File.WriteAllBytes(data, RandomNumberGenerator.GetBytes(64 << 20));
        _ = Shell.Run("sh", "-c", "nbdcopy --request-size=33554432 \"$1\" \"$2\" && nbdcopy --request-size=33554432 "
            + "\"$2\" \"$1.read\" && cmp --bytes=64M \"$1\" \"$1.read\"", "-", data, cluster.NbdUri).Ok();

        bool Says(string server, string text) => File.ReadAllText(Path.Combine(cluster.Root, "logs", $"{server}.log"))
            .Contains(text, StringComparison.Ordinal);
    }

    private static long Resident(VstartCluster cluster, string server)
    {
        foreach (string line in File.ReadLines($"/proc/{cluster.ProcessOf(server).Pid}/status"))
        {
            if (line.StartsWith("VmRSS:", StringComparison.Ordinal))
            {
                return long.Parse(line["VmRSS:".Length..].Replace("kB", "", StringComparison.Ordinal).Trim(),
                    CultureInfo.InvariantCulture) * 1024;
            }
        }
        throw new InvalidOperationException($"{server} has ended");
    }
}
