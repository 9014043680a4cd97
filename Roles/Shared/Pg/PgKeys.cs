using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>Keys of a PG's state in the shard's store. A key starts with "p" and the PG (8 bytes, big-endian so that
/// they sort). Then follows one of these:
/// - "s": the state record
/// - "c": the record that is needed to open the PG
/// - "i" and the image (8 bytes, big-endian): one session
/// - "r" and an index (8 bytes, big-endian): refused entries
/// - "t": the times of some indexes
/// - "m": the progress of the scrub
/// - "f": the depth, and an unfinished fork
/// - "g": the depth of forks that a gap in the log may have taken
/// - "x": the mark of a replica that is set aside
/// docs/internals/on-disk-format.md, "PG state".</summary>
internal static class PgKeys
{
    public const int PrefixBytes = 9;
    public const int StateBytes = PrefixBytes + 1;
    public const int ImageBytes = PrefixBytes + 1 + 8;

    public static void Prefix(PgId pg, Span<byte> key)
    {
        key[0] = (byte)'p';
        BinaryPrimitives.WriteUInt64BigEndian(key[1..], pg.Value);
    }

    public static void State(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'s';
    }

    public static void Meta(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'c';
    }

    public static void Times(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'t';
    }

    public static void Scrub(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'m';
    }

    public static void Fork(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'f';
    }

    public static void Forgotten(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'g';
    }

    public static void Aside(PgId pg, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)'x';
    }

    /// <returns>False if the key does not belong to a PG's state.</returns>
    public static bool TryReadPg(ReadOnlySpan<byte> key, out PgId pg)
    {
        bool isOurs = key.Length > PrefixBytes && key[0] == (byte)'p';
        pg = isOurs ? new PgId(BinaryPrimitives.ReadUInt64BigEndian(key[1..])) : default;
        return isOurs;
    }

    /// <returns>False if the key is another one.</returns>
    public static bool TryReadMeta(ReadOnlySpan<byte> key, out PgId pg)
    {
        bool isMeta = key.Length == StateBytes && key[PrefixBytes] == (byte)'c';
        pg = isMeta ? new PgId(BinaryPrimitives.ReadUInt64BigEndian(key[1..])) : default;
        return isMeta;
    }

    public static void Image(PgId pg, ImageId image, Span<byte> key) => Numbered(pg, 'i', image.Value, key);

    /// <param name="first">The record's first index.</param>
    public static void Refused(PgId pg, ulong first, Span<byte> key) => Numbered(pg, 'r', first, key);

    private static void Numbered(PgId pg, char kind, ulong number, Span<byte> key)
    {
        Prefix(pg, key);
        key[PrefixBytes] = (byte)kind;
        BinaryPrimitives.WriteUInt64BigEndian(key[(PrefixBytes + 1)..], number);
    }
}
