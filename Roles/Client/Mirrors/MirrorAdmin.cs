using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Mirrors;

/// <summary>Changes the role of a series (docs/design/backups.md, "Mirrors"). One operation runs at a time. Each may be
/// repeated after a kill, needs no repository, and throws an <see cref="OperatorException"/> if it fails.</summary>
internal sealed class MirrorAdmin(MonCalls calls, MirrorImages images)
{
    private readonly SnapshotAdmin _snapshots = new(calls);

    /// <summary>Returns a series as it is now.</summary>
    public async ReactorTask<SeriesStatus> FindAsync(ulong series) =>
        Single(await calls.AskAsync(new() { SeriesList = new() { Id = series } }, "mirror"));

    public async ReactorTask<SeriesStatus> AddAsync(ulong repo, JobFolder follow, MirrorRecord mirror,
        bool checkOnly = false) => Single(await AskAsync(
            new() { Change = MirrorChange.Add, Repo = repo, Follow = follow, Mirror = mirror, CheckOnly = checkOnly },
            "added"));

    /// <summary>Lets the next job begin at once.</summary>
    public async ReactorTask<SeriesStatus> HurryAsync(ulong series) =>
        Single(await AskAsync(new() { Change = MirrorChange.Hurry, Series = series }, "updated"));

    public async ReactorTask<SeriesStatus> SetRateAsync(ulong series, MirrorRecord mirror) =>
        Single(await AskAsync(new() { Change = MirrorChange.Rate, Series = series, Mirror = mirror }, "changed"));

    /// <summary>Makes a standby that has left its group an unfinished image. The mirror goes on without it.</summary>
    public async ReactorTask ReleaseAsync(ulong series, ulong image) =>
        _ = await AskAsync(new() { Change = MirrorChange.Release, Series = series, Image = image }, "changed");

    /// <summary>Fences the writers of a primary, and makes its images standbys. A worker writes the last backup
    /// afterwards.</summary>
    /// <param name="mirror">Names the heir.</param>
    public async ReactorTask<SeriesStatus> DemoteAsync(ulong series, MirrorRecord mirror)
    {
        MirrorChangeRequest request = new() { Change = MirrorChange.Demote, Series = series, Mirror = mirror };
        try
        {
            request.Members.AddRange(await FencePrimaryAsync(series));
            return Single(await AskAsync(request, "demoted"));
        }
        finally { await images.CloseAllAsync(); }
    }

    /// <summary>Makes a series follow another folder. A primary's images are fenced and become standbys.</summary>
    /// <param name="snapshot">Name of the snapshots that keep the present state.</param>
    public async ReactorTask<SeriesStatus> RejoinAsync(ulong series, JobFolder follow, MirrorRecord mirror,
        string snapshot)
    {
        MirrorChangeRequest request =
            new() { Change = MirrorChange.Rejoin, Series = series, Follow = follow, Mirror = mirror };
        request.Snapshot = snapshot;
        try
        {
            request.Members.AddRange(await FencePrimaryAsync(series));
            if (request.Members.Count > 0)
            {
                _ = await AskAsync(new(request) { CheckOnly = true }, "rejoined"); // a refusal leaves no snapshot
                await KeepAsync(request.Members, snapshot);
            }
            return Single(await AskAsync(request, "rejoined"));
        }
        finally { await images.CloseAllAsync(); }
    }

    /// <summary>Makes the standbys ordinary images that equal the base, and the series their primary.</summary>
    /// <returns>The series just before that, with the recovery point; null = it was a primary already.</returns>
    public async ReactorTask<SeriesRecord?> PromoteAsync(ulong series, bool force)
    {
        SeriesRecord before = (await FindAsync(series)).Record;
        if (before.Role is SeriesRole.Primary) { return null; }
        await RequireTrustedBaseAsync(before);
        return await EndAsync(series, MirrorChange.Promote, force, "promoted");
    }

    /// <summary>Makes the standbys ordinary images that equal the base, and forgets the series.</summary>
    public async ReactorTask RemoveAsync(ulong series)
    {
        SeriesRecord before = (await FindAsync(series)).Record;
        if (MirrorRules.HasNoState(before))
        {
            _ = await AskAsync(new() { Change = MirrorChange.Remove, Series = series }, "removed");
            return;
        }
        await RequireTrustedBaseAsync(before);
        _ = await EndAsync(series, MirrorChange.Remove, force: true, "removed");
    }

    /// <summary>Ends a mirror without a rollback, even if its series is lost. The images are left unfinished.</summary>
    public async ReactorTask AbandonAsync(ulong series)
    {
        IEnumerable<MirrorMember> marked = (await images.MapAsync()).Images.Where(one => one.StandbyOf == series)
            .Select(one => new MirrorMember { Image = one.Id.Value });
        _ = await AskAsync(new() { Change = MirrorChange.Remove, Series = series, Force = true, Members = { marked } },
            "removed");
    }

    /// <summary>Refuses a rollback to a snapshot from before a recovery while the mirror still runs. Its next cycle
    /// replaces that snapshot, which a stopped mirror never would.</summary>
    private async ReactorTask RequireTrustedBaseAsync(SeriesRecord series)
    {
        ClusterMap map = calls.Mon.Map;
        if (series.Role is not SeriesRole.Standby || map.Pools.All(pool => pool.RecoveredAt == 0)) { return; }
        if (MirrorRules.IsHeir(series, map.Cluster!)) { return; } // a planned switch rolls nothing back
        foreach (MirrorMember member in series.Members)
        {
            if (await FindCompleteAsync(series, member) is not { MarkedAt: > 0, Record: { } marked }) { continue; }
            string name = $"{(await images.MapAsync()).FullName(new ImageId(marked.Image))}@{marked.Name}";
            throw new OperatorException(ExitCode.WrongState, $"a recovery may have changed {name}, so the mirror was "
                + "left running: wait for its next cycle, which repairs the standby from the repository, or run "
                + $"'fastblock snap trust {name}' and check the result");
        }
    }

    private async ReactorTask<SeriesRecord> EndAsync(ulong id, MirrorChange change, bool force, string done)
    {
        SeriesRecord series =
            Single(await AskAsync(new() { Change = MirrorChange.Stop, Series = id, Force = force }, done)).Record;
        try
        {
            _ = await images.MapAsync();
            foreach (MirrorMember member in series.Members)
            {
                CopyImage image = await images.TakeAsync(member.Image, series.Turn);
                if (Sabotage.Is(SabotageKind.PromoteHalfGroup) && member != series.Members[0]) { continue; }
                if (await FindCompleteAsync(series, member) is not { } whole) { continue; }
                await images.RollBackAsync(image, whole, series.Turn);
            }
            _ = await AskAsync(new() { Change = change, Series = id, Turn = series.Turn }, done);
            return series;
        }
        catch (OperatorException error)
        {
            string other = change is MirrorChange.Remove ? ", or skip the rollback with --force" : "";
            throw new OperatorException(error.Code,
                $"{error.Message}; the mirror is stopped: repeat the command{other}")
            { Reason = error.Reason };
        }
        finally { await images.CloseAllAsync(); }
    }

    /// <returns>Null if the member needs no rollback, or has no snapshot for one.</returns>
    private async ReactorTask<SnapshotStatus?> FindCompleteAsync(SeriesRecord series, MirrorMember member)
    {
        ulong id = MirrorRules.CompleteSnapshot(series, member);
        if (id == 0 || MirrorRules.IsUntouched(series)) { return null; }
        ControlReply reply = await _snapshots.ListAsync(new() { Image = member.Image, Id = id });
        return reply.Status is ControlStatus.StatusNotFound ? null
            : MonCalls.Accepted(reply, "the snapshot of the last backup").SnapshotListResult.Snapshots[0];
    }

    /// <returns>The members, which this client then owns; none if the series is no primary.</returns>
    private async ReactorTask<List<MirrorMember>> FencePrimaryAsync(ulong id)
    {
        SeriesRecord series = (await FindAsync(id)).Record;
        if (series.Role is not SeriesRole.Primary) { return []; }
        List<ulong> all = series.Group == 0 ? [series.Image] : [.. (await _snapshots.RequireGroupsAsync(""))
            .Where(group => group.Id == series.Group).SelectMany(group => group.Images)];
        Guid cluster = (await images.MapAsync()).Cluster!.Uuid;
        foreach (ulong image in all) { _ = await images.OwnAsync(image); }
        return all.ConvertAll(one => new MirrorMember { Image = one, Member = MemberIds.Of(series, cluster, one) });
    }

    private async ReactorTask KeepAsync(IList<MirrorMember> members, string name)
    {
        ControlReply taken = MonCalls.Accepted(await _snapshots.CreateAsync(new SnapshotCreateRequest
        {
            Snapshots = { members.Select(one => new SnapshotName { Image = one.Image, Name = name }) },
        }), "the mirror was not rejoined, since the snapshot of its present state was not taken");
        foreach (MirrorMember member in members) { member.LastSnapshot = taken.SnapshotListResult.Id; }
    }

    private ReactorTask<ControlReply> AskAsync(MirrorChangeRequest request, string done) =>
        calls.AskAsync(new() { MirrorChange = request }, $"the mirror was not {done}");

    private static SeriesStatus Single(ControlReply reply) => reply.SeriesListResult?.Series is [{ Record: { } } one]
        ? one : throw new OperatorException(ExitCode.NotFound, "the mirror was removed");
}
