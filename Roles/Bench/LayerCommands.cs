using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport;
using Fastblock.Roles.Bench.Layers;
using Fastblock.Roles.Bench.Measure;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Bench;

/// <summary>`fastblock bench ring|device|rpc|store|raft`: measures one layer alone, in this process, without a cluster.
/// Each queue depth in the list is a separate run.</summary>
internal static class LayerCommands
{
    private const int DepthMax = 1024;
    private const int BlockBytesMax = (int)(512 * Units.KiB);

    private static readonly string[] DeviceExamples =
    [
        "fastblock bench device --device /data/bench.tmp --size 1G --rw randwrite --qd 1,32",
        "fastblock bench device --device mem:1G --rw randread --json",
    ];

    public static void AddTo(Command bench)
    {
        bench.Subcommands.Add(
            Layer("ring", "io_uring requests that do nothing.", RingBench.Run, "1,32", null, hasDevice: false,
            "fastblock bench ring --qd 1,32"));
        bench.Subcommands.Add(Layer("device", "Reads and durable writes on a device, without anything above it.",
            DeviceBench.Run, "1,32", "4k", hasDevice: true, DeviceExamples));
        bench.Subcommands.Add(
            Layer("rpc", "Round trips of messages over TCP or RDMA, between two threads.", RpcBench.Run, "1", "64",
            hasDevice: false, "fastblock bench rpc --bs 64", "fastblock bench rpc --bs 4k --qd 32 --poll sleep",
            "fastblock bench rpc --bs 4k --qd 32 --sign", "fastblock bench rpc --rdma --address 10.0.0.1"));
        bench.Subcommands.Add(
            Layer("store", "Log and object store of one shard, without network.", StoreBench.Run, "1,32", "4k",
            hasDevice: true, "fastblock bench store --device mem:1G --rw randwrite --qd 32"));
        bench.Subcommands.Add(Layer("raft", "Replication between three threads over TCP on loopback, logs in memory.",
            RaftBench.Run, "1,32,128", "4k", hasDevice: false, "fastblock bench raft --qd 1,32,128 --json"));
    }

    private static ManualCommand Layer(string name, string description, Func<LayerOptions, BenchResult> run,
        string depths, string? blockSize, bool hasDevice, params string[] examples)
    {
        Option<string> depth = BenchCommand.Text("--qd", "Operations in flight: one number, or several for a run each.",
            "N,...", depths);
        Option<double> time = new("--time")
        {
            Description = "Seconds to measure, for each run.",
            HelpName = "SECONDS",
            DefaultValueFactory = _ => 3,
        };
        Option<string> poll = BenchCommand.Poll("How the reactors wait.");
        Option<string?> cores = new("--cores")
        {
            Description = "Cores of the reactors, in their order and taken round; default: one after the other.",
            HelpName = "N,...",
        };
        Option<string> bytes = BenchCommand.Text("--bs", "Bytes of one operation.", "SIZE", blockSize ?? "4k");
        Option<string> mode = BenchCommand.Text("--rw", "What to do.", "randwrite|randread|write|read", "randwrite");
        Option<string> device = BenchCommand.Text("--device",
            "mem:SIZE, or a path: a new one is a file made for the run and removed after it.", "PATH", "mem:1G");
        Option<string> size = BenchCommand.Text("--size", "Size of a file that is made.", "SIZE", "1G");
        Option<bool> overwrite = new("--overwrite")
        {
            Description = "What exists at the path of --device may be destroyed.",
        };
        Option<bool> sign = new("--sign") { Description = "Sign the messages, as processes with keys do." };
        Option<bool> seal = new("--seal") { Description = "Encrypt the messages." };
        Option<bool> rdma = new("--rdma") { Description = "Use RDMA; --address must be that of a card." };
        Option<string> address = BenchCommand.Text("--address", "Address of this machine on which both ends talk.",
            "IP", "127.0.0.1");
        ManualCommand command = new(name, description, examples);
        foreach (Option option in name is "rpc" ? (Option[])[rdma, address] : []) { command.Options.Add(option); }
        foreach (Option option in (Option[])[depth, time, poll, cores]) { command.Options.Add(option); }
        if (blockSize is not null) { command.Options.Add(bytes); }
        foreach (Option option in name is "rpc" or "raft" ? (Option[])[sign, seal] : [])
        {
            command.Options.Add(option);
        }
        foreach (Option option in hasDevice ? (Option[])[mode, device, size, overwrite] : [])
        {
            command.Options.Add(option);
        }
        return command.Does(parsed =>
        {
            LayerOptions options = new()
            {
                DurationNanos = BenchCommand.Seconds(parsed.GetValue(time)),
                Poll = BenchCommand.PollOf(parsed, poll),
                Cores = BenchCommand.Cores("--cores", parsed.GetValue(cores)),
                Keys = command.Options.Contains(sign) ? KeysFor(parsed.GetValue(sign), parsed.GetValue(seal)) : null,
            };
            if (command.Options.Contains(rdma))
            {
                options = options with
                {
                    UsesRdma = parsed.GetValue(rdma),
                    Address = AddressOf(parsed.GetRequiredValue(address)),
                };
            }
            if (blockSize is not null)
            {
                long block = SizeText.Parse(parsed.GetRequiredValue(bytes), "--bs");
                bool isFree = name == "rpc" && block < Units.BlockBytes;
                options = (isFree || block % Units.BlockBytes == 0) && block is > 0 and <= BlockBytesMax
                    ? options with { BlockBytes = (int)block }
                    : throw Wrong("--bs", parsed.GetValue(bytes), "a multiple of 4096, at most 512K");
            }
            if (hasDevice)
            {
                options = options with
                {
                    Mode = ConfigKey.TryChoice(parsed.GetRequiredValue(mode), out RwMode known)
                        && known is not RwMode.RandRw ? known
                        : throw Wrong("--rw", parsed.GetValue(mode), "randwrite, randread, write or read"),
                    Device = parsed.GetRequiredValue(device),
                    FileBytes = SizeText.Parse(parsed.GetRequiredValue(size), "--size") / Units.BlockBytes
                        * Units.BlockBytes,
                    Overwrite = parsed.GetValue(overwrite),
                };
            }
            List<BenchResult> results = [];
            foreach (int one in Depths(parsed.GetRequiredValue(depth)))
            {
                results.Add(run(options with { QueueDepth = one }));
            }
            BenchCommand.Print(parsed.GetValue(CommonOptions.Json), results);
            return ExitCode.Ok;
        });
    }

    /// <summary>Parses --address.</summary>
    internal static IPAddress AddressOf(string text) =>
        NetAddress.TryParse(text, 0, out NetAddress? address) && address is { Port: 0, IsWildcard: false }
            ? address.Address : throw Wrong("--address", text, "an address of this machine, without a port");

    private static BenchKeys? KeysFor(bool signs, bool seals)
    {
        if (!signs && !seals) { return null; }
        return OpenSslLibrary.WhyMissing is { } why ? throw new OperatorException(ExitCode.Failed, why)
            : new BenchKeys(seals);
    }

    private static List<int> Depths(string text)
    {
        List<int> depths = [];
        foreach (string part in text.Split(','))
        {
            depths.Add(int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out int depth)
                && depth is >= 1 and <= DepthMax ? depth
                : throw Wrong("--qd", part, $"1 to {DepthMax}, or several such numbers with commas"));
        }
        return depths;
    }

    private static OperatorException Wrong(string option, string? value, string wanted) =>
        new(ExitCode.Usage, $"{option} '{value}': must be {wanted}");
}
