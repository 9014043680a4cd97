using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image watchers|fence</c>: shows the clients that have an image open, and takes the
/// image away from its writers.</summary>
internal static class ImageOwnerCommands
{
    private static readonly Option<string?> Writer = new("--writer")
    {
        Description = "Of several writers, end only this one, or those of this host. The others go on.",
        HelpName = "HOST|GENERATION|UUID",
    };

    private static readonly Option<bool> Force = new("--force")
    {
        Description = "With --writer: accept a name that the image does not know, to keep a host away in advance.",
    };

    public static IEnumerable<Command> Create()
    {
        yield return ImageCommand.OnImage(new ManualCommand("watchers",
            "Show who has an image open: its writers, and those who read it.", "fastblock image watchers vol/demo"),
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
            "Take an image away from its writers: when this ends, nothing that they send is carried out any more.",
            "fastblock image fence vol/demo", "fastblock image fence vol/demo --for 10m",
            "fastblock image fence vol/shared --writer host2 --for 10m",
            "fastblock image fence vol/demo --instance 6fa459ea-ee8a-4ca4-894e-db77e160355e");
        fence.Arguments.Add(fenced);
        foreach (Option option in (Option[])[instance, Writer, time, host, client, Force])
        {
            fence.Options.Add(option);
        }
        yield return fence.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(fenced));
            FenceTime how = FenceTime.Parse(parsed.GetValue(time), parsed.GetValue(host), parsed.GetValue(client));
            WriterChoice? only = parsed.GetValue(Writer) is { } text ? WriterChoice.Parse(text, how) : null;
            return ClusterSession.Run(parsed, session =>
                FenceAsync(session, image, parsed.GetValue(instance) ?? Guid.Empty, how, only, parsed.GetValue(Force)));
        });
    }

    private static async ReactorTask<ExitCode> WatchersAsync(ClusterSession session, ImageSpec spec)
    {
        SessionCommand.Print(session, await SessionsOfAsync(session, spec));
        return ExitCode.Ok;
    }

    private static async ReactorTask<List<SessionStatus>> SessionsOfAsync(ClusterSession session, ImageSpec spec)
    {
        (_, ImageInfo image) = await ImageShowCommands.FindAsync(session, spec);
        return await session.Images.RequireSessionsAsync(image.Id);
    }

    /// <summary>Becomes a writer for a moment. The new sessions in every PG shut the others out. This is also done if
    /// the monitors know of none: an earlier attempt may not have reached every PG.</summary>
    private static async ReactorTask<ExitCode> FenceAsync(ClusterSession session, ImageSpec spec, Guid instance,
        FenceTime how, WriterChoice? only, bool isForced)
    {
        (_, ImageInfo before) = await ImageShowCommands.FindAsync(session, spec, "--write");
        bool isShared = before.Writers.Most > 1, onlyLifts = isShared && how.Millis == 0;
        WriterRecord[] named = only?.FindIn(before, spec) ?? [];
        string? wrong = isShared && instance != Guid.Empty ? "allows several writers: give --writer, not --instance"
            : isShared && how.Host.Length > 0 ? "allows several writers: give --writer, not --host"
            : !isShared && before.OwnerGeneration == 0 ? "has never had an owner" : null;
        if (wrong is not null) { throw new OperatorException(ExitCode.WrongState, $"image '{spec}' {wrong}"); }
        if (only is not null)
        {
            KnownUsers users = new(before, spec);
            users.RequireOneHost(only);
            if (!isForced && !only.IsBannedFrom(before))
            {
                users.RequireKnown(only, session.Mon.Map.Cluster,
                    $"nobody was fenced; see 'fastblock image watchers {spec}', or add --force if the name is right");
            }
        }
        // A writer that has ended may come back, so --for applies to it, too.
        WriterRecord[] meant = only is null ? [] : [.. named, .. before.Attachments.FormerUsers.Where(only.Matches)];
        MonImageAuthority authority = new(session.Reactor, session.Mon, session.Instance)
        {
            OnlyFrom = instance,
            Ends = onlyLifts ? [] : Array.ConvertAll(named, one => one.Generation),
            Ban = only?.BanFor(meant, how) ?? how.BanFor(before, spec),
            Processes = OwnerProcesses.Instance,
        };
        ulong generation =
            await ReachAllPgsAsync(session, spec, before.Id, authority, endsAll: only is null && !onlyLifts);
        ImageInfo after = (await session.LayoutAsync()).TryGetImage(before.Id, out ImageInfo? now) ? now : before;
        WriterRecord[] ended = Array.FindAll(before.ListWriters(), one => after.FindWriter(one.Generation) is null),
            left = Array.FindAll(after.ListWriters(), one => one.Generation != generation);
        string away = how.Tell(after, authority.Ban);
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("fenced", spec.ToString());
            json.WriteString("owner", before.Owned ? before.OwnerDescription : "");
            json.WriteNumber("generation", before.OwnerGeneration);
            json.WriteNumber("refused_below", left.Select(one => one.Generation).Append(generation).Min());
            json.WriteString("kept_away", away);
            WriterText.WriteList(json, "ended", ended);
            WriterText.WriteList(json, "writers", left);
        }, onlyLifts && ended.Length == 0 ? $"image '{spec}': {away}"
            : isShared ? SharedText(spec, ended, left, away)
            : FencedText(spec, before) + (away.Length > 0 ? $"; {away}" : ""));
        return ExitCode.Ok;
    }

    /// <returns>The generation of the fence.</returns>
    private static async ReactorTask<ulong> ReachAllPgsAsync(ClusterSession session, ImageSpec spec, ImageId id,
        MonImageAuthority authority, bool endsAll)
    {
        ImageClient image = new(session.Reactor, session.Transport, authority,
            session.ImageOptions, session.Reactor.Prng);
        ImageOpenResult opened = await image.OpenAsync(spec.Pool, spec.Image,
            endsAll ? ImageOpenMode.Fence : ImageOpenMode.FenceSome, ClientDescription.Of("image fence"),
            session.LeftNanos, id);
        ulong generation = image.Generation;
        if (!opened.IsOk)
        {
            throw new OperatorException(OperatorException.CodeOf(opened.Status), generation > 0
                ? $"image '{spec}': the monitors have fenced {(endsAll ? "its owner" : "that writer")}, but not every "
                    + $"PG has: {opened.Text}; repeat {(endsAll ? $"'fastblock image fence {spec}'" : "the command")}"
                : $"image '{spec}': {opened.Text}")
            { Reason = opened.Code };
        }
        await image.CloseAsync();
        return generation;
    }

    private static string SharedText(ImageSpec spec, WriterRecord[] ended, WriterRecord[] left, string away) =>
        $"image '{spec}': " + (ended.Length > 0 ? "every PG refuses the fenced writers from now on"
            : "no such writer has it open; every PG refuses earlier ones") + (away.Length > 0 ? $"; {away}" : "")
            + string.Concat(ended.Select(one => $"\n    fenced:      {one.Description} (generation {one.Generation})"))
            + string.Concat(left.Select(one => $"\n    goes on:     {one.Description} (generation {one.Generation})"));

    internal static string FencedText(ImageSpec spec, ImageInfo before) => before.Owned
        ? $"image '{spec}': {before.OwnerDescription} (generation {before.OwnerGeneration}) is fenced; every PG "
            + $"refuses it from now on"
        : $"image '{spec}' has no owner: no client had it open for writing; every PG refuses earlier owners";
}
