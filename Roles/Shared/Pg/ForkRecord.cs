using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Kv;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>The depth of a replica, and its newest split; docs/internals/on-disk-format.md, "PG state".</summary>
/// <param name="Depth">0 = the PG has never split, and the replica has no such record.</param>
/// <param name="At">The committed entry at which the PG has split; default = not known.</param>
/// <param name="Child">Null once the fork is finished. Until then the replica may have objects of the child.</param>
internal readonly record struct ForkRecord(int Depth, LogEnd At = default, ForkChild? Child = null)
{
    /// <summary>Length without a child.</summary>
    public const int SizeBytes = 24;

    private const int MembersOffset = SizeBytes + 16;
    private const byte Version = 1;

    public static bool IsDepth(int depth) => depth > 0 && depth <= PgRange.DepthOf(ClusterLimits.MaxPgsPerPool);

    /// <returns>False if the PG has a record that cannot be read.</returns>
    public static bool TryLoad(KvStore kv, PgId pg, out ForkRecord record)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Fork(pg, key);
        record = default;
        return !kv.TryGet(key, out ReadOnlySpan<byte> bytes) || TryRead(bytes, out record);
    }

    public static bool TryRead(ReadOnlySpan<byte> bytes, out ForkRecord record)
    {
        record = default;
        if (bytes.Length < SizeBytes || bytes[0] != Version || !IsDepth(bytes[1])) { return false; }
        ForkChild? child = null;
        if (bytes.Length > SizeBytes)
        {
            if (bytes.Length < MembersOffset) { return false; }
            RaftMembers? members = RaftMembers.Unknown;
            ReadOnlySpan<byte> encoded = bytes[MembersOffset..];
            if (!encoded.IsEmpty && !RaftMembers.TryDecode(encoded, out members)) { return false; }
            child = new(NumberAt(bytes, 3), NumberAt(bytes, 4), members, IsWhole: bytes[2] == 1,
                IsAside: bytes[3] == 1);
        }
        record = new(bytes[1], new LogEnd(new Term(NumberAt(bytes, 1)), new LogIndex(NumberAt(bytes, 2))), child);
        return true;
    }

    public byte[] ToBytes()
    {
        int membersBytes = Child is null || Child.Members == RaftMembers.Unknown ? 0 : Child.Members.EncodedBytes;
        byte[] bytes = new byte[Child is null ? SizeBytes : MembersOffset + membersBytes];
        WireWriter writer = new(bytes);
        writer.U8(Version);
        writer.U8((byte)Depth);
        writer.U8(Child is { IsWhole: true } ? (byte)1 : (byte)0);
        writer.U8(Child is { IsAside: true } ? (byte)1 : (byte)0);
        writer.Zeros(4);
        writer.U64(At.Term.Value);
        writer.U64(At.Index.Value);
        if (Child is null) { return bytes; }
        writer.U64(Child.Incarnation);
        writer.U64(Child.Epoch);
        if (membersBytes > 0) { Child.Members.Encode(bytes.AsSpan(MembersOffset)); }
        return bytes;
    }

    /// <summary>Adds the record to a batch that has room for it.</summary>
    public void AddTo(KvBatch batch, PgId pg)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.Fork(pg, key);
        bool fits = batch.TryPut(key, ToBytes());
        Invariant.Require(fits);
    }

    private static ulong NumberAt(ReadOnlySpan<byte> bytes, int place) =>
        BinaryPrimitives.ReadUInt64LittleEndian(bytes[(place * sizeof(ulong))..]);
}
