using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Roles.Bench.Scale;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Soak;

/// <summary>Goal: three real OSDs with 4,096 PGs serve 5,000 banded images. Counts are checked, and times are printed.
/// </summary>
[Collection(E2eCollection.Name)]
public sealed class ManyOpensTests(ITestOutputHelper output) : IDisposable
{
    private const int Images = 5000, Strands = 64, Connections = 2000;
    private const long Second = Units.NanosPerSecond;

    private readonly VstartCluster _cluster = VstartCluster.Start("--size", "16G", "--pgs", "1");

    private int Osd => _cluster.ProcessOf("osd.0").Pid;

    private double Sessions => _cluster.Metric("osd.0", "fastblock_osd_sessions");

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void Sessions_depend_on_the_bands_and_not_on_the_PGs()
    {
        MakePool(replicas: 3);
        (double before, long bytes) = (Sessions, Resident());
        Use(async (session, links) =>
        {
            List<double> millis = [];
            for (int i = 0; i < 100; i++) { millis.Add(await TimeAsync(() => OpenAsync(links, i, 1, 60 * Second))); }
            output.WriteLine($"one open: {millis.Order().ElementAt(50):0.0} ms");
            double all = millis.Sum() + await TimeAsync(() => OpenAsync(links, 100, Images - 100, 60 * Second));
            output.WriteLine($"{Images} opens: {all:0} ms; an OSD takes {(Resident() - bytes) >> 20} MiB more");
        });
        Shell.Until("all sessions", () => Sessions == before + (Images * Strands));
        _ = _cluster.Cli("pool", "set", "many", "--pgs", "8192").Ok();
        for (int pgs = 5120; pgs <= 8192; pgs += 1024)
        {
            Shell.Until($"{pgs} PGs", () => _cluster.Metric("osd.0", "fastblock_osd_pgs") > pgs);
        }
        _cluster.UntilClean();
        Shell.Until("as many sessions as before", () => Sessions == before + (Images * Strands));
    }

    /// <summary>With one replica, a light OSD has a single PG.</summary>
    [Fact]
    public void A_stopped_PG_blocks_few_images()
    {
        foreach (string osd in (string[])["0", "1", "2"])
        {
            _ = _cluster.Cli("osd", "reweight", osd, osd == "2" ? "1" : "2047").Ok();
        }
        MakePool(replicas: 1);
        Assert.Equal(2, _cluster.PgsOn(2)); // the other one is of the pool vol
        _cluster.Kill("osd.2");
        int opened = 0;
        Use(async (_, links) => opened = await OpenAsync(links, 0, Images, 5 * Second));
        output.WriteLine($"{opened} of {Images} images open");
        Assert.InRange(opened, Images * 97 / 100, Images - 1);
    }

    [Fact]
    public void An_OSD_keeps_many_connections_with_keys() => Use(async (session, _) =>
    {
        OsdInfo osd = (await session.LayoutAsync()).Osds[0];
        (double without, long bytes) = (await IdlePercentAsync(session.Reactor), Resident());
        List<IConnection> all = [];
        long began = Stopwatch.GetTimestamp();
        await Stage.AllAsync(100, async _ =>
        {
            while (all.Count < Connections)
            {
                Greeted greeted = new();
                Hello hello = new() { Role = PeerRole.Client, Instance = Guid.NewGuid() };
                all.Add(session.Transport.Connect(osd.PublicAddress!, hello, greeted));
                _ = await greeted.Signal;
            }
        });
        output.WriteLine($"{Connections} connections: {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s, "
            + $"{await IdlePercentAsync(session.Reactor) - without:0.0} % of a core, {(Resident() - bytes) >> 20} MiB");
        Assert.All(all, one => Assert.True(one is { IsUp: true, PeerHello.Identity: not null }));
    });

    private static async ReactorTask<double> TimeAsync(Func<ReactorTask<int>> work)
    {
        long began = Stopwatch.GetTimestamp();
        _ = await work();
        return Stopwatch.GetElapsedTime(began).TotalMilliseconds;
    }

    /// <returns>Number of images that have opened. They stay open.</returns>
    private static async ReactorTask<int> OpenAsync(OsdLinks links, int first, int count, long timeoutNanos)
    {
        (int next, int opened) = (first, 0);
        await Stage.AllAsync(100, async _ =>
        {
            while (next < first + count)
            {
                ImageClient image = new(links, links.Options, links.Reactor.Prng);
                if ((await image.OpenAsync("many", $"i{next++}", ImageOpenMode.Write, "a test", timeoutNanos)).IsOk)
                {
                    opened++;
                }
            }
        });
        return opened;
    }

    private async ReactorTask<double> IdlePercentAsync(Reactor reactor)
    {
        long before = ProcessMeter.TimeOf(Osd);
        await reactor.Delay(10 * Second);
        return 10.0 * (ProcessMeter.TimeOf(Osd) - before) / Second;
    }

    private long Resident() => long.Parse(ProcessMeter.TextOf(Osd, "statm").Split(' ')[1]) * Environment.SystemPageSize;

    private void MakePool(int replicas)
    {
        _ = _cluster.Cli("pool", "create", "many", "--pgs", "4096", "--replicas", $"{replicas}", "--failure-domain",
            "osd").Ok();
        _cluster.UntilClean();
        Use((session, _) => Stage.AllAsync(100, async first =>
        {
            for (int i = first; i < Images; i += 100)
            {
                ImageCreateRequest image = new() { Pool = "many", Name = $"i{i}", SizeBytes = 10 * Units.GiB };
                ClusterSession.Require(await session.Images.CreateAsync(new(image) { Spread = Strands }), image.Name);
            }
        }));
        Shell.Until("the preferred leaders", () => _cluster.Cli("pg", "ls", "--json").Json().EnumerateArray()
            .All(pg => pg.GetProperty("leader").GetRawText() == pg.GetProperty("preferred_leader").GetRawText()));
    }

    private void Use(Func<ClusterSession, OsdLinks, ReactorTask> work)
    {
        string file = $"{_cluster.Root}/fastblock.toml";
        FastblockConfig config = ConfigReader.Load(file);
        KeyPlaces keys = new() { ConfigFile = file, Mons = config.Cluster.Mons };
        config = config with { Cluster = config.Cluster with { KeyPlaces = keys } };
        _ = ClusterSession.Run(config, json: false, TimeSpan.FromMinutes(5), async session =>
        {
            MonImageAuthority authority = new(session.Reactor, session.Mon, session.Instance);
            await work(session, new OsdLinks(session.Reactor, session.Transport, authority, session.ImageOptions));
            return ExitCode.Ok;
        });
    }

    private sealed class Greeted : IConnectionHandler
    {
        private bool _wasUp;

        public ReactorSignal<int> Signal { get; } = new();

        public void OnUp(IConnection connection)
        {
            _wasUp = true;
            Signal.Set(0);
        }

        public void OnFrame(IConnection connection, in Frame frame) => connection.Close(Errno.Protocol);

        public void OnClosed(IConnection connection, Errno reason, string detail)
        {
            if (!_wasUp) { Signal.Set(0); }
        }
    }
}
