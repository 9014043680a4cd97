using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.FrontEnd;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Bench;

/// <summary>`bench rw` on the cluster: opens the image in this process, over TCP, with the
/// client that the front ends use.</summary>
internal static class RwBench
{
    /// <summary>Maximum number of blocks in the range: the version of each takes 4 bytes.</summary>
    private const long BlocksMax = 1L << 28;

    public static async ReactorTask<BenchResult> RunAsync(ClusterSession session, ImageSpec spec, RwOptions options,
        bool showProgress)
    {
        using ClientCore first = new(session);
        MultiCoreImage image = new(first.Images, isShared: options.MoreCores.Count > 0);
        string who = ClientDescription.Of("bench");
        ImageOpenMode mode = options.Writes || options.Fill ? ImageOpenMode.Write : ImageOpenMode.ReadOnly;
        ImageOpenResult opened = await image.OpenAsync(spec.Pool, spec.Image, mode, who, session.LeftNanos);
        if (!opened.IsOk)
        {
            throw new OperatorException(OperatorException.CodeOf(opened.Status),
                $"image '{spec}' cannot be opened: {opened.Text}");
        }
        if (opened.Text.Length > 0) { Console.Error.WriteLine($"fastblock: image '{spec}': {opened.Text}"); }
        List<ClientCore> others = [];
        try
        {
            foreach (int core in options.MoreCores)
            {
                ClientCore other = new(session, core, $"bench-{core}");
                others.Add(other);
                other.Start();
                if (await image.JoinAsync(other.Images, session.LeftNanos) is string wrong)
                {
                    throw new OperatorException(ExitCode.Failed,
                        $"image '{spec}' cannot be used on core {core}: {wrong}");
                }
            }
            return await MeasureAsync([.. image.Clients], spec, options, showProgress);
        }
        finally
        {
            await image.CloseAsync();
            foreach (ClientCore other in others)
            {
                await other.DisconnectAsync();
                other.Dispose();
            }
        }
    }

    private static async ReactorTask<BenchResult> MeasureAsync(ImageClient[] clients, ImageSpec spec,
        RwOptions options, bool showProgress)
    {
        ImageClient image = clients[0];
        Reactor reactor = image.Reactor;
        long range = options.RangeBytes > 0 ? options.RangeBytes : image.SizeBytes;
        long blocks = Math.Min(range, image.SizeBytes) / options.BlockBytes;
        if (range > image.SizeBytes || blocks / clients.Length
            <= options.PartOf(clients.Length - 1, clients.Length, blocks).QueueDepth * 2L || blocks > BlocksMax)
        {
            throw new OperatorException(ExitCode.Usage,
                $"image '{spec}' has {SizeText.Format(image.SizeBytes)}: the range must fit into it and hold "
                + $"more than twice as many blocks as I/Os in flight, and at most {BlocksMax} blocks");
        }
        RwEngines engines = new([.. clients.Select(
            (client, core) => new RwEngine(client.Reactor, client, options.PartOf(core, clients.Length, blocks)))]);
        Progress progress = new(reactor, engines, showProgress);
        if (options.Fill)
        {
            progress.Begin("filling");
            await engines.RunAsync(engine => engine.FillAsync());
        }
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
        long started = reactor.Clock.NowNanos;
        await engines.RunAsync(engine => engine.RunAsync());
        long nanos = reactor.Clock.NowNanos - started;
        ProcessUsage used = meter.Stop();
        BenchStage[] stages = [.. BenchStage.Of("read", clients.Select(client => client.Stats.ReadStages)),
            .. BenchStage.Of("write", clients.Select(client => client.Stats.WriteStages))];
        if (options.Verify)
        {
            progress.Begin("verifying");
            await engines.RunAsync(engine => engine.CheckAsync());
        }
        progress.End();
        if (engines.Failure is string failure)
        {
            throw new OperatorException(ExitCode.Failed, $"bench on '{spec}': {failure} (--seed {options.Seed})");
        }
        return new BenchResult
        {
            Name = string.Create(CultureInfo.InvariantCulture,
                $"{ConfigKey.Lower(options.Mode)} {SizeText.FormatExact(options.BlockBytes)} "
                    + $"QD{options.QueueDepth}{(clients.Length > 1 ? $" on {clients.Length} cores" : "")}"),
            Operations = engines.Operations,
            Bytes = engines.Operations * options.BlockBytes,
            Nanos = nanos,
            Latency = engines.Latency(),
            CpuNanos = used.CpuNanos,
            CpuProcesses = used.Processes,
            WrittenBytes = options.Mode is RwMode.Write or RwMode.RandWrite ? used.WrittenBytes : 0,
            Stages = stages,
            Seed = options.Seed,
            VerifiedBlocks = options.Verify ? engines.Verified : null,
        };
    }

    /// <summary>Prints a line on stderr every second. On a terminal it replaces the previous one.</summary>
    private sealed class Progress(Reactor reactor, RwEngines engines, bool isShown) : TimerEntry
    {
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
            string line = string.Create(CultureInfo.InvariantCulture,
                $"{_phase}: {operations} IOPS, {engines.Operations} operations, "
                + $"{engines.Verified} blocks verified, p99 {engines.Latency().Percentile(0.99) / 1000} us");
            if (_isTerminal) { Console.Error.Write("\r\u001b[K" + line); }
            else { Console.Error.WriteLine(line); }
            reactor.Arm(this, nowNanos + Units.NanosPerSecond);
        }
    }
}
