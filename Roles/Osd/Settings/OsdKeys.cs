using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Settings;

/// <summary>Keys of the cluster's records that a shard keeps: "a" and an OSD's id (4 bytes, big-endian) for its map
/// record, "w" and the id for the position of its log, "c" for the cluster's own record, "n" for the shard's
/// line, "d" and a pool's id for its deals. A position of a shard with another index has that index as one more
/// byte.</summary>
internal static class OsdKeys
{
    public const int PeerBytes = 5;

    public static ReadOnlySpan<byte> Cluster => "c"u8;

    public static ReadOnlySpan<byte> Line => "n"u8;

    public static ReadOnlySpan<byte> PeerPrefix => "a"u8;

    public static ReadOnlySpan<byte> PositionPrefix => "w"u8;

    public static ReadOnlySpan<byte> DealsPrefix => "d"u8;

    public static void Deals(PoolId pool, Span<byte> key) => Write(DealsPrefix, pool.Value, key);

    public static bool TryReadDeals(ReadOnlySpan<byte> key, out PoolId pool)
    {
        bool isDeals = key.Length == PeerBytes && key.StartsWith(DealsPrefix);
        pool = isDeals ? new PoolId(BinaryPrimitives.ReadUInt32BigEndian(key[1..])) : default;
        return isDeals;
    }

    public static void Peer(OsdId osd, Span<byte> key) => Write(PeerPrefix, osd.Value, key);

    public static void Position(OsdId osd, Span<byte> key) => Write(PositionPrefix, osd.Value, key);

    public static bool TryReadPeer(ReadOnlySpan<byte> key, out OsdId osd) => TryRead(PeerPrefix, key, out osd);

    public static bool TryReadPosition(ReadOnlySpan<byte> key, out OsdId osd) =>
        TryRead(PositionPrefix, key.Length == PeerBytes + 1 ? key[..PeerBytes] : key, out osd);

    private static void Write(ReadOnlySpan<byte> prefix, uint id, Span<byte> key)
    {
        key[0] = prefix[0];
        BinaryPrimitives.WriteUInt32BigEndian(key[1..], id);
    }

    private static bool TryRead(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> key, out OsdId osd)
    {
        bool isPeer = key.Length == PeerBytes && key.StartsWith(prefix);
        osd = isPeer ? new OsdId(BinaryPrimitives.ReadUInt32BigEndian(key[1..])) : default;
        return isPeer;
    }
}
