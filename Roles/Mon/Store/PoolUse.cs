namespace Fastblock.Roles.Mon.Store;

/// <summary>Records of the monitors' store that count against a pool.</summary>
/// <param name="Bytes">Of their keys and values, with labels, key slots and reservations.</param>
internal readonly record struct PoolUse(long Images, long Snapshots, long Groups, long Schedules, long Subsystems,
    long Bytes)
{
    /// <param name="sign">1 adds, and -1 subtracts.</param>
    public PoolUse Plus(PoolUse other, int sign = 1) => new(Images + (sign * other.Images),
        Snapshots + (sign * other.Snapshots), Groups + (sign * other.Groups), Schedules + (sign * other.Schedules),
        Subsystems + (sign * other.Subsystems), Bytes + (sign * other.Bytes));
}
