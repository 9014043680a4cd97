using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Shares the connections to a repository, and its probe, between jobs. An unchanged image thus costs one
/// request, and no snapshot is taken for a repository that is away.
///
/// Invariant: each record is open at most once, and stays open while a job uses it, unless the worker stops.</summary>
internal sealed class OpenRepos(WorkerContext context)
{
    private readonly List<OpenRepo> _open = [];

    /// <summary>Keeps a repository open during a job.</summary>
    /// <param name="rules">Of the job's plan; null = it has none.</param>
    public async ReactorTask UseAsync(RepoRecord record, PlanRules? rules, Func<OpenRepo, ReactorTask> job)
    {
        OpenRepo open = Find(record) ?? await AddAsync(record);
        open.Users++;
        try
        {
            await ProbeAsync(open, rules);
            await job(open);
        }
        finally
        {
            Invariant.Require(open.Users > 0);
            open.Users--;
        }
    }

    /// <summary>Makes the next job probe the repository.</summary>
    public void Doubt(RepoRecord record) => Find(record)?.TrustedUntilNanos = 0;

    /// <summary>Forgets the repositories, with their secrets, that no job has needed lately.</summary>
    public void CloseUnused() =>
        Close(_open.FindAll(open => open.Users == 0 && context.Reactor.NowNanos >= open.TrustedUntilNanos));

    public void Close() => Close([.. _open]);

    private void Close(List<OpenRepo> repos)
    {
        _open.RemoveAll(repos.Contains);
        repos.ForEach(open => open.Repo.Store.Dispose());
    }

    private async ReactorTask ProbeAsync(OpenRepo open, PlanRules? rules)
    {
        long probedNanos = open.TrustedUntilNanos - context.ProbeNanos;
        long age = context.Reactor.NowNanos - probedNanos;
        // The probe also finds new standbys. One must be noticed within the plan's period, or it would count as late.
        bool isPeriodOver = rules is not null && age / Units.NanosPerMilli >= rules.EveryMs;
        if (age < context.ProbeNanos && !isPeriodOver) { return; }
        await RepoIdentity.RequireAsync(open.Repo, writes: true);
        open.Mirrored = await StandbyMarkers.LineagesAsync(open.Repo);
        open.TrustedUntilNanos = context.Reactor.NowNanos + context.ProbeNanos;
    }

    private OpenRepo? Find(RepoRecord record) => _open.Find(open => open.Record.Equals(record));

    private async ReactorTask<OpenRepo> AddAsync(RepoRecord record)
    {
        RepoAccess access = (await context.Calls.AskAsync(new() { RepoAccess = new() { Name = record.Name } },
            $"repository '{record.Name}'")).RepoAccess;
        if (access.Uuid != record.Uuid)
        {
            throw new OperatorException(ExitCode.WrongState, $"repository '{record.Name}' was replaced");
        }
        // Another job may have opened it while this one waited for the monitors.
        if (Find(record) is { } other) { return other; }
        OpenRepo open = new(new Repository(context.Reactor, context.OpenStore(access), access, context.Repos), record);
        _open.Add(open);
        return open;
    }
}
