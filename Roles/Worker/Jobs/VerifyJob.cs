using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Verifies a series from its cursor on, for a limited time: docs/design/backups.md, "Verification".</summary>
internal sealed class VerifyJob(Job job, Repository repo, OwnFolder folder)
{
    private readonly BackupVerifier _verifier = new(repo, folder.Name, job.Meter);
    private bool _differs;

    public static async ReactorTask RunAsync(Job job, Repository repo) =>
        await new VerifyJob(job, repo, await OwnFolder.OpenAsync(job, repo)).RunAsync();

    private async ReactorTask RunAsync()
    {
        SeriesState state = folder.State;
        VerifyCursor cursor = state.Verifying ??= new VerifyCursor();
        if (cursor.BeganMs == 0) { cursor.BeganMs = job.NowMillis; }
        await _verifier.OpenAsync(folder.Catalog.Backups.Where(entry => entry.HiddenMs == 0));
        bool isComplete = await CheckSliceAsync(cursor);
        job.Context.Counters.DownloadedBytes += _verifier.DownloadedBytes;

        // The renewed order has no base if a recovery may have changed it. That would explain a difference.
        await job.StepAsync(new JobStepRequest());
        if (_differs && job.Series.Base is not null) { MarkDiffering(); }
        if (isComplete)
        {
            state.VerifiedMs = cursor.BeganMs;
            state.Verifying = null;
        }
        await folder.CommitAsync(new JobDone(), mustSweep: isComplete);
    }

    /// <returns>False if the time was up before the last zone.</returns>
    private async ReactorTask<bool> CheckSliceAsync(VerifyCursor cursor)
    {
        // The series gets no backup during a slice, so that takes at most half a period.
        long halfPeriod = job.Order.Rules is { } rules ? rules.EveryMs / 2 : long.MaxValue;
        long millis = Math.Min(job.Context.SliceNanos / Units.NanosPerMilli, halfPeriod);
        foreach ((ulong member, long sizeBytes) in _verifier.Members.Where(one => one.Key >= cursor.Member))
        {
            if (cursor.Member != member)
            {
                cursor.Member = member;
                cursor.Zone = 0;
                (cursor.Turn, cursor.Block, cursor.LastTurn) = default(ZonePlace);
            }
            SnapshotComparer? comparer = await ComparerOfAsync(member);
            for (; cursor.Zone < repo.Options.ZonesOf(sizeBytes); cursor.Zone++)
            {
                if (_verifier.IsTimeUp) { return false; }
                // The time counts from the first zone on, so that each slice advances.
                _verifier.DeadlineNanos ??= repo.Reactor.NowNanos + (millis * Units.NanosPerMilli);
                ZonePlace from = new(cursor.Turn, cursor.Block, cursor.LastTurn);
                ZonePlace? next = comparer is null
                    ? await _verifier.CheckAsync(member, cursor.Zone, from)
                    : await comparer.CheckAsync(_verifier, cursor.Zone, from);
                (cursor.Turn, cursor.Block, cursor.LastTurn) = next ?? default;
                _differs |= comparer is { Differs: true };
                if (next is not null) { return false; } // the time was up within the zone
            }
        }
        return true;
    }

    /// <returns>Null if the cluster has no snapshot of that member's newest backup, or only in the trash.</returns>
    private async ReactorTask<SnapshotComparer?> ComparerOfAsync(ulong member)
    {
        ulong image = job.Series.Base?.Images.FirstOrDefault(id => MemberIds.Of(job.Series, job.Cluster, id) == member)
            ?? 0;
        if (SavedImage.Of(repo, folder.Name, _verifier.ManifestOf(folder.Newest), member) is not { } saved)
        {
            return null;
        }
        if (!job.Context.Mon.Map.TryGetImage(new ImageId(image), out ImageInfo? info) || !info.IsNamed) { return null; }
        if (await job.Images.SnapshotAsync(job.Series.Base, image) is not { } snapshot) { return null; }
        CopyImage source = await job.Images.ReadAsync(snapshot.Record);
        return new SnapshotComparer(saved, folder.Newest!, source.Port, job.Meter);
    }

    /// <summary>Marks the backups that may have the fault: those since the last verification, or the last full
    /// one.</summary>
    private void MarkDiffering()
    {
        ulong newest = folder.Newest!.Manifest.Turn;
        foreach (CatalogEntry entry in folder.Catalog.Backups.Reverse())
        {
            if (entry.Manifest.Turn < newest && entry.TakenMs < folder.State.VerifiedMs) { break; }
            entry.Differs = true;
            if (entry.Full && entry.Manifest.Turn <= newest) { break; }
        }
    }
}
