using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>Finds out whether the replicas of a host would fit on the others. Gives each of them a place by the rules
/// of the planner: an OSD that is up, its own shard, a free failure domain, and the limits of <see cref="CopyRoom"/>. A
/// replica without any free failure domain does not count, since room would not help it.</summary>
internal sealed class RoomForecast(MonFacts facts)
{
    /// <summary>A replica that has to move.</summary>
    private readonly record struct Replica(PgInfo Pg, OsdInfo Osd);

    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <summary>False while an OSD is up and has not reported: after its start, or to a new leader. A forecast needs
    /// its room and the sizes of its PGs.</summary>
    public bool IsPossible =>
        !Map.Osds.Exists(osd => osd.Up && !(facts.TryGetReport(osd.Id, out OsdReport? report) && report!.HasStats));

    /// <summary>Returns the hosts after whose loss a pool would stay degraded.</summary>
    public async ReactorTask<List<string>> FindLossesAsync()
    {
        List<string> found = [];
        SortedDictionary<string, List<Replica>> hosts = new(StringComparer.Ordinal);
        foreach (OsdInfo osd in Map.Osds)
        {
            if (PlannerInput.IsPlaceable(osd)) { _ = hosts.TryAdd(osd.Host, []); }
        }
        List<Replica> leaving = [];
        foreach (PoolInfo pool in Map.Pools)
        {
            foreach (Replica replica in await ReplicasAsync(pool))
            {
                if (Steps.IsDue()) { await Steps.RestAsync(); }
                if (!PlannerInput.IsPlaceable(replica.Osd)) { leaving.Add(replica); }
                else if (hosts.Count > pool.Replicas && Survives(replica.Pg, replica.Osd.Host))
                {
                    hosts[replica.Osd.Host].Add(replica);
                }
            }
        }
        CopyRoom room = await CopyRoom.CountAsync(facts);
        await PlaceLeavingAsync(room, leaving);
        foreach ((string host, List<Replica> replicas) in hosts)
        {
            room.Lost = osd => osd.Host == host;
            PoolInfo? cramped = await FindCrampedAsync(room, room.Lost, replicas, mayWait: true);
            if (cramped is not null) { found.Add(host); }
        }
        return found;
    }

    /// <summary>Returns a pool of which not all replicas could leave the host; null if there is none.</summary>
    public ReactorTask<PoolInfo?> FindCrampedAsync(string host) =>
        FindCrampedAsync(osd => osd.Host == host, mayWait: false);

    /// <summary>The same for any OSDs.</summary>
    public async ReactorTask<PoolInfo?> FindCrampedAsync(Predicate<OsdInfo> leaves, bool mayWait)
    {
        List<Replica> own = [];
        List<Replica> leaving = [];
        foreach (PoolInfo pool in Map.Pools)
        {
            foreach (Replica replica in await ReplicasAsync(pool))
            {
                if (leaves(replica.Osd)) { own.Add(replica); }
                else if (!PlannerInput.IsPlaceable(replica.Osd)) { leaving.Add(replica); }
            }
        }
        CopyRoom room = await CopyRoom.CountAsync(facts);
        await PlaceLeavingAsync(room, leaving);
        return await FindCrampedAsync(room, leaves, own, mayWait);
    }

    private async ReactorTask<List<Replica>> ReplicasAsync(PoolInfo pool)
    {
        List<Replica> replicas = [];
        foreach (PgInfo pg in PlannerInput.PgsOf(Map, pool))
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            foreach (PgMember member in pg.Members)
            {
                if (Map.TryGetOsd(member.Osd, out OsdInfo? osd)) { replicas.Add(new Replica(pg, osd)); }
            }
        }
        return replicas;
    }

    /// <summary>True if the PG keeps a majority without the host. Nothing is copied otherwise.</summary>
    private bool Survives(PgInfo pg, string host)
    {
        // One replica of a pair may go on alone.
        int needed = pg is { Permit: not null, Voters.Count: 2 } ? 1 : pg.Majority;
        return MembersBeside(pg.Voters, osd => osd.Host == host).Count >= needed;
    }

    /// <summary>Books the replicas of OSDs that are out already: they move first.</summary>
    private async ReactorTask PlaceLeavingAsync(CopyRoom room, List<Replica> leaving)
    {
        foreach ((PgInfo pg, OsdInfo from) in leaving)
        {
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            List<PgMember> beside = [.. pg.Members];
            _ = beside.RemoveAll(member => member.Osd == from.Id);
            // The replica of an OSD that is down is missing, and so may fill another OSD as far as its peers.
            room.Lost = from.Up ? null : static osd => !osd.Up;
            if (room.Choose(pg, beside, static osd => osd.Up, out _) is not { } to) { continue; }
            room.Book(pg, to.Osd, facts.BytesOf(pg));
        }
        room.Lost = null;
    }

    /// <summary>Places the replicas of a host until one does not fit, and leaves the room as it was.</summary>
    /// <param name="replicas">Those of one PG follow each other.</param>
    /// <param name="mayWait">True = a replica whose possible OSDs are all down is judged by their last reports.
    /// Otherwise every restart of a host would look like a lack of room in a small cluster.</param>
    private async ReactorTask<PoolInfo?> FindCrampedAsync(CopyRoom room, Predicate<OsdInfo> leaves,
        List<Replica> replicas, bool mayWait)
    {
        List<(PgInfo Pg, OsdId Osd, long Bytes)> booked = [];
        List<PgMember> beside = [];
        Predicate<OsdInfo> stays = osd => !leaves(osd);
        Predicate<OsdInfo> staysAndIsUp = osd => osd.Up && !leaves(osd);
        PoolInfo? cramped = null;
        for (int i = 0; i < replicas.Count && cramped is null; i++)
        {
            if (Steps.IsDue(room.TakeWork())) { await Steps.RestAsync(); }
            PgInfo pg = replicas[i].Pg;
            if (i == 0 || replicas[i - 1].Pg.Id != pg.Id) { beside = MembersBeside(pg.Members, leaves); }
            long bytes = facts.BytesOf(pg);
            PgMember? chosen = room.Choose(pg, beside, staysAndIsUp, out bool hasPlaces);
            if (!hasPlaces)
            {
                // OSDs that are down count as places in any case, but get the replica only if it may wait for them.
                PgMember? down = room.Choose(pg, beside, stays, out hasPlaces);
                if (mayWait) { chosen = down; }
            }
            if (chosen is { } to)
            {
                room.Book(pg, to.Osd, bytes);
                booked.Add((pg, to.Osd, bytes));
                beside.Add(to);
            }
            else if (hasPlaces) { _ = Map.TryGetPool(pg.Id.Pool, out cramped); }
        }
        foreach ((PgInfo pg, OsdId osd, long bytes) in booked) { room.Book(pg, osd, -bytes); }
        return cramped;
    }

    private List<PgMember> MembersBeside(IReadOnlyList<PgMember> members, Predicate<OsdInfo> leaves)
    {
        List<PgMember> beside = [];
        foreach (PgMember member in members)
        {
            if (Map.TryGetOsd(member.Osd, out OsdInfo? osd) && !leaves(osd)) { beside.Add(member); }
        }
        return beside;
    }
}
