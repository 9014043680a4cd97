using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Tells the primary what the monitors of a standby have accepted, and which damage stops it.</summary>
internal sealed class StandbyReporter(Job job, Repository repo)
{
    /// <summary>The reason why the primary gets no reports; empty = it does.</summary>
    public string Warning { get; private set; } = "";

    /// <summary>Writes a report if the last one is out of date. The mirror goes on without it.</summary>
    /// <param name="damage">A pack that this cycle could not read; null = an earlier finding stays.</param>
    public async ReactorTask ReportAsync(PackDamage? damage = null)
    {
        string trouble = job.Series.Trouble;
        StandbyReport report = new()
        {
            AppliedMs = job.Series.Base is null ? 0 : job.State.ProtectedMs,
            SinceMs = Math.Max(1, job.Series.CreatedMs),
            Trouble = trouble[..Math.Min(trouble.Length, FormatRules.MaxTroubleChars)],
            Damage = damage,
        };
        try
        {
            StandbyReports reports = await StandbyReports.ListAsync(repo, job.Series.Lineage);
            StandbyReport? last = await reports.ReadAsync(job.Cluster);
            if (last?.AppliedMs == report.AppliedMs) { report.Damage ??= last.Damage; }
            if (!report.Equals(last)) { await reports.SetAsync(job.Cluster, report); }
        }
        catch (StoreException error)
        {
            // An outage fails the cycle's next request, too.
            if (error.Fault is StoreFault.Unavailable) { return; }
            Warning = $"the primary does not learn this standby's recovery point: {error.Message}";
        }
    }
}
