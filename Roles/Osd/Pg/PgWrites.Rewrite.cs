using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg;

// A block whose replicas differ although each matches its own checksum is logged once more, with the contents that most
// of them have. Every replica gets them at the same log index, also in every later replay, and no copy has to be
// singled out. A rewrite works like the merge of a partial write: earlier writes of the block are applied before it is
// read, and later ones wait for the proposal. So no write can come in between. A block that a client has written since
// the comparison is detected and left alone.

/// <summary>Leader: makes the copies of a block equal.</summary>
internal sealed partial class PgWrites
{
    /// <summary>Logs a block once more, unless it has been written since the replicas were compared.</summary>
    /// <returns>See <see cref="BlockRewrite.Ended"/>.</returns>
    public async ReactorTask<DataStatus> RewriteAsync(ObjectId obj, int block, BlockRewrite rewrite)
    {
        if (!_pg.IsServing) { return DataStatus.NotLeader; }
        if (_pg.Admission.JudgeRewrite(rewrite.Crc) is var room and not DataStatus.Ok) { return room; }
        PgOpHeader header = new()
        {
            Kind = PgOpKind.Rewrite,
            Image = obj.Image.Value,
            ObjectIndex = obj.Index,
            FirstBlock = block,
            Blocks = 1,
        };
        if (!TryBegin(in header, block * Units.BlockBytes, (block + 1) * Units.BlockBytes, rewrite))
        {
            return DataStatus.Again;
        }
        return await rewrite.Ended;
    }

    /// <summary>Takes the contents that the replicas agreed on. No change of the block is pending. A replica that has
    /// applied as much as this one has the block's present contents, or the wrong copy.</summary>
    private async ReactorTask TakeAgreedAsync(WriteOp op, BlockRewrite rewrite)
    {
        PooledBuffer? buffer = _shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.Client);
        if (buffer is null)
        {
            Finish(op, DataStatus.Again);
            return;
        }
        if (rewrite.IsSalvage)
        {
            await TakeSalvagedAsync(op, rewrite.Holders[0], buffer);
            return;
        }
        bool isUnreferenced = rewrite.Holders.Count == 0 && _pg.Images.IsUnreferenced(op.Header.ObjectId);
        (Errno status, uint crc) = isUnreferenced ? (Errno.None, rewrite.Crc) : (Errno.NotConnected, 0);
        bool isStored = false;
        for (int i = 0; status != Errno.None && i < rewrite.Holders.Count; i++)
        {
            (status, crc, isStored) = await _shard.Repairs.ReadFromAsync(_pg, rewrite.Holders[i], op.Header.ObjectId,
                op.Header.FirstBlock, buffer);
        }
        // A clone's zeros must not become a hole. With an older replica only the bytes tell one.
        isStored &= !Sabotage.Is(SabotageKind.InheritedBlockRewritten);
        if (status == Errno.None && crc == rewrite.Crc && !isUnreferenced
            && (isStored || HasData(buffer.Span(0, Units.BlockBytes))))
        {
            op.Header.Flags = PgOpHeader.FirstBlockInPayload;
            op.Payload = buffer;
            op.PayloadCrcs[0] = rewrite.GivesSum ? BlockSum.Of(buffer.Span(0, Units.BlockBytes)) : crc;
        }
        else { buffer.Release(); }
        if (status != Errno.None) { Finish(op, DataStatus.Again); }
        else if (crc != rewrite.Crc)
        {
            // A client has written the block since the comparison, and so made it the same everywhere.
            Reached.Mark("osd: differing block overwritten before its repair");
            Finish(op, DataStatus.Ok);
        }
        else
        {
            op.Stage = WriteOp.OpStage.Ready;
            Propose(op);
        }
    }

    /// <summary>Takes a replica's copy without a checksum, unless the block has been written or repaired there.
    /// </summary>
    private async ReactorTask TakeSalvagedAsync(WriteOp op, OsdId holder, PooledBuffer buffer)
    {
        Errno status =
            await BlockSalvage.ReadFromAsync(_shard, _pg, holder, op.Header.ObjectId, op.Header.FirstBlock, buffer);
        if (status is not Errno.None)
        {
            buffer.Release();
            Finish(op, status is Errno.BadMessage ? DataStatus.Ok : DataStatus.Again);
            return;
        }
        op.Header.Flags = PgOpHeader.FirstBlockInPayload;
        op.Payload = buffer;
        op.PayloadCrcs[0] = BlockSum.Of(buffer.Span(0, Units.BlockBytes));
        op.Stage = WriteOp.OpStage.Ready;
        Propose(op);
    }
}
