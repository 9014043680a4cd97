using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Kv;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Life;

/// <summary>Versions, and the settings that the monitors keep.</summary>
public sealed class ServerReportTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    public ServerReportTests()
    {
        for (uint osd = 0; osd < 3; osd++) { Upgrade(osd, "0.1.0"); }
    }

    [Theory]
    [InlineData("0.1.0", "0.2.0")]
    [InlineData("0.9.0", "0.10.0")]
    [InlineData("0.3.0-rc1", "0.3.0")]
    [InlineData("0.3.0-rc1", "0.3.0-rc2")]
    [InlineData("nonsense", "0.1.0")]
    public void Versions_have_an_order(string older, string newer) =>
        Assert.Equal((true, false), (ProductVersion.IsOlder(older, newer), ProductVersion.IsOlder(newer, older)));

    [Fact]
    public void Old_and_replaced_servers_are_named_and_the_cluster_stays_healthy()
    {
        _ = Report("vhost.h0", version: "9.0.0"); // a client does not make the others old
        Assert.False(_mon.HasHealth("VERSION_OLD"));
        Upgrade(0);
        Upgrade(1);
        _ = Report("osd.1", replaced: true);
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        Guid owner = new("bbbb0000-0000-0000-0000-000000000001");
        ImageRenewRequest renewal = new() { Image = image, Instance = UuidBytes.ToBytes(owner), Version = "0.1.0" };
        renewal.Generation = _mon.Acquire(image, owner).ImageAcquireResult.Generation;
        _ = _mon.Do(new ControlRequest { ImageRenew = renewal });
        HealthResult health = _mon.Health();
        Assert.Equal(HealthLevel.HealthOk, health.Level);
        Assert.Equal(
        [
            "osd.1 (h1) runs 0.2.0, and its executable has been replaced since it started", "osd.2 (h2) runs 0.1.0",
            "client (client bbbb) runs 0.1.0",
        ], health.Items.Single(item => item.Code == "VERSION_OLD").Details);

        _mon.Now += 12 * Units.NanosPerSecond; // the clients have ended
        Upgrade(2);
        _ = Report("osd.1");
        Assert.False(_mon.HasHealth("VERSION_OLD"));
        _mon.Facts.Reset(_mon.Now);
        Assert.All(_mon.Do(new ControlRequest { Versions = new() }).VersionsResult.Servers,
            server => Assert.Equal(("", false), (server.Version, server.Old)));
    }

    [Theory]
    [InlineData("osd", "spin_us", "10001", "osd.spin_us must be 0 to 10000")]
    [InlineData("osd", "spin_us", "1.5", "must be an integer")]
    [InlineData("osd", "poll", "fast", "must be one of")]
    [InlineData("osd", "pol", "busy", "did you mean 'poll'?")]
    [InlineData("osd", "mon.out_after_s", "1", "osd has no setting")]
    [InlineData("osd", "core_mask", "3", "counts only when a server starts")]
    [InlineData("nbd", "tls_clients", "a:read", "before it reaches the monitors")]
    [InlineData("odd", "poll", "busy", "did you mean 'osd'?")]
    [InlineData("osd.", "poll", "busy", "is no role")]
    [InlineData("osd.9", "poll", "busy", "there is no osd.9")]
    [InlineData("osd.01", "poll", "busy", "there is no osd.01")]
    [InlineData("vhost.a\nb", "poll", "busy", "not valid")]
    [InlineData("vhost.\u4e00", "log.level", "debug", "printable ASCII")]
    [InlineData("vhost.\u007f", "log.level", "debug", "printable ASCII")]
    public void A_wrong_setting_is_refused_with_the_reason(string target, string name, string value, string reason)
    {
        ulong revision = _mon.Store.Revision;
        ControlReply reply = Set(target, name, value);
        Assert.NotEqual(ControlStatus.StatusOk, reply.Status);
        Assert.Contains(reason, reply.Text, StringComparison.Ordinal);
        Assert.Equal(revision, _mon.Store.Revision);
    }

    [Fact]
    public void Servers_get_their_settings_and_those_that_use_others_are_named()
    {
        Upgrade(0);
        Upgrade(1);
        _ = Set("osd", "poll", "BUSY");
        _ = Set("osd.1", "log.level", "debug");
        _ = Set("mon", "max_recoveries", "9");
        SettingList first = Report("osd.0").SettingList, second = Report("osd.1").SettingList;
        Assert.Equal(["osd.poll \"busy\" osd", "log.level \"debug\" osd.1"],
            second.Settings.Select(setting => $"{setting.Name} {setting.Value} {setting.Source}"));
        Assert.Equal(["osd.0", "osd.1", "osd.2"], List("osd").Pending);
        _ = Report("osd.0", taken: first, source: "cluster osd");
        _ = Report("osd.1", taken: second, source: "file");
        ConfigListResult list = List("osd");
        Assert.Equal((2, 1), (list.Stored.Count, list.Pending.Count));
        Assert.Equal(["osd.1 uses osd.poll = \"sleep\", from its file"], list.Exceptions);

        _ = _mon.Do(new ControlRequest { ConfigSet = new() { Target = "osd", Name = "osd.poll", Unset = true } });
        Assert.Empty(Report("osd.0").SettingList.Settings);
        Assert.False(_mon.Store.TryGet("config/osd", out _));
    }

    [Theory]
    [InlineData("write_once")]
    [InlineData("osd.write_once")]
    public void A_setting_of_another_release_can_be_unset(string name)
    {
        SettingList stored = new() { Settings = { new Setting { Name = "osd.write_once", Value = "\"all\"" } } };
        MonChanges changes = new(_mon.Store);
        changes.Put("config/osd", stored.ToByteArray());
        _mon.Apply(changes);
        Assert.Equal("", _mon.Do(new() { ConfigSet = new() { Target = "osd", Name = name, Unset = true } }).Text);
        Assert.False(_mon.Store.TryGet("config/osd", out _));
    }

    [Fact]
    public void Reports_and_settings_have_limits()
    {
        Assert.Equal(ControlStatus.StatusInvalid, Report("osd.0", role: PeerRole.Client).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Report("osd.7").Status);
        Assert.Equal(ControlStatus.StatusInvalid, Report("vhost.a", source: new string('x', 9000)).Status);
        Assert.Equal(ControlStatus.StatusInvalid, Report("vhost.a", source: "\u001b[2J").Status);
        Assert.Equal(ControlStatus.StatusInvalid, Report("vhost.a", source: "\u009b2J").Status);
        for (int i = 0; i <= MonLimits.ClientsListed; i++) { _ = Report($"vhost.h{i}"); }
        Assert.Equal(MonLimits.ClientsListed, _mon.Facts.Servers.Clients(_mon.Now).Count);
        Assert.True(Report("osd.0").SettingList.NextMs > 4000);
        for (int i = 0; i < MonLimits.ConfigTargets; i++) { _ = Set($"vhost.h{i}", "poll", "busy"); }
        Assert.Equal(ControlStatus.StatusFailed, Set("osd", "poll", "busy").Status);
        Assert.Equal(ControlStatus.StatusOk, Set("vhost.h7", "log.level", "warn").Status);
    }

    [Theory]
    [InlineData('x', KvLimits.MaxKeyBytes - 2, KvLimits.MaxValueBytes - 8, true)]
    [InlineData('x', KvLimits.MaxKeyBytes - 1, 1, false)]
    [InlineData('\u4e00', 85, 1, false)]
    [InlineData('x', 1, KvLimits.MaxValueBytes - 7, false)]
    public void No_change_is_proposed_that_the_device_cannot_hold(char letter, int letters, int bytes, bool isHeld)
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(new string(letter, letters), new byte[bytes]);
        Assert.Equal(isHeld, MonStore.IsReadableAsync(changes.ToTransaction(), WorkSteps.None).TakeResult());
    }

    [Fact]
    public void The_reports_of_two_keys_stay_apart_and_name_their_keys()
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Auth = AuthMode.AuthOptional }).ToBytes());
        changes.Put(new AuthRecord { Name = "a", Keys = { new AuthKey { PublicKey = KeyOf("a") } } });
        changes.Put(new AuthRecord { Name = "b", Keys = { new AuthKey { PublicKey = KeyOf("b") } } });
        _mon.Apply(changes);
        _mon.Now += 3 * Units.NanosPerSecond;
        ControlRequest show = new() { ConfigList = new() { Target = "vhost.h0", OfServer = true } };
        Assert.Equal(ControlStatus.StatusOk, Report("vhost.h0", key: "a").Status);
        Assert.Equal("a", _mon.Do(show).ConfigListResult.Server.KeyName);

        _ = Report("vhost.h0", version: "0.3.0", key: "b"); // with the same uuid
        Assert.Equal(["a 0.2.0", "b 0.3.0"], _mon.Do(new ControlRequest { Versions = new() }).VersionsResult.Servers
            .Where(server => server.Name == "vhost.h0").Select(server => $"{server.KeyName} {server.Version}").Order());
        Assert.Contains("different keys", _mon.Do(show).Text, StringComparison.Ordinal);
        _mon.Facts.Servers.ForgetClient(_mon.Client, "b");
        Assert.Equal("a", _mon.Do(show).ConfigListResult.Server.KeyName);
    }

    [Fact]
    public void The_health_makes_no_rows_of_current_servers()
    {
        for (int i = 0; i < MonLimits.ClientsListed; i++) { _ = Report($"vhost.h{i}", version: "0.1.0"); }
        _ = _mon.Health();
        long before = GC.GetAllocatedBytesForCurrentThread();
        _ = _mon.Health();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 40 * MonLimits.ClientsListed);
    }

    private static ByteString KeyOf(string name) => ByteString.CopyFromUtf8(name.PadRight(PublicKey.SizeBytes));

    private void Upgrade(uint osd, string version = "0.2.0")
    {
        OsdHeartbeatRequest heartbeat = _mon.HeartbeatOf(osd);
        heartbeat.Version = version;
        _ = _mon.Do(new ControlRequest { OsdHeartbeat = heartbeat });
    }

    private ControlReply Set(string target, string name, string value) =>
        _mon.Do(new ControlRequest { ConfigSet = new() { Target = target, Name = name, Value = value } });

    private ConfigListResult List(string target) =>
        _mon.Do(new ControlRequest { ConfigList = new() { Target = target } }).ConfigListResult;

    private ControlReply Report(string name, string version = "0.2.0", bool replaced = false, SettingList? taken = null,
        string source = "default", PeerRole? role = null, string? key = null)
    {
        bool isOsd = RunTimeSettings.RoleOf(name) == "osd";
        Caller caller = new(role ?? (isOsd ? PeerRole.Osd : PeerRole.Client), isOsd ? (uint)(name[^1] - '0') : 0, "",
            default, Guid.NewGuid(), false);
        if (key is not null) { caller = new(PeerRole.Client, 0, key, new(KeyOf(key).Span), _mon.Client, true); }
        ServerReport report = new()
        {
            Name = name,
            KeyName = "invented",
            Version = version,
            Replaced = replaced,
            Taken = RunTimeSettings.StampOf(taken?.Settings ?? []),
            Settings = { new Setting { Name = "osd.poll", Value = "\"sleep\"", Source = source } },
        };
        return _mon.Commands.Evaluate(new ControlRequest { ServerReport = report }, caller, _mon.Now, 0).Reply;
    }
}
