using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Bench;

/// <summary><c>fastblock bench</c>: measures the cluster, or one layer alone.</summary>
internal static class BenchCommand
{
    public static Command Create()
    {
        ManualCommand bench = new("bench", "Measure the cluster, or one layer alone.");
        bench.Subcommands.Add(CreateRw());
        LayerCommands.AddTo(bench);
        bench.Subcommands.Add(ScaleCommand.Create());
        bench.Subcommands.Add(CompareCommand.Create());
        return bench;
    }

    private static ManualCommand CreateRw()
    {
        Argument<string> spec = new("POOL/IMAGE")
        {
            Description = "The image; its content is overwritten by the write modes.",
        };
        Option<string?> mode = new("--rw")
        {
            Description = "What to do; without it and without --fill nothing is written (randread).",
            HelpName = "randwrite|randread|write|read|randrw",
        };
        Option<int?> writePercent = new("--write-percent")
        {
            Description = "Share of the writes in --rw randrw; 50 when not given.",
            HelpName = "P",
        };
        Option<int?> images = new("--images")
        {
            Description = "Load the images POOL/IMAGE-1 to POOL/IMAGE-N at once, in place of POOL/IMAGE. They must "
                + "exist. --qd and --range hold for each, and the result is their sum. N is at most 1024, and N "
                + "times --qd at most 4096.",
            HelpName = "N",
        };
        Option<string> blockSize = Text("--bs", "Bytes of one I/O, a multiple of 512.", "SIZE", "4k");
        Option<int> depth = new("--qd")
        {
            Description = "I/Os in flight on each image.",
            HelpName = "N",
            DefaultValueFactory = _ => 32,
        };
        Option<double> time = new("--time")
        {
            Description = "Seconds to measure.",
            HelpName = "SECONDS",
            DefaultValueFactory = _ => 10,
        };
        Option<bool> verify = new("--verify")
        {
            Description = "Check every byte: reads while running, and everything written at the end.",
        };
        Option<bool> fill = new("--fill")
        {
            Description = "Write the whole range first (reads of what was never written measure nothing).",
        };
        Option<string> range = Text("--range", "How much of the image is used, from its start; 0 = all.", "SIZE", "0");
        Option<ulong?> seed = new("--seed")
        {
            Description = "Of offsets and contents, to repeat a run; without it each run takes a new one, and "
                + "prints it.",
            HelpName = "N",
        };
        Option<string?> cpuOf = new("--cpu-of")
        {
            Description = "Pids whose CPU time counts beside our own; all fastblock processes here when not given.",
            HelpName = "PID,...",
        };
        Option<string?> core = new("--core")
        {
            Description = "Cores that the bench runs on, each with connections and a part of the I/Os and of the "
                + "range of its own; the kernel places it when not given.",
            HelpName = "N,...",
        };
        Option<string> poll = Poll("How this process waits; what the servers do is their own setting.");
        Option<string?> rdma = new("--rdma")
        {
            Description = "Use of RDMA by this process; wins over rdma in section [net].",
            HelpName = "off|auto|require",
        };
        ManualCommand rw = new("rw", "Measure reads and writes on an image, in this process over the network.",
            "fastblock bench rw vol/bench --rw randwrite --bs 4k --qd 32 --time 10 --verify",
            "fastblock bench rw vol/bench --rw randread --qd 1 --fill --json",
            "fastblock bench rw vol/vm --images 32 --qd 4 --rw randrw --write-percent 30");
        rw.Arguments.Add(spec);
        foreach (Option option in (Option[])[mode, writePercent, images, blockSize, depth, time, verify, fill, range,
            seed, cpuOf, core, poll, rdma, CommonOptions.ImageKey])
        {
            rw.Options.Add(option);
        }
        return rw.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            int[] cores = Cores("--core", parsed.GetValue(core));
            RwOptions options = Checked(new RwOptions
            {
                Mode = ModeOf(parsed.GetValue(mode), parsed.GetValue(fill)),
                WritePercent = parsed.GetValue(writePercent) ?? 50,
                Images = parsed.GetValue(images),
                BlockBytes = (int)Math.Min(int.MaxValue, SizeText.Parse(parsed.GetRequiredValue(blockSize), "--bs")),
                QueueDepth = parsed.GetValue(depth),
                DurationNanos = Seconds(parsed.GetValue(time)),
                Verify = parsed.GetValue(verify),
                Fill = parsed.GetValue(fill),
                RangeBytes = SizeText.Parse(parsed.GetRequiredValue(range), "--range"),
                // The same offsets again would find their blocks in logs and caches. 32 bits fit any reader of JSON.
                Seed = parsed.GetValue(seed) ?? (ulong)Random.Shared.NextInt64(1, uint.MaxValue),
                CpuOf = Pids(parsed.GetValue(cpuOf)),
                MoreCores = cores.Length > 1 ? cores[1..] : [],
            });
            if (parsed.GetValue(writePercent) is not null && options.Mode != RwMode.RandRw)
            {
                throw new OperatorException(ExitCode.Usage, "--write-percent: needs --rw randrw");
            }
            // This thread runs the first core's reactor.
            if (cores.Length > 0) { _ = CoreSet.PinThisThread(cores[0]); }
            WaitStrategy strategy = PollOf(parsed, poll);
            bool json = parsed.GetValue(CommonOptions.Json);
            if (parsed.GetValue(mode) is null && !options.Writes)
            {
                Console.Error.WriteLine(
                    $"fastblock: without --rw only reads are measured; to overwrite '{image}' and measure that, add "
                        + $"--rw randwrite");
            }
            FastblockConfig config = WithRdma(CommonOptions.ConfigOf(parsed), parsed.GetValue(rdma));
            return ClusterSession.Run(config, json, CommonOptions.TimeoutOf(parsed), async session =>
            {
                session.Reactor.Strategy = strategy;
                Print(json, [await RwBench.RunAsync(session, image, options, showProgress: true)]);
                return ExitCode.Ok;
            });
        });
    }

    private static FastblockConfig WithRdma(FastblockConfig config, string? asked) => asked is null ? config
        : ConfigKey.TryChoice(asked, out RdmaMode mode) ? config with { Net = config.Net with { Rdma = mode } }
        : throw new OperatorException(ExitCode.Usage, $"--rdma '{asked}': must be off, auto or require");

    /// <summary>Returns the mode. An image is overwritten only on request: by a mode
    /// that writes, or by --fill.</summary>
    internal static RwMode ModeOf(string? asked, bool fill)
    {
        if (asked is null) { return fill ? RwMode.RandWrite : RwMode.RandRead; }
        return ConfigKey.TryChoice(asked, out RwMode known) ? known
            : throw new OperatorException(ExitCode.Usage,
                $"--rw '{asked}': must be randwrite, randread, write, read or randrw");
    }

    /// <summary>Prints one result as an object, several as a list.</summary>
    internal static void Print(bool asJson, IReadOnlyList<BenchResult> results) =>
        CommandOutput.Print(asJson, json =>
        {
            if (results.Count != 1) { json.WriteStartArray(); }
            foreach (BenchResult result in results) { result.WriteJson(json); }
            if (results.Count != 1) { json.WriteEndArray(); }
        }, output =>
        {
            foreach (BenchResult result in results) { result.WriteText(output); }
        });

    internal static Option<string> Text(string name, string description, string helpName, string otherwise) =>
        new(name) { Description = description, HelpName = helpName, DefaultValueFactory = _ => otherwise };

    internal static Option<string> Poll(string description) =>
        Text("--poll", description, "adaptive|busy|sleep", "adaptive");

    internal static WaitStrategy PollOf(ParseResult parsed, Option<string> poll) =>
        ConfigKey.TryChoice(parsed.GetRequiredValue(poll), out WaitStrategy strategy) ? strategy
            : throw new OperatorException(ExitCode.Usage,
                $"--poll '{parsed.GetValue(poll)}': must be adaptive, busy or sleep");

    internal static long Seconds(double seconds) =>
        seconds is >= 0.1 and <= 86_400 ? (long)(seconds * Units.NanosPerSecond)
        : throw new OperatorException(ExitCode.Usage,
            string.Create(CultureInfo.InvariantCulture, $"--time {seconds}: must be 0.1 to 86400 seconds"));

    /// <summary>Parses a list of cores; empty if none is given.</summary>
    internal static int[] Cores(string option, string? text) => text is null ? []
        : CoreSet.TryParse(text) ?? throw new OperatorException(ExitCode.Usage,
            $"{option} '{text}': must be numbers of cores that this process may use");

    private static RwOptions Checked(RwOptions options)
    {
        string? whyNot = options.BlockBytes <= 0 || options.BlockBytes % Units.SectorBytes != 0
            || options.BlockBytes > ImageIo.MaxDataBytes
            ? $"--bs: must be a multiple of 512 up to {SizeText.Format(ImageIo.MaxDataBytes)}"
            : options.QueueDepth is < 1 or > 4096 ? "--qd: must be 1 to 4096"
            : options.WritePercent is < 0 or > 100 ? "--write-percent: must be 0 to 100"
            : options.Images is < 1 or > 1024 ? "--images: must be 1 to 1024"
            : options.Images * options.QueueDepth > 4096 ? "--images times --qd: must be at most 4096"
            : options.QueueDepth <= options.MoreCores.Count ? "--qd: must be at least the number of cores" : null;
        return whyNot is null ? options : throw new OperatorException(ExitCode.Usage, whyNot);
    }

    private static List<int> Pids(string? text)
    {
        List<int> pids = [];
        foreach (string part in text?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [])
        {
            pids.Add(int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out int pid) ? pid
                : throw new OperatorException(ExitCode.Usage, $"--cpu-of '{part}': not a process id"));
        }
        return pids;
    }
}
