using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Decides which reads a leader may serve although it has committed no entry of its term, as when the follower
/// that it needs has no room. Such a leader has every committed entry, and only does not know which ones those are. A
/// read that none of the unapplied entries can change has the same result in each case.</summary>
internal static class UncommittedReads
{
    /// <summary>True if a read is independent of all entries that the leader has not applied.</summary>
    /// <param name="isOpening">Gets true if one of them opens the reader's session.</param>
    public static bool MayServe(PgReplica pg, ReadOp read, out bool isOpening)
    {
        isOpening = false;
        if (pg.Splits.IsForking) { return false; }
        for (LogIndex index = pg.Group!.LastIndex; index > pg.Group.Applied; index = index.Previous)
        {
            EntryView entry = pg.Group.ViewUnapplied(index);
            if (entry.Kind != EntryKind.Data || Sabotage.Is(SabotageKind.ReadIgnoresUnapplied)) { continue; }
            if (!PgOpHeader.TryRead(entry.Header, pg.BlocksPerObject, out PgOpHeader op)) { return false; }
            if (LetsIn(in op, PgOpHeader.FellowsOf(entry.Header), read)) { isOpening = true; }
            else if (Changes(in op, read)) { return false; }
        }
        return true;
    }

    private static bool LetsIn(in PgOpHeader op, ReadOnlySpan<ulong> fellows, ReadOp read) =>
        op.Kind == PgOpKind.OpenSession && op.ImageId == read.Target.Image
        && (op.OwnerGeneration == read.OwnerGeneration || fellows.Contains(read.OwnerGeneration));

    private static bool Changes(in PgOpHeader op, ReadOp read) => op.Kind switch
    {
        PgOpKind.Split => true,
        // None of these changes a block. PgStamps decides whether a snapshot may be served.
        PgOpKind.ScrubMark or PgOpKind.Stamp or PgOpKind.Cancel => false,
        _ when op.ImageId != read.Target.Image => false,
        PgOpKind.Write or PgOpKind.Discard or PgOpKind.WriteZeroes or PgOpKind.Rewrite
            when read.Op != DataOp.ListObjects => op.ObjectId == read.Target.ToMask() || (op.ObjectId == read.Target
                && op.FirstBlock < read.From + read.Count && read.From < op.FirstBlock + op.Blocks),
        // A map names the newest writer. By that a clone's reader knows that it may still read the parent.
        PgOpKind.OpenSession or PgOpKind.CloseSession when read.OwnerGeneration == 0 => read.Op == DataOp.BlockMap,
        PgOpKind.Withdrawal => read.OwnerGeneration == 0 && read.Epoch.Value < op.Sequence,
        PgOpKind.OpenSession => op.OwnerGeneration > read.OwnerGeneration,
        PgOpKind.CloseSession => op.OwnerGeneration == read.OwnerGeneration,
        _ => true, // the image's size, or its list of objects
    };
}
