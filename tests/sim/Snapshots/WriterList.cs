using System;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>The newest generation that has opened a volume, and the older ones that go on beside it.</summary>
internal sealed record WriterList(ulong Newest, ulong[] Fellows)
{
    public bool Excludes(ulong generation) =>
        generation != 0 && generation < Newest && Array.IndexOf(Fellows, generation) < 0;
}
