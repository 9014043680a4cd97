using System;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock pool rm</c>: removes an empty pool, or one with all that belongs to it.</summary>
internal static class PoolRemoveCommand
{
    public static Command Create()
    {
        Argument<string> name = new("POOL") { Description = "Name of the pool." };
        Option<bool> all = new("--all")
        {
            Description = "Also its keys, schedules, subsystems, groups, images, snapshots and trash, for good.",
        };
        Option<bool> yes = new("--yes") { Description = "With --all: do not ask. Needed where there is no terminal." };
        return new ManualCommand("rm", "Remove a pool that has no images, or with --all any pool.",
            "fastblock pool rm scratch", "fastblock pool rm scratch --all") { name, all, yes }.Does(parsed =>
        {
            string pool = ImageSpec.ParseName(parsed.GetRequiredValue(name), "pool");
            if (!parsed.GetValue(all)) { return ClusterSession.Run(parsed, session => RemoveAsync(session, pool)); }
            uint id = 0;
            ExitCode looked = ClusterSession.Run(parsed, async session =>
            {
                id = ImageShowCommands.FindPool(session, await session.LayoutAsync(), pool, "--read").Id.Value;
                Describe(pool, await StepAsync(session, pool, new() { Pool = id, CheckOnly = true }));
                return ExitCode.Ok;
            });
            if (looked is not ExitCode.Ok) { return looked; }
            if (!parsed.GetValue(yes)) { Confirm(pool); }
            return ClusterSession.Run(parsed, async session =>
            {
                while (!(await StepAsync(session, pool, new() { Pool = id })).Gone) { session.RenewTimeout(); }
                return PrintRemoved(session, pool);
            });
        });
    }

    private static async ReactorTask<ExitCode> RemoveAsync(ClusterSession session, string pool)
    {
        _ = await session.AskAsync(new ControlRequest { PoolRemove = new PoolRemoveRequest { Name = pool } },
            $"pool '{pool}' was not removed");
        return PrintRemoved(session, pool);
    }

    private static async ReactorTask<PoolEmptyResult> StepAsync(ClusterSession session, string pool,
        PoolEmptyRequest request) => (await session.AskAsync(new ControlRequest { PoolEmpty = request },
            request.CheckOnly ? $"pool '{pool}' was not removed"
                : $"the removal of pool '{pool}' has stopped, and can be repeated")).PoolEmptyResult;

    private static void Describe(string pool, PoolEmptyResult found)
    {
        Console.Error.WriteLine($"""
            pool '{pool}' goes for good, with:
                images:      {found.Images}, of them in use: {found.ImagesInUse}
                snapshots:   {found.Snapshots}
                groups:      {found.Groups}
                schedules:   {found.Schedules}
                subsystems:  {found.Subsystems}
                keys:        {string.Join(", ", found.Keys.DefaultIfEmpty("none"))}
            keys that only lose their rights to it: {string.Join(", ", found.NarrowedKeys.DefaultIfEmpty("none"))}
            """);
        if (found.Obstacle.Length > 0)
        {
            Console.Error.WriteLine($"only its keys, schedules and subsystems can go now: {found.Obstacle}");
        }
    }

    private static void Confirm(string pool)
    {
        if (Console.IsInputRedirected)
        {
            throw new OperatorException(ExitCode.Usage,
                "there is no terminal to ask for a confirmation: nothing was done; --yes does it without asking");
        }
        Console.Error.Write("Type the name of the pool to go on: ");
        if (Console.ReadLine()?.Trim() != pool)
        {
            throw new OperatorException(ExitCode.Failed, "that is not its name: nothing was done");
        }
    }

    private static ExitCode PrintRemoved(ClusterSession session, string pool)
    {
        CommandOutput.PrintObject(session.Json, json => json.WriteString("removed", pool), $"pool '{pool}' removed");
        return ExitCode.Ok;
    }
}
