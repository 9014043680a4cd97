using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>The steps of <c>bench scale</c> (docs/scale.md, "The control plane").</summary>
internal sealed class ScaleBench(Stage stage, ScaleMonitors mons, ScaleSite site)
{
    /// <summary>Size of the small map with which the times of commands are compared.</summary>
    public const int FewImages = 200;

    private const string Pool = "vol";

    /// <summary>Runs of each command, for each second of <see cref="ScaleSite.Seconds"/>.</summary>
    private const int RunsPerSecond = 5;

    private readonly MonClient _admin = stage.Connect(Guid.NewGuid(), watches: true);
    private readonly List<ScaleFigure> _figures = [];
    private readonly List<PlayedOsd> _osds = [];
    private readonly List<ulong> _images = [];

    private ClusterMap Map => _admin.Map;
    private long Now => stage.Reactor.NowNanos;

    public async ReactorTask<List<ScaleFigure>> RunAsync()
    {
        await FoundAsync();
        await CreateAsync(FewImages);
        await TimeCommandsAsync("few", FewImages);
        await TimeAsync("create_all_s", $"{site.Images} images are made, s", () => CreateAsync(site.Images));
        _ = await _admin.CatchUpAsync(Stage.PatienceNanos);
        (ulong era, long boots) = (Map.Era, _osds.Sum(osd => (long)osd.Boots));
        List<PlayedClient> clients = [.. _images.Chunk(site.OwnedByEach).Take(site.Clients)
            .Select((images, i) => new PlayedClient(stage, i, images, Map.Epoch))];
        List<DiscardedWatch> watches = [.. _osds.Select(osd => osd.Watch()), .. clients.Select(one => one.Watch)];
        await stage.UntilAsync(() => watches.TrueForAll(one => one.Bytes > 0 || one.HasEnded), "the watches");
        await OpenAsync("open_wave_s", clients, int.Max(1, site.OwnedByEach / 20));
        await OpenAsync("open_all_s", clients, site.OwnedByEach);
        await IdleAsync();
        await TimeCommandsAsync("many", site.Images);
        if (site.Command is { } shell) { _ = await BlockingWork.RunAsync(stage.Reactor, () => mons.RunShell(shell)); }
        await TimeAsync("plan_s", $"a host of {site.OsdsPerHost} OSDs goes out, until PGs move, s", TakeHostOutAsync);
        await stage.Reactor.Delay(site.Seconds * Units.NanosPerSecond / 2);
        Add("renewal_gap_s", "longest time without a renewal, s", clients.Max(one => one.LongestGapNanos) / 1e9);
        Add("client_map_kib", "changes sent to a client, KiB", clients.Average(one => one.Watch.Bytes) / Units.KiB);
        Add("monitor_mib", "peak memory of a monitor, MiB", mons.PeakMib());
        Add("osds_down", "OSDs that were marked down", _osds.Sum(osd => (long)osd.Boots) - boots);
        Add("watches_ended", "watches that were ended", watches.Count(one => one.HasEnded));
        Add("leader_changed", "1 if the leader has changed", Map.Era == era ? 0 : 1);
        return _figures;
    }

    private void Add(string name, string text, double value) => _figures.Add(new ScaleFigure(name, text, value));

    private async ReactorTask TimeAsync(string name, string text, Func<ReactorTask> work)
    {
        long began = Now;
        await work();
        Add(name, text, (Now - began) / 1e9);
        Console.Error.WriteLine($"fastblock: {text}: {_figures[^1].Value:0.0}");
    }

    private async ReactorTask FoundAsync()
    {
        if (await _admin.CatchUpAsync(60 * Units.NanosPerSecond) is not ControlStatus.StatusOk)
        {
            throw new OperatorException(ExitCode.Failed, $"the monitors have not started: {_admin.WhyNoMap}");
        }
        for (int i = 0; i < site.Osds; i++)
        {
            _osds.Add(new PlayedOsd(stage, Map));
            await _osds[i].StartAsync(_admin, $"host{i / site.OsdsPerHost}");
        }
        PoolCreateRequest pool = new() { Name = Pool, PgCount = (uint)site.Pgs, Bands = true };
        _ = await Stage.AskAsync(_admin, new() { PoolCreate = pool });
        await stage.UntilAsync(() => Map.PgCount == site.Pgs, "the pool");
        foreach (PgInfo pg in Map.Pgs)
        {
            foreach (PgMember member in pg.Members) { _osds[(int)member.Osd.Value].Hold(pg); }
        }
        await stage.UntilAsync(() => Map.Pgs.All(pg => pg.State is PgState.Active), "active PGs");
    }

    private ReactorTask CreateAsync(int total)
    {
        int next = _images.Count;
        return Stage.AllAsync(250, async _ =>
        {
            while (next < total)
            {
                ImageCreateRequest image =
                    new() { Pool = Pool, Name = $"volume-{next++}", SizeBytes = 10 * Units.GiB };
                _images.Add((await Stage.AskAsync(_admin, new() { ImageCreate = image })).ImageCreateResult.Id);
            }
        });
    }

    private ReactorTask OpenAsync(string name, List<PlayedClient> clients, int each) =>
        TimeAsync(name, $"{each * clients.Count} simultaneous opens are granted, s",
            () => Stage.AllAsync(clients.Count, i => clients[i].OpenAsync(each)));

    private async ReactorTask IdleAsync()
    {
        await stage.Reactor.Delay(site.Seconds * Units.NanosPerSecond / 4); // watchers catch up
        (long[] before, long began) = (mons.CpuNanos(), Now);
        await stage.Reactor.Delay(site.Seconds * Units.NanosPerSecond);
        long used = mons.CpuNanos().Select((nanos, i) => nanos - before[i]).Max();
        Add("idle_cpu_percent", "the idle leader, % of a core", 100.0 * used / (Now - began));
    }

    private async ReactorTask TimeCommandsAsync(string size, int images)
    {
        foreach (string verb in (string[])["create", "info"])
        {
            List<double> millis = [];
            for (int i = 0; i < site.Seconds * RunsPerSecond; i++)
            {
                string[] command = ["image", verb, $"{Pool}/{size}-{i}", verb == "create" ? "--size=10G" : "--json"];
                millis.Add(await BlockingWork.RunAsync(stage.Reactor, () => mons.Time([.. command, "--timeout=600"])));
            }
            millis.Sort();
            foreach (int percent in (int[])[50, 99])
            {
                Add($"{verb}_{size}_p{percent}_ms", $"'image {verb}' beside {images} images, p{percent}, ms",
                    millis[((millis.Count * percent) - 1) / 100]);
            }
        }
    }

    private async ReactorTask TakeHostOutAsync()
    {
        int Held() => Map.Pgs.Sum(pg => pg.Members.Count(member => member.Osd.Value < site.OsdsPerHost));
        int before = Held();
        OsdMarkRequest mark = new() { Ids = { Enumerable.Range(0, site.OsdsPerHost).Select(id => (uint)id) } };
        _ = await Stage.AskAsync(_admin, new() { OsdMark = mark });
        await stage.UntilAsync(() => Held() < before, "the first move");
    }
}
