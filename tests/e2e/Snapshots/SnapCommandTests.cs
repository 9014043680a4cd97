using System;
using System.Diagnostics;
using System.IO;
using System.Text.Json;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Snapshots;

/// <summary>The commands about snapshots, groups and the trash, on processes. vol/demo has a running owner.</summary>
[Collection(E2eCollection.Name)]
public sealed class SnapCommandTests : IDisposable
{
    private readonly VstartCluster _cluster = VstartCluster.Start("--osds", "1", "--size", "512M", "--pgs", "4");

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Snapshots_groups_schedules_and_the_trash_work_together()
    {
        _ = Json("image create vol/a --size 8M");
        ulong id = Json("snap create vol/demo@s vol/a@s").GetProperty("id").GetUInt64();
        Assert.Equal(id, Json("snap ls vol/a")[0].GetProperty("id").GetUInt64());
        Run("snap create vol/a@s").Refused(4, "already");
        Assert.Equal("vol/a@t", Json("snap rename vol/a@s t").GetProperty("snapshot").GetString());
        Assert.Equal("vol/a@t\n", _cluster.Cli("complete",
            $"fastblock --config {_cluster.Root}/fastblock.toml --timeout 60 snap rm vol/a@").Ok().Output);
        _ = Json("subsystem create db");
        _ = Json("subsystem add db vol/a@t");
        Assert.Contains("vol/a@t", Run("subsystem ls").Ok().Output, StringComparison.Ordinal);
        _ = Json("subsystem remove db vol/a@t");

        _ = Json("group create vol/db vol/a vol/demo");
        _ = Json("group snap create vol/db@g");
        _ = Json("group remove vol/db vol/a");
        Assert.Equal(1, Json("group ls")[0].GetProperty("images").GetArrayLength());
        Assert.Equal(2, Json("group snap ls vol/db")[0].GetProperty("images").GetArrayLength());
        Assert.Equal(4, Json("df").GetProperty("pools")[0].GetProperty("snapshots").GetInt32());
        _ = Json("group snap rm vol/db@g");
        _ = Json("snap schedule add vol/db --group --every 1d --keep daily=3 --keep last=2");
        Assert.Equal("last=2,daily=3", Json("snap schedule ls")[0].GetProperty("keep").GetString());
        Assert.All(["vol", "vol/demo", "vol/db --group"],
            target => Assert.Equal(1, Json($"snap schedule ls {target}").GetArrayLength()));
        Run("snap schedule ls vol/nope").Refused(3, "no image");
        Assert.Equal(0, Json("snap schedule ls vol/a").GetArrayLength());
        Shell.Until("the first run", () => Json("group snap ls vol/db").GetArrayLength() > 0);
        _ = Json("snap schedule rm vol/db --group");

        Run("pool set vol --grace 7").Refused(2, "such as 15m");
        _ = Json("pool set vol --grace 7d --max-lock 2d");
        _ = Json("snap lock vol/a@t --for 1d");
        _ = Json("group snap create vol/db@kept");
        _ = Json("group snap lock vol/db@kept --for 1d");
        _ = Json("group snap create vol/db@later");
        Assert.Equal(5, Run("group snap purge vol/db").Code);
        Assert.Equal(1, Json("group snap ls vol/db").GetArrayLength());
        _ = Json("group snap create vol/db@too");
        _ = Json("group snap lock vol/db@too --for 1d");
        Assert.Contains("2 stay", Run("group snap purge vol/db").Error, StringComparison.Ordinal);
        long first = Json("trash mv vol/a").GetProperty("id").GetInt64();
        _ = Json("image create vol/a --size 1M");
        _ = Json("image rm vol/a");
        Assert.Equal((1, 2), (Json("image ls").GetArrayLength(), Json("trash ls").GetArrayLength()));
        Run("trash restore vol/a").Refused(2, "has 2 images");
        Assert.True(Run("trash purge vol") is { Code: 5, Output: "0 removed, 2 still in the trash\n" });
        CommandResult forced = Run("trash purge vol --force --json");
        Assert.Equal((5, 1), (forced.Code, JsonElement.Parse(forced.Output).GetProperty("kept").GetArrayLength()));
        _ = Json($"trash restore vol/{first} --image b");
        Run("snap rm vol/b@t --force").Refused(5, "is locked until");
    }

    [Fact]
    public void Refusals_name_the_way_on()
    {
        _ = Json("image create vol/a --size 8M");
        _ = Json("group create vol/db vol/a vol/demo");
        _ = Json("group snap create vol/db@g");
        _ = Json("image resize vol/a --size 9M");
        Assert.Equal(8 << 20, Json("image info vol/a@g").GetProperty("size_bytes").GetInt64());
        Run("image info vol/a@none").Refused(3, "no snapshot");
        Assert.All(["snap du vol/db", "snap create vol/db@s", "snap rollback vol/db@g", "image export vol/db@g -"],
            line => Run(line).Refused(3, "is a group"));
        Run("group snap create vol/a@s").Refused(3, "is an image");
        string key = Path.Combine(_cluster.Root, "part.key");
        Assert.Contains("snap create vol/a@", Run($"auth add part --backup vol/a --out {key}").Ok().Output,
            StringComparison.Ordinal);
        Run("image diff --from-snap gone vol/a").Refused(3, "full backup");
        Run($"group snap create vol/db@s --key {key}").Refused(3, "--add --backup POOL/IMAGE");
        Run($"snap rollback vol/a@g --key {key}").Refused(8, "needs --manage");
        Run("image rm vol/a@g").Refused(2, "but a snapshot");
        _cluster.Kill("nbd");
        _cluster.Kill("osd.0");
        Run("snap create vol/demo@s --timeout 8").Refused(6, "taken: vol/demo");
        Assert.Contains("no PG was found equal", Run("fsck --compare --timeout 5").Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_backup_from_before_a_lock_costs_no_locked_snapshot()
    {
        string store = Path.Combine(_cluster.Root, "mon.0.img");
        _ = Json("snap create vol/demo@s");
        _ = Json($"mon backup {store}.backup");
        _ = Json($"image create vol/e --size 1M --encrypt --image-key {store}.key");
        _ = Json("snap create vol/e@s");
        _ = Json("pool set vol --max-lock 2d");
        _ = Json("snap lock vol/e@s --for 1d");
        _ = Json("snap ls vol/e");
        _cluster.Stop();
        File.Delete(store);
        _ = Json($"mon restore {store}.backup --device {store}");
        using Process mon = Serve("mon", store);
        try
        {
            Run("snap rm vol/demo@s --force").Refused(5, "may lack locks");
            using Process osd = Serve("osd", Path.Combine(_cluster.Root, "osd.0.img"));
            try
            {
                Shell.Until("the OSD", () => Run("health").Output.Contains("MON_STORE_OLD", StringComparison.Ordinal));
                Run("mon recover").Refused(5, "lack the keys of vol/e");
                Assert.Contains("KEYS of image vol/e", Run("mon recover --force").Output, StringComparison.Ordinal);
                _ = Json("snap rm vol/demo@s --force");
            }
            finally { osd.Kill(); }
        }
        finally { mon.Kill(); }

        Process Serve(string role, string device) =>
            Shell.Start(Binary.Path, [role, "--device", device, "--config", $"{_cluster.Root}/fastblock.toml"]);
    }

    [Fact]
    public void After_runs_whenever_before_has_begun()
    {
        string trace = Path.Combine(_cluster.Root, "trace");
        _ = Create("s", "echo noise").Json();
        Assert.Equal("before\nafter\n", File.ReadAllText(trace));
        Create("s", "true").Refused(4, "already");
        Assert.False(File.Exists(trace));
        _cluster.Cli("snap", "create", "vol/demo@s", "--if-missing", "--before", "true").Refused(4, "remove it");
        // The hook plays an earlier attempt that arrives late.
        string late = $"{Binary.Path} snap create vol/demo@late --config {_cluster.Root}/fastblock.toml";
        _cluster.Cli("snap", "create", "vol/demo@late", "--if-missing", "--before", $"{late} >/dev/null 2>&1")
            .Refused(4, "remove it");
        Create("t", "exit 3").Refused(1, "--before ended with exit code 3");
        Assert.Equal("before\nafter\n", File.ReadAllText(trace));
        _ = Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => Create("t", "kill -TERM $PPID; sleep 2").Ok());
        Assert.Equal("before\nafter\n", File.ReadAllText(trace));

        CommandResult Create(string name, string before)
        {
            File.Delete(trace);
            return _cluster.Cli("snap", "create", $"vol/demo@{name}", "--json",
                "--before", $"echo before >> {trace}; {before}", "--after", $"echo after >> {trace}");
        }
    }

    [Fact]
    public void Names_and_locks_come_back_from_the_osds()
    {
        string store = Path.Combine(_cluster.Root, "mon.0.img");
        _ = Json("snap create vol/demo@gone");
        _cluster.Stop();
        _ = Shell.Run("cp", "--sparse=always", store, $"{store}.old").Ok();
        _cluster.StartMissing();
        _ = Json("snap rm vol/demo@gone --force");
        _ = Json("snap create vol/demo@new");
        _ = Json("pool set vol --max-lock 2d");
        _ = Json("snap lock vol/demo@new --for 1d");
        _ = Json("group create vol/db vol/demo");
        _cluster.Stop();
        File.Move($"{store}.old", store, overwrite: true);
        _cluster.StartMissing();
        _ = Run("mon recover --without-last-changes").Ok(); // an OSD may be slow to come
        JsonElement only = Assert.Single(Json("snap ls vol/demo").EnumerateArray());
        Assert.Equal(("new", true, true), (only.GetProperty("name").GetString(),
            only.GetProperty("locked").GetBoolean(), only.GetProperty("before_recovery").GetBoolean()));
        _ = Json("group snap create vol/db@after");
    }

    private CommandResult Run(string line) => _cluster.Cli(line.Split(' '));

    private JsonElement Json(string line) => Run($"{line} --json").Json();
}
