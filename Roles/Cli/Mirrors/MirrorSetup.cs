using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary><c>fastblock mirror add</c> and <c>rm</c>.</summary>
internal static class MirrorSetup
{
    public static async ReactorTask AddAsync(MirrorRun mirror, string from)
    {
        if (await TryChangeRateAsync(mirror, from)) { return; }
        MirrorRecord settings = MirrorOptions.SettingsOf(mirror.Parsed, mirror.Name, earlier: null);
        SeriesHead head = await mirror.WithRepoAsync(from, repo => new MirrorSources(mirror, repo).FindPrimaryAsync());
        settings.Name = head.Catalog.Name;
        ControlReply setup = await mirror.Copy.Calls.AskAsync(new() { BackupSetup = new() }, "repositories");
        ulong id = setup.BackupSetupResult.Repos.FirstOrDefault(one => one.Record.Name == from)?.Record.Id ?? 0;
        _ = await mirror.Admin.AddAsync(id, head.Folder.ToStep(), settings, checkOnly: true);
        await RequireFreeNamesAsync(mirror, head.Catalog, settings.Pool);
        SeriesStatus added = await mirror.Admin.AddAsync(id, head.Folder.ToStep(), settings);
        if (setup.BackupSetupResult.Workers.Count == 0)
        {
            Console.Error.WriteLine(
                "fastblock: no worker runs, so nothing is copied yet: see 'fastblock worker enable'");
        }
        Print(mirror, added, $"added at site '{settings.Site}'; 'fastblock mirror ls' shows its state");
    }

    public static async ReactorTask RemoveAsync(MirrorRun mirror, bool force)
    {
        if (await TryReleaseAsync(mirror)) { return; }
        ulong lost = force ? await FindLostAsync(mirror) : 0;
        SeriesStatus? series = lost == 0 ? await mirror.FindAsync() : null;
        ulong id = series?.Record.Id ?? lost;
        List<ulong> images = [.. mirror.Map.Images.Where(one => one.StandbyOf == id).Select(one => one.Id.Value)];
        await (force ? mirror.Admin.AbandonAsync(id) : mirror.Admin.RemoveAsync(id));
        bool isTold = series is not null && await TryRemoveMarkerAsync(mirror, series);
        List<string> unfinished = await mirror.WarnOfUnfinishedAsync(images);
        mirror.Print($"mirror '{mirror.Name}' removed{(images.Count > 0 ? "; its images stay" : "")}", json =>
        {
            json.WriteBoolean("marker_removed", isTold);
            CommandOutput.WriteStrings(json, "unfinished", unfinished);
        });
    }

    /// <summary>Takes a lost standby off the primary's list. One that still runs announces itself again.</summary>
    public static async ReactorTask ForgetAsync(MirrorRun mirror, string site)
    {
        SeriesStatus series = await mirror.FindAsync();
        if (series.Record.Role is not SeriesRole.Primary)
        {
            throw new OperatorException(ExitCode.WrongState, $"'{mirror.Name}' is a standby: do that at its primary");
        }
        string name = await mirror.WithRepoAsync(series.Repo, async repo =>
        {
            StandbyMarkers markers = await StandbyMarkers.ReadAsync(repo, series.Record.Lineage);
            bool isId = Guid.TryParse(site, out Guid id);
            SiteName lost = markers.Sites.FindAll(one => isId ? MirrorSources.IdOf(one) == id : one.Name == site) switch
            {
                [SiteName only] => only,
                [] => throw new OperatorException(ExitCode.NotFound, $"'{mirror.Name}' has no standby '{site}'"),
                { } several => throw new OperatorException(ExitCode.Usage, $"several standbys are called '{site}': "
                    + $"give one of {string.Join(", ", several.Select(MirrorSources.IdOf))}"),
            };
            await markers.ForgetAsync(MirrorSources.IdOf(lost));
            return lost.Name;
        });
        mirror.Print($"the standby '{name}' of '{mirror.Name}' is forgotten with the next backup",
            json => json.WriteString("forgotten", name));
    }

    /// <returns>False unless the mirror exists, and only its rate is to change.</returns>
    private static async ReactorTask<bool> TryChangeRateAsync(MirrorRun mirror, string from)
    {
        if (mirror.Parsed.GetValue(CopyOptions.StoredRate) is null
            || mirror.Parsed.GetValue(MirrorOptions.Series) is not null
            || MirrorRun.Prefer((await mirror.ListAsync()).FindAll(one => one.Name == mirror.Name && one.Repo == from
                && one.Record.Role is SeriesRole.Standby),
                one => (one.Record.Image == 0) == mirror.Parsed.GetValue(MirrorOptions.Group)) is not [{ } known])
        {
            return false;
        }
        MirrorRecord old = known.Record.Mirror, settings = MirrorOptions.SettingsOf(mirror.Parsed, mirror.Name, old);
        if ((settings.Site, settings.Pool) != (old.Site, old.Pool)) { return false; }
        Print(mirror, await mirror.Admin.SetRateAsync(known.Record.Id, settings), "downloads "
            + (settings.BytesPerSecond == 0 ? "without a limit" : $"{SizeText.Format(settings.BytesPerSecond)}/s"));
        return true;
    }

    private static void Print(MirrorRun mirror, SeriesStatus standby, string outcome) =>
        mirror.Print($"mirror '{standby.Name}' {outcome}", json =>
        {
            json.WriteString("standby", standby.Name);
            json.WriteString("repo", standby.Repo);
            json.WriteString("series", SeriesFolder.Parse(standby.Record.Folder)?.IdText);
            json.WriteString("site", standby.Record.Mirror.Site);
            json.WriteNumber("bytes_per_second", standby.Record.Mirror.BytesPerSecond);
        });

    /// <returns>False unless the name is that of a standby which has left its group.</returns>
    private static async ReactorTask<bool> TryReleaseAsync(MirrorRun mirror)
    {
        if (mirror.Parsed.GetValue(MirrorOptions.Group)
            || !mirror.Map.TryGetImage(mirror.Spec.Pool, mirror.Spec.Image, out ImageInfo? image)
            || (await mirror.ListAsync()).Find(one => MirrorRules.FormerMember(one.Record, image.Id.Value) is not null)
                is not { } series)
        {
            return false;
        }
        await mirror.Admin.ReleaseAsync(series.Record.Id, image.Id.Value);
        List<string> unfinished = await mirror.WarnOfUnfinishedAsync([image.Id.Value]);
        mirror.Print($"image '{mirror.Name}' has left the mirror of '{series.Name}', which goes on", json =>
        {
            json.WriteBoolean("marker_removed", false);
            CommandOutput.WriteStrings(json, "unfinished", unfinished);
        });
        return true;
    }

    /// <returns>The mark of a standby whose series the monitors have lost; 0 = the name is of no such image.</returns>
    private static async ReactorTask<ulong> FindLostAsync(MirrorRun mirror) =>
        mirror.Map.TryGetImage(mirror.Spec.Pool, mirror.Spec.Image, out ImageInfo? image)
        && !(await mirror.ListAsync()).Exists(one => one.Record.Id == image.StandbyOf
            && one.Record.Role is not SeriesRole.Primary) ? image.StandbyOf : 0;

    private static async ReactorTask<bool> TryRemoveMarkerAsync(MirrorRun mirror, SeriesStatus series)
    {
        try
        {
            return await mirror.WithRepoAsync(series.Repo, async repo =>
            {
                await (await StandbyMarkers.ReadAsync(repo, series.Record.Lineage)).LeaveAsync(mirror.Cluster);
                return true;
            });
        }
        catch (OperatorException error)
        {
            Console.Error.WriteLine($"fastblock: the primary will still list this site as a standby: {error.Message}");
            return false;
        }
    }

    /// <summary>Refuses at once what the first cycle would fail on.</summary>
    private static async ReactorTask RequireFreeNamesAsync(MirrorRun mirror, BackupCatalog catalog, string pool)
    {
        List<ImageSpec> images = [.. catalog.Images.Select(Local)];
        if (images.Find(one => !mirror.Map.TryGetPool(one.Pool, out _)) is { } homeless)
        {
            throw new OperatorException(ExitCode.NotFound,
                $"there is no pool '{homeless.Pool}': make it, or give --pool")
            { Reason = ErrorCode.NoPool };
        }
        ImageSpec group = Local(catalog.Name);
        string? taken = images.Find(one => mirror.Map.TryGetImage(one.Pool, one.Image, out _)) is { } image
            ? $"there is an image '{image}' already: rename it, or give --pool"
            : images.Distinct().Count() < images.Count ? "two of its images have the same name: leave --pool out"
            : catalog.Group && await mirror.Copy.Snapshots.GroupsAsync(group.Pool, group.Image)
                is { Status: ControlStatus.StatusOk } ? $"there is a group '{group}' already: remove it, or give --pool"
            : null;
        if (taken is not null) { throw new OperatorException(ExitCode.Exists, $"the mirror was not added: {taken}"); }

        ImageSpec Local(string name) =>
            pool.Length == 0 ? ImageSpec.Parse(name) : new(pool, ImageSpec.Parse(name).Image);
    }
}
