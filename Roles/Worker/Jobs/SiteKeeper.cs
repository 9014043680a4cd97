using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Sites;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Keeps the cluster's description in one repository, and adds the new volumes of mirrored pools
/// (docs/design/backups.md, "Descriptions"). It needs no turn: several workers may do that at once.</summary>
internal sealed class SiteKeeper(WorkerContext context, OpenRepos repos, RepoRecord record)
{
    /// <summary>Pause for each byte of the description, so that a large one costs the monitors and the store little.
    /// </summary>
    private const long NanosPerByte = 10 * Units.NanosPerMicro;

    /// <summary>The descriptions of followed clusters, with the names of their files.</summary>
    private readonly Dictionary<ulong, (string File, SiteView View)> _others = []; // looked up only

    /// <summary>This cluster's description, as last fetched from the monitors.</summary>
    private SiteDescription _own = new();
    private ByteString _hash = ByteString.Empty;

    /// <summary>The hash of the description for which the repository was last brought up to date; null = none.
    /// </summary>
    private ByteString? _storedHash;

    /// <summary>The time at which an unchanged description is read back.</summary>
    private long _checkDueNanos;

    private long _dueNanos;
    private bool _isRunning;

    public RepoRecord Record => record;

    /// <summary>Null until the first round has ended.</summary>
    public SiteStatus? Status { get; private set; }

    private ulong OwnSite => SeriesFolder.SiteOf(context.Mon.Map.Cluster!.Uuid);

    public void RunIfDue()
    {
        if (!_isRunning && context.Reactor.NowNanos >= _dueNanos) { RunAsync().Start(); }
    }

    private async ReactorTask RunAsync()
    {
        _isRunning = true;
        string trouble = "";
        try
        {
            await FetchAsync();
            await StoreIfNeededAsync();
            if (record.Followed.Count > 0) { await repos.UseAsync(record, rules: null, FollowAsync); }
        }
        catch (StoreException error)
        {
            trouble = error.Message;
            repos.Doubt(record);
        }
        catch (OperatorException error)
        {
            // If the monitors are away, nothing new is known about the repository.
            bool monsAreAway = error.Code is ExitCode.Timeout or ExitCode.NoConnection;
            trouble = monsAreAway ? Status?.Trouble ?? "" : error.Message;
        }
        Status = new SiteStatus { Repo = record.Id, Trouble = trouble };
        _dueNanos = context.Reactor.NowNanos + Math.Max(context.DescribeNanos, _own.CalculateSize() * NanosPerByte);
        _isRunning = false;
    }

    /// <summary>Gets the present description from the monitors, with the present time.</summary>
    private async ReactorTask FetchAsync()
    {
        SiteResult first = await AskAsync(_hash, offset: 0);
        if (first.Sha256 != _hash)
        {
            List<byte> bytes = [.. first.Part];
            while (bytes.Count < first.TotalBytes)
            {
                // A description that another worker has replaced meanwhile is refused.
                bytes.AddRange((await AskAsync(first.Sha256, bytes.Count)).Part.Span);
            }
            _own = SiteDescription.Parser.ParseFrom([.. bytes]);
            _hash = first.Sha256;
        }
        _own.TakenMs = first.NowMs;

        async ReactorTask<SiteResult> AskAsync(ByteString hash, int offset) =>
            (await context.Calls.AskAsync(new() { Site = new() { Sha256 = hash, Offset = offset } }, "the monitors"))
                .SiteResult;
    }

    private async ReactorTask StoreIfNeededAsync()
    {
        bool isCheckDue =
            context.Reactor.NowNanos >= _checkDueNanos && !Sabotage.Is(SabotageKind.DescriptionNotReadBack);
        if (_storedHash == _hash && !isCheckDue) { return; }
        bool hasBackups = _own.Plans.Any(plan => plan.Repo == record.Id)
            || _own.Series.Any(series => series.Repo == record.Id && series.Role is SeriesRole.Primary);
        try
        {
            await repos.UseAsync(record, rules: null, open => StoreAsync(open.Repo, hasBackups));
        }
        catch (StoreException error) when (hasBackups)
        {
            throw new StoreException(error.Fault, $"its description of this cluster is out of date: {error.Message}");
        }
        catch (StoreException error)
        {
            // A cluster that only restores or mirrors may lack the right to write. An outage is tried again.
            if (error.Fault is not StoreFault.Denied) { return; }
        }
        _storedHash = _hash;
        _checkDueNanos = context.Reactor.NowNanos + context.DescriptionCheckNanos;
    }

    private async ReactorTask StoreAsync(Repository repo, bool hasBackups)
    {
        SiteFiles files = await SiteFiles.ListAsync(repo, OwnSite);
        bool isMirror = _own.Series.Any(series => series.Repo == record.Id);
        // A repository that this cluster has never used gets no description.
        if (files.Head is null && !hasBackups && !isMirror) { return; }
        await FetchAsync(); // it must be newer than all listed files, which it replaces
        try
        {
            SiteDescription? stored = await files.ReadHeadAsync();
            stored?.TakenMs = _own.TakenMs; // a newer time alone is no change
            if (_own.Equals(stored)) { return; }
        }
        catch (DamageException) { } // it is written anew
        await files.ReplaceAsync(_own);
    }

    /// <summary>Adds a standby for each new volume of the followed pools. It tries all, and then throws the first
    /// obstacle.</summary>
    private async ReactorTask FollowAsync(OpenRepo open)
    {
        HashSet<ulong> known = [.. _own.Series.Where(one => one.Repo == record.Id).Select(one => one.Lineage)];
        string? obstacle = null;
        foreach (FollowedPool pool in record.Followed)
        {
            SiteView primary = await ReadOtherAsync(open.Repo, pool);
            foreach (FollowedVolume volume in FollowedVolume.ListNew(open.Repo, primary, pool, known))
            {
                string? why = await TryAddAsync(volume);
                obstacle ??= why;
            }
            if (pool.Mirror.WholeSite) { obstacle ??= WhyPoolIsLeft(open.Repo, primary); }
        }
        if (obstacle is not null) { throw new OperatorException(ExitCode.WrongState, obstacle); }
    }

    /// <summary>Looks for a pool that the primary backs up, but this cluster does not follow. Only an administrator may
    /// make the pool for its standbys.</summary>
    private string? WhyPoolIsLeft(Repository repo, SiteView primary)
    {
        HashSet<string> followed =
            [.. record.Followed.Where(one => one.Cluster == primary.Description.Cluster).Select(one => one.Name)];
        string? left = primary.SeriesIn(repo).Where(one => one is { Role: SeriesRole.Primary, Planned: true })
            .Select(one => primary.NameOf(one.Image, one.Group)?.Pool).OfType<string>()
            .FirstOrDefault(pool => !followed.Contains(pool));
        return left is null ? null
            : $"pool {left} of the other site is not mirrored: repeat 'fastblock mirror add --all'";
    }

    /// <returns>Null, or the reason why the volume gets no standby.</returns>
    private async ReactorTask<string?> TryAddAsync(FollowedVolume volume)
    {
        MirrorChangeRequest request = volume.ToRequest(record.Id);
        string? taken = volume.WhyNotIn(context.Mon.Map);
        // A taken name may belong to the volume's own standby, which a command has just added. The monitors can tell.
        request.CheckOnly = taken is not null;
        ControlReply reply = await context.Calls.TryAsync(new() { MirrorChange = request });
        if (reply.Status is ControlStatus.StatusExists) { return null; }
        return reply.Status is ControlStatus.StatusOk ? taken : $"{volume.Mirror.Name} is not mirrored: {reply.Text}";
    }

    private async ReactorTask<SiteView> ReadOtherAsync(Repository repo, FollowedPool pool)
    {
        _ = UuidBytes.TryRead(pool.Cluster, out Guid cluster);
        ulong site = SeriesFolder.SiteOf(cluster);
        string file = (await SiteFiles.ListAsync(repo, site)).Head ?? "";
        if (_others.TryGetValue(site, out (string File, SiteView View) known) && known.File == file)
        {
            return known.View;
        }
        if (await SiteFiles.ReadAsync(repo, site) is not { } view)
        {
            throw new OperatorException(ExitCode.NotFound,
                $"new volumes of pool {pool.Name} are not mirrored, since it has no description of cluster {cluster}");
        }
        _others[site] = (file, view);
        return view;
    }
}
