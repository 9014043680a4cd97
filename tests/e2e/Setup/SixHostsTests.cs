using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>The life of a cluster by init, join, restart and leave, on six hosts without systemd. Each command is
/// killed half-way and repeated. tests/soak/hosts.py kills them at many more points, and has hosts with systemd.
/// </summary>
[Collection(E2eCollection.Name)]
public sealed class SixHostsTests
{
    [Needs("ip", "nft", "nsenter", "curl")]
    public async Task Hosts_join_restart_in_turn_and_leave_without_a_failed_IO()
    {
        string[] names = ["h1", "h2", "h3", "h4", "h5", "h6"];
        string folder = Directory.CreateTempSubdirectory("fb").FullName;
        try
        {
            using NetLab net = NetLab.Create(names); // ends the servers, too
            LabHost[] hosts = Array.ConvertAll(names, name => new LabHost(net, folder, name));
            await FoundAsync(hosts);
            _ = hosts[0].Cli("image", "create", "vol/load", "--size", "32M").Ok();
            using CancellationTokenSource end = new();
            Task load = Beside(() => Load(hosts[4], end.Token));
            try
            {
                await RestartAsync(hosts);
                FailToStart(hosts[1]);
                Leave(hosts);
            }
            finally { await end.CancelAsync(); }
            await load;
        }
        finally { Directory.Delete(folder, recursive: true); }
    }

    private static Task Beside(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static void Load(LabHost client, CancellationToken end)
    {
        do
        {
            _ = client.Cli("bench", "rw", "vol/load", "--rw", "randrw", "--verify", "--qd", "1", "--time", "3",
                "--poll",
                "sleep", "--timeout", "200").Ok();
        }
        while (!end.IsCancellationRequested);
    }

    private static async Task FoundAsync(LabHost[] hosts)
    {
        LabHost first = hosts[0], second = hosts[1];
        first.Do("init", "--host", "h1").Refused(1, "nothing was changed"); // no answer is no
        Assert.False(Directory.Exists(first.Files.Etc));
        _ = first.Kill(HostLayout.DraftOf(first.Files.AdminKey), "", ["init", .. first.Wishes]);
        JsonElement made = first.Do(["init", "--json", .. first.Wishes]).Json();
        first.Cli("status", "--key", "none").Refused(8, "key");
        string token = made.GetProperty("token").GetString()!, page = made.GetProperty("status_page").GetString()!;
        string password = File.ReadAllText(first.Files.MetricsToken).Trim();
        Assert.StartsWith("https://", page, StringComparison.Ordinal);
        Assert.Equal("401", StatusOf(second, first, $"{page}metrics", "wrong"));
        Assert.Equal("200", StatusOf(second, first, $"{page}metrics", password));

        second.Do("join", token, "--host", "h1", "--disks", "none", "--yes").Refused(4, "has a host h1 already");
        _ = second.Kill(HostLayout.DraftOf(second.Files.MonStore), "", ["join", token, .. second.Wishes]);
        hosts[2].Do(["join", token, .. hosts[2].Wishes]).Refused(8, "it has been used");
        Assert.Matches("(?s)Token, as .*it has been used", hosts[2].Type(token, ["join", .. hosts[2].Wishes]));
        Assert.Empty(Directory.GetFiles(hosts[2].Files.Etc));
        Assert.Equal(JsonValueKind.Number,
            second.Do(["join", token, "--json", .. second.Wishes]).Json().GetProperty("mon").ValueKind);
        Assert.Equal("200", StatusOf(first, first, $"https://{second.Address}:9700/metrics", password));
        second.Do("join", "--disks", first.Disk).Refused(5, "osd.0, which runs on h1");
        KeepWhatIsInUse(second, Path.Combine(second.Files.Root, "lvm"));
        second.Do("token").Refused(8, "host.h2 may not");

        // Four hosts at once want the third monitor.
        await Task.WhenAll(hosts[2..].Select(host => Beside(() =>
        {
            string[] join = ["join", first.Do("token").Ok().Output.Trim(), .. host.Wishes];
            _ = host.Kill(host.Name == "h3" ? host.Files.HostKey : host.Files.Config, "", join);
            _ = host.Do(join).Ok();
            if (host.Name == "h3") { _ = host.Do(["join", .. host.Wishes]).Ok(); }
        })));
        Assert.Equal(3, hosts[5].Cli("mon", "ls", "--json").Json().GetArrayLength());
        Assert.Equal(6, hosts[5].Cli("osd", "ls", "--json").Json().GetArrayLength());
        string keys = first.Cli("auth", "ls").Ok().Output;
        Assert.All(hosts, host => Assert.Equal(File.Exists(host.Files.MonStore),
            keys.Contains($"worker.{host.Name}", StringComparison.Ordinal)));
        Assert.Single(hosts.Select(host =>
            File.ReadAllText(host.Files.Config).Replace(host.Files.Root, "", StringComparison.Ordinal)).Distinct());
        _ = first.Cli("pool", "create", "vol", "--pgs", "8").Ok();
    }

    /// <summary>A monitor whose store is not found stays, and so does a former OSD that LVM has now.</summary>
    private static void KeepWhatIsInUse(LabHost host, string disk)
    {
        _ = host.Program("cp", "--sparse=always", host.Disk, disk).Ok();
        using (FileStream file = File.OpenWrite(disk))
        {
            file.Position = 512;
            file.Write("LABELONE"u8);
        }
        host.Do("join", "--disks", disk).Refused(5, "an LVM physical volume");

        string moved = host.Files.MonStore + ".moved", environment = host.Files.EnvironmentOf(Server.Mon);
        File.Move(host.Files.MonStore, moved);
        File.WriteAllText(environment, $"FASTBLOCK_DEVICE={moved}\n");
        _ = host.Do("join", "--disks", "none").Ok();
        File.Move(moved, host.Files.MonStore); // fails if a new store was made
        File.Delete(environment);
    }

    /// <summary>A server that does not come back ends every restart, until it does.</summary>
    private static void FailToStart(LabHost host)
    {
        string environment = host.Files.EnvironmentOf(Server.Mon);
        File.WriteAllText(environment, "FASTBLOCK_OPTIONS=--nonsense\n");
        Assert.Equal(1, host.Do("restart").Code);
        CommandResult again = host.Do("restart");
        Assert.Equal(1, again.Code);
        Assert.Contains("no other server is stopped until mon is back", again.Error, StringComparison.Ordinal);
        File.Delete(environment);
        _ = host.Do("restart").Ok();
    }

    /// <param name="trusted">Host whose file of the authority is used.</param>
    private static string StatusOf(LabHost from, LabHost trusted, string url, string password) => from.Program("curl",
        "--silent", "--noproxy", "*", "--output", "/dev/null", "--write-out", "%{http_code}", "--cacert",
        trusted.Files.MetricsAuthority, "--user", $"any:{password}", url).Output;

    /// <summary>Restarts all hosts at once. Their logs show that no two servers were away at the same time.</summary>
    private static async Task RestartAsync(LabHost[] hosts)
    {
        List<string> before = [.. hosts.SelectMany(host => Directory.GetFiles(host.Files.Logs))];
        foreach (string log in before) { File.WriteAllText(log, ""); }
        await Task.WhenAll(hosts.Select(host => Beside(() =>
        {
            if (host.Name != "h2" || host.Kill(host.Files.Restart, "DONE=\"mon\"", "restart"))
            {
                _ = host.Do("restart").Ok();
            }
        })));
        List<(string Time, string Log, bool IsStop)> moments = [];
        foreach (string log in before)
        {
            foreach (string line in File.ReadAllLines(log))
            {
                bool isStop = line.EndsWith("stopping", StringComparison.Ordinal);
                bool isStart = line.Contains(" shards at ", StringComparison.Ordinal)
                    || line.Contains(" takes up to ", StringComparison.Ordinal)
                    || line.Contains(" listens on ", StringComparison.Ordinal);
                if (isStop || isStart) { moments.Add((line.Split(' ')[0], log, isStop)); }
            }
        }
        moments = [.. moments.OrderBy(moment => moment.Time, StringComparer.Ordinal)];
        Assert.Equal(6 + 3 + 3, moments.Where(moment => moment.IsStop).Select(moment => moment.Log).Distinct().Count());
        Assert.True(
            moments.Chunk(2).All(pair => pair is [{ IsStop: true }, { IsStop: false }] && pair[0].Log == pair[1].Log),
            string.Join("\n", moments));
    }

    private static void Leave(LabHost[] hosts)
    {
        LabHost first = hosts[0];
        _ = first.Cli("cluster", "set", "norebalance").Ok();
        first.Do("leave", "--yes").Refused(5, "norebalance");
        _ = first.Cli("cluster", "unset", "norebalance").Ok();
        first.Do("leave", "--cancel").Refused(5, "not leaving");
        if (first.Kill(first.Files.State, "LEAVING", "leave", "--yes")) { _ = first.Do("leave").Ok(); }
        Assert.Equal([first.Files.AdminKey], Directory.GetFiles(first.Files.Etc));
        Assert.Empty(Directory.GetFiles(first.Files.Lib));

        // The key that stays finds the other monitors, and a host without one takes the free place.
        CommandResult Admin(params string[] line) =>
            first.Program([Binary.Path, .. line, "--key", first.Files.AdminKey]);
        LabHost heir = hosts.Last(host => host != first && !File.Exists(host.Files.MonStore));
        Assert.Equal(JsonValueKind.Number,
            heir.Do("join", Admin("token").Ok().Output.Trim(), "--disks", "none", "--json")
            .Json().GetProperty("mon").ValueKind);
        Assert.Equal(5, Admin("osd", "ls", "--json").Json().GetArrayLength());
        Assert.DoesNotMatch("(host|worker).h1", Admin("auth", "ls").Ok().Output);

        _ = Admin("pool", "create", "wide", "--replicas", "5", "--pgs", "1").Ok();
        hosts[1].Do("leave", "--yes").Refused(5, "pool wide needs 5 hosts, and 4 would be left");

        // The disk is free again.
        _ = first.Do(["join", Admin("token").Ok().Output.Trim(), .. first.Wishes]).Ok();
        Shell.Until("health", () => hosts[5].Cli("health").Output.StartsWith("HEALTH_OK", StringComparison.Ordinal));
    }
}
