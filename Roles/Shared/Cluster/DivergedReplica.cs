using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A replica that has writes which its PG has gone on without. Its OSD keeps it until the operator
/// decides. Or a replica on an old copy that is a member no more: it is kept until the PG has a leader.</summary>
/// <param name="Id">Random number that the OSD gave the replica when it set it aside.</param>
/// <param name="IsDiscarded">True if the replica is given up.</param>
/// <param name="IsRestored">True if the replica is on an old copy.</param>
internal readonly record struct DivergedReplica(PgMember Member, ulong Id, bool IsDiscarded = false,
    bool IsRestored = false)
{
    /// <returns>False if the record is not valid.</returns>
    public static bool TryRead(PgDivergedRecord record, out DivergedReplica replica)
    {
        replica = default;
        if (record.Member is null || !PgMembership.TryReadMembers([record.Member], out PgMember[] members))
        {
            return false;
        }
        replica = new DivergedReplica(members[0], record.Id, record.Discarded, record.Restored);
        return true;
    }

    public PgDivergedRecord ToRecord() =>
        new() { Id = Id, Member = PgMembership.ToRecord(Member), Discarded = IsDiscarded, Restored = IsRestored };
}
