using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Bench.Scale;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Bench;

/// <summary><c>fastblock bench scale</c>: measures the monitors of a large cluster, on one machine.</summary>
internal static class ScaleCommand
{
    public static Command Create()
    {
        Option<int> osds = Count("--osds", "OSDs that are played.", 500),
            clients = Count("--clients", "Clients that are played. They own half of the images.", 1000),
            images = Count("--images", "Images in the map.", 200_000),
            pgs = Count("--pgs", "PGs of the pool, a power of two.", 8192),
            time = Count("--time", "Seconds for each measurement of the steady state.", 20);
        Option<string?> program = new("--program")
        {
            Description = "Another fastblock executable, for the monitors and the commands.",
            HelpName = "FILE",
        };
        Option<string?> run = new("--run")
        {
            Description = "A shell command to run once all images are open. FASTBLOCK_CONFIG names the cluster.",
            HelpName = "COMMAND",
        };
        return new ManualCommand("scale",
            "Start three monitors in a temporary folder, and load them as a large cluster would. No data are stored.",
            "fastblock bench scale", "fastblock bench scale --osds 50 --clients 100 --images 20000 --pgs 1024 --json")
        {
            osds, clients, images, pgs, time, program, run,
        }.Does(parsed =>
        {
            ScaleSite site = new(Get(osds, 4, ClusterLimits.MaxOsds), Get(clients, 1, 4000),
                Get(images, 2 * ScaleBench.FewImages, ClusterLimits.MaxImages - 1000),
                Get(pgs, 64, ClusterLimits.MaxPgsPerPool), Get(time, 1, 3600))
            { Command = parsed.GetValue(run) };
            if (site.OwnedByEach is 0 or > ClusterLimits.MaxRenewals)
            {
                throw new OperatorException(ExitCode.Usage,
                    $"--images: must be 2 to {2 * ClusterLimits.MaxRenewals} times --clients");
            }
            Print(parsed.GetValue(CommonOptions.Json), Run(site, parsed.GetValue(program) ?? Environment.ProcessPath!));
            return ExitCode.Ok;

            int Get(Option<int> option, int least, int most) =>
                parsed.GetValue(option) is var value && value >= least && value <= most ? value
                : throw new OperatorException(ExitCode.Usage, $"{option.Name}: must be {least} to {most}");
        });
    }

    private static Option<int> Count(string name, string description, int usual) =>
        new(name) { Description = description, HelpName = "N", DefaultValueFactory = _ => usual };

    private static List<ScaleFigure> Run(ScaleSite site, string program)
    {
        if (!File.Exists(program)) { throw new OperatorException(ExitCode.NotFound, $"there is no file {program}"); }
        ResourceLimits.RaiseOpenFiles();
        using ScaleMonitors mons = new(Path.GetFullPath(program));
        using EndSignals signals = new(_ => mons.Dispose(), hasTerminal: true);
        mons.Start();
        using ClientReactor thread = ClientReactor.Create(WaitStrategy.Sleep,
            tcp: new() { MaxArrivingBytes = 4 * Units.GiB }); // all played peers may get a long change at once
        return thread.RunToEnd(new ScaleBench(new Stage(thread.Reactor, thread.Transport, mons.Addresses), mons, site)
            .RunAsync);
    }

    private static void Print(bool isJson, List<ScaleFigure> figures) => CommandOutput.Print(isJson, json =>
    {
        json.WriteStartObject();
        figures.ForEach(figure => json.WriteNumber(figure.Name, Math.Round(figure.Value, 3)));
        json.WriteEndObject();
    }, output =>
    {
        TextTable table = new("FIGURE", ">VALUE");
        figures.ForEach(figure => table.Add(figure.Text, figure.Value.ToString("0.##", CultureInfo.InvariantCulture)));
        table.WriteTo(output);
    });
}
