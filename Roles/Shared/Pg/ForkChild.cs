using Fastblock.Raft;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>The replica that an unfinished fork makes.</summary>
/// <param name="Epoch">Its first <see cref="PgMeta.FollowedEpoch"/>.</param>
/// <param name="IsWhole">False if it needs a state transfer.</param>
/// <param name="IsAside">True if it is set aside although its parent is not.</param>
internal sealed record ForkChild(ulong Incarnation, ulong Epoch, RaftMembers Members, bool IsWhole,
    bool IsAside = false);
