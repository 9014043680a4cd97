using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Mon.State;

/// <summary>A worker as of its last poll.</summary>
/// <param name="MaxJobs">0 = it has stopped.</param>
internal sealed record SeenWorker(Guid Instance, string Host, int MaxJobs, long SeenNanos)
{
    /// <summary>By series.</summary>
    public SortedDictionary<ulong, RunningJob> Jobs { get; } = [];

    /// <summary>The time at which a job of it has last failed; null = one has succeeded since.</summary>
    public long? FailedNanos { get; set; }

    /// <summary>By repository: the trouble of its last round with the description there; empty = none.</summary>
    public SortedDictionary<ulong, string> Described { get; } = [];

    public bool Serves(RepoRecord repo) =>
        repo.Host.Length == 0 || repo.Host.Equals(Host, StringComparison.OrdinalIgnoreCase);

    public int CountOf(JobClass of, bool isLong) => Jobs.Values.Count(job => job.Class == of && job.IsLong == isLong);

    /// <summary>True if a free place may go to such a job. Long jobs get half of the places. A class leaves a quarter
    /// of all places, and of that half, to the others.</summary>
    public bool Admits(JobClass of, bool isLong)
    {
        int half = Math.Max(1, MaxJobs / 2), ownLong = CountOf(of, isLong: true);
        return ownLong + CountOf(of, isLong: false) < MaxJobs - (MaxJobs / 4)
            && (!isLong || (Jobs.Values.Count(job => job.IsLong) < half && ownLong < half - (half / 4)));
    }
}
