using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Cli.Watch;
using Fastblock.Roles.Mon.Page;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;
using Fastblock.Tests.Unit.Mon;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Watch;

/// <summary>The leading monitor's use of the figures in renewals and heartbeats.</summary>
public sealed class TopTests
{
    private static readonly Guid Client = new("bbbbbbbb-0000-0000-0000-000000000001");

    private readonly MonFixture _mon = new MonFixture(secrets: new PrngSecrets(new Prng(7))).WithOsds(3).WithPool();
    private readonly ulong _db, _web;

    public TopTests() =>
        (_db, _web) = (_mon.CreateImage("db").ImageCreateResult.Id, _mon.CreateImage("web").ImageCreateResult.Id);

    private ulong Own(ulong image) => _mon.Acquire(image, Client, takeOver: true).ImageAcquireResult.Generation;

    private void Renew(ulong image, ulong generation, IoLoad? load, ulong source = 1, bool closed = false)
    {
        load?.Source = source;
        _ = _mon.Do(new ControlRequest
        {
            ImageRenew = new ImageRenewRequest
            {
                Image = image,
                Instance = UuidBytes.ToBytes(Client),
                Generation = generation,
                Description = "nbd on h7, pid 5",
                Closed = closed,
                Load = load,
            },
        });
    }

    private TopResult Top(LoadOrder order = LoadOrder.Iops, uint limit = 0) =>
        _mon.Do(new ControlRequest { TopImages = new TopRequest { Order = order, Limit = limit } }).TopResult;

    private static string Names(TopResult top) => string.Join(' ', top.Images.Select(image => image.Name));

    private void Beat(uint osd, IoLoad? load = null, string metrics = "")
    {
        OsdHeartbeatRequest beat = _mon.HeartbeatOf(osd);
        (beat.Load, beat.Metrics) = (load, metrics.Length == 0 ? null : new MetricsTarget { Address = metrics });
        _ = _mon.Do(new ControlRequest { OsdHeartbeat = beat });
    }

    private OverviewResult Overview() =>
        _mon.Do(new ControlRequest { Overview = new OverviewRequest() }).OverviewResult;

    [Fact]
    public void Owner_and_readers_add_up_until_they_close_or_fall_silent()
    {
        ulong generation = Own(_db);
        Renew(_db, generation, new IoLoad { Writes = 100, WriteWait = 0.1f });
        Renew(_db, 0, new IoLoad { Reads = 20 }, source: 3);
        Renew(_db, 0, new IoLoad { Reads = 30 }, source: 5); // the same process has it open twice
        Renew(_db, 0, new IoLoad { Reads = 40 }, source: 5);
        Renew(_web, Own(_web), load: null); // an older client
        ImageLoad row = Assert.Single(Top().Images);
        Assert.Equal(("vol/db", 3u, 60f, 100f), (row.Name, row.Clients, row.Load.Reads, row.Load.Writes));

        Renew(_db, 0, new IoLoad { Reads = 40 }, source: 5, closed: true);
        Assert.Equal(20, Top().Total.Reads);
        generation = Own(_db);
        Assert.Equal((0f, "h7"), (Top().Total.Writes, Top().Images[0].Host));
        Renew(_db, generation, new IoLoad { Reads = 7 }, source: 3); // the reader has become the owner
        Renew(_db, generation - 1, new IoLoad { Writes = 999 }); // refused
        Assert.Equal((7f, 0f), (Top().Total.Reads, Top().Total.Writes));
        _mon.Now += _mon.Options.OwnerTtlNanos;
        Assert.Empty(Top().Images);
    }

    [Fact]
    public void Rows_are_sorted_before_they_are_cut_and_stalled_ones_come_first()
    {
        Renew(_db, 0, new IoLoad { Reads = 10, ReadBytes = 9000, ReadWait = 1 });
        Renew(_web, 0, new IoLoad { Reads = 20, ReadBytes = 100, ReadWait = 1 });
        Assert.Equal(["vol/web vol/db", "vol/db vol/web", "vol/db vol/web"],
            Enum.GetValues<LoadOrder>().Select(order => Names(Top(order))));
        TopResult cut = Top(limit: 1);
        Assert.Equal(("vol/web", 2u, 30f), (Names(cut), cut.Count, cut.Total.Reads));
        Renew(_db, 0, new IoLoad { Stalled = true, InFlight = 8 });
        using StringWriter text = new();
        TopCommand.WriteText(text, Top(limit: 1), isOsds: false);
        Assert.Equal("""
            2 open images: read 20 IOPS, 100 B/s; write 0 IOPS, 0 B/s

            IMAGE   R IOPS  W IOPS  READ/S  WRITE/S    R LAT    W LAT  QUEUE  HOST
            vol/db       0       0     0 B      0 B  stalled  stalled      8  h7
            and 1 more

            """, text.ToString());
    }

    [Fact]
    public void A_key_sees_only_its_images_also_in_the_sums()
    {
        Renew(_db, 0, new IoLoad { Reads = 10 });
        Renew(_web, 0, new IoLoad { Reads = 20 });
        ByteString admin = ByteString.CopyFrom([.. Enumerable.Repeat((byte)1, PublicKey.SizeBytes)]);
        ByteString key = ByteString.CopyFrom([.. Enumerable.Repeat((byte)2, PublicKey.SizeBytes)]);
        _ = _mon.Do(new() { AuthMode = new() { Mode = AuthMode.AuthOptional, Name = "admin", PublicKey = admin } });
        AuthGrantName grant = new() { Level = AuthLevel.Read, Pool = "vol", Image = "db" };
        _ = _mon.Do(new() { AuthAdd = new() { Name = "vm", PublicKey = key, Grants = { grant } } });
        _mon.Caller = new Caller(PeerRole.Client, 0, "vm", new PublicKey(key.Span), Guid.Empty, true);

        Assert.Equal(("vol/db", 1u, 10f), (Names(Top()), Top().Count, Top().Total.Reads));
        Renew(_web, 0, new IoLoad { Reads = 500 }); // refused
        ControlRequest[] refused =
            [new() { TopOsds = new() }, new() { Overview = new() }, new() { MonMetrics = new() }];
        Assert.All(refused, request => Assert.Equal(ControlStatus.StatusPermission, _mon.Do(request).Status));
        _mon.Caller = new Caller(PeerRole.Client, 0, "admin", new PublicKey(admin.Span), Guid.Empty, true);
        Assert.Equal(30, Top().Total.Reads);
    }

    [Fact]
    public void Wrong_numbers_and_too_many_readers_do_no_harm()
    {
        IoLoad wrong = new()
        {
            Reads = float.NaN,
            Writes = -1,
            ReadBytes = float.PositiveInfinity,
            WriteBytes = float.MaxValue,
            InFlight = uint.MaxValue,
        };
        for (ulong source = 1; source <= MonLimits.Readers + 10; source++) { Renew(_db, 0, wrong, source); }
        Renew(_web, Own(_web), new IoLoad { Writes = 5 });
        Assert.Equal([1u, MonLimits.Readers], Top().Images.Select(image => image.Clients));
        Assert.Equal(new IoLoad { Writes = 5, InFlight = uint.MaxValue }, Top().Total);
        _mon.Now += _mon.Options.OwnerTtlNanos;
        Renew(_db, 0, new IoLoad { Reads = 1 }, source: 99_999);
        _ = Assert.Single(_mon.Facts.ImageLoads.All);
    }

    [Fact]
    public void Osds_that_are_down_or_old_have_no_figures()
    {
        Beat(0, new IoLoad { Writes = 50 });
        _mon.Now += _mon.Options.OsdDownAfterNanos;
        Beat(1);
        Beat(2, new IoLoad { Writes = 5, Reads = float.NaN });
        _ = _mon.Tick();
        TopResult top = _mon.Do(new ControlRequest { TopOsds = new TopRequest() }).TopResult;
        Assert.Equal([(2u, true, true), (0u, false, false), (1u, true, false)],
            top.Osds.Select(osd => (osd.Id, osd.Up, osd.Load is not null)));
        Assert.Equal(new IoLoad { Writes = 5 }, top.Total);
    }

    [Fact]
    public void Targets_are_addresses_that_prometheus_can_reach()
    {
        Beat(0, metrics: "0.0.0.0:9701");
        Beat(1, metrics: "127.0.0.1:9702");
        Beat(2, metrics: "no address");
        Assert.False(Overview().KnowsTargets);
        _mon.Now += 3 * Units.NanosPerSecond;
        Assert.True(Overview().KnowsTargets);
        Assert.Equal(["10.0.0.1:9701 osd.0 h0"], TargetsAt("10.0.0.1:7300"));
        Assert.Equal(["10.0.0.1:9701 osd.0 h0", "127.0.0.1:9702 osd.1 h1"], TargetsAt("10.0.0.2:7300"));

        string[] TargetsAt(string address)
        {
            Assert.True(NetAddress.TryParse(address, 0, out NetAddress? at));
            ClusterSight sight = new() { Mons = [new MonInfo(new MonId(0), at, Guid.Empty)], Overview = Overview() };
            using JsonDocument list = JsonDocument.Parse(TargetList.Write(sight));
            return [.. list.RootElement.EnumerateArray().Select(group => $"{group.GetProperty("targets")[0]} "
                + $"{group.GetProperty("labels").GetProperty("server")} "
                + $"{group.GetProperty("labels").GetProperty("host")}")];
        }
    }

    [Fact]
    public void One_overview_serves_all_for_a_while_and_has_the_busiest_images_only()
    {
        for (int i = 0; i < MonLimits.ImagesWatched + 5; i++)
        {
            Renew(_mon.CreateImage($"i{i}").ImageCreateResult.Id, 0, new IoLoad { Reads = i });
        }
        TopResult images = Overview().Images;
        Assert.Equal((MonLimits.ImagesWatched, "vol/i5"), (images.Images.Count, images.Images[^1].Name));
        _mon.Now += 100 * Units.NanosPerMilli;
        Assert.Same(images, Overview().Images);
        Assert.Equal(100, Overview().AgeMs);
        _mon.Now += Units.NanosPerSecond;
        Assert.NotSame(images, Overview().Images);
    }

    [Fact]
    public void A_screen_is_drawn_without_scrolling() => Assert.Equal("\e[H1234\e[K\nb\e[K\n\e[J",
        LiveView.Drawn("123456\nb\nc\n", lines: 3, columns: 5));
}
