using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Tells when a job must not make way for the other programs of its host.</summary>
internal static class JobDeadline
{
    /// <summary>True if the job is part of a change of sides, or would otherwise come close to being late.</summary>
    /// <param name="order">As it was granted.</param>
    public static bool MustHurry(JobOrder order, WorkMeter meter, long nowMillis)
    {
        SeriesRecord series = order.Series;
        // The guests may be stopped while a change of sides waits for this job.
        if (series.Role is not SeriesRole.Primary) { return true; }
        bool verifies = order.Kind is JobKind.Verify;
        long period = (verifies ? order.Rules?.VerifyMs : order.Rules?.EveryMs) ?? 0;
        if (period == 0) { return false; }
        long last = (verifies ? series.State?.VerifiedMs : series.State?.ProtectedMs) ?? 0;
        // Health warns after two periods, so the deadline is half a period before that.
        long deadline = (last == 0 ? series.CreatedMs : last) + period + (period / 2);
        if (nowMillis >= deadline) { return true; }
        // The job is behind if it has done a smaller share of its bytes than it has used of its time.
        double usedShare = (double)(nowMillis - order.NowMs) / (deadline - order.NowMs);
        return meter.DoneBytes < usedShare * meter.TotalBytes;
    }
}
