using Fastblock.Raft;

namespace Fastblock.Roles.Shared.Replication.Records;

/// <summary>A replica's durable note of a loss or of a state transfer: its record `rec`.</summary>
/// <param name="IsIncomplete">True if the state is incomplete: only a state transfer helps.</param>
/// <param name="LostLog">True if acknowledged entries are gone: no votes before the state transfer has ended.</param>
/// <param name="VoteFloor"><see cref="RaftStart.VoteFloor"/>.</param>
internal readonly record struct GroupRecovery(bool IsIncomplete, bool LostLog, LogEnd VoteFloor);
