using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using Fastblock.Roles.Bench.Compare;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Bench;

/// <summary><c>fastblock bench compare</c>: TCP against RDMA, io_uring against SPDK. Each run is a process of its own,
/// so that neither way pays for what the other has loaded. Nothing is written.</summary>
internal static class CompareCommand
{
    private const int RoundsMax = 99;

    /// <summary>Block size and depth of each load.</summary>
    private static readonly string[][] Loads = [["4k", "1"], ["4k", "32"], ["128k", "16"]];

    public static ManualCommand Create()
    {
        Option<string?> image = Text("--image", "POOL/IMAGE",
            "TCP against RDMA: reads of an image that is filled. Its OSDs need net.rdma = \"auto\".");
        Option<string?> range = Text("--range", "SIZE", "How much of the image is read, from its start; at most 1T.");
        Option<string?> address = Text("--address", "IP",
            "TCP against RDMA without a cluster: messages within this machine, through the card with this address.");
        Option<string?> device = Text("--device", "PATH", "io_uring against SPDK: reads of this disk by the kernel.");
        Option<string?> spdk = Text("--spdk", "spdk:ADDRESS", "A disk of the same kind as --device, given to SPDK.");
        Option<double> time = new("--time")
        {
            Description = "Seconds of each run.",
            HelpName = "SECONDS",
            DefaultValueFactory = _ => 3,
        };
        Option<int> rounds = new("--rounds")
        {
            Description = "Runs of each load in each way; the median counts.",
            HelpName = "N",
            DefaultValueFactory = _ => 3,
        };
        ManualCommand command = new("compare", "Say whether RDMA and SPDK pay on this hardware. Writes nothing.",
            "fastblock bench compare --image vol/bench",
            "fastblock bench compare --address 10.0.0.1 --device /dev/nvme1n1 --spdk spdk:0000:5e:00.0");
        foreach (Option option in (Option[])[image, range, CommonOptions.ImageKey, address, device, spdk,
            DeviceFile.NoIommuOption, time, rounds])
        {
            command.Options.Add(option);
        }
        return command.Does(parsed =>
        {
            _ = BenchCommand.Seconds(parsed.GetValue(time));
            (string? spec, string? ip) = (parsed.GetValue(image), parsed.GetValue(address));
            (string? disk, string? twin) = (parsed.GetValue(device), parsed.GetValue(spdk));
            int count = parsed.GetValue(rounds);
            Check(spec, ip, disk, twin, count);
            List<Plan> plans = [];
            if (spec is not null)
            {
                string[] reads = ["rw", spec, "--rw", "randread", .. ClusterOptions(parsed, range), "--rdma"];
                plans.Add(new(new("TCP", "RDMA"), "read", [.. reads, "off"], [.. reads, "require"]));
            }
            if (ip is not null)
            {
                string[] messages = ["rpc", "--address", ip];
                plans.Add(new(new("TCP", "RDMA"), "message", messages, [.. messages, "--rdma"]));
            }
            if (disk is not null)
            {
                string[] reads = ["device", "--read-only"];
                string[] iommu = parsed.GetValue(DeviceFile.NoIommuOption) ? [DeviceFile.NoIommuOption.Name] : [];
                plans.Add(new(new("io_uring", "SPDK"), "disk read", [.. reads, "--device", disk],
                    [.. reads, .. iommu, "--device", twin!]));
            }
            // Reads that require RDMA would wait for ever without it.
            TimeSpan limit = CommonOptions.TimeoutOf(parsed) + TimeSpan.FromSeconds(2 * parsed.GetValue(time));
            // A step of the set-up that is missing must not show only after minutes.
            plans.ForEach(plan => Array.ForEach(plan.Ways, way => Run(limit, ["bench", .. way, "--time", "0.1"])));
            string seconds = parsed.GetValue(time).ToString(CultureInfo.InvariantCulture);
            Print(parsed.GetValue(CommonOptions.Json), plans.ConvertAll(plan => Measure(plan, count, seconds, limit)));
            return ExitCode.Ok;
        });
    }

    private static Option<string?> Text(string name, string helpName, string description) =>
        new(name) { Description = description, HelpName = helpName };

    private static void Check(string? image, string? address, string? device, string? spdk, int rounds)
    {
        string? wrong = image is null && address is null && device is null && spdk is null
                ? "give --image or --address for RDMA, --device and --spdk for SPDK, or both"
            : image is not null && address is not null ? "give --image or --address, not both"
            : (device is null) != (spdk is null)
                ? "--device and --spdk go together: a disk has one driver at a time, so two of a kind are compared"
            : device is not null && (SpdkName.IsMeant(device) || !SpdkName.IsMeant(spdk!))
                ? "--device is a disk of the kernel, such as /dev/nvme1n1, and --spdk is spdk:ADDRESS"
            : rounds is < 1 or > RoundsMax ? $"--rounds must be 1 to {RoundsMax}" : null;
        if (wrong is not null) { throw new OperatorException(ExitCode.Usage, wrong); }
    }

    /// <summary>Returns the options that name the cluster and the image, for a run.</summary>
    private static List<string> ClusterOptions(ParseResult parsed, Option<string?> range)
    {
        List<string> given =
            [CommonOptions.Timeout.Name, parsed.GetValue(CommonOptions.Timeout).ToString(CultureInfo.InvariantCulture)];
        foreach (Option<string?> option in (Option<string?>[])[CommonOptions.Config, CommonOptions.Mon,
            CommonOptions.Key, CommonOptions.ImageKey, range])
        {
            if (parsed.GetValue(option) is { } value) { given.AddRange([option.Name, value]); }
        }
        return given;
    }

    private static Comparison Measure(Plan plan, int rounds, string seconds, TimeSpan limit)
    {
        foreach (string[] load in Loads)
        {
            string name = $"{plan.What} {load[0].ToUpperInvariant()} QD{load[1]}";
            Console.Error.WriteLine($"measuring: {name}");
            string[] options = ["--json", "--time", seconds, "--bs", load[0], "--qd", load[1]];
            plan.Comparison.Measure(name, rounds, way => Run(limit, ["bench", .. plan.Ways[way], .. options]));
        }
        return plan.Comparison;
    }

    private static string Run(TimeSpan limit, string[] arguments)
    {
        (int code, string output, string error) = OwnExecutable.Run(limit, arguments);
        if (code == 0) { return output; }
        Console.Error.Write(error);
        throw new OperatorException(code <= (int)ExitCode.Permission ? (ExitCode)code : ExitCode.Failed,
            $"nothing is compared, since this has failed: fastblock {string.Join(' ', arguments)}");
    }

    private static void Print(bool asJson, List<Comparison> comparisons) => CommandOutput.Print(asJson, json =>
    {
        json.WriteStartArray();
        comparisons.ForEach(one => one.WriteJson(json));
        json.WriteEndArray();
    }, output =>
    {
        TextTable table = new("LOAD", "WAY", ">IOPS", ">P50 US", ">P99 US", ">CPU US");
        comparisons.ForEach(one => one.AddTo(table));
        table.WriteTo(output);
        output.WriteLine($"use {string.Join(" and ", comparisons.ConvertAll(one => one.Advice))}");
    });

    /// <param name="ways">Arguments of 'bench' for each of the two ways.</param>
    private sealed class Plan(Comparison comparison, string what, params string[][] ways)
    {
        public Comparison Comparison => comparison;

        public string What => what;

        public string[][] Ways => ways;
    }
}
