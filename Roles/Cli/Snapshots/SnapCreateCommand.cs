using System;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary><c>fastblock snap create</c> and <c>fastblock group snap create</c>.</summary>
internal static class SnapCreateCommand
{
    public static Command Create(bool isGroup)
    {
        Argument<string> group = SnapSession.SnapshotArgument(isGroup: true);
        Argument<string[]> names = new("POOL/IMAGE@SNAP")
        {
            Description = "The image, and a name for its snapshot. Several have one moment.",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<string?> before = FreezeHooks.Before, after = FreezeHooks.After;
        ManualCommand create = isGroup
            ? new("create", "Take a snapshot of all images of a group, at one moment.",
                "fastblock group snap create vol/db@monday") { group, before, after }
            : new("create", "Take a snapshot of an image, also while it is being written.",
                "fastblock snap create vol/demo@monday", "fastblock snap create vol/data@monday vol/log@monday",
                "fastblock snap create vol/demo@clean --before \"fsfreeze -f /mnt\" --after \"fsfreeze -u /mnt\"")
            { names, before, after };
        create.Options.Add(LabelText.Option);
        create.Options.Add(RepeatOptions.IfMissing);
        return create.Does(parsed =>
        {
            ImageSpec[] specs = Array.ConvertAll(
                isGroup ? [parsed.GetRequiredValue(group)] : parsed.GetRequiredValue(names), ImageSpec.ParseSnapshot);
            SnapshotCreateRequest request =
                new() { Labels = { LabelText.Of(parsed) }, IfMissing = parsed.GetValue(RepeatOptions.IfMissing) };
            using FreezeHooks? hooks = FreezeHooks.Of(parsed);
            return SnapSession.Run(parsed, hasAllImages: false,
                session => RunAsync(session, specs, isGroup, hooks, request));
        });
    }

    private static async ReactorTask RunAsync(SnapSession session, ImageSpec[] specs, bool isGroup, FreezeHooks? hooks,
        SnapshotCreateRequest request)
    {
        foreach (ImageSpec spec in specs)
        {
            (ulong image, request.Group) = await session.FindAsync(spec, isGroup, "--backup");
            if (isGroup) { request.Name = spec.Snapshot; }
            else { request.Snapshots.Add(new SnapshotName { Image = image, Name = spec.Snapshot }); }
        }
        string what = specs.Length == 1 ? $"snapshot '{specs[0]}'" : $"snapshot of {specs.Length} images";
        if (hooks is not null)
        {
            // Nothing is frozen for a request that would be refused.
            ControlReply trial = MonCalls.Accepted(
                await session.Cluster.Snapshots.CreateAsync(new(request) { CheckOnly = true }),
                $"{what} was not taken");
            if (trial.SnapshotListResult is { Existed: true } found)
            {
                if (hooks.Freezes) { throw NotKnownAsFrozen(what, notThawed: null); }
                Print(found);
                return;
            }
        }
        (ControlReply reply, string? notThawed) =
            await FreezeHooks.AroundAsync(hooks, session.Cluster, () => session.Cluster.Snapshots.CreateAsync(request));
        ClusterSession.Require(reply, reply.Status is ControlStatus.StatusTimeout
            ? $"it is unknown whether {what} was taken" : $"{what} was not taken");
        if (reply.SnapshotListResult.Existed && hooks is { Freezes: true }) { throw NotKnownAsFrozen(what, notThawed); }
        Print(reply.SnapshotListResult);
        if (notThawed is not null) { throw new OperatorException(ExitCode.Failed, $"{what} exists, but {notThawed}"); }

        void Print(SnapshotListResult result) => CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteNumber("id", result.Id);
            CommandOutput.WriteStrings(json, "snapshots", specs.Select(spec => spec.ToString()));
            if (request.IfMissing) { json.WriteBoolean("existed", result.Existed); }
        }, $"{what} {(result.Existed ? "exists already" : "taken")}");
    }

    /// <summary>Returns the answer of --if-missing to a snapshot that this command has not taken itself. An attempt
    /// that timed out may have taken it after its thaw.</summary>
    private static OperatorException NotKnownAsFrozen(string what, string? notThawed) =>
        new(ExitCode.Exists, $"{what} exists already, and may not have been taken between --before and --after: "
            + "remove it and repeat the command, or use another name" + (notThawed is null ? "" : $"; {notThawed}"))
        { Reason = ErrorCode.Differs };
}
