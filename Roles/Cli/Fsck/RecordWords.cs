using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Cli.Fsck;

/// <summary>Describes records of groups and PGs in words, for <c>inspect</c> and <c>fsck</c>;
/// docs/internals/on-disk-format.md has the formats.</summary>
/// <param name="node">Kind of the node that owns the device: a monitor's entries differ from a PG's.</param>
internal sealed class RecordWords(NodeKind node) : IRecordWords
{
    private const int SessionNumbers = 7;

    public bool TryAddPair(InspectRow row, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        if (key.StartsWith(GroupRecords.Prefix))
        {
            return TryAddGroupRecord(row, key[(key.LastIndexOf((byte)'/') + 1)..], value);
        }
        if (node is not NodeKind.Osd) { return false; }
        if (PgKeys.TryReadPg(key, out PgId pg))
        {
            return TryAddPgRecord(row.With("pg", pg.ToString()), key[PgKeys.PrefixBytes..], value);
        }
        if (key is [(byte)'w', ..] && key.Length is 5 or 6 && value.Length >= LogPosition.SizeBytes)
        {
            LogPosition position = LogPosition.Read(value);
            _ = row.With("record", "position").With("osd", BinaryPrimitives.ReadUInt32BigEndian(key[1..]))
                .With("line", position.Line).With("run", position.Run).With("batch", position.Batch)
                .With("left_behind", value[LogPosition.SizeBytes..] is [1, ..] ? "yes" : "no");
            if (key.Length == 6) { _ = row.With("osd_shard", (uint)key[5]); }
            return true;
        }
        if (key is [(byte)'d', _, _, _, _])
        {
            _ = row.With("record", "deals").With("pool", BinaryPrimitives.ReadUInt32BigEndian(key[1..]));
            return true;
        }
        if (key is [(byte)'n'] && value.Length >= 8)
        {
            _ = row.With("record", "line").With("line", BinaryPrimitives.ReadUInt32LittleEndian(value))
                .With("restored", BinaryPrimitives.ReadUInt32LittleEndian(value[4..]));
            return true;
        }
        if (key is [SnapshotCatalog.EpochKey] && value.Length == sizeof(ulong))
        {
            _ = row.With("record", "trimmed").With("epoch", NumberAt(value, 0));
            return true;
        }
        if (LostRanges.TryReadKey(key, out ImageKey name)
            && LostImage.TryRead(name, value, CrcPageFormat.MaxBlocks, out LostImage? lost))
        {
            _ = row.With("record", "lost_ranges").With("pg", new PgId(name.Group).ToString()).With("image", name.Image)
                .With("version", lost.Version).With("depth", lost.Depth).With("ranges", lost.RangeCount);
            return true;
        }
        if (OnodeRecord.TryReadKey(key, out ObjectKey obj))
        {
            _ = row.With("record", "object").With("pg", new PgId(obj.Group).ToString()).With("image", obj.Image);
            AddObject(row, obj.Index);
            return false; // inspect --objects shows the value
        }
        return false;
    }

    public void AddEntry(InspectRow row, byte kind, ReadOnlySpan<byte> header)
    {
        if (kind == (byte)EntryKind.NoOp) { _ = row.With("entry", "NoOp"); }
        if (kind == (byte)EntryKind.Config)
        {
            _ = row.With("entry", "Config");
            if (RaftMembers.TryDecode(header, out RaftMembers? members)) { AddMembers(row, members); }
        }
        if (kind == (byte)EntryKind.Data && node is NodeKind.Osd
            && PgOpHeader.TryRead(header, int.MaxValue, out PgOpHeader op))
        {
            AddOp(row, in op);
            ReadOnlySpan<ulong> fellows = PgOpHeader.FellowsOf(header);
            if (!fellows.IsEmpty) { _ = row.With("fellows", string.Join(',', fellows.ToArray())); }
        }
    }

    public void AddGroup(InspectRow row, PgId group, KvStore kv)
    {
        if (kv.TryGet(GroupRecords.ConfigKey(group), out ReadOnlySpan<byte> value)
            && GroupRecords.TryDecodeConfig(value, out _, out RaftMembers? members, out LogIndex since))
        {
            AddConfig(row, members, since);
        }
        if (kv.TryGet(GroupRecords.RecoveryKey(group), out value)) { _ = TryAddRecovery(row, value); }
    }

    private static bool TryAddGroupRecord(InspectRow row, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        if (name.SequenceEqual("cfg"u8)
            && GroupRecords.TryDecodeConfig(value, out ulong incarnation, out RaftMembers? members, out LogIndex since))
        {
            AddConfig(row.With("incarnation", incarnation), members, since);
            return true;
        }
        if (name.SequenceEqual("hs"u8) && value.Length == GroupRecords.HardStateBytes
            && GroupRecords.TryDecodeHardState(value, NumberAt(value, 2), out Term term, out NodeId vote))
        {
            _ = row.With("incarnation", NumberAt(value, 2)).With("term", term.Value)
                .With("vote", vote.IsNone ? "none" : Text(vote.Value));
            return true;
        }
        if (name.SequenceEqual("ci"u8) && value.Length == GroupRecords.CommitBytes)
        {
            ulong of = NumberAt(value, 2);
            _ = row.With("incarnation", of).With("committed", GroupRecords.DecodeCommit(value, of).Value);
            return true;
        }
        if (name.SequenceEqual("dbt"u8) && value.Length == GroupRecords.DoubtBytes
            && GroupRecords.TryDecodeDoubt(value, NumberAt(value, 2), out Doubt doubt))
        {
            _ = row.With("incarnation", NumberAt(value, 2)).With("term", doubt.Term.Value)
                .With("vote", doubt.Vote is { } given ? Text(given.Value) : "none")
                .With("doubt_term", doubt.End.Term.Value).With("doubt_index", doubt.End.Index.Value);
            return true;
        }
        return name.SequenceEqual("rec"u8) && TryAddRecovery(row, value);
    }

    private static void AddConfig(InspectRow row, RaftMembers members, LogIndex since)
    {
        if (members == RaftMembers.Unknown) { _ = row.With("members", "not told yet"); }
        else { AddMembers(row, members); }
        _ = row.With("since", since.Value);
    }

    private static void AddMembers(InspectRow row, RaftMembers members)
    {
        _ = row.With("voters", Text(members.Voters));
        if (members.IsJoint) { _ = row.With("outgoing_voters", Text(members.Outgoing)); }
        if (members.Learners.Length > 0) { _ = row.With("learners", Text(members.Learners)); }
    }

    private static bool TryAddRecovery(InspectRow row, ReadOnlySpan<byte> value)
    {
        if (value.Length < 2 * sizeof(ulong)) { return false; }
        bool isRead = GroupRecords.TryDecodeRecovery(value, NumberAt(value, 1), out GroupRecovery recovery);
        if (!isRead) { return false; }
        string state = recovery.LostLog ? "lost acknowledged entries"
            : recovery.IsIncomplete ? "incomplete" : "complete";
        _ = row.With("recovery", state).With("recovery_incarnation", NumberAt(value, 1))
            .With("vote_floor_term", recovery.VoteFloor.Term.Value)
            .With("vote_floor_index", recovery.VoteFloor.Index.Value);
        if (recovery.KnowsEnd) { _ = row.With("knows_end", "yes"); }
        return true;
    }

    private static bool TryAddPgRecord(InspectRow row, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        switch (name.Length, (char)name[0])
        {
            case (1, 'c') when PgMeta.TryRead(value, out PgMeta meta):
                _ = row.With("record", "creation").With("blocks_per_object", meta.BlocksPerObject)
                    .With("followed_epoch", meta.FollowedEpoch);
                return true;
            case (1, 's') when value.Length == 2 * sizeof(ulong):
                _ = row.With("record", "state").With("applied", NumberAt(value, 0))
                    .With("purge_epoch", NumberAt(value, 1));
                return true;
            case (9, 'r') when value.Length >= sizeof(ulong):
                _ = row.With("record", "refused").With("entries", value.Length / sizeof(ulong))
                    .With("first", NumberAt(value, 0))
                    .With("last", NumberAt(value, (value.Length / sizeof(ulong)) - 1));
                return true;
            case (9, 'i') when value.Length >= (SessionNumbers - 1) * sizeof(ulong):
                AddSession(row, value);
                return true;
            case (1, 'x') when AsideRecord.TryRead(value, out AsideRecord aside):
                _ = row.With("record", "aside").With("reason", aside.Reason.ToString())
                    .With("incarnation", aside.Incarnation);
                return true;
            case (1, 'f') when ForkRecord.TryRead(value, out ForkRecord fork):
                _ = row.With("record", "fork").With("depth", fork.Depth).With("split_index", fork.At.Index.Value)
                    .With("finished", fork.Child is null ? "yes" : "no");
                return true;
            case (1, 'g') when value is [byte depth, ..]:
                _ = row.With("record", "forgotten_forks").With("depth", (uint)depth);
                return true;
            case (1, 't') when IndexTimes.IsSound(value):
                _ = row.With("record", "times").With("samples", value.Length / IndexTimes.SampleBytes);
                return true;
            case (1, 'm'):
                _ = row.With("record", "scrub");
                return false;
            default:
                return false;
        }
    }

    private static void AddSession(InspectRow row, ReadOnlySpan<byte> value)
    {
        ulong state = NumberAt(value, 4); // flags in its first byte, then the number of fellows
        _ = row.With("record", "session").With("image", NumberAt(value, 0)).With("owner_generation", NumberAt(value, 1))
            .With("size_bytes", NumberAt(value, 2)).With("lowest_unfinished", NumberAt(value, 3))
            .With("open", (state & 1) != 0 ? "yes" : "no").With("as_of", NumberAt(value, 5));
        if ((state & 2) != 0) { _ = row.With("flat", "yes"); }
        if ((state & 4) != 0) { _ = row.With("withdrawn_at", NumberAt(value[^sizeof(ulong)..], 0)); }
        if (state >> 8 != 0) { _ = row.With("fellow_count", state >> 8); }
    }

    private static void AddObject(InspectRow row, uint index)
    {
        _ = row.With("object", index);
        if (index >= ObjectId.MaskBit) { _ = row.With("mask_of", index - ObjectId.MaskBit); }
    }

    private static void AddOp(InspectRow row, in PgOpHeader op)
    {
        _ = row.With("entry", op.Kind.ToString());
        if (op.Kind is PgOpKind.ScrubMark) { return; }
        _ = row.With("image", op.Image);
        if (op.Blocks > 0)
        {
            AddObject(row, op.ObjectIndex);
            _ = row.With("first_block", op.FirstBlock).With("blocks", op.Blocks);
        }
        if (op.OwnerGeneration > 0)
        {
            _ = row.With("owner_generation", op.OwnerGeneration).With("sequence", op.Sequence);
        }
        if (op.ImageBytes > 0) { _ = row.With("image_bytes", op.ImageBytes); }
        if (op.Kind is PgOpKind.Withdrawal) { _ = row.With("withdrawn_at", op.Sequence); }
        if (op.IsFill) { _ = row.With("fill", "yes"); }
        if ((op.Flags & PgOpHeader.Flat) != 0) { _ = row.With("flat", "yes"); }
        if (op.CarriesSums) { _ = row.With("sums", "yes"); }
    }

    /// <summary>Returns the number (u64) at index <paramref name="place"/>, counted in steps of 8 bytes.</summary>
    private static ulong NumberAt(ReadOnlySpan<byte> value, int place) =>
        BinaryPrimitives.ReadUInt64LittleEndian(value[(place * sizeof(ulong))..]);

    private static string Text(uint number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Text(NodeId[] members)
    {
        List<string> ids = [];
        foreach (NodeId id in members) { ids.Add(Text(id.Value)); }
        return ids.Count == 0 ? "none" : string.Join(',', ids);
    }
}
