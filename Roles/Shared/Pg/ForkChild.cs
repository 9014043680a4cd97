using Fastblock.Raft;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>The replica that an unfinished fork makes.</summary>
/// <param name="Epoch">Its first <see cref="PgMeta.FollowedEpoch"/>.</param>
/// <param name="IsWhole">False if it needs a state transfer.</param>
internal sealed record ForkChild(ulong Incarnation, ulong Epoch, RaftMembers Members, bool IsWhole);
