using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Net.Codec;

/// <summary>One operation on one object, client to OSD. docs/internals/wire-protocol.md (data messages) and
/// DataRequestTests pin the layout: a fixed header of <see cref="HeaderBytes"/> bytes, then one CRC-32C per
/// block that a Write touches.
/// <para>The payload of a Write is whole blocks, from the block that <see cref="OffsetBytes"/> lies in. Data byte i
/// sits at (OffsetBytes % 4096) + i, and the margins are zeros without meaning. If the first or last block is not
/// covered whole, its CRC is over the fragment only.</para>
/// <para>The payload of a CompareAndWrite is two such blocks: the new data, then the expected data.</para></summary>
internal ref struct DataRequest
{
    public const int HeaderBytes = 96;

    /// <summary>Number chosen by the client and repeated in the reply; without meaning to the OSD.</summary>
    public ulong Tag;

    public DataOp Op;
    public DataFlags Flags;
    public PgId Pg;

    /// <summary>Map that the client routed by. If it is newer than the OSD's, the OSD fetches it. If it is older than
    /// the PG's last change, the answer is StaleEpoch, except with <see cref="DataFlags.OldMap"/>.</summary>
    public Epoch Epoch;

    public ImageId Image;
    public uint ObjectIndex;

    /// <summary>Offset within the object; a multiple of 512, as is the length.</summary>
    public uint OffsetBytes;

    public uint LengthBytes;

    /// <summary>Generation that the monitors issued to the writer; 0 = a reader that owns nothing.</summary>
    public ulong OwnerGeneration;

    /// <summary>Number of this Write, Discard or WriteZeroes in its session and PG, from 1, never used
    /// again; 0 for other operations. A CompareAndWrite has two numbers, this one and the next.</summary>
    public ulong Sequence;

    /// <summary>All lower sequences have been answered and must never be applied again. At least 1 if Sequence is
    /// set.</summary>
    public ulong LowestUnfinished;

    /// <summary>The image's size as the client knows it.</summary>
    public ulong ImageSizeBytes;

    /// <summary>A change: id of the newest snapshot that it follows. Read, BlockMap and ListObjects: the snapshot to
    /// read; 0 = the live image.</summary>
    public ulong Stamp;

    /// <summary>BlockMap and ListObjects: an earlier snapshot, or 0. The answer then names what has changed since.
    /// Withdraw: the epoch to log. Travels in the place of <see cref="LowestUnfinished"/>.</summary>
    public ulong Since;

    /// <summary>Reads of a snapshot: the clone whose rights count; 0 = those to the image itself.</summary>
    public ImageId Heir;

    /// <summary>OpenSession: generations of the other writers, ascending. They follow the header.</summary>
    public ReadOnlySpan<ulong> Fellows;

    /// <summary>Write and CompareAndWrite: CRCs, one per block of the payload.</summary>
    public ReadOnlySpan<uint> BlockCrcs;

    public readonly ObjectId Object => new(Image, ObjectIndex);

    /// <summary>Number of touched blocks.</summary>
    public readonly int Blocks => DataLimits.TouchedBlocks(OffsetBytes, LengthBytes);

    /// <summary>First touched block within the object.</summary>
    public readonly int FirstBlock => (int)(OffsetBytes / Units.BlockBytes);

    /// <summary>True if the operation is logged under a sequence.</summary>
    public readonly bool IsMutation => Op is DataOp.Write or DataOp.Discard or DataOp.WriteZeroes
        or DataOp.CompareAndWrite or DataOp.Mask or DataOp.Cancel;

    /// <summary>True if the operation logs nothing.</summary>
    public readonly bool IsRead => Op is DataOp.Read or DataOp.BlockMap or DataOp.ListObjects;

    /// <summary>Number of blocks that travel with the request.</summary>
    public readonly int PayloadBlocks => Op switch
    {
        DataOp.Write or DataOp.Fill => Blocks,
        DataOp.CompareAndWrite => 2,
        _ => 0,
    };

    private readonly bool HasSince => Op is DataOp.BlockMap or DataOp.ListObjects or DataOp.Withdraw;

    /// <summary>Serialises the request.</summary>
    /// <returns>The number of bytes written.</returns>
    public readonly int Write(Span<byte> body)
    {
        WireWriter writer = new(body);
        writer.U64(Tag);
        writer.U8((byte)Op);
        writer.U8((byte)Flags);
        writer.U16((ushort)BlockCrcs.Length);
        writer.U32(LengthBytes);
        writer.U64(Pg.Value);
        writer.U64(Epoch.Value);
        writer.U64(Image.Value);
        writer.U32(ObjectIndex);
        writer.U32(OffsetBytes);
        writer.U64(OwnerGeneration);
        writer.U64(Sequence);
        writer.U64(HasSince ? Since : LowestUnfinished);
        writer.U64(ImageSizeBytes);
        writer.U64(Stamp);
        writer.U64(Heir.Value);
        writer.U32List(BlockCrcs);
        if (!Fellows.IsEmpty) { writer.Bytes(MemoryMarshal.AsBytes(Fellows)); }
        return writer.Position;
    }

    /// <summary>Reads a request and checks everything that can be checked without knowing the PG: the
    /// operation is known, offsets are whole sectors, and lengths, CRC count and payload length fit the
    /// operation. The spans point into <paramref name="body"/>.</summary>
    /// <returns>False if no client of this protocol sends such a request. The caller closes the connection.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, int payloadBytes, out DataRequest request)
    {
        request = default;
        WireReader reader = new(body);
        if (body.Length < HeaderBytes) { return false; }
        _ = reader.TryU64(out request.Tag);
        _ = reader.TryU8(out byte op);
        _ = reader.TryU8(out byte flags);
        _ = reader.TryU16(out ushort crcCount);
        _ = reader.TryU32(out request.LengthBytes);
        _ = reader.TryU64(out ulong pg);
        _ = reader.TryU64(out ulong epoch);
        _ = reader.TryU64(out ulong image);
        _ = reader.TryU32(out request.ObjectIndex);
        _ = reader.TryU32(out request.OffsetBytes);
        _ = reader.TryU64(out request.OwnerGeneration);
        _ = reader.TryU64(out request.Sequence);
        _ = reader.TryU64(out request.LowestUnfinished);
        _ = reader.TryU64(out request.ImageSizeBytes);
        _ = reader.TryU64(out request.Stamp);
        _ = reader.TryU64(out ulong heir);
        request.Op = (DataOp)op;
        request.Flags = (DataFlags)flags;
        request.Pg = new PgId(pg);
        request.Epoch = new Epoch(epoch);
        (request.Image, request.Heir) = (new ImageId(image), new ImageId(heir));
        if (request.HasSince) { (request.Since, request.LowestUnfinished) = (request.LowestUnfinished, 0); }
        if (!reader.TryU32List(crcCount, out request.BlockCrcs)) { return false; }
        if (reader.Remaining != 0 && !(request.Op == DataOp.OpenSession
            && TryReadFellows(body[^reader.Remaining..], request.OwnerGeneration, out request.Fellows)))
        {
            return false;
        }
        return (heir == 0 || (request.IsRead && request.Stamp != 0 && request.Since == 0))
            && request.IsSound(payloadBytes);
    }

    /// <summary>Reads the generations that stay open beside a new one, from a request or from its entry.</summary>
    public static bool TryReadFellows(ReadOnlySpan<byte> bytes, ulong generation, out ReadOnlySpan<ulong> fellows)
    {
        fellows = MemoryMarshal.Cast<byte, ulong>(bytes);
        ulong before = 0;
        foreach (ulong one in fellows)
        {
            if (one <= before) { return false; }
            before = one;
        }
        return bytes.Length % sizeof(ulong) == 0 && fellows.Length <= DataLimits.MaxFellows && before < generation;
    }

    private readonly bool IsSound(int payloadBytes)
    {
        if ((OffsetBytes | LengthBytes) % Units.SectorBytes != 0) { return false; }
        if (OffsetBytes > DataLimits.MaxObjectBytes || LengthBytes > DataLimits.MaxObjectBytes - OffsetBytes)
        {
            return false;
        }
        if (BlockCrcs.Length != PayloadBlocks || (Stamp != 0 && Since > Stamp)) { return false; }
        if ((Flags & DataFlags.Flat) != 0 && Op is not (DataOp.Discard or DataOp.WriteZeroes)) { return false; }
        if (payloadBytes != BlockCrcs.Length * Units.BlockBytes) { return false; }
        if (IsMutation ? Sequence == 0 || LowestUnfinished == 0 || LowestUnfinished > Sequence || OwnerGeneration == 0
            : Sequence != 0)
        {
            return false;
        }
        return Op switch
        {
            DataOp.OpenSession or DataOp.CloseSession => (OffsetBytes | LengthBytes) == 0 && OwnerGeneration != 0,
            DataOp.Withdraw => (OffsetBytes | LengthBytes) == 0 && OwnerGeneration == 0
                && Since != 0 && Since <= Epoch.Value,
            DataOp.Cancel => (OffsetBytes | LengthBytes) == 0 && !Object.IsMask,
            DataOp.Read or DataOp.Write => LengthBytes != 0 && Blocks <= DataLimits.MaxBlocks,
            DataOp.CompareAndWrite => Blocks == 1 && Sequence != ulong.MaxValue,
            DataOp.Fill => (OffsetBytes | LengthBytes) % Units.BlockBytes == 0
                && Blocks is > 0 and <= DataLimits.MaxBlocks,
            DataOp.Discard or DataOp.WriteZeroes or DataOp.BlockMap or DataOp.Mask => LengthBytes != 0,
            DataOp.ListObjects => OffsetBytes == 0 && LengthBytes != 0 && LengthBytes % Units.BlockBytes == 0
                && Blocks <= DataLimits.MaxBlocks,
            _ => false,
        };
    }
}
