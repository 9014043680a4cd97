using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>A crash in a move home can leave new contents under an old checksum. The block's entry hides that once it
/// is applied again, but a new leader may first have to supply a follower. It sends such a block as lost, without
/// waiting for other replicas. The entry then replaces the block on both sides.</summary>
internal static class HalfMovedBlocks
{
    /// <summary>Returns the blocks of an object that a new leader's entries from before its start have yet to replace.
    /// </summary>
    public static BlockSet CandidatesIn(PgReplica pg, ObjectId obj) =>
        pg.Group is { IsLeader: true, IsReady: false } ? AwaitingReplay(pg, obj) : default;

    /// <summary>The same for any replica.</summary>
    public static BlockSet AwaitingReplay(PgReplica pg, ObjectId obj)
    {
        BlockSet blocks = default;
        if (pg.IsRemoved || pg.Group is not { } group) { return blocks; }
        for (LogIndex at = LogIndex.Min(pg.LastIndexAtStart, group.LastIndex); at > group.Applied; at = at.Previous)
        {
            EntryView entry = group.ViewUnapplied(at);
            if (entry.Kind == EntryKind.Data && PgOpHeader.TryRead(entry.Header, pg.BlocksPerObject, out PgOpHeader op)
                && op.HasRange && op.ObjectId == obj)
            {
                for (int i = 0; i < op.Blocks; i++) { blocks.Add(op.FirstBlock + i); }
            }
        }
        return blocks;
    }
}
