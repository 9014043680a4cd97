using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Bench;

/// <summary>`bench rw` on the cluster: opens the images in this process, over TCP, with the
/// client that the front ends use.</summary>
internal static class RwBench
{
    /// <summary>Maximum number of blocks in the range: the version of each takes 4 bytes.</summary>
    private const long BlocksMax = 1L << 28;

    public static async ReactorTask<BenchResult> RunAsync(ClusterSession session, ImageSpec spec, RwOptions options,
        bool showProgress)
    {
        using ClientCore first = new(session);
        ImageSpec[] specs = options.Images is int count
            ? [.. Enumerable.Range(1, count).Select(n => spec with { Image = $"{spec.Image}-{n}" })] : [spec];
        List<MultiCoreImage> images = [];
        List<ClientCore> others = [];
        try
        {
            foreach (ImageSpec one in specs) { images.Add(await OpenAsync(session, first, one, options)); }
            foreach (int core in options.MoreCores)
            {
                ClientCore other = new(session, core, $"bench-{core}");
                others.Add(other);
                other.Start();
                foreach (MultiCoreImage image in images)
                {
                    if (await image.JoinAsync(other.Images, session.LeftNanos) is string wrong)
                    {
                        throw new OperatorException(ExitCode.Failed,
                            $"image '{image.First.Name}' cannot be used on core {core}: {wrong}");
                    }
                }
            }
            return await MeasureAsync(session, images, options, showProgress);
        }
        finally
        {
            foreach (MultiCoreImage image in images) { await image.CloseAsync(); }
            foreach (ClientCore other in others)
            {
                await other.DisconnectAsync();
                other.Dispose();
            }
        }
    }

    private static async ReactorTask<MultiCoreImage> OpenAsync(ClusterSession session, ClientCore first,
        ImageSpec spec, RwOptions options)
    {
        MultiCoreImage image = new(first.Images, isShared: options.MoreCores.Count > 0);
        string who = ClientDescription.Of("bench");
        ImageOpenMode mode = options.Writes || options.Fill ? ImageOpenMode.Write : ImageOpenMode.ReadOnly;
        ImageOpenResult opened = await image.OpenAsync(spec.Pool, spec.Image, mode, who, session.LeftNanos);
        if (!opened.IsOk)
        {
            throw new OperatorException(OperatorException.CodeOf(opened.Status),
                $"image '{spec}' cannot be opened: {opened.Text}"
                + (opened.Status == Errno.Busy && image.First.Info.Writers.Open.Length > 0
                    ? "; 'bench' writes only to an image that it has alone" : ""))
            { Reason = opened.Code };
        }
        if (opened.Text.Length > 0) { Console.Error.WriteLine($"fastblock: image '{spec}': {opened.Text}"); }
        session.RenewTimeout(); // for the next image
        return image;
    }

    /// <summary>Returns an engine for each core of an image.</summary>
    private static IEnumerable<RwEngine> EnginesOf(MultiCoreImage image, RwOptions options, BlockContent content)
    {
        long size = image.First.SizeBytes, range = options.RangeBytes > 0 ? options.RangeBytes : size;
        long blocks = Math.Min(range, size) / options.BlockBytes;
        int cores = image.Clients.Count;
        if (range > size || blocks / cores <= options.PartOf(cores - 1, cores, blocks).QueueDepth * 2L
            || blocks > BlocksMax)
        {
            throw new OperatorException(ExitCode.Usage,
                $"image '{image.First.Name}' has {SizeText.Format(size)}: the range must fit into it and hold "
                + $"more than twice as many blocks as I/Os in flight, and at most {BlocksMax} blocks");
        }
        return image.Clients.Select(
            (client, core) => new RwEngine(client.Reactor, client, options.PartOf(core, cores, blocks), content));
    }

    private static string NameOf(RwOptions options) => string.Create(CultureInfo.InvariantCulture,
        $"{ConfigKey.Lower(options.Mode)} {SizeText.FormatExact(options.BlockBytes)} QD{options.QueueDepth}")
        + (options.WritePercent != 50 ? $" with {options.WritePercent} % writes" : "")
        + (options.Images > 1 ? $" on each of {options.Images} images" : "")
        + (options.MoreCores.Count > 0 ? $" on {options.MoreCores.Count + 1} cores" : "");

    private static async ReactorTask<BenchResult> MeasureAsync(ClusterSession session, List<MultiCoreImage> images,
        RwOptions options, bool showProgress)
    {
        Reactor reactor = session.Reactor;
        ImageClient[] clients = [.. images.SelectMany(image => image.Clients)];
        BlockContent content = new(options.BlockBytes, options.Seed);
        RwEngines engines = new([.. images.SelectMany((image, i) => EnginesOf(image, options.OfImage(i), content))]);
        Progress progress = new(reactor, engines, showProgress);
        if (options.Fill)
        {
            progress.Begin(Progress.Filling);
            await engines.RunAsync(engine => engine.FillAsync());
        }
        DeviceWork before = await DeviceWork.AskAsync(session);
        progress.Begin("running");
        foreach (ImageClient client in clients)
        {
            client.Stats.ReadStages.Clear();
            client.Stats.WriteStages.Clear();
        }
        ProcessMeter meter = ProcessMeter.Start(options.CpuOf);
        // the reactor's time stood still during the preparation, which would otherwise count as waiting time of the
        // first requests
        await reactor.Delay(Units.NanosPerMilli);
        KernelCounts own = KernelWork.CountsOf(clients.Select(client => client.Reactor));
        long started = reactor.Clock.NowNanos;
        await engines.RunAsync(engine => engine.RunAsync());
        long nanos = reactor.Clock.NowNanos - started;
        ProcessUsage used = meter.Stop();
        own = KernelWork.Between(own, KernelWork.CountsOf(clients.Select(client => client.Reactor)));
        BenchStage[] stages = [.. BenchStage.Of("read", clients.Select(client => client.Stats.ReadStages)),
            .. BenchStage.Of("write", clients.Select(client => client.Stats.WriteStages))];
        DeviceWork devices = await before.AskSinceAsync(session);
        if (options.Verify)
        {
            progress.Begin("verifying");
            await engines.RunAsync(engine => engine.CheckAsync());
        }
        progress.End();
        if (engines.Failed is { } failed)
        {
            throw new OperatorException(ExitCode.Failed,
                $"bench on '{failed.ImageName}': {failed.Failure} (--seed {options.Seed})");
        }
        return new BenchResult
        {
            Name = NameOf(options),
            Operations = engines.Operations,
            Bytes = engines.Operations * options.BlockBytes,
            Nanos = nanos,
            Latency = engines.Latency(),
            CpuNanos = used.CpuNanos,
            CpuProcesses = used.Processes,
            WrittenBytes = options.Mode is RwMode.Write or RwMode.RandWrite ? used.WrittenBytes : 0,
            Devices = devices,
            Kernel = KernelWork.Of(devices, own),
            Stages = stages,
            Seed = options.Seed,
            VerifiedBlocks = options.Verify ? engines.Verified : null,
        };
    }

    /// <summary>Prints a line on stderr every second. On a terminal it replaces the previous one.</summary>
    private sealed class Progress(Reactor reactor, RwEngines engines, bool isShown) : TimerEntry
    {
        public const string Filling = "filling";

        private readonly bool _isTerminal = !Console.IsErrorRedirected;
        private string _phase = "";
        private long _operationsBefore;

        public void Begin(string phase)
        {
            _phase = phase;
            _operationsBefore = engines.Operations;
            if (isShown) { reactor.Arm(this, reactor.NowNanos + Units.NanosPerSecond); }
        }

        public void End()
        {
            reactor.Disarm(this);
            if (isShown && _isTerminal) { Console.Error.Write("\r\u001b[K"); }
        }

        public override void OnTimer(long nowNanos)
        {
            long operations = engines.Operations - _operationsBefore;
            _operationsBefore = engines.Operations;
            string line = _phase is Filling ? $"{_phase}: {engines.FilledBytes / Units.MiB} MiB written"
                : $"{_phase}: {operations} IOPS, {engines.Operations} operations, "
                + $"{engines.Verified} blocks verified, p99 {engines.Latency().Percentile(0.99) / 1000} us";
            if (_isTerminal) { Console.Error.Write("\r\u001b[K" + line); }
            else { Console.Error.WriteLine(line); }
            reactor.Arm(this, nowNanos + Units.NanosPerSecond);
        }
    }
}
