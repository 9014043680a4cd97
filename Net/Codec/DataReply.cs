using System;
using Fastblock.Native.Base;

namespace Fastblock.Net.Codec;

/// <summary>The answer to a <see cref="DataRequest"/>, OSD to client: a fixed header of <see cref="HeaderBytes"/>
/// bytes, then one CRC-32C per block of the payload, then the bitmap of a BlockMap.
/// <para>The payload of a Read is whole blocks, from the block that the request's offset lies in to the one its last
/// byte lies in; every CRC is over its whole block.</para></summary>
internal ref struct DataReply
{
    public const int HeaderBytes = 48;

    /// <summary>The owner generation and the depth share eight bytes.</summary>
    private const int GenerationBits = 56;
    private const ulong MaxGeneration = (1UL << GenerationBits) - 1;

    /// <summary>Tag of the request.</summary>
    public ulong Tag;

    public DataStatus Status;
    public DataReplyFlags Flags;

    /// <summary>NotLeader, with HasHint: the leading OSD as far as the sender knows.</summary>
    public OsdId LeaderHint;

    public PgId Pg;

    /// <summary>StaleEpoch: the oldest map that the client needs. Otherwise the sender's map.</summary>
    public Epoch Epoch;

    /// <summary>StaleOwner and block maps: the image's newest generation in this PG.</summary>
    public ulong OwnerGeneration;

    /// <summary>Ok only: times that the OSD took.</summary>
    public ServerTimes Times;

    /// <summary>Read only: CRCs, one per block of the payload.</summary>
    public ReadOnlySpan<uint> BlockCrcs;

    /// <summary>BlockMap: bit i (bit i % 8 of byte i / 8) = touched block i has data; rounded up to whole bytes. If a
    /// clone inherits blocks, a second such bitmap names them. A Read has only that one.</summary>
    public ReadOnlySpan<byte> Map;

    /// <summary>Depth of the replica's range; 0 = it has never split. The reply speaks only for that range.</summary>
    public int Depth;

    /// <summary>Serialises the reply.</summary>
    /// <returns>The number of bytes written.</returns>
    public readonly int Write(Span<byte> body)
    {
        WireWriter writer = new(body);
        writer.U64(Tag);
        writer.U8((byte)Status);
        writer.U8((byte)Flags);
        writer.U16((ushort)BlockCrcs.Length);
        writer.U32(LeaderHint.Value);
        writer.U64(Pg.Value);
        writer.U64(Epoch.Value);
        writer.U64(Math.Min(OwnerGeneration, MaxGeneration) | ((ulong)Depth << GenerationBits));
        writer.U16((ushort)Map.Length);
        Times.Write(ref writer);
        writer.U32List(BlockCrcs);
        writer.Bytes(Map);
        return writer.Position;
    }

    /// <summary>Reads a reply and checks all that can be checked without the request.
    /// The spans point into <paramref name="body"/>.</summary>
    /// <returns>False if no OSD of this protocol sends such a reply. The caller closes the connection.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, int payloadBytes, out DataReply reply)
    {
        reply = default;
        WireReader reader = new(body);
        if (body.Length < HeaderBytes) { return false; }
        _ = reader.TryU64(out reply.Tag);
        _ = reader.TryU8(out byte status);
        _ = reader.TryU8(out byte flags);
        _ = reader.TryU16(out ushort crcCount);
        _ = reader.TryU32(out uint hint);
        _ = reader.TryU64(out ulong pg);
        _ = reader.TryU64(out ulong epoch);
        _ = reader.TryU64(out ulong generation);
        _ = reader.TryU16(out ushort mapBytes);
        _ = ServerTimes.TryRead(ref reader, out reply.Times);
        reply.Status = (DataStatus)status;
        reply.Flags = (DataReplyFlags)flags;
        reply.LeaderHint = new OsdId(hint);
        reply.Pg = new PgId(pg);
        reply.Epoch = new Epoch(epoch);
        (reply.OwnerGeneration, reply.Depth) = (generation & MaxGeneration, (int)(generation >> GenerationBits));
        if (!reader.TryU32List(crcCount, out reply.BlockCrcs)) { return false; }
        if (!reader.TryBytes(mapBytes, out reply.Map) || reader.Remaining != 0) { return false; }
        if (reply.Status is > DataStatus.Inherited and not DataStatus.WrongPg) { return false; }
        if (mapBytes > DataLimits.MaxMapBytes) { return false; }
        return crcCount <= DataLimits.MaxBlocks && payloadBytes == crcCount * Units.BlockBytes;
    }
}
