using System;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>The newest generation that has opened a volume, and the older ones that go on beside it.</summary>
internal sealed record WriterList(ulong Newest, ulong[] Fellows)
{
    /// <summary>Generations of hosts whose attachments have ended.</summary>
    public ulong[] Detached { get; init; } = [];

    public bool Excludes(ulong generation) => Array.IndexOf(Detached, generation) >= 0
        || (generation != 0 && generation < Newest && Array.IndexOf(Fellows, generation) < 0);
}
