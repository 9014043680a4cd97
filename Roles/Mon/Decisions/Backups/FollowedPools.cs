using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides which pools of other clusters are mirrored with their future volumes. Workers add those.</summary>
internal sealed class FollowedPools(MonFacts facts)
{
    private BackupTable Table => facts.Store.Backups;

    /// <summary>True if the request adds a volume of a followed pool, with that pool's settings.</summary>
    public bool Covers(MirrorChangeRequest request)
    {
        if (request is not { Change: MirrorChange.Add, Mirror: { } mirror }) { return false; }
        MirrorRecord settings = new(mirror) { Name = "" };
        return Table.Repos.TryGetValue(request.Repo, out RepoRecord? repo)
            && Names.TrySplit(mirror.Name, out string pool, out _)
            && repo.Followed.Any(one => one.Name == pool && one.Mirror.Equals(settings));
    }

    /// <summary>Lets a pool follow one of another cluster, instead of the one that it has followed so far.</summary>
    public MonVerdict Follow(ulong id, FollowedPool pool)
    {
        if (!Table.Repos.TryGetValue(id, out RepoRecord? repo)) { return RepoCommands.NoSuchRepo($"{id}"); }
        if (!facts.Map.Cluster!.HasOwnLevel)
        {
            return WrongState("the mirror of a pool needs a cluster whose upgrade is complete")
                .With(ErrorCode.UpgradeNeeded);
        }
        if (!UuidBytes.TryRead(pool.Cluster, out Guid cluster) || cluster == Guid.Empty
            || cluster == facts.Map.Cluster.Uuid || !Names.IsValid(pool.Name))
        {
            return Invalid("the mirror of a pool needs its name, and the id of another cluster");
        }
        if (!facts.Map.TryGetPool(MirrorRules.PoolOf(pool), out _)) { return NoSuchPool(MirrorRules.PoolOf(pool)); }
        RepoRecord changed = Without(repo, MirrorRules.PoolOf(pool));
        changed.Followed.Add(pool);
        return changed.Followed.Count <= BackupLimits.FollowedPools ? Put(changed) : Refuse(ControlStatus.StatusFailed,
            $"{BackupLimits.FollowedPools} pools are mirrored from that repository, which is the limit");
    }

    public MonVerdict Unfollow(ulong id, string localPool) => Table.Repos.TryGetValue(id, out RepoRecord? repo)
        ? Put(Without(repo, localPool)) : RepoCommands.NoSuchRepo($"{id}");

    private static RepoRecord Without(RepoRecord repo, string localPool)
    {
        RepoRecord changed = repo.Clone();
        changed.Followed.Clear();
        changed.Followed.AddRange(repo.Followed.Where(one => MirrorRules.PoolOf(one) != localPool));
        return changed;
    }

    private MonVerdict Put(RepoRecord repo)
    {
        MonChanges changes = new(facts.Store);
        if (!repo.Equals(Table.Repos[repo.Id])) { changes.Put(BackupKeys.Repo(repo.Id), repo.ToByteArray()); }
        return Do(changes);
    }
}
