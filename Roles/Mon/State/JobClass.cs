namespace Fastblock.Roles.Mon.State;

/// <summary>Jobs that are slow or fail together, for example by a plan's rate or a PG that is down. The classes share
/// each worker equally (docs/design/backups.md, "Series, jobs and turns").</summary>
/// <param name="Pool">Of the first image; 0 = there is none yet.</param>
/// <param name="IsOfPoolPlan">True if the plan of the whole pool covers the series.</param>
/// <param name="IsAwaited">True if a change of sides waits for the job, with its guests stopped.</param>
internal sealed record JobClass(ulong Repo, ulong Pool, bool IsOfPoolPlan, bool IsAwaited);
