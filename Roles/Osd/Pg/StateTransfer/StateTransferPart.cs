using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Some blocks of one object on their way to a follower. A
/// <see cref="StateTransferStream"/> has a few such parts.</summary>
/// <param name="tag">Number of the part in the stream.</param>
internal sealed class StateTransferPart(PgShard shard, uint tag)
{
    /// <summary>Blocks of one part: large enough to be worth a message and a write, small enough
    /// not to keep others waiting.</summary>
    public const int MaxBlocks = 64;

    private readonly AwaitedRead _reader = new(shard.Objects);
    private readonly uint[] _crcs = new uint[MaxBlocks];
    private readonly uint[] _items = new uint[2 * MaxBlocks];

    public uint Tag { get; } = tag;

    /// <summary>True from <see cref="Begin"/> until the part is answered.</summary>
    public bool IsUsed { get; set; }

    /// <summary>True if the part has been read, or needs no reading.</summary>
    public bool IsRead { get; set; }

    /// <summary>True if the part has been sent, so that its answer may arrive.</summary>
    public bool IsSent { get; set; }

    public ObjectId Object { get; private set; }
    public ulong Version { get; private set; }

    /// <summary>See <see cref="StateTransferMessage.ChangedUnits"/>; null = the follower can keep nothing of its
    /// copy.</summary>
    public ulong? ChangedUnits { get; private set; }

    /// <summary>Number of blocks to send.</summary>
    public int Count { get; private set; }

    /// <summary>True if more parts of the object follow.</summary>
    public bool HasMore { get; set; }

    /// <summary>See <see cref="StateTransferMessage.HasLost"/>.</summary>
    public bool HasLost { get; private set; }

    /// <summary>The blocks, one after the other. Holds one reference, until the part is sent.</summary>
    public PooledBuffer? Buffer { get; set; }

    /// <summary>Items of the message: checksums, then the blocks' numbers.</summary>
    public ReadOnlySpan<byte> Items => MemoryMarshal.AsBytes(_items.AsSpan(0, 2 * Count));

    public void Begin(ObjectId target, ulong version, ulong? units)
    {
        (Object, Version, ChangedUnits, Count, HasMore, HasLost) = (target, version, units, 0, false, false);
        (IsUsed, IsRead, IsSent) = (true, false, false);
    }

    /// <summary>Returns the buffer to its pool.</summary>
    public void Release()
    {
        Buffer?.Release();
        Buffer = null;
    }

    /// <summary>Reads the blocks that the map names from <paramref name="start"/> to <paramref name="end"/>. A damaged
    /// block comes from another replica. A block that no replica has is sent as lost, so that it does not hold up the
    /// rest of the PG. If the follower does not accept lost blocks, they end the state transfer: it would mistake their
    /// zeros for data.</summary>
    public async ReactorTask<Errno> ReadAsync(PgReplica pg, ulong[] map, int start, int end, IStateTransferPath path)
    {
        // Holes between the blocks are read as well, since that costs nothing.
        Errno status = await _reader.RunAsync(pg.Id, Object, start, end - start, Buffer!);
        if (status == Errno.None) { _reader.Crcs.CopyTo(_crcs); }
        else { status = await ReadSinglyAsync(pg, start, end - start, path); }
        if (status == Errno.None) { CloseUp(map, start, end); }
        return status;
    }

    private async ReactorTask<Errno> ReadSinglyAsync(PgReplica pg, int start, int blocks, IStateTransferPath path)
    {
        uint[] crc = new uint[1];
        bool hasTriedFold = false;
        BlockSet replaced = HalfMovedBlocks.CandidatesIn(pg, Object);
        for (int i = 0; i < blocks; i++)
        {
            int offset = i * Units.BlockBytes;
            // Other replicas come first: the block may have rotted, and a snapshot may need it.
            Errno status =
                await pg.Reads.ReadAroundDamageAsync(Object, start + i, 1, Buffer!, offset, crc, asStored: true);
            if (status is Errno.BadMessage or Errno.NoData && !hasTriedFold
                && !shard.Objects.IsLost(pg.Id, Object, start + i))
            {
                hasTriedFold = true;
                // The replica with the only good copy may be the one that this transfer replaces.
                Errno saved = await shard.Repairs.Tables.SaveChecksumsAsync(pg.Id, Object);
                bool needsFold = saved is not (Errno.None or Errno.Again);
                if (needsFold && shard.Repairs.ExpectsChecksums(pg.Id, Object)) { return Errno.Again; }
                status =
                    await pg.Reads.ReadAroundDamageAsync(Object, start + i, 1, Buffer!, offset, crc, asStored: true);
            }
            _crcs[i] = crc[0];
            if (status == Errno.None) { continue; }
            bool isHalfMoved = replaced.Has(start + i)
                && await _reader.RunAsync(pg.Id, Object, start + i, 1, Buffer!, offset) == Errno.BadMessage
                && _reader.KnowsCrcs && _reader.Crcs[0] != LostMarks.Crc;
            if (isHalfMoved)
            {
                Reached.Mark("osd: half-moved block handed over");
                (status, _crcs[i]) = (Errno.NoData, _reader.Crcs[0]);
            }
            if (status is not (Errno.BadMessage or Errno.NoData)) { return status; }
            Reached.Mark("osd: block without a good copy handed over");
            Buffer!.Span(offset, Units.BlockBytes).Clear();
            HasLost = true;
        }
        return Errno.None;
    }

    /// <summary>Removes the holes from the buffer.</summary>
    private void CloseUp(ReadOnlySpan<ulong> map, int start, int end)
    {
        int count = 0;
        for (int block = start; block < end; block++)
        {
            if ((map[block / 64] >> (block % 64) & 1) == 0) { continue; }
            int from = block - start;
            if (from != count)
            {
                Buffer!.Span(from * Units.BlockBytes, Units.BlockBytes)
                    .CopyTo(Buffer.Span(count * Units.BlockBytes, Units.BlockBytes));
            }
            _items[count] = _crcs[from];
            _crcs[count] = (uint)block; // the checksum in this slot is no longer needed
            count++;
        }
        _crcs.AsSpan(0, count).CopyTo(_items.AsSpan(count));
        Count = count;
    }
}
