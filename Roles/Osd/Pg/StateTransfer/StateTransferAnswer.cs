using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>The follower's answer to a <see cref="StateTransferMessage"/>.</summary>
internal ref struct StateTransferAnswer
{
    public const int HeaderBytes = 24;

    public StateTransferOp Op;

    /// <summary>None, or why the state transfer has to stop: NotFound = no such replica, Stale = another incarnation,
    /// or no state needed, Exists = the log holds the index, Again = another term, NoSpace, BadMessage = the data did
    /// not match their checksums, Busy = not now.</summary>
    public Errno Status;

    public PgId Pg;

    /// <summary>Data: tag of the request.</summary>
    public uint Tag;

    /// <summary>Objects: bit i = line i of the list is wanted.</summary>
    public ReadOnlySpan<byte> Wanted;

    /// <summary>Objects, if the request asked for versions: for each line of the list the version that is here and
    /// could be brought up to date by parts, or 0.</summary>
    public ReadOnlySpan<ulong> Versions;

    public readonly int Write(Span<byte> body)
    {
        WireWriter writer = new(body);
        writer.U8((byte)Op);
        writer.Zeros(3);
        writer.U32((uint)Status);
        writer.U64(Pg.Value);
        writer.U32((uint)Wanted.Length);
        writer.U32(Tag);
        writer.Bytes(Wanted);
        writer.Bytes(MemoryMarshal.AsBytes(Versions));
        return writer.Position;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out StateTransferAnswer answer)
    {
        answer = default;
        WireReader reader = new(body);
        if (body.Length < HeaderBytes) { return false; }
        _ = reader.TryU8(out byte op);
        _ = reader.TryBytes(3, out _);
        _ = reader.TryU32(out uint status);
        _ = reader.TryU64(out ulong pg);
        _ = reader.TryU32(out uint wanted);
        _ = reader.TryU32(out answer.Tag);
        answer.Op = (StateTransferOp)op;
        answer.Status = (Errno)(int)(status & 0xFFFF);
        answer.Pg = new PgId(pg);
        if (wanted > StateTransferMessage.MaxListItems / 8 || !reader.TryBytes((int)wanted, out answer.Wanted))
        {
            return false;
        }
        int versions = reader.Remaining / sizeof(ulong);
        if (reader.Remaining % sizeof(ulong) != 0 || versions > wanted * 8
            || !reader.TryBytes(reader.Remaining, out ReadOnlySpan<byte> rest))
        {
            return false;
        }
        answer.Versions = MemoryMarshal.Cast<byte, ulong>(rest);
        return true;
    }
}
