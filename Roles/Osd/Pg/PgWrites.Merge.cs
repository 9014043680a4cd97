using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Leader: completes writes that cover their first or last block only partly, so that every log entry consists
/// of whole blocks. When a merge begins, all earlier writes of its blocks are applied and later ones wait. No write can
/// come between the read and the proposal.</summary>
internal sealed partial class PgWrites
{
    private void BeginMerge(WriteOp op)
    {
        op.MergedAtCut = CutsOf(op);
        if (op.Rewrite is not null)
        {
            op.Stage = WriteOp.OpStage.Merging;
            TakeAgreedAsync(op, op.Rewrite).Start();
            return;
        }
        if (!op.IsMask && !op.Header.IsFill && (!op.Inherits || _pg.Clones.IsFlat(op.Header.ImageId)))
        {
            ReadEdges(op);
        }
        else if (_pg.Clones.TryFindMask(op.Header.ObjectId, 0, out BlockSet mask)) { OnMaskRead(op, mask); }
        else { ReadMaskAsync(op).Start(); }
    }

    private async ReactorTask ReadMaskAsync(WriteOp op)
    {
        op.Stage = WriteOp.OpStage.Merging;
        (DataStatus status, BlockSet mask) = await _pg.Clones.ReadMaskAsync(op.Header.ObjectId, 0);
        if (status == DataStatus.Ok) { OnMaskRead(op, mask); }
        else if (status == DataStatus.Io && MasksAll(op)) { OnMaskRead(op, default); }
        else { Finish(op, status); }
        if (op.Stage == WriteOp.OpStage.Ready) { _shard.PumpLater(_pg); }
    }

    /// <summary>The discard of a whole object can replace a mask that is lost.</summary>
    private bool MasksAll(WriteOp op) => op is { IsMask: true, StartBytes: 0 }
        && (op.EndBytes == _pg.BlocksPerObject * Units.BlockBytes
            || _pg.Images.EndOf(op.Header.ObjectIndex & ~ObjectId.MaskBit, (ulong)op.EndBytes) >= op.Header.ImageBytes);

    private void OnMaskRead(WriteOp op, in BlockSet mask)
    {
        if (_pg.Clones.Judge(op, mask) is { } answer) { Finish(op, answer); }
        else if (op.IsMask || op.Header.IsFill) { op.Stage = WriteOp.OpStage.Ready; }
        else { ReadEdges(op); }
    }

    private void ReadEdges(WriteOp op)
    {
        int edges = op.IsComparison ? 1 : (op.FirstBlockIsPartial ? 1 : 0) + (op.LastBlockIsPartial ? 1 : 0);
        PooledBuffer? buffer = _shard.Reactor.Buffers.TryRent(edges * Units.BlockBytes, BufferUse.Client);
        if (buffer is null)
        {
            Finish(op, DataStatus.Again);
            return;
        }
        op.EdgeBuffer = buffer;
        op.EdgesLeft = edges;
        op.Stage = WriteOp.OpStage.Merging;
        ReadNextEdge(op);
    }

    private ulong CutsOf(WriteOp op) => _pg.Sessions.Find(op.Header.ImageId)?.SizeGeneration ?? 0;

    /// <summary>True if the image was cut between the merge and the proposal. The image may have grown again, and old
    /// data must not land there.</summary>
    private bool IsMergeOld(WriteOp op) => op.NeedsMerge && op.MergedAtCut != CutsOf(op);

    /// <summary>Reads the next edge block. A partial first block goes into the buffer's first block, a partial last one
    /// into the next free one.</summary>
    private void ReadNextEdge(WriteOp op)
    {
        bool isFirst = op.FirstBlockIsPartial && (op.EdgesLeft == 2 || !op.LastBlockIsPartial);
        int block = isFirst ? op.Header.FirstBlock : op.Header.FirstBlock + op.Header.Blocks - 1;
        int slot = isFirst ? 0 : LastSlot(op);
        op.Edge.Prepare(_pg.Id, op.Header.ObjectId, block, 1, op.EdgeBuffer!, slot * Units.BlockBytes);
        _shard.Objects.Read(op.Edge);
    }

    private static int LastSlot(WriteOp op) => op.FirstBlockIsPartial ? 1 : 0;

    public void OnEdgeRead(WriteOp op, Errno status)
    {
        if (status != Errno.None)
        {
            ReadDamagedEdgeAsync(op).Start();
            return;
        }
        if (--op.EdgesLeft > 0)
        {
            ReadNextEdge(op);
            return;
        }
        Reached.Mark("osd: partial block merged");
        if (op.IsComparison && !IsAsExpected(op))
        {
            if (Sabotage.Is(SabotageKind.DifferenceForgotten))
            {
                Finish(op, DataStatus.Differs);
                return;
            }
            KeepContents(op);
        }
        else if (op.Header.Kind == PgOpKind.Write) { FillMargins(op); }
        else { CutEdges(op); }
        op.Stage = WriteOp.OpStage.Ready;
        Propose(op);
    }

    /// <summary>Repeats a merge's read that found its block damaged.</summary>
    private async ReactorTask ReadDamagedEdgeAsync(WriteOp op)
    {
        Errno status = await _pg.Reads.ReadAroundDamageAsync(op.Edge.Object, op.Edge.FirstBlock, 1, op.EdgeBuffer!,
            op.Edge.BufferOffset,
            new uint[1]);
        if (status == Errno.None) { OnEdgeRead(op, status); }
        else { Finish(op, PgReads.RefusalOf(status)); }
    }

    /// <summary>Write: puts the present contents around the new bytes.</summary>
    private static void FillMargins(WriteOp op)
    {
        PooledBuffer payload = op.Payload!, edges = op.EdgeBuffer!;
        int head = op.StartBytes % Units.BlockBytes;
        int tail = op.EndBytes % Units.BlockBytes;
        int lastBlock = op.Header.Blocks - 1;
        if (head != 0) { edges.Span(0, head).CopyTo(payload.Span(0, head)); }
        if (tail != 0)
        {
            int slot = op.LastBlockIsPartial ? LastSlot(op) : 0;
            int length = Units.BlockBytes - tail;
            edges.Span((slot * Units.BlockBytes) + tail, length)
                .CopyTo(payload.Span((lastBlock * Units.BlockBytes) + tail, length));
        }
        if (op.FirstBlockIsPartial) { op.PayloadCrcs[0] = Crc32C.Compute(payload.Span(0, Units.BlockBytes)); }
        if (op.LastBlockIsPartial)
        {
            op.PayloadCrcs[lastBlock] = Crc32C.Compute(payload.Span(lastBlock * Units.BlockBytes, Units.BlockBytes));
        }
        edges.Release(); // not needed while the replicas store the entry
        op.EdgeBuffer = null;
    }

    /// <summary>Zeroes: clears the covered part of the edge blocks, which become the entry's payload. An edge block
    /// without data is left out: a trim must not ask for room where there was nothing.</summary>
    private void CutEdges(WriteOp op)
    {
        // A clone's block stays even if only zeros are left: a hole would inherit again.
        BlockSet kept = op.Inherits || (op.Header.Kind == PgOpKind.CutImage && _pg.Clones.KeepsZeros(op.Header.ImageId))
            ? _pg.Clones.OwnBlocks(op.Header.ObjectId) : default;
        PooledBuffer edges = op.EdgeBuffer!;
        int head = op.StartBytes % Units.BlockBytes;
        int tail = op.EndBytes % Units.BlockBytes;
        if (op.FirstBlockIsPartial)
        {
            int end = op.Header.Blocks == 1 && tail != 0 ? tail : Units.BlockBytes;
            edges.Span(head, end - head).Clear();
            if (HasData(edges.Span(0, Units.BlockBytes)) || kept.Has(op.Header.FirstBlock))
            {
                op.Header.Flags |= PgOpHeader.FirstBlockInPayload;
            }
        }
        if (op.LastBlockIsPartial)
        {
            Span<byte> last = edges.Span(LastSlot(op) * Units.BlockBytes, Units.BlockBytes);
            last[..tail].Clear();
            if (HasData(last) || kept.Has(op.Header.FirstBlock + op.Header.Blocks - 1))
            {
                bool isOnly = (op.Header.Flags & PgOpHeader.FirstBlockInPayload) == 0;
                if (isOnly && LastSlot(op) > 0) { last.CopyTo(edges.Span(0, Units.BlockBytes)); }
                op.Header.Flags |= PgOpHeader.LastBlockInPayload;
            }
        }
        Span<uint> crcs = op.PayloadCrcs;
        for (int i = 0; i < crcs.Length; i++)
        {
            crcs[i] = Crc32C.Compute(edges.Span(i * Units.BlockBytes, Units.BlockBytes));
        }
        op.EdgeBuffer = null;
        if (crcs.Length > 0) { op.Payload = edges; } else { edges.Release(); }
    }

    private static bool HasData(ReadOnlySpan<byte> block) => block.ContainsAnyExcept((byte)0);

    // A comparison is a merge: when it reads the block, all earlier writes of the block are applied, and later ones
    // wait until it is in the log. So the entry holds for the contents that were compared, whichever replica leads by
    // then.
    //
    // A comparison that differs is logged, too. Otherwise a copy of the request that was held up on its way could still
    // write, after its client was told that nothing was written. The log has no entry that changes only a session, and
    // older replicas must understand the entry. So it writes the present contents again, or makes a hole of a hole. Its
    // sequence is the one after the request's: that tells a repetition how the first attempt ended.

    /// <summary>Returns the answer to a comparison that must not begin; null if it may.</summary>
    private DataStatus? RefusalOfComparison(in PgOpHeader header)
    {
        PgOpHeader difference = header;
        difference.Sequence++;
        if (_pg.Sessions.Judge(in difference) == SessionVerdict.Duplicate)
        {
            Reached.Mark("osd: repeated comparison differs as before");
            return DataStatus.Differs;
        }
        return null;
    }

    private static bool IsAsExpected(WriteOp op)
    {
        int at = op.StartBytes % Units.BlockBytes, length = op.EndBytes - op.StartBytes;
        return op.EdgeBuffer!.Span(at, length).SequenceEqual(op.Payload!.Span(Units.BlockBytes + at, length));
    }

    /// <summary>Turns a comparison that differs into an entry that leaves the block as it is.</summary>
    private void KeepContents(WriteOp op)
    {
        op.Payload!.Release();
        op.Payload = null;
        op.HasDiffered = true;
        op.Header.Sequence++;
        if (_shard.Objects.Locator.Locate(_pg.Id, op.Header.ObjectId, op.Header.FirstBlock).Source
            == ObjectRead.Source.Hole)
        {
            op.Header.Kind = PgOpKind.Discard;
            op.EdgeBuffer!.Release();
        }
        else
        {
            op.Payload = op.EdgeBuffer;
            op.PayloadCrcs[0] = Crc32C.Compute(op.Payload!.Span(0, Units.BlockBytes));
        }
        op.EdgeBuffer = null;
    }
}
