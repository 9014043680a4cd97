using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>The checksum page of an object: CRC-32C of block b at byte 4 b, little-endian; entries of holes are 0 and
/// mean nothing. A page is never changed in place: a new one is written elsewhere and the object's record names it
/// together with <see cref="Sum"/>. docs/internals/on-disk-format-objects.md describes it.</summary>
internal static class CrcPageFormat
{
    public const int Bytes = Units.BlockBytes;

    /// <summary>Maximum number of blocks in an object.</summary>
    public const int MaxBlocks = Bytes / sizeof(uint);

    /// <summary>Replaces an entry of a damaged page that its block did not match. Unlike the checksum of a lost block,
    /// it stays open to repair after a backfill.</summary>
    public const uint Unconfirmed = 0x4F4E4E55;

    /// <summary>Replaces an entry of a damaged page that its block did match. That proves nothing, since both may be
    /// outdated. It counts as <see cref="Unconfirmed"/>, but the operator may have the block salvaged.</summary>
    public const uint Unproven = 0x52504E55;

    /// <summary>True if an entry says nothing about its block.</summary>
    public static bool IsUnknown(uint crc) => crc is 0 or Unconfirmed or Unproven;

    public static bool HasUnknown(ReadOnlySpan<uint> crcs) => crcs.ContainsAny(0U, Unconfirmed, Unproven);

    /// <summary>CRC-32C over the object's name, the page's own number and the page. It is kept in the object's
    /// record. So a page that is torn, rotten, outdated, misplaced or of another object does not match.</summary>
    public static uint Sum(ObjectKey key, uint page, ReadOnlySpan<byte> contents)
    {
        Span<byte> identity = stackalloc byte[24];
        BinaryPrimitives.WriteUInt64LittleEndian(identity, key.Group);
        BinaryPrimitives.WriteUInt64LittleEndian(identity[8..], key.Image);
        BinaryPrimitives.WriteUInt32LittleEndian(identity[16..], key.Index);
        BinaryPrimitives.WriteUInt32LittleEndian(identity[20..], page);
        return Crc32C.Append(Crc32C.Compute(identity), contents[..Bytes]);
    }

    /// <summary>Returns the bits of a <see cref="Sum"/> that flip when the object changes its group. CRC-32C is
    /// linear, so they depend on nothing else.</summary>
    public static uint ChangeOfSum(ulong group, ulong otherGroup)
    {
        Span<byte> zeros = stackalloc byte[Bytes];
        zeros.Clear();
        return Sum(new ObjectKey(group, 0, 0), 0, zeros) ^ Sum(new ObjectKey(otherGroup, 0, 0), 0, zeros);
    }
}
