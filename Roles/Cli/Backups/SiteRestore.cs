using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Access;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock backup restore</c> of a pool, or with <c>--all</c> of a site. All images are made, and get
/// their settings, before the first one is filled. So an image that is finished needs nothing more, and a repeated
/// command needs no record of its own.</summary>
/// <param name="pools">The pool, and its name here; null = the whole site.</param>
internal sealed class SiteRestore(CopyRun run, Repository repo, SiteView site, (string From, string To)? pools)
{
    public static readonly Option<bool> All = new("--all")
    {
        Description = "All that a lost cluster had: pools, volumes, groups, schedules, plans, subsystems and clients.",
    };

    public static readonly Option<bool> Yes = new("--yes")
    {
        Description = "Do not ask before the plan is carried out. Needed where there is no terminal.",
    };

    public static readonly Option<bool> DryRun = new("--dry-run")
    {
        Description = "With a pool or --all: only show the plan.",
    };

    public static readonly Option<bool> Partial = new("--partial")
    {
        Description = "Go on although some settings of the plan are refused. No repetition adds them later.",
    };

    /// <summary>Images or groups that are filled at once.</summary>
    private const int AtOnce = 4;

    private readonly SitePlan _plan = new(run);
    private readonly SiteTargets _targets = new(run, site, pools);
    private List<SiteVolume> _open = [];
    private int _restored;

    public static ExitCode Run(ParseResult parsed, (string From, string To)? pools) => CopyRun.Run(parsed, async run =>
    {
        await RepoAddCommand.RequireRightAsync(run, "only an administrator restores a pool or a site");
        return await RepoSession.UseAsync(run.Step(), parsed, async repo =>
        {
            // A restored cluster soon has a description of its own, which a repeated command must not take.
            Guid? except = pools is null ? run.Calls.Mon.Map.Cluster!.Uuid : null;
            SiteView site = await SiteChoice.ChooseAsync(repo, parsed, pools?.From, except);
            return await new SiteRestore(run, repo, site, pools).RunAsync();
        });
    });

    private async ReactorTask<ExitCode> RunAsync()
    {
        await _targets.RefreshAsync();
        await MakePlanAsync();
        bool isDry = run.Parsed.GetValue(DryRun);
        if (!run.Json || !isDry) { ShowPlan(isDry ? Console.Out : Console.Error); }
        int known = _plan.Failures.Count;
        if (!isDry && !_plan.IsEmpty)
        {
            _plan.RequireSettings("nothing was done");
            await _plan.ConfirmAsync("Restore this?", "nothing was done");
            try { await CarryOutAsync(); }
            finally { _plan.Failures.Skip(known).ToList().ForEach(failure => Notice.Tell($"not restored: {failure}")); }
        }
        PrintResult(isDry);
        return _plan.Failures.Count == 0 ? ExitCode.Ok : throw new OperatorException(ExitCode.Failed,
            $"{_plan.Failures.Count} of its parts {(isDry ? "cannot be" : "were not")} restored: see the lines above");
    }

    private async ReactorTask CarryOutAsync()
    {
        run.Aftermath = "repeat the command, which goes on from here";
        await _plan.RunAsync();
        run.Aftermath = "";
        _plan.RequireSettings("no image was filled");
        run.Aftermath = "repeat the command, which goes on from here";
        await FillAsync();
        run.Aftermath = "";
    }

    private async ReactorTask MakePlanAsync()
    {
        BackupSetupResult setup = await BackupQueries.SetupAsync(run.Step());
        RepoRecord? described = site.RecordOf(repo);
        bool isFirstRun = pools is null && setup.Repos.All(one => one.Record.Uuid != repo.Access.Uuid);
        List<SiteVolume> volumes = await new SiteVolumes(repo, site, _plan).ListAsync(pools?.From);
        // The first run with a second repository finds the images of the first.
        bool mayKeep = !isFirstRun || setup.Repos.Count > 0;
        _open = volumes.FindAll(one => IsOpen(one, mayKeep));
        DropMixedGroups(volumes);
        _targets.Open.UnionWith(_open.Select(one => one.Image?.Id).OfType<ulong>());
        if (isFirstRun && described is not null)
        {
            RepoAddCommand add = new(run, described.Name, setup, run.Parsed.GetValue(RepoArguments.Repo));
            _plan.Add("repository", described.Name, async () => _ = await add.RunAsync());
        }
        SiteSettings settings = new(run, _targets, _plan);
        ILookup<string, SiteVolume> byPool = volumes.ToLookup(one => one.Name.Pool);
        foreach (PoolRecord pool in _targets.Pools)
        {
            settings.AddPool(pool,
                (byPool[pool.Name].Sum(one => one.Saved.DataBytes), byPool[pool.Name].Sum(one => one.Saved.SizeBytes)));
        }
        _plan.Refresh(_targets.RefreshAsync);
        foreach (SiteVolume volume in _open)
        {
            _plan.Add("images", $"{_targets.Local(volume.Name)}", () => ImageOf(volume).CreateAsync());
        }
        _plan.Refresh(RequireOwnImagesAsync);
        settings.AddLimits();
        HashSet<ulong> groups = settings.AddGroups();
        if (pools is not null) { return; }

        _plan.Refresh(_targets.RefreshAsync);
        await settings.AddSchedulesAsync(WillExist);
        settings.AddPlans(setup, described, WillExist);
        settings.AddMirrors(setup, described, await BackupQueries.SeriesAsync(run.Step(), new()));
        SiteAccess access = new(run, _targets, _plan);
        access.AddSubsystems();
        await access.AddClientsAsync([.. _open.Select(one => one.Name)]);

        bool WillExist(ulong image, ulong group) => group != 0 ? groups.Contains(group)
            : image == 0 || _targets.Open.Contains(image) || _targets.Find(pool: 0, image, group: 0) is not null;
    }

    /// <summary>True if the image is missing, or is one that an earlier run has left unfinished.</summary>
    /// <param name="mayKeep">False if no earlier run can have finished an image.</param>
    private bool IsOpen(SiteVolume volume, bool mayKeep)
    {
        RestoredImage image = ImageOf(volume);
        if (image.Left is null || image.IsLeftOwn) { return true; }
        (long, ulong) found = (image.Left.SizeBytes, image.Left.Encryption?.Check ?? 0);
        bool isFilled = image.Left is { Unfinished: null, MayHaveData: true };
        if (mayKeep && isFilled && found == (volume.Saved.SizeBytes, volume.Saved.Record.KeyCheck))
        {
            _plan.Kept.Add($"{image.Spec}");
        }
        else { _plan.Fail($"{image.Spec}: there is another image of that name, and a restore overwrites none"); }
        return false;
    }

    /// <summary>Leaves out the members of a group whose other members were finished from an older backup.</summary>
    private void DropMixedGroups(List<SiteVolume> volumes)
    {
        HashSet<SiteVolume> open = new(_open, ReferenceEqualityComparer.Instance);
        HashSet<SeriesFolder> begun =
            [.. volumes.Where(one => !open.Contains(one)).Select(one => one.Backup.Head.Folder)];
        _ = _open.RemoveAll(volume =>
        {
            RestoredImage image = ImageOf(volume);
            bool isMixed = begun.Contains(volume.Backup.Head.Folder) && image.IsLeftOwn && !image.IsOfSameBackup;
            if (isMixed) { _plan.Fail($"{image.Spec}: its group has a newer backup by now: remove all its images"); }
            return isMixed;
        });
    }

    /// <summary>The following steps go by names, and must not reach an image that somebody has made meanwhile.
    /// </summary>
    private async ReactorTask RequireOwnImagesAsync()
    {
        await _targets.RefreshAsync();
        // Groups, subsystems and rights would stay with the ancestor.
        if (_open.Select(ImageOf).FirstOrDefault(one => one.IsLeftOwn && one.Stage > 0) is { } clone)
        {
            throw new OperatorException(ExitCode.Failed, $"the encrypted clone '{clone.Spec}' lacks inherited data");
        }
        RestoredImage? taken = _open.Select(ImageOf).FirstOrDefault(one => one.Left is not null && !one.IsLeftOwn);
        if (taken is null) { return; }
        throw new OperatorException(ExitCode.Exists, $"another command has made an image '{taken.Spec}' meanwhile");
    }

    private RestoredImage ImageOf(SiteVolume volume) =>
        new(run, volume.Backup, volume.Saved, _targets.Local(volume.Name))
        {
            IsOriginal = pools is null,
            Spread = volume.Image is { } image ? (uint)Band.Of(new ImageId(image.Id)).Strands : 0,
            TellsOfKeys = false,
        };

    private async ReactorTask FillAsync()
    {
        await _targets.RefreshAsync();
        List<SiteVolume> made = _open.FindAll(one => ImageOf(one).IsLeftOwn);
        if (run.CountsRoom) { await RequireRoomAsync(made); }
        WorkMeter meter = new(run.Reactor) { BytesPerSecond = CopyOptions.RateOf(run.Parsed) };
        using TimedProgress progress =
            new(run.Parsed, run.Reactor, made.Sum(one => one.Saved.DataBytes), () => meter.DoneBytes);
        await Pipeline.RunAsync(made.GroupBy(one => one.Backup.Head.Folder), AtOnce, members => _plan.TryAsync(
            string.Join(", ", members.Select(one => _targets.Local(one.Name))), () => FillAsync([.. members], meter)));
    }

    /// <summary>Only pools that exist tell their room. What an earlier run has filled is not counted again.</summary>
    private async ReactorTask RequireRoomAsync(List<SiteVolume> volumes)
    {
        foreach (IGrouping<string, SiteVolume> pool in volumes.GroupBy(one => _targets.Local(one.Name.Pool)))
        {
            long bytes = pool.Where(one => ImageOf(one).Left!.OwnerGeneration == 0).Sum(one => one.Saved.DataBytes);
            await run.RoomOf(pool.Key, "no image was filled").RequireAsync(bytes, 0);
        }
    }

    /// <summary>Fills the images of one backup. None is finished before all have their data.</summary>
    private async ReactorTask FillAsync(List<SiteVolume> members, WorkMeter meter)
    {
        List<RestoredImage> images = members.ConvertAll(ImageOf);
        BackupPin pin = members[0].Backup.Pin(Notice.Tell);
        try
        {
            foreach (RestoredImage image in images)
            {
                await image.OwnLeftAsync();
                await image.PrepareAsync(wantsOldKeys: true); // those of the newest backup
                await image.FillAsync(meter);
            }
            foreach (RestoredImage image in images)
            {
                // A repeated command skips a finished image, and would not report its losses.
                if (image.LostBytes > 0) { Notice.Tell(image.Text); }
                await image.FinishAsync();
                _restored++;
                if (image.LostBytes > 0) { _plan.Fail($"{image.Spec}: it has zeros in the place of lost data"); }
            }
        }
        finally
        {
            await pin.EndAsync();
            foreach (RestoredImage image in images) { await image.CloseAsync(); }
        }
    }

    private void ShowPlan(TextWriter output)
    {
        output.WriteLine($"{(pools is null ? "" : $"pool {pools.Value.From} of ")}{site}:");
        _plan.WriteText(output);
        if (_open.Count == 0) { return; }
        long[] times = [.. _open.Select(one => one.Backup.Entry.TakenMs)];
        output.WriteLine($"  {SizeText.Format(_open.Sum(one => one.Saved.DataBytes))} of data, from backups of "
            + $"{WallTime.Format(times.Min())} to {WallTime.Format(times.Max())}");
    }

    private void PrintResult(bool isDry)
    {
        bool hasClients = pools is null && site.Description.Clients.Count > 0;
        string refresh = hasClients ? AuthRefreshCommand.MoveLineOf(_targets.Map.Cluster!) : "";
        CommandOutput.Print(run.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("cluster", site.Cluster);
            json.WriteNumber("described_ms", site.Description.TakenMs);
            _plan.WriteFields(json);
            json.WriteNumber("restored_images", _restored);
            json.WriteString("key_command", refresh);
            json.WriteEndObject();
        }, output =>
        {
            if (isDry) { return; }
            output.WriteLine($"images: {_restored} restored, {_plan.Kept.Count} left as they were, "
                + $"{_plan.Unprotected.Count} without a backup; failures: {_plan.Failures.Count}");
            if (refresh.Length > 0) { output.WriteLine($"old key files work here after:\n    {refresh}"); }
        });
    }
}
