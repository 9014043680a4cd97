using System;
using Fastblock.Native.Base;
using Fastblock.Net;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>The answer to a <see cref="RepairMessage"/>: a header, then for ScrubResult its lines. The contents of a
/// block, or the checksums, are the frame's payload.</summary>
internal ref struct RepairAnswer
{
    public const int HeaderBytes = 40;

    public RepairOp Op;

    /// <summary>None; NotFound = no such replica; NoData = the replica is lost, or is itself waiting for the PG's
    /// state; Stale = it has no such object; Again = not now; Io, BadMessage = its copy is damaged, too; Busy = the
    /// scrub, or the repair of the block's checksum page, is not done yet.</summary>
    public Errno Status;

    public uint Tag;

    /// <summary>Block: the stored checksum of the payload.</summary>
    public uint Crc;

    /// <summary>Block: true if it is no hole.</summary>
    public bool IsStored;

    /// <summary>Version of the object that the answer was read from.</summary>
    public ulong Version;

    public ReadOnlySpan<byte> Items;

    public readonly int Write(Span<byte> body)
    {
        WireWriter writer = new(body);
        writer.U8((byte)Op);
        writer.U8((byte)((IsStored ? 1 : 0) | Previous.SumsInRepairAnswer));
        writer.Zeros(2);
        writer.U32((uint)Status);
        writer.U32(Tag);
        writer.U32(Crc);
        writer.U64(Version);
        writer.U32((uint)Items.Length);
        writer.Zeros(HeaderBytes - writer.Position);
        writer.Bytes(Items);
        return writer.Position;
    }

    /// <returns>False if the message is invalid: close the connection.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, int payloadBytes, out RepairAnswer answer)
    {
        answer = default;
        if (body.Length < HeaderBytes) { return false; }
        WireReader reader = new(body);
        _ = reader.TryU8(out byte op);
        _ = reader.TryBytes(3, out ReadOnlySpan<byte> flags);
        answer.IsStored = (flags[0] & 1) != 0;
        _ = reader.TryU32(out uint status);
        _ = reader.TryU32(out answer.Tag);
        _ = reader.TryU32(out answer.Crc);
        _ = reader.TryU64(out answer.Version);
        _ = reader.TryU32(out uint items);
        _ = reader.TryBytes(HeaderBytes - (body.Length - reader.Remaining), out _);
        answer.Op = (RepairOp)op;
        answer.Status = (Errno)(int)(status & 0xFFFF);
        return items == (uint)reader.Remaining && reader.TryBytes((int)items, out answer.Items)
            && answer.IsSound(payloadBytes);
    }

    private readonly bool IsSound(int payloadBytes)
    {
        int rest = Items.Length - HistoryHead.Bytes;
        return (Status == Errno.None ? Op : RepairOp.None) switch
        {
            RepairOp.Rows => payloadBytes == 0 && rest >= 0 && rest % HistoryRow.Bytes == 0,
            RepairOp.KeptBlocks => rest > 0 && payloadBytes == rest / sizeof(uint) * Units.BlockBytes,
            var op => Items.Length % ScrubLine.SizeBytes == 0
                && payloadBytes == (op is RepairOp.Block or RepairOp.Checksums ? Units.BlockBytes : 0),
        };
    }
}
