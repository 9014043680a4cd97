namespace Fastblock.Roles.Mon.State;

/// <summary>One moment by both clocks of the leading monitor.</summary>
/// <param name="Nanos">Monotonic.</param>
internal readonly record struct LeaderTime(long Nanos, long WallMillis);
