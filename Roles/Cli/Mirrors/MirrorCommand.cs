using System;
using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using static Fastblock.Roles.Cli.Mirrors.MirrorOptions;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary><c>fastblock mirror</c>: the command lines.</summary>
internal static class MirrorCommand
{
    private static readonly Option<bool> All = new("--all") { Description = "All pools, in the place of a name." };

    public static Command Create() =>
        new ManualCommand("mirror", "Keep a standby of another cluster's volume, and switch between the sites.")
        {
            CreateAdd(), CreateList(), CreateRemove(), CreateTest(), CreateDemote(), CreatePromote(), CreateRejoin(),
        };

    private static ManualCommand CreateAdd()
    {
        Option<string> from = new("--from")
        {
            Description = "The repository that has the primary's backups.",
            HelpName = "REPO",
            Required = true,
        };
        return OfVolume(new("add",
            "Make a standby that follows the backups of an image, a group or a pool, or change its --rate.",
            "fastblock mirror add vol/db --from safe --site lyon", "fastblock mirror add vol --from safe --site lyon",
            "fastblock mirror add --all --from safe --site lyon")
            { from, Site, Pool, CopyOptions.StoredRate, Series, SiteChoice.Cluster },
            mirror => MirrorSetup.AddAsync(mirror, mirror.Parsed.GetRequiredValue(from)),
            (pool, parsed, _) => pool.AddAsync(parsed.GetRequiredValue(from)));
    }

    private static ManualCommand CreateList()
    {
        Argument<string?> name = new("POOL/GROUP|POOL/IMAGE|POOL")
        {
            Description = "Only this volume, or those of this pool.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return new ManualCommand("ls", "List the mirrored volumes, with their roles and recovery points.",
            "fastblock mirror ls") { name }.Does(parsed =>
                ClusterSession.Run(parsed, session => MirrorList.ShowAsync(session, parsed.GetValue(name) ?? "")));
    }

    private static ManualCommand CreateRemove()
    {
        Option<bool> force = new("--force")
        {
            Description = "Roll nothing back, and leave the images unfinished. Works for a lost mirror, too.",
        };
        Option<string?> standby = new("--standby")
        {
            Description = "At the primary: forget this standby, whose site is lost. Give its name or its cluster's id.",
            HelpName = "SITE",
        };
        return OfVolume(new("rm", "End a mirror. Its standbys become ordinary images, with the last complete backup. "
                + "With the name of an image that has left its group, only that image is freed.",
            "fastblock mirror rm vol/db", "fastblock mirror rm vol/db --standby lyon")
            { force, standby, Repo, CommonOptions.ImageKey, CopyOptions.NoProgress },
            mirror => mirror.Parsed.GetValue(standby) is { } site ? MirrorSetup.ForgetAsync(mirror, site)
                : MirrorSetup.RemoveAsync(mirror, mirror.Parsed.GetValue(force)),
            (pool, parsed, body) => parsed.GetValue(standby) is null ? pool.RemoveAsync(body) : pool.RunAsync(body));
    }

    private static ManualCommand CreateTest()
    {
        Option<string> prefix = new("--prefix")
        {
            Description = "Begins the name of each clone.",
            HelpName = "TEXT",
            DefaultValueFactory = _ => "try-",
        };
        return OfVolume(new("test", "Clone a standby's last complete backup, for a rehearsal. The mirror goes on.",
            "fastblock mirror test vol/db --prefix try-") { prefix, Repo, CommonOptions.ImageKey, ParentKeyRule.Share },
            mirror => new MirrorRehearsal(mirror, mirror.Parsed.GetRequiredValue(prefix)).RunAsync(),
            (pool, _, body) => pool.RunAsync(body));
    }

    private static ManualCommand CreateDemote()
    {
        Option<string?> to = new("--to")
        {
            Description = "The site that takes over, by its name or its cluster's id. Not needed if there is one.",
            HelpName = "SITE",
        };
        return OfVolume(new("demote", "Make a primary a standby, and wait for its last backup. Stop its guests first.",
            "fastblock mirror demote vol/db --to lyon")
            { to, Repo, Site, Pool, CopyOptions.StoredRate, CopyOptions.NoProgress },
            mirror => MirrorSwitch.DemoteAsync(mirror, mirror.Parsed.GetValue(to)),
            (pool, _, body) => pool.HandOverAsync(body, needsAll: true));
    }

    private static ManualCommand CreatePromote()
    {
        Option<bool> force = new("--force")
        {
            Description = "The primary is lost: go on from the last complete backup. Its newer writes are lost.",
        };
        return OfVolume(new("promote", "Make a standby the primary, once it has the last backup of the demoted one. "
                + "--all also takes over the other site's limits, schedules, plans, subsystems and clients.",
            "fastblock mirror promote vol/db", "fastblock mirror promote vol/db --force",
            "fastblock mirror promote --all")
            { force, Repo, SiteRestore.Yes, SiteRestore.Partial, CommonOptions.ImageKey, CopyOptions.NoProgress },
            mirror => MirrorSwitch.PromoteAsync(mirror, mirror.Parsed.GetValue(force)),
            (pool, parsed, body) => pool.PromoteAsync(body, parsed.GetValue(force)));
    }

    private static ManualCommand CreateRejoin() => OfVolume(
        new("rejoin", "Follow the other of two primaries. This site's state stays as the snapshot split-DATE.",
            "fastblock mirror rejoin vol/db") { Repo, Series, Site, Pool, CopyOptions.StoredRate },
            MirrorSwitch.RejoinAsync, (pool, _, body) => pool.HandOverAsync(body, needsAll: false));

    /// <param name="ofPool">Runs the command for a pool, and gets <paramref name="body"/> for its volumes.</param>
    private static ManualCommand OfVolume(ManualCommand command, Func<MirrorRun, ReactorTask> body,
        Func<PoolMirror, ParseResult, Func<MirrorRun, ReactorTask>, ReactorTask> ofPool)
    {
        Argument<string?> name = new("POOL/GROUP|POOL/IMAGE|POOL")
        {
            Description = "The volume, or all of a pool.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return command.With([name], Group, All).Does(parsed =>
        {
            string? text = parsed.GetValue(name);
            if (parsed.GetValue(All) != text is null)
            {
                throw new OperatorException(ExitCode.Usage, "give a volume, a pool, or --all");
            }
            ImageSpec? spec = text?.Contains('/') is true ? ImageSpec.Parse(text) : null;
            string? pool = text is null ? null : spec?.Pool ?? ImageSpec.ParseName(text, "pool");
            Refuse(spec is null, "one volume", Series, Group);
            Refuse(spec is not null, "a pool, or --all", SiteChoice.Cluster);
            Refuse(text is null, "a volume or a pool", Pool);
            Refuse(text is not null, "--all", SiteRestore.Yes, SiteRestore.Partial);
            return CopyRun.Run(parsed, async run =>
            {
                _ = await run.Step().MapAsync();
                await MirrorRun.RequireRightAsync(run, text ?? "--all");
                if (spec is null) { await ofPool(new PoolMirror(run, pool), parsed, body); }
                else { await RunAsync(new MirrorRun(run, spec), body); }
                return ExitCode.Ok;
            });

            void Refuse(bool isUnfit, string use, params Option[] options)
            {
                Option? given = Array.Find(options, one => parsed.GetResult(one) is { Implicit: false });
                if (!isUnfit || given is null) { return; }
                throw new OperatorException(ExitCode.Usage, $"{given.Name} is only for {use}");
            }
        });
    }

    private static async ReactorTask RunAsync(MirrorRun mirror, Func<MirrorRun, ReactorTask> body)
    {
        try { await body(mirror); }
        catch (OperatorException error) { throw mirror.WithAftermath(error); }
    }
}
