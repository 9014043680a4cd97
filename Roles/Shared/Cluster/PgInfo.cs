using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>One PG as the map knows it: the OSDs that should hold its replicas, and those that did at
/// its leader's last report.</summary>
internal sealed record PgInfo
{
    private IReadOnlyList<PgMember>? _holders; // several threads may derive it, with the same result

    public PgInfo()
    {
    }

    /// <summary>Copies the record without the values derived from the original.</summary>
    private PgInfo(PgInfo other)
    {
        (Id, Members, Reported, Incarnation) = (other.Id, other.Members, other.Reported, other.Incarnation);
        (Shard, State, PreferredLeader, Changed) = (other.Shard, other.State, other.PreferredLeader, other.Changed);
        (Recovery, Diverged, Depth, Permit) = (other.Recovery, other.Diverged, other.Depth, other.Permit);
    }

    public PgId Id { get; init; }

    /// <summary>The target: members that should hold a replica. The PG's own log decides who does.</summary>
    public IReadOnlyList<PgMember> Members { get; init; } = [];

    /// <summary>The newest configuration that the PG's leader reported; null = the
    /// members were never changed.</summary>
    public PgMembership? Reported { get; init; }

    /// <inheritdoc cref="PgMembership.IsUnconfirmed"/>
    public bool IsUnconfirmed => Reported is { IsUnconfirmed: true };

    /// <summary>Distinguishes this PG from an earlier one under the same id. Comes from a
    /// durable counter, never re-used.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>Shard of the PG unless its pool has deals: ask <see cref="ClusterMap.ShardOf"/>.</summary>
    public int Shard { get; init; }

    public PgState State { get; init; }

    /// <summary>Depth of its range; 0 = it has never split. See <see cref="PoolInfo.RangeOf"/>.</summary>
    public int Depth { get; init; }

    /// <summary>Member that should lead if possible, so that leaders are spread.</summary>
    public OsdId PreferredLeader { get; init; }

    /// <summary>Set after the PG continued from one replica because it had lost its majority for good; null = never, or
    /// the mark was cleared.</summary>
    public PgRecovery? Recovery { get; init; }

    /// <summary>Replicas that are kept aside. They need not be members.</summary>
    public IReadOnlyList<DivergedReplica> Diverged { get; init; } = [];

    /// <summary>Null = no replica may go on alone. It counts only while the pool allows permits.</summary>
    public PgPermit? Permit { get; init; }

    /// <summary>Of a pair: the only OSD that is known to have all writes; null = both have.</summary>
    public OsdId? Keeper => Permit?.Holder ?? (Voters is [PgMember only] ? only.Osd : null);

    /// <summary>Revision of the last change of this record: the PG's own epoch.</summary>
    public Epoch Changed { get; init; }

    /// <summary>Voters as last reported.</summary>
    public IReadOnlyList<PgMember> Voters => Reported?.Voters ?? Members;

    /// <summary>True for a voter, also one that a change of members is removing.</summary>
    public bool MayVote(OsdId osd) => Voters.Concat(Reported?.Outgoing ?? []).Any(voter => voter.Osd == osd);

    /// <summary>True if the reported members are those of the target, and no change is in progress.</summary>
    public bool IsSettled =>
        Reported is null || (Reported.IsSettled && PgMembership.IsSameSet(Reported.Voters, Members));

    /// <summary>Number of voters that make a majority.</summary>
    public int Majority => (Voters.Count / 2) + 1;

    /// <summary>All members that hold a replica or should: the target, then any others that
    /// were reported. Each once.</summary>
    public IReadOnlyList<PgMember> Holders => _holders ??= Reported is null ? Members : FindHolders();

    /// <summary>True if the OSD, with this device, holds a replica or should.</summary>
    public bool Has(OsdId osd, Guid device) => PgMembership.Contains(Holders, new PgMember(osd, device));

    /// <summary>True if the OSD holds a replica or should.</summary>
    public bool Has(OsdId osd)
    {
        IReadOnlyList<PgMember> holders = Holders;
        for (int i = 0; i < holders.Count; i++)
        {
            if (holders[i].Osd == osd) { return true; }
        }
        return false;
    }

    /// <summary>Of a pair: true if no other replica can have written without this one.</summary>
    /// <param name="log">What the replica says of its log. A learner may have become a voter, under a leader that
    /// did not live to report it.</param>
    public bool MayGoAlone(PgMember member, PairPermit? log = null) => Permit is not null
        && State is not PgState.Creating
        && ((Permit.Holder ?? member.Osd) == member.Osd || Sabotage.Is(SabotageKind.PermitForBoth))
        && (PgMembership.Contains(Voters, member) || Sabotage.Is(SabotageKind.PermitForLearner)
            || (IsLearner(member) && log?.ConfigIndex > Reported!.Index && log.LastTerm >= Permit.Term));

    /// <summary>The replica that a pair has left behind, until it or its replacement votes. It may be a member no more.
    /// Old data are better than none, should the keeper be lost.</summary>
    public PgMember? SecondCopy => Permit is not null && Voters.Count == 1 ? Permit.Left : null;

    /// <summary>True for the learner that a pair has left behind. It catches up like a voter that was away.</summary>
    public bool IsLeftBehind(PgMember member) => SecondCopy == member && IsLearner(member);

    /// <summary>True if a pair waits for the return of its other replica.</summary>
    public bool HasLeftBehind => SecondCopy is { } left && IsLearner(left) && IsTarget(left);

    /// <summary>Time since which only the keeper has the writes of a pair; 0 = none has failed over.</summary>
    public long AloneSinceMillis => Keeper is null ? 0 : Permit?.SinceMillis ?? 0;

    /// <summary>True if the target names the member.</summary>
    public bool IsTarget(PgMember member) => PgMembership.Contains(Members, member);

    /// <summary>True if the member takes part by the last report, as a voter or as a learner.</summary>
    public bool IsReported(PgMember member) => Reported?.Has(member) ?? IsTarget(member);

    /// <summary>True for a learner that is no longer wanted. It may have deleted its replica before it heard that it is
    /// one. The monitors must know that the replica is missing, but nothing is lost.</summary>
    public bool IsCalledOff(PgMember member) => !IsTarget(member) && IsLearner(member);

    /// <summary>True for a reported member without a vote. No write is lost with its replica.</summary>
    public bool IsLearner(PgMember member) => PgMembership.Contains(Reported?.Learners ?? [], member);

    /// <summary>Returns the diverged replicas that wait for the operator: neither they nor their OSDs are given
    /// up.</summary>
    public List<PgMember> Undecided(ClusterMap map)
    {
        List<PgMember> waiting = [];
        foreach (DivergedReplica replica in Diverged)
        {
            if (replica is { IsDiscarded: false, IsRestored: false } && map.TryGetOsd(replica.Member.Osd, out _))
            {
                waiting.Add(replica.Member);
            }
        }
        return waiting;
    }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out PgInfo info)
    {
        info = new PgInfo();
        if (!ProtoReader.TryParse(PgRecord.Parser, bytes, out PgRecord record)) { return false; }
        if (record.Pool is 0 or >= ClusterLimits.IdsEnd || record.Number >= ClusterLimits.MaxPgsPerPool)
        {
            return false;
        }
        if (record.Depth > PgRange.DepthOf(ClusterLimits.MaxPgsPerPool)) { return false; }
        if (record.Depth > 0 && record.Number >> (int)record.Depth != 0) { return false; }
        if (record.Shard >= ClusterLimits.MaxShards || record.Members.Count == 0) { return false; }
        if (!PgMembership.TryReadMembers(record.Members, out PgMember[] members)) { return false; }
        PgMembership? reported = null;
        if (record.Reported is not null && !PgMembership.TryRead(record.Reported, out reported)) { return false; }
        PgRecovery? recovery = null;
        if (record.Recovery is not null && !PgRecovery.TryRead(record.Recovery, out recovery)) { return false; }
        DivergedReplica[] diverged = record.Diverged.Count == 0 ? [] : new DivergedReplica[record.Diverged.Count];
        for (int i = 0; i < diverged.Length; i++)
        {
            if (!DivergedReplica.TryRead(record.Diverged[i], out diverged[i])) { return false; }
        }
        info = new PgInfo
        {
            Recovery = recovery,
            Diverged = diverged,
            Permit = PgPermit.Read(record.Permit),
            Id = new PgId(new PoolId(record.Pool), record.Number),
            Members = members,
            Reported = reported,
            Incarnation = record.Incarnation,
            Shard = (int)record.Shard,
            State = record.State is PgRecordState.PgActive or PgRecordState.PgForking ? (PgState)record.State
                : PgState.Creating,
            Depth = (int)record.Depth,
            PreferredLeader = new OsdId(record.PreferredLeader),
            Changed = changed,
        };
        return true;
    }

    public byte[] ToBytes()
    {
        PgRecord record = new()
        {
            Pool = Id.Pool.Value,
            Number = Id.Number,
            Incarnation = Incarnation,
            Shard = (uint)Shard,
            State = (PgRecordState)State,
            Depth = (uint)Depth,
            PreferredLeader = PreferredLeader.Value,
            Reported = Reported?.ToRecord(),
            Recovery = Recovery?.ToRecord(),
            Permit = Permit?.ToRecord(),
        };
        PgMembership.AddMembers(record.Members, Members);
        foreach (DivergedReplica replica in Diverged) { record.Diverged.Add(replica.ToRecord()); }
        return record.ToByteArray();
    }

    private List<PgMember> FindHolders()
    {
        List<PgMember> holders = [.. Members];
        foreach (IReadOnlyList<PgMember> set in new[] { Reported!.Voters, Reported.Outgoing, Reported.Learners })
        {
            foreach (PgMember member in set)
            {
                if (!PgMembership.Contains(holders, member)) { holders.Add(member); }
            }
        }
        return holders;
    }
}
