using System;
using System.Buffers.Binary;

// Description of a state that is handed over, in addition to the state's own (index, term); little-endian
// (docs/internals/wire-protocol.md):
//
//   u8 version 1, 7 reserved (0), u64 term of the leader, u64 last index of its log, u64 index of the entry that
//   brought the configuration, then the configuration as in that entry (Raft/RaftMembers.cs)
namespace Fastblock.Raft.Host.Records;

/// <summary>Start of a log behind a state up to an index. <see cref="RaftGroup.TryDescribeBase"/> makes it on the
/// leader, and <see cref="RaftGroup.InstallBase"/> takes it on the follower. Roles carry its bytes.</summary>
internal sealed record RaftSnapshotMetadata
{
    /// <summary>Longest encoding.</summary>
    public const int MaxBytes = HeaderBytes + RaftMembers.MaxEncodedBytes;

    private const byte Version = 1;
    private const int HeaderBytes = 32;

    public required LogIndex Index { get; init; }

    /// <summary>Term of the entry at <see cref="Index"/>.</summary>
    public required Term Term { get; init; }

    /// <summary>End of the leader's log after the leader knew that the replica needs the state. Acknowledged entries
    /// that a damaged log lost lie at or before it. Term 0 = it was not sent, and the end of the
    /// follower's own log is taken.</summary>
    public required LogEnd LeaderEnd { get; init; }

    /// <summary>Members in force at <see cref="Index"/>; null = they were not sent, and the members known
    /// here are taken.</summary>
    public RaftMembers? Members { get; init; }

    /// <summary>Index of the entry that brought the members; 0 = the group was founded with them.</summary>
    public LogIndex MembersSince { get; init; }

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderBytes + (Members?.EncodedBytes ?? 0)];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), LeaderEnd.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), LeaderEnd.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(24), MembersSince.Value);
        Members?.Encode(bytes.AsSpan(HeaderBytes));
        return bytes;
    }

    /// <summary>Encodes the base for the wire. Empty while the founding members are in force.</summary>
    public byte[] EncodeForPeer(LogIndex newest) => newest == default ? [] : Encode();

    /// <summary>Decodes bytes from outside.</summary>
    /// <param name="from">Empty = the founding members are in force.</param>
    /// <param name="leaderLast">Last index of the leader's log, which counts if there are no bytes.</param>
    /// <returns>Null if the bytes are malformed or contradict themselves.</returns>
    public static RaftSnapshotMetadata? Decode(ReadOnlySpan<byte> from, LogIndex index, Term term, LogIndex leaderLast)
    {
        if (from.IsEmpty)
        {
            return new RaftSnapshotMetadata { Index = index, Term = term, LeaderEnd = new LogEnd(default, leaderLast) };
        }
        if (from.Length < HeaderBytes || from[0] != Version || from[1..8].ContainsAnyExcept((byte)0)) { return null; }
        RaftMembers? members = null;
        if (from.Length > HeaderBytes && !RaftMembers.TryDecode(from[HeaderBytes..], out members)) { return null; }
        RaftSnapshotMetadata decoded = new()
        {
            Index = index,
            Term = term,
            LeaderEnd = new LogEnd(new Term(BinaryPrimitives.ReadUInt64LittleEndian(from[8..])),
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(from[16..]))),
            Members = members,
            MembersSince = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(from[24..])),
        };
        bool isSound = decoded.MembersSince <= index && decoded.LeaderEnd.Index >= index
            && decoded.LeaderEnd.Term >= term &&
            decoded.LeaderEnd.Index.Value <= RaftLimits.MaxNumber
            && decoded.LeaderEnd.Term.Value <= RaftLimits.MaxNumber;
        return isSound ? decoded : null;
    }
}
