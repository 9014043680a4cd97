namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>A write, discard, cut or resize, as an observer of all clients sees it. Times are ticks of
/// <see cref="VolumeScenario.Tick"/>.</summary>
/// <param name="value">Number of the write, 0 for zeros, or the new size.</param>
/// <param name="generation">Of the owner; 0 = no owner made it.</param>
internal sealed class VolumeChange(long value, ulong generation, long begun)
{
    public long Value => value;
    public ulong Generation => generation;
    public long Begun => begun;

    /// <summary>Time of the success. A change without one may take effect until the next owner comes.</summary>
    public long Answered { get; set; } = long.MaxValue;

    /// <summary>True if the monitors have refused it, or if it is a comparison that has differed.</summary>
    public bool IsVoid { get; set; }

    /// <summary>The writers that were left when it began.</summary>
    public WriterList Writers { get; set; } = new(generation, []);

    public bool Precedes(VolumeChange other) => Answered < other.Begun || other.Writers.Excludes(generation);

    public override string ToString() =>
        $"{value} (owner {generation}, {begun}..{(Answered == long.MaxValue ? "" : Answered)})";
}
