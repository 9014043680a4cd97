namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>What a <see cref="SnapshotScenario"/> adds to the usual trouble.</summary>
internal enum SnapshotTrouble
{
    /// <summary>In every other seed, PGs move.</summary>
    Moves,

    /// <summary>The snapshots fill the devices.</summary>
    FullDevices,

    /// <summary>The medium of one OSD rots, loses and misdirects old writes.</summary>
    Damage,

    /// <summary>The only monitor is put back to a copy that lacks rounds and removals, and is recovered. In
    /// every other seed the OSDs forget the last ones, too.</summary>
    OldMonitor,

    /// <summary>First each party dies in each step of a round.</summary>
    Kills,
}
