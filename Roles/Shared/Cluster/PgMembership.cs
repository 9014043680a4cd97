using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A configuration that the log of a PG has committed, as its leader reported it. A later
/// configuration has a greater index.</summary>
/// <param name="Term">Term of the leader that reported it.</param>
/// <param name="Index">Index of the log entry that brought it; 0 = the founding configuration.</param>
internal sealed record PgMembership(ulong Term, ulong Index)
{
    public IReadOnlyList<PgMember> Voters { get; init; } = [];

    /// <summary>The voters that are being left in a joint configuration; else empty.</summary>
    public IReadOnlyList<PgMember> Outgoing { get; init; } = [];

    public IReadOnlyList<PgMember> Learners { get; init; } = [];

    /// <summary>True until a group with a leader has reported again. A PG that has gone on from restored devices may
    /// never have had this configuration, so no replica is made or deleted by it.</summary>
    public bool IsUnconfirmed { get; init; }

    /// <summary>True if no change is in progress: no joint configuration, no learners.</summary>
    public bool IsSettled => Outgoing.Count == 0 && Learners.Count == 0;

    public bool Has(PgMember member) =>
        Contains(Voters, member) || Contains(Outgoing, member) || Contains(Learners, member);

    /// <summary>True if both have the same members in the same roles, at whatever time.</summary>
    public bool HasSameMembers(PgMembership other) =>
        IsSameSet(Voters, other.Voters) && IsSameSet(Outgoing, other.Outgoing) && IsSameSet(Learners, other.Learners);

    /// <returns>False if there is no voter, a member is named twice in one list, or a number
    /// or uuid is out of bounds.</returns>
    public static bool TryRead(PgMembershipRecord record, out PgMembership membership)
    {
        membership = new PgMembership(record.Term, record.Index) { IsUnconfirmed = record.Unconfirmed };
        if (record.Voters.Count == 0 || record.Term > RaftLimits.MaxNumber || record.Index > RaftLimits.MaxNumber)
        {
            return false;
        }
        if (!TryReadMembers(record.Voters, out PgMember[] voters)) { return false; }
        if (!TryReadMembers(record.Outgoing, out PgMember[] outgoing)) { return false; }
        if (!TryReadMembers(record.Learners, out PgMember[] learners)) { return false; }
        membership = membership with { Voters = voters, Outgoing = outgoing, Learners = learners };
        return true;
    }

    public PgMembershipRecord ToRecord()
    {
        PgMembershipRecord record = new() { Term = Term, Index = Index, Unconfirmed = IsUnconfirmed };
        AddMembers(record.Voters, Voters);
        AddMembers(record.Outgoing, Outgoing);
        AddMembers(record.Learners, Learners);
        return record;
    }

    public static bool Contains(IReadOnlyList<PgMember> members, PgMember member)
    {
        for (int i = 0; i < members.Count; i++)
        {
            if (members[i] == member) { return true; }
        }
        return false;
    }

    /// <summary>True if two lists without repetitions have the same members, in any order.</summary>
    public static bool IsSameSet(IReadOnlyList<PgMember> a, IReadOnlyList<PgMember> b)
    {
        if (a.Count != b.Count) { return false; }
        for (int i = 0; i < a.Count; i++)
        {
            if (!Contains(b, a[i])) { return false; }
        }
        return true;
    }

    internal static bool TryReadMembers(RepeatedField<PgMemberRecord> records, out PgMember[] members)
    {
        members = [];
        if (records.Count > 2 * ClusterLimits.MaxReplicas) { return false; }
        PgMember[] read = new PgMember[records.Count];
        for (int i = 0; i < read.Length; i++)
        {
            if (records[i].Osd >= ClusterLimits.IdsEnd || !UuidBytes.TryRead(records[i].DeviceUuid, out Guid device))
            {
                return false;
            }
            PgMember member = new(new OsdId(records[i].Osd), device);
            if (Array.IndexOf(read, member, 0, i) >= 0) { return false; }
            read[i] = member;
        }
        members = read;
        return true;
    }

    internal static void AddMembers(RepeatedField<PgMemberRecord> records, IReadOnlyList<PgMember> members)
    {
        foreach (PgMember member in members) { records.Add(ToRecord(member)); }
    }

    internal static PgMemberRecord ToRecord(PgMember member) =>
        new() { Osd = member.Osd.Value, DeviceUuid = UuidBytes.ToBytes(member.Device) };
}
