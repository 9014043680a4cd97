using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Backups;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Decides which repositories exist. Their credentials leave the monitors only as the answer to a worker or an
/// administrator.</summary>
internal sealed class RepoCommands(MonFacts facts, SeriesTargets targets)
{
    private const int UuidLength = 16, KeyLength = 32;

    private BackupTable Table => facts.Store.Backups;

    public static MonVerdict NoSuchRepo(string name) => Refuse(ControlStatus.StatusNotFound,
        $"there is no repository {WorkerInput.Cut(name, ClusterLimits.MaxNameChars)}: 'fastblock repo ls' lists them");

    /// <summary>Begins a change of the setup. It shows that the operator has looked at it after a recovery.</summary>
    public static MonChanges BeginChange(MonStore store)
    {
        MonChanges changes = new(store);
        if (store.TryGet(BackupKeys.Lost, out _)) { changes.Delete(BackupKeys.Lost); }
        return changes;
    }

    public MonVerdict Add(RepoAddRequest request, long nowNanos)
    {
        RepoRecord given = request.Repo ?? new();
        RepoAccess access = request.Access ?? new();
        if (WhyWrong(given, access) is { } wrong) { return Invalid(wrong); }
        RepoRecord? old = Table.FindRepo(given.Name);
        if ((old is null ? WhyNotNew(given, nowNanos) : WhyNotSame(old, access)) is { } refusal) { return refusal; }
        RepoRecord repo = new()
        {
            Id = old?.Id ?? facts.Store.Revision + 1,
            Name = given.Name,
            Uuid = given.Uuid,
            Location = given.Location,
            Encrypted = !access.Key.IsEmpty,
            Host = given.Host,
            Version = facts.Store.Revision + 1,
            Moved = old is not null && Moves(old, given, access) ? facts.Store.Revision + 1 : old?.Moved ?? 0,
            Followed = { old?.Followed ?? [] },
        };
        MonChanges changes = BeginChange(facts.Store);
        changes.Put(BackupKeys.Repo(repo.Id), repo.ToByteArray());
        access = new(access) { Ca = CertificateText.Clean(access.Ca) };
        changes.Put(BackupKeys.Access(repo.Id), access.ToByteArray());
        if (facts.Map.Cluster is { } cluster && !cluster.Has(ClusterFlag.Sites))
        {
            changes.Put(MapKeys.Cluster, cluster.With(ClusterFlag.Sites).ToBytes());
        }
        facts.JobPauses.NoteRepoWorks(repo.Id);
        return Do(changes);
    }

    /// <summary>Removes a repository. The upkeep deletes its series.</summary>
    public async ReactorTask<MonVerdict> RemoveAsync(RepoRemoveRequest request)
    {
        if (Table.FindRepo(request.Name) is not { } repo) { return NoSuchRepo(request.Name); }
        if (Table.Plans.Values.FirstOrDefault(one => one.Repo == repo.Id && targets.Exists(one)) is { } plan)
        {
            return InUse($"the plan of {SeriesTargets.NameOf(facts.Map, plan)}");
        }
        if (repo.Followed is [{ } pool, ..]) { return InUse($"the mirror of pool {MirrorRules.PoolOf(pool)}"); }
        foreach (SeriesRecord series in Table.Series.Values)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (series.Repo != repo.Id || series.Role is SeriesRole.Primary) { continue; }
            return InUse($"the mirror of {SeriesTargets.NameOf(facts.Map, series)}");
        }
        MonChanges changes = BeginChange(facts.Store);
        changes.Delete(BackupKeys.Repo(repo.Id));
        changes.Delete(BackupKeys.Access(repo.Id));
        facts.JobPauses.NoteRepoWorks(repo.Id);
        return Do(changes);

        MonVerdict InUse(string user) =>
            WrongState($"{user} uses repository {repo.Name}: remove that first").With(ErrorCode.InUse);
    }

    public MonVerdict Access(RepoAccessRequest request) =>
        Table.FindRepo(request.Name) is { } repo && AccessOf(repo) is { } access
            ? Answer(new ControlReply { RepoAccess = access }) : NoSuchRepo(request.Name);

    private RepoAccess? AccessOf(RepoRecord repo) => facts.Store.TryGet(BackupKeys.Access(repo.Id), out StoreValue kept)
        && ProtoReader.TryParse(RepoAccess.Parser, kept.Bytes, out RepoAccess access) ? access : null;

    /// <summary>True if the files may be others from now on. Another host may have another disk in that folder.
    /// </summary>
    private bool Moves(RepoRecord old, RepoRecord given, RepoAccess access) => old.Location != given.Location
        || AccessOf(old)?.Endpoint != access.Endpoint || (access.Folder.Length > 0 && old.Host != given.Host);

    private MonVerdict? WhyNotSame(RepoRecord old, RepoAccess access)
    {
        if (old.Uuid != access.Uuid)
        {
            return Differs($"another repository is called {old.Name} already: choose another name");
        }
        return AccessOf(old) is { } known && !RepoKeys.Continues(access, known)
            ? Differs($"repository {old.Name} has another key, and only that one opens all its backups") : null;
    }

    private MonVerdict? WhyNotNew(RepoRecord given, long nowNanos)
    {
        if (Table.Repos.Values.FirstOrDefault(one => one.Uuid == given.Uuid) is { } same)
        {
            return Refuse(ControlStatus.StatusExists, $"the cluster has that repository already, as {same.Name}");
        }
        if (Table.Repos.Count >= BackupLimits.Repos)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the cluster has {BackupLimits.Repos} repositories, which is the limit: remove one");
        }
        return RequestChecks.WhyNoRoom(facts, "repositories");
    }

    private static string? WhyWrong(RepoRecord repo, RepoAccess access)
    {
        if (!Names.IsValid(repo.Name)) { return $"that is not a name for a repository: {Names.Rule}"; }
        bool isUuidValid = repo.Uuid.Length == UuidLength && repo.Uuid == access.Uuid;
        bool areKeysValid = access.Key.IsEmpty ? access.FormerKeys.Count == 0
            : access.FormerKeys.Append(access.Key).All(key => key.Length == KeyLength);
        if (!isUuidValid || !areKeysValid) { return "the uuid or the key of the repository makes no sense"; }
        bool isHostValid = WorkerInput.IsName(repo.Host) && repo.Host.Length <= BackupLimits.HostChars;
        if (!WorkerInput.IsName(repo.Location) || !isHostValid)
        {
            return $"a location is one line of at most {BackupLimits.TextChars} characters, a host of "
                + $"{BackupLimits.HostChars}";
        }
        if (access.CalculateSize() <= BackupLimits.AccessBytes) { return null; }
        return $"the credentials and certificates exceed {BackupLimits.AccessBytes} bytes: give only the store's "
            + "authority";
    }
}
