using System;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>Header of a PG's log entry: fixed, little-endian; docs/internals/on-disk-format.md, "PG log entries". It
/// covers whole blocks only, so that applying it twice, in order, gives the same state.</summary>
[StructLayout(LayoutKind.Explicit, Size = StampedBytes)]
internal struct PgOpHeader
{
    /// <summary>Length without a stamp.</summary>
    public const int SizeBytes = 64;

    /// <summary>Length with a stamp.</summary>
    public const int StampedBytes = 72;

    /// <summary>WriteZeroes and CutImage: the first covered block travels as payload, because only a part of it becomes
    /// zero. Rewrite: the block is no hole.</summary>
    public const byte FirstBlockInPayload = 1;

    /// <summary>WriteZeroes: the same for the last covered block.</summary>
    public const byte LastBlockInPayload = 2;

    /// <summary>CutImage: the size is already set; this entry frees more of what lies beyond it.</summary>
    public const byte Continues = 4;

    /// <summary>Discard, WriteZeroes and CutImage: the clone was flattened, so its holes are zeros.</summary>
    public const byte Flat = 8;

    /// <summary>Write: a copy of blocks that a clone inherits. It belongs to no session.</summary>
    public const byte Fills = 16;

    /// <summary>Split: the child has gone on elsewhere, so the new replicas take no part in it.</summary>
    public const byte SetsAside = 32;

    /// <summary>An entry with payload: its checksums may be sums (<see cref="BlockSum"/>).</summary>
    public const byte HasSums = 64;

    /// <summary>With <see cref="Fills"/>: a trim needs the block, so it may use the reserve.</summary>
    public const byte ForTrim = 128;

    [FieldOffset(0)] public PgOpKind Kind;
    [FieldOffset(1)] public byte Flags;
    [FieldOffset(4)] public uint ObjectIndex;
    [FieldOffset(8)] public ulong Image;
    [FieldOffset(16)] public ulong OwnerGeneration;

    /// <summary>PurgeImage: epoch of the map that marks the image as removed. A leader with an older map must not
    /// trust that map about images. Withdrawal: epoch of the map in which readers have lost the image.</summary>
    [FieldOffset(24)] public ulong Sequence;

    /// <summary>PurgeImage and CutImage: first object that this step frees; 0 = all of them.</summary>
    [FieldOffset(32)] public ulong LowestUnfinished;

    /// <summary>Size of the image as the leader knew it. Together with
    /// <see cref="SizeGeneration"/> it moves the bound.</summary>
    [FieldOffset(40)] public ulong ImageBytes;
    [FieldOffset(48)] public int FirstBlock;
    [FieldOffset(52)] public int Blocks;

    /// <summary>Number of cuts of the image when it had that size.</summary>
    [FieldOffset(56)] public ulong SizeGeneration;

    /// <summary>Id of the newest snapshot that the entry follows; 0 = none. A change belongs to the snapshots with
    /// higher ids.</summary>
    [FieldOffset(64)] public ulong Stamp;

    /// <summary>The header as it is logged.</summary>
    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Bytes =>
        MemoryMarshal.AsBytes(new ReadOnlySpan<PgOpHeader>(in this))[..(Stamp == 0 ? SizeBytes : StampedBytes)];

    public readonly ImageId ImageId => new(Image);

    public readonly bool IsFill => Kind == PgOpKind.Write && (Flags & Fills) != 0;

    public readonly bool CarriesSums => (Flags & HasSums) != 0;

    /// <summary>See <see cref="LowestUnfinished"/>.</summary>
    public readonly uint FirstFreed => (uint)Math.Min(LowestUnfinished, uint.MaxValue);

    public readonly ObjectId ObjectId => new(new ImageId(Image), ObjectIndex);

    /// <summary>True if the operation changes a range of blocks, unless <see cref="Blocks"/> is 0.</summary>
    public readonly bool HasRange =>
        Kind is PgOpKind.Write or PgOpKind.Discard or PgOpKind.WriteZeroes or PgOpKind.CutImage or PgOpKind.Rewrite;

    /// <summary>Number of blocks that travel with the entry.</summary>
    public readonly int PayloadBlocks => Kind switch
    {
        PgOpKind.Write => Blocks,
        PgOpKind.WriteZeroes or PgOpKind.CutImage or PgOpKind.Rewrite => (Flags & FirstBlockInPayload)
            + ((Flags & LastBlockInPayload) >> 1),
        _ => 0,
    };

    /// <summary>Split: the depth of both halves.</summary>
    public readonly int SplitDepth => FirstBlock;

    /// <summary>Makes the header of a split from the child's record.</summary>
    public static PgOpHeader ForSplit(int depth, ulong incarnation, Epoch epoch) =>
        new() { Kind = PgOpKind.Split, FirstBlock = depth, OwnerGeneration = incarnation, Sequence = epoch.Value };

    /// <summary>Reads and checks a header from another replica or from the log.</summary>
    /// <returns>False if this version could not have written it.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, int blocksPerObject, out PgOpHeader header)
    {
        header = default;
        if (bytes.Length == SizeBytes)
        {
            bytes[..SizeBytes].CopyTo(MemoryMarshal.AsBytes(new Span<PgOpHeader>(ref header)));
        }
        else if (bytes.Length > StampedBytes)
        {
            return MemoryMarshal.TryRead(bytes, out header) && header is { Kind: PgOpKind.OpenSession, Blocks: 0 }
                && DataRequest.TryReadFellows(bytes[StampedBytes..], header.OwnerGeneration, out _);
        }
        else if (bytes.Length != StampedBytes || !MemoryMarshal.TryRead(bytes, out header) || header.Stamp == 0)
        {
            return false;
        }
        if (header.Kind == PgOpKind.Split) { return ForkRecord.IsDepth(header.SplitDepth) && header.Blocks == 0; }
        if (header.Kind == PgOpKind.Stamp) { return header.Stamp != 0 && header.Blocks == 0; }
        if (header.Kind == PgOpKind.Withdrawal) { return header.Sequence != 0 && header.Blocks == 0; }
        if (header.Kind == PgOpKind.Cancel) { return header.Blocks == 0; }
        if (header.Kind == PgOpKind.CutImage && header.Blocks == 0)
        {
            return header.ImageBytes > 0 && header.PayloadBlocks == 0;
        }
        if (!header.HasRange)
        {
            return header.Kind is PgOpKind.OpenSession or PgOpKind.CloseSession or PgOpKind.PurgeImage
                or PgOpKind.ScrubMark;
        }
        return header.FirstBlock >= 0 && header.Blocks > 0 && header.Blocks <= blocksPerObject
            && header.FirstBlock <= blocksPerObject - header.Blocks
            && header.Blocks >= header.PayloadBlocks;
    }

    /// <summary>Returns the generations that an OpenSession leaves open. They follow a header with a stamp, which may
    /// then be 0.</summary>
    public static ReadOnlySpan<ulong> FellowsOf(ReadOnlySpan<byte> bytes) =>
        bytes.Length > StampedBytes ? MemoryMarshal.Cast<byte, ulong>(bytes[StampedBytes..]) : default;

    /// <summary>Returns the header as it is logged with <see cref="FellowsOf"/>.</summary>
    public readonly byte[] WithFellows(ReadOnlySpan<ulong> fellows) =>
        [.. MemoryMarshal.AsBytes(new ReadOnlySpan<PgOpHeader>(in this)), .. MemoryMarshal.AsBytes(fellows)];

    public readonly void Write(Span<byte> bytes) => Bytes.CopyTo(bytes);
}
