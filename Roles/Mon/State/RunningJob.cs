using Fastblock.Net.Proto;

namespace Fastblock.Roles.Mon.State;

/// <summary>A job that a worker has listed in its last poll, or was granted by it.</summary>
/// <param name="Plan">The plan whose rate it shares; 0 = none.</param>
/// <param name="IsLong">True for a verification, and for a copy without a base.</param>
internal sealed record RunningJob(JobKind Kind, JobClass Class, ulong Plan, bool IsLong, JobProgress Progress);
