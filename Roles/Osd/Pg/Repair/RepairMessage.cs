using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>One question from a replica to another one. docs/internals/wire-protocol.md, "Repair and scrub".</summary>
internal readonly record struct RepairMessage
{
    public const int SizeBytes = 64;

    /// <summary>Maximum number of blocks of one question.</summary>
    public const int MaxBlocks = 16;

    public RepairOp Op { get; init; }

    /// <summary>Chosen by the asker, repeated in the answer.</summary>
    public uint Tag { get; init; }
    public PgId Pg { get; init; }
    public ulong Incarnation { get; init; }
    public ObjectId Object { get; init; }
    public int Block { get; init; }

    /// <summary>Lowest index that the answering replica must have applied. ScrubResult: the mark's index.</summary>
    public ulong Applied { get; init; }

    /// <summary>Rows: the lowest stamp. KeptBlocks, or with <see cref="TakesAnyVersion"/>: the snapshot.
    /// CopyHistory: a snapshot in which the block has wrong contents under the right checksum; 0 = none.</summary>
    public ulong Stamp { get; init; }

    /// <summary>KeptBlocks: the number of blocks. CopyHistory: the OSD to copy from. Checksums: 1 asks for
    /// <see cref="StoredZeros.Mark"/>. Block: see <see cref="TakesAnyVersion"/>.</summary>
    public uint Number { get; init; }

    /// <summary>True if the asker knows the block's checksum, so that an incomplete replica may answer.</summary>
    public bool TakesAnyVersion => Op == RepairOp.Block && Number == 1;

    /// <summary>The <see cref="Number"/> that asks for a block to salvage; see <see cref="BlockSalvage"/>.</summary>
    public const uint ForSalvage = 2;

    public void Write(Span<byte> body)
    {
        WireWriter writer = new(body[..SizeBytes]);
        writer.U8((byte)Op);
        writer.Zeros(3);
        writer.U32(Tag);
        writer.U64(Pg.Value);
        writer.U64(Incarnation);
        writer.U64(Object.Image.Value);
        writer.U32(Object.Index);
        writer.U32((uint)Block);
        writer.U64(Applied);
        writer.U64(Stamp);
        writer.U32(Number);
        writer.Zeros(SizeBytes - writer.Position);
    }

    /// <returns>False if the message is invalid: close the connection.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, out RepairMessage message)
    {
        message = default;
        if (body.Length != SizeBytes) { return false; }
        WireReader reader = new(body);
        _ = reader.TryU8(out byte op);
        _ = reader.TryBytes(3, out _);
        _ = reader.TryU32(out uint tag);
        _ = reader.TryU64(out ulong pg);
        _ = reader.TryU64(out ulong incarnation);
        _ = reader.TryU64(out ulong image);
        _ = reader.TryU32(out uint index);
        _ = reader.TryU32(out uint block);
        _ = reader.TryU64(out ulong applied);
        _ = reader.TryU64(out ulong stamp);
        _ = reader.TryU32(out uint number);
        if ((RepairOp)op is RepairOp.None or > RepairOp.TakeState) { return false; }
        if ((RepairOp)op is RepairOp.KeptBlocks && (stamp == 0 || number is 0 or > MaxBlocks)) { return false; }
        if (block >= CrcPageFormat.MaxBlocks) { return false; }
        message = new RepairMessage
        {
            Op = (RepairOp)op,
            Tag = tag,
            Pg = new PgId(pg),
            Incarnation = incarnation,
            Object = new ObjectId(new ImageId(image), index),
            Block = (int)block,
            Applied = applied,
            Stamp = stamp,
            Number = number,
        };
        return true;
    }
}
