using System;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Fastblock.Native.Base;

// Records of a replica in the shard's key-value store (docs/internals/on-disk-format.md). All little-endian, reserved
// bytes 0.
//
//   g/<group, 16 hex digits>/cfg   u8 version 2, 7 reserved, u64 incarnation, u64 index of the entry that brought the
//                                  configuration (0 = founded with it), then the configuration as in that entry
//                                  (Raft/RaftMembers.cs). Nothing follows if the replica was made to join and does
//                                  not know the members yet.
//   g/<group>/hs                   u8 version 1, 3 reserved, u32 vote (0xFFFFFFFF = none), u64 term, u64 incarnation
//   g/<group>/ci                   u8 version 1, 7 reserved, u64 index known to be committed, u64 incarnation
//   g/<group>/rec                  u8 version 2, u8 bits (1 = the state is incomplete, a state transfer is in progress;
//                                  2 = the log also lost acknowledged entries), 6 reserved, u64 incarnation, u64 term
//                                  and u64 index of the end of a log. The replica votes as if its own log ended there
//                                  (0, 0 = by its own log). With bit 2 it votes only if bit 4 is set, too.
//   g/<group>/dbt                  u8 version 1, 3 reserved, u32 vote, u64 term, u64 incarnation, as in `hs`; then u64
//                                  term and u64 index of the end of a log: see Raft/Doubt.cs
//   g/<group>/out                  u8 version 1, 7 reserved, u64 incarnation: a replica of this incarnation takes no
//                                  part any more
//   g/<group>/next                 u8 version 1, 7 reserved, u64 incarnation, u64 term, then the configuration of its
//                                  only member. Written before the log restarts in this incarnation. It counts once
//                                  the log has done so and `cfg` is still of an older incarnation
//                                  (docs/design/failures.md, "A lost majority").
namespace Fastblock.Raft.Host.Records;

/// <summary>Keys and values of a group's own records.</summary>
internal static class GroupRecords
{
    public const int HardStateBytes = 24;
    public const int RecoveryBytes = 32;
    public const int CommitBytes = 24;
    public const int DoubtBytes = HardStateBytes + 16;
    private const byte Version = 1;
    private const byte RecoveryVersion = 2;
    private const int RecoveryHeaderBytes = 16;
    private const int IncompleteBit = 1;
    private const int LostBit = 2;
    private const int KnowsEndBit = 4;
    private const byte ConfigVersion = 2;
    private const int ConfigHeaderBytes = 24;
    private const int SuspendedBytes = 16;
    private const int NextHeaderBytes = 24;

    /// <summary>Prefix of all records of all groups.</summary>
    public static ReadOnlySpan<byte> Prefix => "g/"u8;

    public static byte[] ConfigKey(PgId group) => Key(group, "cfg");

    public static byte[] HardStateKey(PgId group) => Key(group, "hs");

    public static byte[] RecoveryKey(PgId group) => Key(group, "rec");

    public static byte[] CommitKey(PgId group) => Key(group, "ci");

    public static byte[] DoubtKey(PgId group) => Key(group, "dbt");

    public static byte[] SuspendedKey(PgId group) => Key(group, "out");

    public static byte[] NextKey(PgId group) => Key(group, "next");

    /// <summary>Returns the start of all keys of a group.</summary>
    public static byte[] PrefixOf(PgId group) => Key(group, "");

    public static byte[] EncodeSuspended(ulong incarnation)
    {
        byte[] bytes = new byte[SuspendedBytes];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), incarnation);
        return bytes;
    }

    /// <returns>The incarnation whose replica no longer takes part; 0 if the record is malformed.</returns>
    public static ulong DecodeSuspended(ReadOnlySpan<byte> from) =>
        from.Length == SuspendedBytes && from[0] == Version ? BinaryPrimitives.ReadUInt64LittleEndian(from[8..]) : 0;

    public static byte[] EncodeNext(ulong incarnation, Term term, RaftMembers only)
    {
        byte[] bytes = new byte[NextHeaderBytes + only.EncodedBytes];
        bytes[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), term.Value);
        only.Encode(bytes.AsSpan(NextHeaderBytes));
        return bytes;
    }

    /// <returns>False if the record is malformed or of another incarnation.</returns>
    public static bool TryDecodeNext(ReadOnlySpan<byte> from, ulong incarnation, out Term term,
        [NotNullWhen(true)] out RaftMembers? only)
    {
        (term, only) = (default, null);
        if (from.Length < NextHeaderBytes || from[0] != Version) { return false; }
        if (BinaryPrimitives.ReadUInt64LittleEndian(from[8..]) != incarnation) { return false; }
        term = new Term(BinaryPrimitives.ReadUInt64LittleEndian(from[16..]));
        return RaftMembers.TryDecode(from[NextHeaderBytes..], out only);
    }

    /// <param name="members">The configuration, or <see cref="RaftMembers.Unknown"/>.</param>
    /// <param name="since">Index of the entry that brought it; 0 = the group was founded with it.</param>
    public static byte[] EncodeConfig(ulong incarnation, RaftMembers members, LogIndex since)
    {
        bool isKnown = members != RaftMembers.Unknown;
        byte[] bytes = new byte[ConfigHeaderBytes + (isKnown ? members.EncodedBytes : 0)];
        bytes[0] = ConfigVersion;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), since.Value);
        if (isKnown) { members.Encode(bytes.AsSpan(ConfigHeaderBytes)); }
        return bytes;
    }

    /// <returns>False if the record is malformed.</returns>
    public static bool TryDecodeConfig(ReadOnlySpan<byte> from, out ulong incarnation,
        [NotNullWhen(true)] out RaftMembers? members, out LogIndex since)
    {
        members = null;
        since = default;
        incarnation = 0;
        if (from.Length < ConfigHeaderBytes || from[0] != ConfigVersion) { return false; }
        incarnation = BinaryPrimitives.ReadUInt64LittleEndian(from[8..]);
        since = new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(from[16..]));
        if (from.Length > ConfigHeaderBytes) { return RaftMembers.TryDecode(from[ConfigHeaderBytes..], out members); }
        members = RaftMembers.Unknown;
        return true;
    }

    public static void EncodeHardState(Span<byte> to, ulong incarnation, Term term, NodeId vote)
    {
        to[..HardStateBytes].Clear();
        to[0] = Version;
        BinaryPrimitives.WriteUInt32LittleEndian(to[4..], vote.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], incarnation);
    }

    /// <returns>False if the record is malformed or of another incarnation.</returns>
    public static bool TryDecodeHardState(ReadOnlySpan<byte> from, ulong incarnation, out Term term, out NodeId vote)
    {
        term = default;
        vote = NodeId.None;
        if (from.Length != HardStateBytes || from[0] != Version) { return false; }
        if (BinaryPrimitives.ReadUInt64LittleEndian(from[16..]) != incarnation) { return false; }
        vote = new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(from[4..]));
        term = new Term(BinaryPrimitives.ReadUInt64LittleEndian(from[8..]));
        return true;
    }

    public static byte[] EncodeDoubt(ulong incarnation, Doubt doubt)
    {
        byte[] bytes = new byte[DoubtBytes];
        EncodeHardState(bytes, incarnation, doubt.Term, doubt.Vote ?? NodeId.None);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(24), doubt.End.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(32), doubt.End.Index.Value);
        return bytes;
    }

    /// <returns>False if the record is malformed or of another incarnation.</returns>
    public static bool TryDecodeDoubt(ReadOnlySpan<byte> from, ulong incarnation, out Doubt doubt)
    {
        doubt = default;
        if (from.Length != DoubtBytes) { return false; }
        if (!TryDecodeHardState(from[..HardStateBytes], incarnation, out Term term, out NodeId vote)) { return false; }
        LogEnd end = new(new Term(BinaryPrimitives.ReadUInt64LittleEndian(from[24..])),
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(from[32..])));
        doubt = Doubt.About(term, vote) with { End = end };
        return true;
    }

    public static void EncodeCommit(Span<byte> to, ulong incarnation, LogIndex index)
    {
        to[..CommitBytes].Clear();
        to[0] = Version;
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], incarnation);
    }

    /// <returns>The index, or 0 if the record is malformed or of another incarnation.</returns>
    public static LogIndex DecodeCommit(ReadOnlySpan<byte> from, ulong incarnation) =>
        from.Length == CommitBytes && from[0] == Version
            && BinaryPrimitives.ReadUInt64LittleEndian(from[16..]) == incarnation
            ? new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(from[8..]))
            : default;

    public static void EncodeRecovery(Span<byte> to, ulong incarnation, in GroupRecovery recovery)
    {
        to[..RecoveryBytes].Clear();
        to[0] = RecoveryVersion;
        to[1] = (byte)((recovery.IsIncomplete ? IncompleteBit : 0) | (recovery.LostLog ? LostBit : 0));
        if (recovery is { LostLog: true, KnowsEnd: true }) { to[1] |= KnowsEndBit; }
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], recovery.VoteFloor.Term.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(to[24..], recovery.VoteFloor.Index.Value);
    }

    /// <summary>Decodes the record. One that exists but cannot be read marks a state that cannot be trusted.</summary>
    /// <returns>False if there is no record, or it is of another incarnation.</returns>
    public static bool TryDecodeRecovery(ReadOnlySpan<byte> from, ulong incarnation, out GroupRecovery recovery)
    {
        recovery = default;
        if (from.Length < RecoveryHeaderBytes || BinaryPrimitives.ReadUInt64LittleEndian(from[8..]) != incarnation)
        {
            return false;
        }
        if (from[0] != RecoveryVersion || from.Length != RecoveryBytes)
        {
            recovery = new GroupRecovery(IsIncomplete: true, LostLog: true, default);
            return true;
        }
        LogEnd floor = new(new Term(BinaryPrimitives.ReadUInt64LittleEndian(from[16..])),
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(from[24..])));
        recovery = new GroupRecovery((from[1] & IncompleteBit) != 0, (from[1] & LostBit) != 0, floor,
            (from[1] & KnowsEndBit) != 0);
        return true;
    }

    private static byte[] Key(PgId group, string name) =>
        Encoding.ASCII.GetBytes($"g/{group.Value.ToString("x16", CultureInfo.InvariantCulture)}/{name}");
}
