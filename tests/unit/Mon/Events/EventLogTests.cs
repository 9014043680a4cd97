using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Cli.Events;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Events;

public sealed class EventLogTests
{
    private static readonly Guid First = new("0000000a-0000-0000-0000-000000000001");
    private static readonly Guid Second = new("000b000b-0000-0000-0000-000000000002");

    private readonly MonFixture _mon = new(secrets: new PrngSecrets(new Prng(7)));
    private ulong _seen;

    public EventLogTests()
    {
        _mon.Events = new EventLog(_mon.Store);
        _ = _mon.WithOsds(4).WithPool();
    }

    [Fact]
    public void The_life_of_an_OSD_is_told()
    {
        List<string> start = News();
        Assert.Equal(["OSD_ADDED osd.0 on h0 was added, with 1 GiB", "OSD_UP osd.0 on h0 is up, at 10.0.0.1:7000"],
            start[..2]);
        Assert.Equal("POOL_CREATED pool vol was made, with 3 replicas and 8 PGs", start[^1]);
        Silence(osd: 3, seconds: 3);
        Assert.Equal(["OSD_DOWN osd.3 on h3 is down: it is silent"], News());
        Silence(osd: 3, seconds: 600);
        Assert.Equal(["OSD_OUT osd.3 on h3 is out: it was silent for too long"], News());
        Boot(3);
        Assert.Equal(["OSD_UP", "OSD_IN"], Codes());
        Stop(3);
        Assert.Equal(["OSD_DOWN osd.3 on h3 was stopped"], News());
        Do(new() { OsdReweight = new() { Id = 3, Weight = 5 } });
        Do(new() { OsdMove = new() { Ids = { 3u }, Host = "h9" } });
        Do(new() { OsdMark = new() { Ids = { 3u }, In = false } });
        Do(new() { OsdRemove = new() { Id = 3, Force = true } });
        Do(new() { ClusterFlags = new() { Set = (ulong)ClusterFlag.Noout } });
        Assert.Equal(["OSD_REWEIGHTED", "OSD_MOVED", "OSD_OUT", "OSD_REMOVED", "FLAG_SET"], Codes());
    }

    [Fact]
    public void Rarer_events_have_their_texts()
    {
        ByteString process = UuidBytes.ToBytes(First);
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        ulong generation = _mon.Acquire(image, First).ImageAcquireResult.Generation;
        Do(new() { PoolCreate = new() { Name = "spare", PgCount = 1 } });
        Do(new() { AuthMode = new() { Mode = AuthMode.AuthOptional } });
        Do(new() { AuthAdd = new() { Name = "vm1", PublicKey = KeyOf(1), May = (ulong)AuthRight.SeeStatus } });
        Do(Reserve(ReservationAction.ReservationRegister));
        _ = News();
        (ControlRequest Request, string Event)[] table =
        [
            (Gateway(stopping: false), "GATEWAY_UP gateway g on h is up"),
            (Gateway(stopping: true), "GATEWAY_DOWN gateway g on h was stopped"),
            (new() { GatewayForget = new() { Name = "g" } }, "GATEWAY_REMOVED gateway g was forgotten"),
            (Reserve(ReservationAction.ReservationClear),
                "RESERVATION_TAKEN image vol/demo had its reservation preempted or cleared"),
            (new() { Turn = new() { Holder = process, Host = "h1" } },
                "RESTART_BEGUN h1 took the turn to restart its servers"),
            (new() { Turn = new() { Holder = process, Host = "h1", Release = true } },
                "RESTART_ENDED h1 gave back the turn to restart its servers"),
            (new() { AuthRights = new() { Name = "vm1", May = (ulong)AuthRight.AddOsds } },
                "KEY_RIGHTS client vm1 has other rights"),
            (new() { AuthRotate = new() { Name = "vm1", PublicKey = KeyOf(2) } },
                "KEY_ROTATED client vm1 has a new key beside the old one"),
            (new() { AuthRotate = new() { Name = "vm1", Finish = true, Force = true } },
                "KEY_ROTATED client vm1 has only its new key"),
            (new() { AuthRemove = new() { Name = "vm1" } }, "KEY_REMOVED client vm1 was removed"),
            (new() { PoolRemove = new() { Name = "spare" } }, "POOL_REMOVED pool spare was removed"),
        ];
        foreach ((ControlRequest request, string text) in table)
        {
            Do(request);
            Assert.Equal([text], News());
        }

        // The way to these states is long, so only their changes are made.
        PgInfo pg = _mon.Map.Pgs.First();
        Note(null, changes => changes.Put(_mon.Map.Osds[0] with { Full = true }));
        Note(null, changes => changes.Put(_mon.Map.Osds[0] with { Full = false }));
        Note(null, changes => changes.Put(_mon.Map.Osds[1] with { Key = new PublicKey(KeyOf(3).Span) }));
        Note(null, changes => changes.Put(_mon.Map.Osds[1] with { Key = new PublicKey(KeyOf(4).Span) }));
        Note(null, changes => changes.Put(_mon.Map.Osds[0] with { IsRestored = true }));
        Do(new() { OsdMark = new() { ClearRestored = { 0u } } });
        Note(new() { PgRecover = new() { Pg = pg.Id.Value, From = 2 } }, changes => changes.Put(pg));
        Note(new() { PgRecover = new() { Pg = pg.Id.Value, Empty = true } }, changes => changes.Put(pg));
        Assert.Equal(
        [
            "OSD_FULL osd.0 on h0 is full", "OSD_NOT_FULL osd.0 on h0 has free space again",
            "KEY_ROTATED osd.1 on h1 has a new key",
            "OSD_MARK_CLEARED osd.0 on h0 is no longer marked as restored",
            $"PG_RECOVERED pg {pg.Id} continues from osd.2", $"PG_RECOVERED pg {pg.Id} starts over, empty",
        ], News());

        static ByteString KeyOf(byte number) =>
            ByteString.CopyFrom(Enumerable.Repeat(number, PublicKey.SizeBytes).ToArray());

        void Note(ControlRequest? request, Action<MonChanges> fill)
        {
            MonChanges changes = new(_mon.Store);
            fill(changes);
            _mon.Events!.Note(changes, request, null, default, _mon.Now, _mon.WallMillis);
            _mon.Apply(changes);
        }

        ControlRequest Gateway(bool stopping) => new()
        {
            GatewayAnnounce = new()
            {
                Name = "g",
                Host = "h",
                Instance = process,
                Addresses = { "10.0.0.1:4420" },
                Stopping = stopping,
            },
        };

        ControlRequest Reserve(ReservationAction action) => new()
        {
            Reservation = new()
            {
                Image = image,
                Instance = process,
                Generation = generation,
                Host = process,
                Action = action,
                CurrentKey = action is ReservationAction.ReservationClear ? 5UL : 0,
                OtherKey = 5,
            },
        };
    }

    [Fact]
    public void The_life_of_an_image_is_told_but_not_its_daily_use()
    {
        _ = News();
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        Release(image, First, _mon.Acquire(image, First));
        _ = _mon.Acquire(image, First);
        Assert.NotEqual(ControlStatus.StatusOk, _mon.Acquire(image, Second).Status);
        _ = _mon.Acquire(image, Second, takeOver: true);
        ImageBan ban = new() { Host = "vm7", ForMs = 59_000 };
        Release(image, First, _mon.Do(new()
        {
            ImageAcquire = new() { Image = image, Instance = UuidBytes.ToBytes(First), TakeOver = true, Ban = ban },
        }));
        ControlRequest resize = new()
        {
            ImageResize = new() { Pool = "vol", Name = "demo", SizeBytes = 2 * Units.GiB },
        };
        Do(resize);
        _ = _mon.Repeat(resize);
        Do(new() { ImageRename = new() { Pool = "vol", Name = "demo", NewName = "db" } });
        Do(new() { ImageRemove = new() { Pool = "vol", Name = "db" } });
        Assert.Equal(
        [
            "IMAGE_CREATED image vol/demo was made, with 1 GiB",
            "IMAGE_TAKEN_OVER image vol/demo was taken from client 0000 by client 000b",
            "IMAGE_FENCED image vol/demo was fenced against client 000b; host vm7 is kept away until "
                + "1970-01-01 00:01:00 UTC",
            "IMAGE_RESIZED image vol/demo was resized from 1 GiB to 2 GiB",
            "IMAGE_RENAMED image vol/demo is now called db",
            "IMAGE_REMOVED image vol/db was removed",
        ], News());
    }

    [Fact]
    public void Health_is_told_once_also_by_a_new_leader_and_costs_no_revision_at_rest()
    {
        _ = News();
        Assert.False(Review());
        Do(new() { ClusterFlags = new() { Set = (ulong)ClusterFlag.Noout } });
        Assert.True(Review());
        Assert.Equal(["FLAG_SET", "HEALTH_RAISED"], Codes());
        _mon.Events = new EventLog(_mon.Store);
        Assert.False(Review());
        Do(new() { ClusterFlags = new() { Clear = (ulong)ClusterFlag.Noout } });
        Assert.True(Review());
        Assert.Equal(["FLAG_UNSET noout was unset", "HEALTH_CLEARED CLUSTER_FLAGS is over"], News());
    }

    [Fact]
    public void A_flapping_OSD_is_counted_and_its_last_state_is_told()
    {
        _ = News();
        for (int i = 0; i < 500; i++)
        {
            Boot(3);
            Stop(3);
        }
        Stop(2);
        List<string> burst = News();
        Assert.Equal((EventLog.SubjectBurst, "OSD_DOWN osd.2 on h2 was stopped"), (burst.Count, burst[^1]));
        _mon.Now += 60 * Units.NanosPerSecond;
        Assert.True(Review());
        EventRecord last = Assert.Single(List(new() { After = _seen }).Events, one => one.LeftOut > 0);
        Assert.Equal(("osd.3 on h3 was stopped", 1000UL - EventLog.SubjectBurst), (last.Text, last.LeftOut));
    }

    [Fact]
    public void Ten_thousand_images_cost_no_revision_and_push_no_other_event_out()
    {
        int before = News().Count;
        ulong revision = _mon.Store.Revision;
        for (int i = 0; i < 10_000; i++)
        {
            _mon.Now += Units.NanosPerSecond / 10;
            _ = _mon.CreateImage($"i{i}");
        }
        Assert.Equal(revision + 10_000, _mon.Store.Revision);
        Assert.True(Review(new HealthResult()));
        List<EventRecord> all = [];
        for (EventsResult page = new() { More = true }; page.More; all.AddRange(page.Events))
        {
            page = List(new() { Before = all.Count > 0 ? all[^1].Number : 0 });
            Assert.InRange(page.Events.Count, 0, EventStore.PageEvents);
        }
        Assert.Equal(before + EventStore.Slots, all.Count);
        Assert.Equal(all.Count,
            _mon.Store.Values.Count(pair => pair.Key.StartsWith("event/", StringComparison.Ordinal)));
        Assert.Equal(all.Select(one => one.Number).Distinct().OrderDescending(), all.Select(one => one.Number));
        // the burst, and one for each of 999 seconds
        Assert.Equal($"{10_000 - EventLog.RingBurst - 999} events about images came too fast to be kept", all[0].Text);
    }

    [Fact]
    public void Readers_choose_by_count_number_and_time()
    {
        _mon.WallMillis = 5000;
        _ = (_mon.CreateImage("a"), _mon.CreateImage("b"));
        EventsResult two = List(new() { Count = 2 });
        Assert.True(two.More);
        Assert.Equal(two.Events, List(new() { SinceMs = 5000 }).Events);
        Assert.Equal([two.Events[0]], List(new() { After = two.Newest - 1 }).Events);
        Assert.Equal(new EventsResult { Newest = two.Newest }, List(new() { After = ulong.MaxValue }));
    }

    [Fact]
    public void Each_reader_sees_what_its_rights_show_and_no_event_has_a_secret()
    {
        const string Secret = "DHHC-1:00:ia6zGodOr4SEG0Zzaw398rpY0wqipUWj4jWjUh4HWUz6aQ2n:";
        Do(new() { AuthMode = new() { Mode = AuthMode.AuthOptional, Name = "root", PublicKey = Key(1) } });
        _ = News();
        As("root", 1);
        _ = (_mon.CreateImage("mine"), _mon.CreateImage("theirs"));
        AuthGrantName mine = new() { Level = AuthLevel.Read, Pool = "vol", Image = "mine" };
        Do(new() { AuthAdd = new() { Name = "eye", PublicKey = Key(2), May = 4, Grants = { mine } } });
        Do(new() { AuthAdd = new() { Name = "vm", PublicKey = Key(3), Grants = { mine } } });
        Do(new() { SubsystemCreate = new() { Subsystem = "db" } });
        HostSecretRecord host = new() { Host = "nqn.2014-08.org.example:host", Secret = Secret };
        Do(new() { HostSecret = new() { Subsystem = "db", Host = host } });
        Do(new() { ConfigSet = new() { Target = "osd", Name = "poll", Value = "busy" } });
        EventsResult all = List(new() { After = _seen });
        Assert.Equal(["CONFIG_SET", "SUBSYSTEM_CHANGED", "SUBSYSTEM_CHANGED", "KEY_ADDED", "KEY_ADDED", "IMAGE_CREATED",
            "IMAGE_CREATED"], all.Events.Select(one => one.Code));
        Assert.All(all.Events,
            one => Assert.EndsWith("(by root)", EventsCommand.LineOf(one), StringComparison.Ordinal));
        Assert.DoesNotContain(Secret[10..20], Encoding.Latin1.GetString(all.ToByteArray()), StringComparison.Ordinal);

        Do(new() { ConfigSet = new() { Target = "nbd.vol/theirs", Name = "log.level", Value = "debug" } });
        As("eye", 2);
        Assert.Equal([("poll of osd was set to busy", ""), ("image vol/mine was made, with 1 GiB", "")],
            List(new() { After = _seen }).Events.Select(one => (one.Text, one.By)));
        As("vm", 3);
        Assert.Equal(ControlStatus.StatusPermission, _mon.Do(new() { Events = new() }).Status);
    }

    [Fact]
    public void A_command_without_a_text_of_its_own_appears_by_its_name_alone()
    {
        NewEvent? one = CommandEvents.Of(new() { AuthRotate = new() { Name = "secret" } }, _mon.Map);
        Assert.Equal(new NewEvent(EventRing.Admin, "COMMAND", "auth rotate"), one);
    }

    [Fact]
    public void A_long_text_is_cut_between_characters()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        foreach (Guid owner in (Guid[])[First, Second])
        {
            ImageAcquireRequest take = new() { Image = image, Instance = UuidBytes.ToBytes(owner), TakeOver = true };
            take.Description = new string('€', 100);
            Do(new() { ImageAcquire = take });
        }
        string text = List(new() { Count = 1 }).Events[0].Text;
        Assert.EndsWith("€", text, StringComparison.Ordinal);
        Assert.InRange(Encoding.UTF8.GetByteCount(text), EventLog.TextBytes - 2, EventLog.TextBytes);
    }

    [Fact]
    public void The_manual_has_every_code()
    {
        string page = File.ReadAllText(RepositoryFiles.PathOf("docs/operate/events.md"));
        string source = string.Concat(
            Directory.GetFiles(RepositoryFiles.PathOf("Roles/Mon/Events")).Select(File.ReadAllText));
        Assert.All(Regex.Matches(source, "\"([A-Z_]{5,})\""),
            code => Assert.Contains($"`{code.Groups[1].Value}`", page, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("90s", 910_000)]
    [InlineData("1970-01-02", 86_400_000)]
    [InlineData("1970-01-01 00:01", 60_000)]
    [InlineData("1970-01-01 00:00:07 UTC", 7000)]
    [InlineData("1970-01-01T02:00:01+02:00", 1000)]
    public void Since_takes_ages_and_times(string text, long millis) =>
        Assert.Equal(millis, EventsCommand.ParseSince(text, nowMillis: 1_000_000));

    [Theory]
    [InlineData("")]
    [InlineData("2025")]
    [InlineData("-5m")]
    [InlineData("yesterday")]
    [InlineData("2025-13-01")]
    public void Since_refuses_the_rest(string text) =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<OperatorException>(() => EventsCommand.ParseSince(text, 0)).Code);

    private static ByteString Key(byte number) =>
        ByteString.CopyFrom([.. Enumerable.Repeat(number, PublicKey.SizeBytes)]);

    private void As(string name, byte key) =>
        _mon.Caller = new Caller(PeerRole.Client, 0, name, new PublicKey(Key(key).Span), Guid.Empty, true);

    private void Do(ControlRequest request)
    {
        ControlReply reply = _mon.Do(request);
        Assert.True(reply.Status is ControlStatus.StatusOk, $"{request.CommandCase}: {reply.Text}");
    }

    private void Boot(uint osd) => Do(new() { OsdBoot = MonFixture.BootOf(osd) });

    private void Stop(uint osd)
    {
        OsdHeartbeatRequest self = _mon.HeartbeatOf(osd);
        Do(new() { OsdStop = new() { Id = osd, DeviceUuid = self.DeviceUuid, Boots = self.Boots } });
    }

    private void Release(ulong image, Guid owner, ControlReply acquired) => Do(new()
    {
        ImageRelease = new()
        {
            Image = image,
            Instance = UuidBytes.ToBytes(owner),
            Generation = acquired.ImageAcquireResult.Generation,
        },
    });

    private void Silence(uint osd, long seconds)
    {
        _mon.Now += seconds * Units.NanosPerSecond;
        for (uint other = 0; other < osd; other++) { Do(new() { OsdHeartbeat = _mon.HeartbeatOf(other) }); }
        _ = _mon.Tick();
    }

    private bool Review(HealthResult? health = null)
    {
        health ??= _mon.Health();
        if (_mon.Events!.Review(health, _mon.Now, _mon.WallMillis) is not { } changes) { return false; }
        _mon.Apply(changes);
        return true;
    }

    private EventsResult List(EventsRequest request) => _mon.Do(new() { Events = request }).EventsResult;

    /// <summary>Returns the events since the last call, the oldest first.</summary>
    private List<string> News()
    {
        EventsResult result = List(new() { After = _seen });
        _seen = result.Newest;
        return [.. result.Events.Reverse().Select(one => $"{one.Code} {one.Text}")];
    }

    private List<string> Codes() => News().ConvertAll(line => line.Split(' ')[0]);
}
