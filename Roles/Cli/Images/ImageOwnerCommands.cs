using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image watchers|fence</c>: shows the clients that have an image open, and takes the
/// image away from its owner.</summary>
internal static class ImageOwnerCommands
{
    public static IEnumerable<Command> Create()
    {
        yield return ImageCommand.OnImage(new ManualCommand("watchers",
            "Show who has an image open: its owner, and those who read it.", "fastblock image watchers vol/demo"),
            WatchersAsync);

        Argument<string> fenced = ImageCommand.SpecArgument();
        Option<Guid?> instance = new("--instance")
        {
            Description = "Only if this one owns it, as 'image watchers' shows it.",
            HelpName = "UUID",
        };
        Option<string?> time = new("--for")
        {
            Description = "Also keep the owner's host away for so long (90s, 10m, 2h), since a supervisor may start "
                + "the owner again; 0 lets it in again.",
            HelpName = "TIME",
        };
        Option<string?> host = new("--host")
        {
            Description = "With --for: keep this host away instead.",
            HelpName = "NAME",
        };
        Option<bool> client = new("--client")
        {
            Description = "With --for: keep only the client away that owns it now, not its host.",
        };
        ManualCommand fence = new("fence",
            "Take an image away from its owner: when this ends, nothing that it sends is carried out any more.",
            "fastblock image fence vol/demo", "fastblock image fence vol/demo --for 10m",
            "fastblock image fence vol/demo --instance 6fa459ea-ee8a-4ca4-894e-db77e160355e");
        fence.Arguments.Add(fenced);
        foreach (Option option in (Option[])[instance, time, host, client]) { fence.Options.Add(option); }
        yield return fence.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(fenced));
            FenceTime how = FenceTime.Parse(parsed.GetValue(time), parsed.GetValue(host), parsed.GetValue(client));
            return ClusterSession.Run(parsed,
                session => FenceAsync(session, image, parsed.GetValue(instance) ?? Guid.Empty, how));
        });
    }

    private static async ReactorTask<ExitCode> WatchersAsync(ClusterSession session, ImageSpec spec)
    {
        SessionCommand.Print(session, await SessionsOfAsync(session, spec));
        return ExitCode.Ok;
    }

    private static async ReactorTask<List<SessionStatus>> SessionsOfAsync(ClusterSession session, ImageSpec spec)
    {
        (_, ImageInfo image) = ImageShowCommands.Find(session, await session.MapAsync(), spec);
        ControlReply reply = await session.AskAsync(new ControlRequest { SessionList = new SessionListRequest() },
            "sessions");
        List<SessionStatus> sessions = [];
        foreach (SessionStatus one in reply.SessionListResult.Sessions)
        {
            if (one.Image == image.Id.Value) { sessions.Add(one); }
        }
        return sessions;
    }

    /// <summary>Becomes the owner for a moment. The new sessions in every PG shut the previous owner out. This is also
    /// done if the monitors know of no owner: an earlier attempt may not have reached every PG.</summary>
    private static async ReactorTask<ExitCode> FenceAsync(ClusterSession session, ImageSpec spec, Guid instance,
        FenceTime how)
    {
        (_, ImageInfo before) = ImageShowCommands.Find(session, await session.MapAsync(), spec, "--write");
        if (before.OwnerGeneration == 0)
        {
            throw new OperatorException(ExitCode.WrongState, $"image '{spec}' has never had an owner");
        }
        MonImageAuthority authority = new(session.Reactor, session.Mon, session.Instance)
        {
            OnlyFrom = instance,
            Ban = how.BanFor(before, spec),
            Processes = OwnerProcesses.Instance,
        };
        ImageClient image = new(session.Reactor, session.Transport, authority,
            session.ImageOptions, session.Reactor.Prng);
        string who = ClientDescription.Of("image fence");
        ImageOpenResult opened = await image.OpenAsync(spec.Pool, spec.Image, ImageOpenMode.Fence, who,
            session.LeftNanos);
        if (!opened.IsOk)
        {
            bool isKnown = image.Generation > before.OwnerGeneration;
            throw new OperatorException(OperatorException.CodeOf(opened.Status), isKnown
                ? $"image '{spec}': the monitors have fenced its owner, but not every PG has: {opened.Text}; repeat "
                    + $"'fastblock image fence {spec}'"
                : $"image '{spec}': {opened.Text}");
        }
        ulong generation = image.Generation;
        await image.CloseAsync();
        string away = how.Tell((await session.MapAsync()).TryGetImage(before.Id, out ImageInfo? after)
            ? after : before);
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("fenced", spec.ToString());
            json.WriteString("owner", before.Owned ? before.OwnerDescription : "");
            json.WriteNumber("generation", before.OwnerGeneration);
            json.WriteNumber("refused_below", generation);
            json.WriteString("kept_away", away);
            json.WriteEndObject();
        }, output => output.WriteLine(FencedText(spec, before) + (away.Length > 0 ? $"; {away}" : "")));
        return ExitCode.Ok;
    }

    internal static string FencedText(ImageSpec spec, ImageInfo before) => before.Owned
        ? $"image '{spec}': {before.OwnerDescription} (generation {before.OwnerGeneration}) is fenced; every PG "
            + $"refuses it from now on"
        : $"image '{spec}' has no owner: no client had it open for writing; every PG refuses earlier owners";
}
