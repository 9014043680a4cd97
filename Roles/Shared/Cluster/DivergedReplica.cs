using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A replica that has writes which its PG has gone on without. Its OSD keeps it until the operator
/// decides.</summary>
/// <param name="Id">Random number that the OSD gave the replica when it set it aside.</param>
/// <param name="IsDiscarded">True if the operator has given the replica up.</param>
internal readonly record struct DivergedReplica(PgMember Member, ulong Id, bool IsDiscarded = false)
{
    /// <returns>False if the record is not valid.</returns>
    public static bool TryRead(PgDivergedRecord record, out DivergedReplica replica)
    {
        replica = default;
        if (record.Member is null || !PgMembership.TryReadMembers([record.Member], out PgMember[] members))
        {
            return false;
        }
        replica = new DivergedReplica(members[0], record.Id, record.Discarded);
        return true;
    }

    public PgDivergedRecord ToRecord() =>
        new() { Id = Id, Member = PgMembership.ToRecord(Member), Discarded = IsDiscarded };
}
