using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Osd.Sharing;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Osd.Commands;

/// <summary><c>fastblock osd shared</c>, and the way of an OSD into it.</summary>
internal static class OsdSharedCommand
{
    /// <summary>Variables of a stand-in, which reach the shared process as options.</summary>
    private static readonly (string Variable, Option<string?> Option)[] Passed =
        [("FASTBLOCK_CONFIG", CommonOptions.Config), (KeyPlaces.Variable, CommonOptions.Key)];

    /// <param name="run">Runs one OSD, like <see cref="HostedOsd.Runner"/>.</param>
    public static Command Create(Func<ParseResult, HostedOsd, bool> run)
    {
        Argument<string?> text = new("PLACE")
        {
            Description = "Core mask, device number of the files' file system or 0, and osd.shared_dir, with colons "
                + "between. Without it: a line on stdin.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        ManualCommand shared = new("shared",
            "Run the process that several OSDs share. The first of them starts it, and it ends with the last.",
            "fastblock osd shared 0x6:0:/var/lib/fastblock/shared");
        shared.Arguments.Add(text);
        return shared.Does(parsed =>
        {
            _ = IoFlusher.TrySet();
            IoFlusher.RestartWithoutCapability();
            SharedPlace place = SharedPlace.Parse(
                parsed.GetValue(text) ?? (Console.IsInputRedirected ? Console.ReadLine() : null));
            CoreMask.Require(place.Mask);
            foreach ((string variable, _) in Passed) { Environment.SetEnvironmentVariable(variable, null); }
            using SharedFolder folder = new(place);
            Command root = parsed.RootCommandResult.Command;
            return SharedProcess.Run(folder, (arguments, hosted) => run(Parse(root, arguments), hosted));
        });
    }

    /// <summary>Runs the OSD of this command line in its shared process. An OSD that cannot must still serve.</summary>
    /// <returns>Null if it has to run in this process.</returns>
    public static OsdEnd? TryRun(ParseResult parsed, FastblockConfig config, string folder, ulong mask, string device)
    {
        Log log = new("osd", new BootClock(), new StderrLogOutput(), config.Log.Level);
        string? whyNot = SpdkName.IsMeant(device) ? "it uses SPDK"
            : config.Net.Rdma is not RdmaMode.Off ? "it uses RDMA" : null;
        using StandIn? standIn = whyNot is not null ? null
            : StandIn.TryConnect(SharedPlace.Of(mask, device, folder), out whyNot);
        if (standIn is null)
        {
            log.Warn($"this OSD runs in a process of its own: {whyNot}");
            return null;
        }
        log.Info($"this OSD runs in the shared process {standIn.Pid}");
        List<string> arguments = [.. Environment.GetCommandLineArgs()[1..]];
        foreach ((string variable, Option<string?> option) in Passed)
        {
            string? value = parsed.GetValue(option) is null ? Environment.GetEnvironmentVariable(variable) : null;
            if (!string.IsNullOrWhiteSpace(value)) { arguments.InsertRange(0, [option.Name, value]); }
        }
        OsdEnd end = standIn.Run([.. arguments], log);
        if (end is not OsdEnd.RunAlone) { return end; }
        if (OsdDevice.IsInMemory(device))
        {
            throw new OperatorException(ExitCode.Failed,
                $"the shared process {standIn.Pid} has died with the device in its memory: see {standIn.LogPlace}");
        }
        log.Warn($"the shared process {standIn.Pid} has died, so this OSD goes on alone: see {standIn.LogPlace}, "
            + "and 'dmesg' if it was killed");
        return end;
    }

    private static ParseResult Parse(Command root, string[] arguments)
    {
        lock (root)
        {
            ParseResult parsed = root.Parse(arguments, CommandRun.Parser);
            return parsed.Errors.Count == 0 ? parsed
                : throw new OperatorException(ExitCode.Usage, parsed.Errors[0].Message);
        }
    }
}
