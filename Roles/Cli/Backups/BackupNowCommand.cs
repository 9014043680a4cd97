using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Snapshots;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup now</c>: takes the snapshots itself, and waits until a worker has saved them.</summary>
internal static class BackupNowCommand
{
    public static Command Create()
    {
        Argument<string> target = CopyOptions.Named("POOL/NAME", "The image, or with --group the group.");
        ManualCommand now = new("now", "Make a backup, and wait until it is complete. --after runs before the upload.",
            "fastblock backup now vol/vm1",
            "fastblock backup now vol/db --group --before \"fsfreeze -f /mnt\" --after \"fsfreeze -u /mnt\"")
        { target, BackupCommand.Group, BackupCommand.To, FreezeHooks.Before, FreezeHooks.After };
        now.Options.Add(CopyOptions.NoProgress);
        return now.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.Parse(parsed.GetRequiredValue(target));
            using FreezeHooks? hooks = FreezeHooks.Of(parsed);
            return SnapSession.Run(parsed, session => RunAsync(session, parsed, spec, hooks));
        });
    }

    private static async ReactorTask RunAsync(SnapSession session, ParseResult parsed, ImageSpec spec,
        FreezeHooks? hooks)
    {
        string refused = $"'{spec}' was not backed up";
        SeriesChangeRequest prepare = new() { Change = SeriesChange.Prepare };
        (prepare.Image, prepare.Group) =
            await session.FindAsync(spec, parsed.GetValue(BackupCommand.Group), "--backup");
        prepare.Repo = parsed.GetValue(BackupCommand.To) ?? await FindRepoAsync(session.Cluster, spec);
        SeriesStatus series = (await BackupQueries.ChangeAsync(session.Cluster, prepare, refused))!;
        SeriesWait wait = new(session.Cluster, series, ProgressLine.IsWanted(parsed));
        await wait.RequireWorkerAsync(refused);
        _ = await wait.UntilAsync(record => !record.Waiting.Any(held => held.Asked), JobKind.Backup,
            $"{refused}, since an earlier 'backup now' is not complete");

        (ulong id, string? notThawed) = await TakeAsync(session.Cluster, series.Record.Id, hooks, refused);
        if (notThawed is not null)
        {
            // The guest may still be frozen, so this cannot wait for the upload.
            throw new OperatorException(ExitCode.Failed, $"the backup of '{spec}' is queued, but {notThawed}");
        }
        series = await wait.UntilAsync(record => record.Waiting.All(held => held.Id != id), JobKind.Backup,
            $"the backup of '{spec}' is not complete, and stays queued");
        if ((series.Record.Base?.Id ?? 0) < id)
        {
            throw series.Record is { TroubleKind: JobKind.Backup, Trouble: [_, ..] trouble }
                ? new OperatorException(ExitCode.Failed, $"{refused}: {trouble}")
                : new OperatorException(ExitCode.WrongState,
                    $"{refused}: its snapshot was removed, or a recovery may have changed it; repeat the command");
        }
        CommandOutput.PrintObject(session.Json, json => BackupStatusCommand.WriteFields(json, series),
            $"backup '{spec}@{series.Record.State.Backup}' is complete in {series.Repo}: "
                + $"{SizeText.Format(series.Record.State.UploadedBytes)} uploaded");
    }

    /// <summary>Finds the repository of the target's only plan, or else the cluster's only one.</summary>
    private static async ReactorTask<string> FindRepoAsync(ClusterSession session, ImageSpec spec)
    {
        List<string> repos = [.. (await BackupQueries.SeriesAsync(session, new() { Name = $"{spec}" }))
            .Where(one => one.Rules is not null).Select(one => one.Repo).Distinct()];
        if (repos.Count > 0)
        {
            return repos.Count == 1 ? repos[0] : throw new OperatorException(ExitCode.Usage,
                $"'{spec}' has plans for {string.Join(" and ", repos)}: choose one with --to");
        }
        try { return BackupQueries.RepoOf(await BackupQueries.SetupAsync(session), null).Record.Name; }
        catch (OperatorException error) when (error.Code is ExitCode.Permission)
        {
            return ""; // the monitors then say that such a key needs a plan
        }
    }

    private static async ReactorTask<(ulong Id, string? NotThawed)> TakeAsync(ClusterSession session, ulong series,
        FreezeHooks? hooks, string refused)
    {
        MonCalls calls = BackupQueries.CallsOf(session);
        ControlRequest request = new() { SeriesSnapshot = new() { Series = series } };
        if (hooks is not null)
        {
            _ = await calls.AskAsync(new() { SeriesSnapshot = new() { Series = series, CheckOnly = true } }, refused);
        }
        (ControlReply reply, string? notThawed) =
            await FreezeHooks.AroundAsync(hooks, session, () => calls.TryAsync(request));
        ClusterSession.Require(reply,
            reply.Status is ControlStatus.StatusTimeout ? "it is unknown whether the backup is queued" : refused);
        return (reply.SnapshotListResult.Id, notThawed);
    }
}
