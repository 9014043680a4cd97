using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Label;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Offline readers say in words what records of groups and PGs hold, and take any bytes.</summary>
public sealed class RecordWordsTests
{
    private static readonly PgId Group = new(new PoolId(1), 10);
    private static readonly NodeId[] Members = [new(0), new(1), new(2), new(3), new(4)];
    private static readonly RaftMembers Joint = new(Members.AsSpan(1, 3), outgoing: Members.AsSpan(0, 3),
        learners: Members.AsSpan(4, 1));

    [Fact]
    public void A_joint_configuration_is_shown_with_both_sets_of_voters_and_learners()
    {
        const string Said = "voters=1,2,3 outgoing_voters=0,1,2 learners=4";
        Assert.Equal($"pair incarnation=7 {Said} since=90",
            Pair(GroupRecords.ConfigKey(Group), GroupRecords.EncodeConfig(7, Joint, new LogIndex(90))));
        byte[] header = new byte[Joint.EncodedBytes];
        Joint.Encode(header);
        Assert.Equal($"record entry=Config {Said}", Entry(EntryKind.Config, header));
    }

    [Fact]
    public void A_replica_that_joins_does_not_know_its_members() =>
        Assert.Equal("pair incarnation=7 members=not told yet since=0",
            Pair(GroupRecords.ConfigKey(Group), GroupRecords.EncodeConfig(7, RaftMembers.Unknown, default)));

    [Fact]
    public void Term_vote_commit_and_recovery_are_numbers_and_words()
    {
        byte[] bytes = new byte[GroupRecords.HardStateBytes];
        GroupRecords.EncodeHardState(bytes, 7, new Term(12), NodeId.None);
        Assert.Equal("pair incarnation=7 term=12 vote=none", Pair(GroupRecords.HardStateKey(Group), bytes));
        bytes = new byte[GroupRecords.CommitBytes];
        GroupRecords.EncodeCommit(bytes, 7, new LogIndex(99));
        Assert.Equal("pair incarnation=7 committed=99", Pair(GroupRecords.CommitKey(Group), bytes));
        bytes = GroupRecords.EncodeDoubt(7, Doubt.UpTo(new LogEnd(new Term(3), new LogIndex(50))));
        Assert.Equal("pair incarnation=7 term=3 vote=none doubt_term=3 doubt_index=50",
            Pair(GroupRecords.DoubtKey(Group), bytes));
        bytes = new byte[GroupRecords.RecoveryBytes];
        GroupRecords.EncodeRecovery(bytes,
            7, new GroupRecovery(true, false, new LogEnd(new Term(3), new LogIndex(50))));
        Assert.Equal("pair recovery=incomplete recovery_incarnation=7 vote_floor_term=3 vote_floor_index=50",
            Pair(GroupRecords.RecoveryKey(Group), bytes));
    }

    [Fact]
    public void An_operation_of_a_PG_is_shown_on_an_OSD_only()
    {
        byte[] header = new byte[PgOpHeader.SizeBytes];
        new PgOpHeader
        {
            Kind = PgOpKind.Write,
            Image = 3,
            ObjectIndex = 2,
            FirstBlock = 8,
            Blocks = 4,
            OwnerGeneration = 5,
            Sequence = 6,
        }.Write(header);
        Assert.Equal("record entry=Write image=3 object=2 first_block=8 blocks=4 owner_generation=5 sequence=6",
            Entry(EntryKind.Data, header));
        InspectRow row = new("record");
        new RecordWords(NodeKind.Mon).AddEntry(row, (byte)EntryKind.Data, header);
        Assert.Equal("record", row.ToString());
    }

    [Fact]
    public void Masks_fills_and_fellows_are_named()
    {
        PgOpHeader mask = new() { Kind = PgOpKind.Write, Image = 3, ObjectIndex = ObjectId.MaskBit + 2, Blocks = 1 },
            fill = mask with { ObjectIndex = 2, Flags = PgOpHeader.Fills },
            open = new() { Kind = PgOpKind.OpenSession, Image = 3, OwnerGeneration = 9 };
        Assert.Contains(" mask_of=2 ", Entry(EntryKind.Data, mask.Bytes.ToArray()), StringComparison.Ordinal);
        Assert.EndsWith(" fill=yes", Entry(EntryKind.Data, fill.Bytes.ToArray()), StringComparison.Ordinal);
        Assert.EndsWith(" fellows=4,7", Entry(EntryKind.Data, open.WithFellows([4, 7])), StringComparison.Ordinal);

        ImageSession session = new(new ImageId(3)) { IsFlat = true };
        _ = session.Open(9, 4096, fellows: [4, 7]);
        byte[] key = new byte[PgKeys.ImageBytes], value = new byte[session.StoredBytes];
        PgKeys.Prefix(Group, key);
        key[PgKeys.PrefixBytes] = (byte)'i';
        _ = session.Store(value, asOf: 5);
        Assert.EndsWith(" open=yes as_of=5 flat=yes fellow_count=2", Pair(key, value), StringComparison.Ordinal);
    }

    [Fact]
    public void Any_bytes_are_taken()
    {
        Prng prng = new(1);
        List<byte[]> keys = [GroupRecords.ConfigKey(Group), GroupRecords.HardStateKey(Group),
            GroupRecords.CommitKey(Group), GroupRecords.RecoveryKey(Group), "g/"u8.ToArray(), []];
        foreach (char kind in "csrimz")
        {
            byte[] key = new byte[PgKeys.ImageBytes];
            PgKeys.Prefix(Group, key);
            key[PgKeys.PrefixBytes] = (byte)kind;
            keys.Add(key);
            keys.Add(key[..PgKeys.StateBytes]);
        }
        for (int i = 0; i < 20_000; i++)
        {
            byte[] value = new byte[prng.Below(100)];
            for (int b = 0; b < value.Length; b++)
            {
                value[b] = (byte)(prng.Chance(500_000) ? prng.Below(4) : prng.Below(256));
            }
            _ = Pair(keys[prng.Below(keys.Count)], value);
            _ = Entry((EntryKind)prng.Below(4), value);
        }
    }

    private static string Pair(byte[] key, byte[] value)
    {
        InspectRow row = new("pair");
        _ = new RecordWords(NodeKind.Osd).TryAddPair(row, key, value);
        return row.ToString();
    }

    private static string Entry(EntryKind kind, byte[] header)
    {
        InspectRow row = new("record");
        new RecordWords(NodeKind.Osd).AddEntry(row, (byte)kind, header);
        return row.ToString();
    }
}
