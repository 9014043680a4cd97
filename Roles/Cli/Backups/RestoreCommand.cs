using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup restore</c>. No member of a group is finished before all have their data, and are in
/// the new group.</summary>
internal sealed class RestoreCommand(CopyRun run, ChosenBackup backup, ImageSpec target)
{
    public static readonly Option<bool> SkipDamaged = new("--skip-damaged")
    {
        Description = "Put zeros in the place of lost data, list those ranges, and exit with code 1.",
    };

    private static readonly Option<bool> OldKeys = new("--old-keys")
    {
        Description = "An encrypted image gets the keys that it had at that backup, not those of the newest one.",
    };

    private static readonly Option<bool> Member = new("--member")
    {
        Description = "Only the image, if its group has the same name.",
    };

    public static Command Create()
    {
        Argument<string?> source = new("POOL/NAME[@BACKUP]|POOL")
        {
            Description = "The backup of an image, a group or one of its members, by default the latest. A pool "
                + "stands for the latest backups of its living volumes.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Argument<string?> target = new("POOL/IMAGE|POOL")
        {
            Description = "The new image, the new group, or the pool that gets the volumes.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        ManualCommand restore = new("restore",
            "Make an image, a group, a pool or a whole site from backups. Repeat it to resume.",
            "fastblock backup restore vol/vm1@latest vol/back",
            "fastblock backup restore vol/db@20270101-030000 vol/db --repo ./nas.repo",
            "fastblock backup restore vol rescue", "fastblock backup restore --all --repo ./nas.repo");
        Option[] ofOne = [RepoArguments.Series, OldKeys, Member, SpreadOption.Option],
            ofMany = [SiteChoice.Cluster, SiteRestore.DryRun, SiteRestore.Yes, SiteRestore.Partial];
        return restore.With([source, target], [RepoArguments.Repo, SkipDamaged, .. ofOne, SiteRestore.All, .. ofMany,
            CopyOptions.WithoutRoom, CopyOptions.Rate, CopyOptions.NoProgress]).Does(parsed =>
        {
            (string? first, string? second) = (parsed.GetValue(source), parsed.GetValue(target));
            bool isAll = parsed.GetValue(SiteRestore.All);
            if (isAll ? first is not null : second is null)
            {
                throw new OperatorException(ExitCode.Usage, "give a backup and a new name, two pools, or only --all");
            }
            bool isMany = isAll || !$"{first}{second}".Contains('/');
            if (Array.Find(isMany ? ofOne : ofMany, one => parsed.GetResult(one) is { Implicit: false }) is { } unfit)
            {
                throw new OperatorException(ExitCode.Usage,
                    $"{unfit.Name} is only for {(isMany ? "one image or group" : "a pool, or --all")}");
            }
            if (isAll) { return SiteRestore.Run(parsed, pools: null); }
            if (isMany)
            {
                return SiteRestore.Run(parsed,
                    (ImageSpec.ParseName(first!, "pool"), ImageSpec.ParseName(second!, "pool")));
            }
            ImageSpec from = ImageSpec.ParseImageOrSnapshot(first!), to = ImageSpec.Parse(second!);
            ulong? series = RepoArguments.SeriesOf(parsed);
            return CopyRun.Run(parsed, run => RepoSession.UseAsync(run.Step(), parsed, async repo =>
            {
                _ = await run.Step().MapAsync();
                BackupChooser chooser = new(repo, from, series, Notice.Tell) { PrefersImage = parsed.GetValue(Member) };
                ChosenBackup backup = await chooser.ChooseAsync();
                BackupPin pin = backup.Pin(Notice.Tell);
                try { return await new RestoreCommand(run, backup, to).RunAsync(); }
                finally { await pin.EndAsync(); }
            }));
        });
    }

    private async ReactorTask<ExitCode> RunAsync()
    {
        List<RestoredImage> all =
            backup.Images.ConvertAll(one => new RestoredImage(run, backup, one, NameOf(one.Record)));
        ImageGroupRecord? group = backup.Member is null ? await FindGroupAsync(all) : null;
        bool wasFinishing = group?.Images.Count == all.Count && all.Exists(one => one.IsOfSameBackup);
        List<RestoredImage> open = all.FindAll(one => !wasFinishing || one.Left?.Unfinished is not null);
        await RequireRoomAsync(open);
        foreach (RestoredImage image in open)
        {
            await image.PrepareAsync(run.Parsed.GetValue(OldKeys));
            run.Aftermath = backup.Member is not null ? NewImage.AftermathOf(target)
                : $"the images of '{target}' are unfinished: repeat the command with '{backup}', or remove them";
        }
        WorkMeter meter = new(run.Reactor) { BytesPerSecond = CopyOptions.RateOf(run.Parsed) };
        using (new TimedProgress(run.Parsed, run.Reactor, open.Sum(one => one.Saved.DataBytes), () => meter.DoneBytes))
        {
            foreach (RestoredImage image in open) { await image.FillAsync(meter); }
        }
        if (backup.Member is null) { await JoinAsync(group, open); }
        // A repeated command skips finished members, and would not report their losses.
        open = [.. open.OrderBy(one => one.LostBytes)];
        foreach (RestoredImage image in open)
        {
            if (image.LostBytes > 0 && image != open[^1]) { Notice.Tell(image.Text); }
            await image.FinishAsync();
        }
        run.Aftermath = "";
        Print(all);
        return all.Sum(one => one.LostBytes) is > 0 and long lost ? throw new OperatorException(ExitCode.Failed,
            $"'{target}' has zeros in the place of {SizeText.Format(lost)} of lost data: check its file systems")
            : ExitCode.Ok;
    }

    /// <summary>Members get their old names if the group does. Otherwise they are POOL/GROUP-IMAGE.</summary>
    private ImageSpec NameOf(ManifestImage image)
    {
        if (backup.Member is not null) { return target; }
        if (backup.Manifest.Name == $"{target}") { return new(image.Pool, image.Name); }
        bool isShared = backup.Manifest.Images.Count(one => one.Name == image.Name) > 1;
        string name = $"{target.Image}-{(isShared ? $"{image.Pool}-" : "")}{image.Name}";
        return Names.IsValid(name) ? new(target.Pool, name) : throw new OperatorException(ExitCode.Usage,
            $"'{name}' is too long for an image: give the group a shorter name, or restore its members one by one");
    }

    /// <returns>The group, if it exists and has no other images.</returns>
    private async ReactorTask<ImageGroupRecord?> FindGroupAsync(List<RestoredImage> all)
    {
        _ = ImageShowCommands.FindPool(run.Step(), run.Step().Mon.Map, target.Pool, "--manage");
        ImageGroupRecord? group =
            (await run.Snapshots.RequireGroupsAsync(target.Pool)).FirstOrDefault(one => one.Name == target.Image);
        return group is null || group.Images.All(id => all.Exists(one => one.Left?.Id.Value == id)) ? group
            : throw new OperatorException(ExitCode.Exists, $"there is a group '{target}' already: choose another name");
    }

    private async ReactorTask RequireRoomAsync(List<RestoredImage> images)
    {
        foreach (IGrouping<string, RestoredImage> pool in images.GroupBy(one => one.Spec.Pool))
        {
            long bytes = 0, growth = pool.Sum(one => one.Saved.SizeBytes - (one.Left?.SizeBytes ?? 0));
            foreach (RestoredImage image in pool) { bytes += await image.ResumeAsync(); }
            if (run.CountsRoom) { await run.RoomOf(pool.Key, "nothing was restored").RequireAsync(bytes, growth); }
        }
    }

    private async ReactorTask JoinAsync(ImageGroupRecord? group, List<RestoredImage> images)
    {
        GroupChangeRequest request = new()
        {
            Pool = target.Pool,
            Name = target.Image,
            Change = group is null ? GroupChange.Create : GroupChange.Add,
            Images = { images.Select(one => one.Id).Except(group?.Images ?? []) },
        };
        if (request.Images.Count == 0) { return; }
        _ = await run.Calls.AskAsync(new() { GroupChange = request }, $"group '{target}' was not made");
    }

    private void Print(List<RestoredImage> images) => CommandOutput.PrintObject(run.Json, json =>
    {
        json.WriteString("source", $"{backup}");
        json.WriteString("series", backup.Head.Folder.IdText);
        json.WriteString("target", $"{target}");
        json.WriteStartArray("images");
        images.ForEach(image => image.WriteJson(json));
        json.WriteEndArray();
    }, string.Join('\n', images.Select(image => image.Text))
        + (backup.Member is null ? $"\ngroup '{target}' made" : ""));
}
