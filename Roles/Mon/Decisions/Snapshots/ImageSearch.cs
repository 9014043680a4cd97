using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf.Collections;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Snapshots;

/// <summary>Answers one search for images or snapshots. It passes all images in steps, and keeps only the names of
/// one page.</summary>
internal sealed class ImageSearch(MonFacts facts, SnapshotCommands snapshots, FindRequest request, MapView view)
{
    private static readonly Comparer<Match> ByName =
        Comparer<Match>.Create((a, b) => string.CompareOrdinal(a.Name, b.Name));

    /// <summary>The first matches: one more than a page has, which shows that another page follows.</summary>
    private readonly SortedSet<Match> _first = new(ByName);

    private readonly record struct Match(string Name, ulong Image, SnapshotRecord? Snapshot);

    private ClusterMap Map => facts.Map;

    private int Limit => request.Limit is > 0 and < MonLimits.ItemsListed ? (int)request.Limit : MonLimits.ItemsListed;

    public async ReactorTask<MonVerdict> RunAsync(LeaderTime now)
    {
        _ = Map.TryGetPool(request.Pool, out PoolInfo? pool);
        _ = Map.TryGetImage(new ImageId(request.Image), out ImageInfo? only);
        if (WhyNot(pool, only) is { } refusal) { return refusal; }
        foreach (ImageInfo image in only is null ? Map.Images : [only])
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            bool isInPool = pool is null || image.Pool == pool.Id;
            if (!isInPool || !view.Sees(image.Pool, image.Id)) { continue; }
            if (request.Cloned) { ConsiderCloned(image); }
            if (request.Cloned || !image.IsNamed || (request.Snapshots && image.Snapshots.Count == 0)) { continue; }
            string name = Map.FullName(image.Pool, image.Name);
            if (!request.Snapshots) { Consider(new Match(name, image.Id.Value, null)); }
            foreach (SnapshotRecord one in request.Snapshots ? Map.Snapshots.Of(image.Id) : [])
            {
                if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
                Consider(new Match($"{name}@{one.Name}", one.Image, one));
            }
        }
        return Answer(new ControlReply { FindResult = MakePage(now) });
    }

    /// <summary>Hidden things are refused: an empty answer would say that they are gone.</summary>
    private MonVerdict? WhyNot(PoolInfo? pool, ImageInfo? only)
    {
        if (request.Labels.Count + request.Keys.Count > LabelRules.MaxLabels)
        {
            return Invalid($"a search has at most {LabelRules.MaxLabels} labels");
        }
        // Only a key that sees all pools learns that one is missing.
        bool isPoolHidden = request.Pool.Length > 0 && !view.Sees(pool?.Id ?? new PoolId(0));
        bool isImageHidden = only is { IsNamed: true } && !view.Sees(only.Pool, only.Id);
        if (isPoolHidden || isImageHidden)
        {
            return Forbid("this key may not read that: 'fastblock auth ls' shows its rights");
        }
        if (request.Pool.Length > 0 && pool is null) { return NoSuchPool(request.Pool); }
        return request.Image != 0 && only is not { IsNamed: true } ? NoSuchImage(request.Image) : null;
    }

    private void ConsiderCloned(ImageInfo image)
    {
        foreach (ulong id in image.Snapshots.Live)
        {
            if (Map.Clones.CountChildren(image.Id, id) == 0) { continue; }
            SnapshotRecord record = new() { Image = image.Id.Value, Id = id };
            Consider(new Match(Map.FullName(image.Pool, $"{record.Image}@{id}"), record.Image, record));
        }
    }

    private void Consider(Match one)
    {
        ReadOnlySpan<char> inPool = one.Name.AsSpan(one.Name.IndexOf('/', StringComparison.Ordinal) + 1);
        if (string.CompareOrdinal(one.Name, request.After) <= 0) { return; }
        if (!inPool.StartsWith(request.Prefix, StringComparison.Ordinal)) { return; }
        if (_first.Count > Limit && ByName.Compare(one, _first.Max) >= 0) { return; }
        // Labels come last, because they have to be parsed.
        if (request.Labels.Count + request.Keys.Count > 0 && !LabelRules.Match(LabelsOf(one), request)) { return; }
        if (_first.Add(one) && _first.Count > Limit + 1) { _ = _first.Remove(_first.Max); }
    }

    private FindResult MakePage(LeaderTime now)
    {
        FindResult page = new();
        OpenSnapshots? open = null;
        int bytes = 0;
        foreach (Match one in _first)
        {
            page.More = page.Items.Count == Limit || bytes >= MonLimits.ListedBytes;
            if (page.More) { break; }
            FoundItem item = new() { Name = one.Name, Image = one.Image, Labels = { LabelsOf(one) } };
            if (one.Snapshot is not null)
            {
                item.Snapshot = snapshots.StatusOf(one.Snapshot, open ??= new(facts, now.Nanos), now);
            }
            page.Items.Add(item);
            bytes += item.CalculateSize();
        }
        return page;
    }

    private MapField<string, string> LabelsOf(Match one) => facts.Store.LabelsOf(one.Image, one.Snapshot?.Id ?? 0);
}
