using System;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Cli.Watch;

/// <summary><c>fastblock top</c>: the busiest images or OSDs, with the figures of the last seconds.</summary>
internal static class TopCommand
{
    /// <summary>Lines around the rows: the sums, the headings, and the note about further rows.</summary>
    private const int OtherLines = 4;

    private static readonly string[] Subjects = ["images", "osds"];

    /// <summary>In the order of <see cref="LoadOrder"/>.</summary>
    private static readonly string[] Orders = ["iops", "bytes", "latency"];

    public static Command Create()
    {
        Argument<string?> subject = new("images|osds")
        {
            Description = "The rows: open images (default), or OSDs.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> once = new("--once") { Description = "Print the figures once, and end." };
        Option<string?> sort = new("--sort")
        {
            Description = "The figure that decides the order (default iops). Stalled images always come first.",
            HelpName = string.Join('|', Orders),
        };
        Option<int?> limit = new("--limit")
        {
            Description = "Most rows (default: as many as fit on the terminal, else all; of images at most 1000).",
            HelpName = "N",
        };
        subject.CompletionSources.Add(Subjects);
        sort.CompletionSources.Add(Orders);
        ManualCommand top = new("top",
            "Show the busiest images or OSDs with IOPS, throughput and latency, until Ctrl-C. With --json: one line "
                + "each time.",
            "fastblock top", "fastblock top osds --sort latency", "fastblock top --once --json | jq '.images[0]'");
        top.Arguments.Add(subject);
        foreach (Option option in (Option[])[once, sort, limit, LiveView.Interval]) { top.Options.Add(option); }
        return top.Does(parsed =>
        {
            bool isOsds = IndexOf(parsed.GetValue(subject), Subjects, "top") == 1;
            LoadOrder order = (LoadOrder)IndexOf(parsed.GetValue(sort), Orders, "--sort");
            int? rows = parsed.GetValue(limit);
            if (rows < 1) { throw new OperatorException(ExitCode.Usage, "--limit must be 1 or more"); }
            LiveView? view = LiveView.Of(parsed, "top", isLive: !parsed.GetValue(once), "omit --once");
            return ClusterSession.Run(parsed, session => view is null ? OnceAsync(session, Request(0), isOsds)
                : view.RunAsync(session, Request, (json, reply) => WriteJson(json, reply.TopResult, isOsds),
                    (output, reply) => WriteText(output, reply.TopResult, isOsds)));

            ControlRequest Request(int lines)
            {
                int fitting = lines == 0 ? int.MaxValue : Math.Max(1, lines - OtherLines);
                TopRequest request = new() { Order = order, Limit = (uint)Math.Min(rows ?? int.MaxValue, fitting) };
                return isOsds ? new ControlRequest { TopOsds = request } : new ControlRequest { TopImages = request };
            }
        });
    }

    private static int IndexOf(string? word, string[] known, string what) =>
        Array.IndexOf(known, word ?? known[0]) is >= 0 and int index ? index
            : throw new OperatorException(ExitCode.Usage, $"{what}: '{word}' is none of {string.Join(", ", known)}");

    private static async ReactorTask<ExitCode> OnceAsync(ClusterSession session, ControlRequest request, bool isOsds)
    {
        ControlReply reply = await session.Calls.TryAsync(request);
        ClusterSession.Require(reply, "top");
        CommandOutput.Print(session.Json, json => WriteJson(json, reply.TopResult, isOsds),
            output => WriteText(output, reply.TopResult, isOsds));
        return ExitCode.Ok;
    }

    internal static void WriteText(TextWriter output, TopResult top, bool isOsds)
    {
        if (top.Count == 0)
        {
            output.WriteLine(isOsds ? "there is no OSD"
                : "no client reports an open image; figures come a few seconds after an image is opened");
            return;
        }
        IoLoad all = top.Total;
        output.WriteLine($"{top.Count} {(isOsds ? "OSD" : "open image")}{(top.Count == 1 ? "" : "s")}: "
            + $"read {Loads.IopsText(all.Reads)} IOPS, {Loads.BytesText(all.ReadBytes)}; "
            + $"write {Loads.IopsText(all.Writes)} IOPS, {Loads.BytesText(all.WriteBytes)}");
        output.WriteLine();
        string[] figures = [">R IOPS", ">W IOPS", ">READ/S", ">WRITE/S", ">R LAT", ">W LAT"];
        TextTable table = isOsds ? new(["OSD", "STATE", .. figures, "HOST"])
            : new(["IMAGE", .. figures, ">QUEUE", "HOST", top.Images.Any(IsThrottled) ? "NOTE" : ""]);
        foreach (OsdLoad osd in top.Osds)
        {
            table.Add([$"osd.{osd.Id}", Loads.StateText(osd), .. Cells(osd.Load), osd.Host]);
        }
        foreach (ImageLoad image in top.Images)
        {
            table.Add([image.Name, .. Cells(image.Load), image.Load.InFlight.ToString(CultureInfo.InvariantCulture),
                Loads.ClientsText(image), IsThrottled(image) ? "throttled" : ""]);
        }
        table.WriteTo(output);
        long left = top.Count - top.Osds.Count - top.Images.Count;
        if (left > 0) { output.WriteLine($"and {left} more"); }
    }

    private static bool IsThrottled(ImageLoad image) => image.Load.Throttled > 0;

    private static string[] Cells(IoLoad? load) => load is null ? ["-", "-", "-", "-", "-", "-"] :
    [
        Loads.IopsText(load.Reads), Loads.IopsText(load.Writes),
        Loads.BytesText(load.ReadBytes)[..^"/s".Length], Loads.BytesText(load.WriteBytes)[..^"/s".Length],
        load.Stalled ? "stalled" : Loads.LatencyText(load.ReadWait, load.Reads),
        load.Stalled ? "stalled" : Loads.LatencyText(load.WriteWait, load.Writes),
    ];

    internal static void WriteJson(Utf8JsonWriter json, TopResult top, bool isOsds)
    {
        json.WriteStartObject();
        json.WriteNumber("count", top.Count);
        json.WriteStartObject("total");
        WriteFigures(json, top.Total);
        json.WriteEndObject();
        json.WriteStartArray(Subjects[isOsds ? 1 : 0]);
        foreach (OsdLoad osd in top.Osds)
        {
            json.WriteStartObject();
            json.WriteNumber("id", osd.Id);
            json.WriteString("host", osd.Host);
            json.WriteBoolean("up", osd.Up);
            json.WriteBoolean("in", osd.In);
            json.WriteBoolean("reported", osd.Load is not null);
            WriteFigures(json, osd.Load ?? new IoLoad());
            json.WriteEndObject();
        }
        foreach (ImageLoad image in top.Images)
        {
            json.WriteStartObject();
            json.WriteNumber("id", image.Id);
            json.WriteString("image", image.Name);
            json.WriteString("host", image.Host);
            json.WriteNumber("clients", image.Clients);
            WriteFigures(json, image.Load);
            json.WriteNumber("in_flight", image.Load.InFlight);
            json.WriteBoolean("stalled", image.Load.Stalled);
            json.WriteBoolean("throttled", IsThrottled(image));
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteFigures(Utf8JsonWriter json, IoLoad load)
    {
        json.WriteNumber("read_iops", Math.Round(load.Reads, 1));
        json.WriteNumber("write_iops", Math.Round(load.Writes, 1));
        json.WriteNumber("read_bytes_per_second", Math.Round(load.ReadBytes));
        json.WriteNumber("write_bytes_per_second", Math.Round(load.WriteBytes));
        json.WriteNumber("read_latency_us", Math.Round(Loads.Latency(load.ReadWait, load.Reads) * 1e6, 1));
        json.WriteNumber("write_latency_us", Math.Round(Loads.Latency(load.WriteWait, load.Writes) * 1e6, 1));
    }
}
