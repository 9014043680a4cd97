namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>A write, discard, cut or resize, as an observer of all clients sees it. Times are ticks of
/// <see cref="SnapshotScenario.Tick"/>.</summary>
/// <param name="value">Number of the write, 0 for zeros, or the new size.</param>
/// <param name="generation">Of the owner; 0 = no owner made it.</param>
internal sealed class VolumeChange(long value, ulong generation, long begun)
{
    public long Value => value;
    public ulong Generation => generation;
    public long Begun => begun;

    /// <summary>Time of the success. A change without one may take effect until the next owner comes.</summary>
    public long Answered { get; set; } = long.MaxValue;

    /// <summary>True if the monitors have refused it.</summary>
    public bool IsVoid { get; set; }

    public bool Precedes(VolumeChange other) =>
        Answered < other.Begun || (generation != 0 && generation < other.Generation);

    public override string ToString() =>
        $"{value} (owner {generation}, {begun}..{(Answered == long.MaxValue ? "" : Answered)})";
}
