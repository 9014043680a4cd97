using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Reads all data of some backups of a series, each shared layer once, and updates
/// <see cref="CatalogEntry.Damaged"/> zone by zone. A backup counts as damaged if it has a damaged layer, even where
/// newer layers cover the damage.</summary>
internal sealed class BackupVerifier(Repository repo, SeriesFolder folder, WorkMeter meter)
{
    private const int ManifestsAtOnce = 8;

    private readonly FrameFetcher _fetcher = new(repo, folder, meter);
    private readonly List<(CatalogEntry Entry, BackupManifest Manifest)> _backups = [];

    // Of one table number of one member: the layers of each zone, and the backups that lack the table.
    private readonly Dictionary<long, OrderedDictionary<LayerRef, List<CatalogEntry>>> _layers = [];
    private readonly List<CatalogEntry> _withoutTable = [];
    private (ulong Member, long Table) _loaded;

    /// <summary>The members of all backups, each with its largest size.</summary>
    public SortedDictionary<ulong, long> Members { get; } = [];

    /// <summary>Gets each damaged file, perhaps several times.</summary>
    public Action<DamageException>? OnDamage { get; init; }

    /// <summary>Time after which a zone ends early, but not without progress; null = never.</summary>
    public long? DeadlineNanos { get; set; }

    public bool IsTimeUp => repo.Reactor.NowNanos > DeadlineNanos;

    public long DownloadedBytes => _fetcher.DownloadedBytes;

    /// <summary>Reads the manifests; once, before all else.</summary>
    public async ReactorTask OpenAsync(IEnumerable<CatalogEntry> entries)
    {
        await Pipeline.RunAsync(entries, ManifestsAtOnce, TryReadAsync, read =>
        {
            if (read is var (entry, manifest)) { _backups.Add((entry, manifest)); }
            return ReactorTask.Completed;
        });
        foreach (ManifestImage image in _backups.SelectMany(backup => backup.Manifest.Images))
        {
            Members[image.Member] = Math.Max(image.SizeBytes, Members.GetValueOrDefault(image.Member));
        }
    }

    /// <returns>Null if it is damaged, or not among the backups.</returns>
    public BackupManifest? ManifestOf(CatalogEntry? entry) => _backups.Find(one => one.Entry == entry).Manifest;

    public async ReactorTask CheckAllAsync()
    {
        foreach ((ulong member, long sizeBytes) in Members)
        {
            for (long zone = 0; zone < repo.Options.ZonesOf(sizeBytes); zone++) { await CheckAsync(member, zone); }
        }
    }

    /// <param name="inspect">Gets the sound frames; null = nobody does.</param>
    /// <returns>Null if the zone is done, otherwise where to go on.</returns>
    public async ReactorTask<ZonePlace?> CheckAsync(ulong member, long number, ZonePlace from = default,
        Func<LayerRef, List<FetchedFrame>, ReactorTask>? inspect = null)
    {
        ImageZone zone = new(repo.Options, number, Members[member]);
        await LoadAsync(member, number / repo.Options.ZonesPerTable);
        // Known damage is forgotten only by a pass that reads the whole zone.
        List<CatalogEntry> suspects = [.. _backups.Select(backup => backup.Entry)
            .Where(entry => from == default && DamagedRanges.Touch(entry, member, zone.Offset, zone.End))];
        suspects.ForEach(entry => DamagedRanges.Remove(entry, member, zone.Offset, zone.End));
        _withoutTable.ForEach(entry => DamagedRanges.Add(entry, member, zone.Offset, zone.End));
        ulong? done = null;
        OrderedDictionary<LayerRef, List<CatalogEntry>> layers = _layers.GetValueOrDefault(number) ?? [];
        ulong last = from.LastTurn != 0 ? from.LastTurn : layers.Keys.Select(TurnOf).DefaultIfEmpty().Max();
        Dictionary<ulong, int> perTurn = new(layers.Keys.CountBy(TurnOf));
        foreach ((LayerRef layer, List<CatalogEntry> users) in layers
            .Where(one => TurnOf(one.Key) >= from.Turn && TurnOf(one.Key) <= last).OrderBy(one => TurnOf(one.Key)))
        {
            ulong turn = TurnOf(layer);
            bool mayEnd = suspects.Count == 0 && turn != done;
            if (mayEnd && done is not null && IsTimeUp) { return new ZonePlace(turn, 0, last); }
            // An heir's copies share a turn, and a place cannot tell them apart.
            bool maySplit = mayEnd && perTurn[turn] == 1;
            FrameSlice slice =
                new(repo.Options, done is null && turn == from.Turn ? from.Block : 0, () => maySplit && IsTimeUp);
            done = turn;
            if (await FindDamageAsync(layer, slice, inspect) is { } hull
                && zone.RangeOf(hull) is (long offset, > 0 and int bytes) && !Sabotage.Is(SabotageKind.DamageNotMarked))
            {
                users.ForEach(entry => DamagedRanges.Add(entry, member, offset, offset + bytes));
            }
            if (slice.NextBlock is { } block) { return new ZonePlace(turn, block, last); }
        }
        return null;
    }

    private static ulong TurnOf(LayerRef layer) => layer.Packs[0].File.Turn;

    private async ReactorTask<(CatalogEntry, BackupManifest)?> TryReadAsync(CatalogEntry entry)
    {
        meter.Advance(0);
        try
        {
            BackupManifest manifest = await repo.ManifestAsync(folder, CatalogEntries.FileOf(entry));
            DamagedRanges.Remove(entry, 0, 0, long.MaxValue);
            return (entry, manifest);
        }
        catch (DamageException damage)
        {
            OnDamage?.Invoke(damage);
            DamagedRanges.Add(entry, 0, 0, ClusterLimits.MaxImageBytes);
            return null;
        }
    }

    /// <returns>The range from the first damaged block to the last; null = the layer is sound.</returns>
    private async ReactorTask<BlockRun?> FindDamageAsync(LayerRef layer, FrameSlice slice,
        Func<LayerRef, List<FetchedFrame>, ReactorTask>? inspect)
    {
        ZoneLayer index;
        try { index = await repo.LayerAsync(folder, layer); }
        catch (DamageException damage)
        {
            OnDamage?.Invoke(damage);
            return new BlockRun(0, repo.Options.ZoneBlocks);
        }
        BlockRun? hull = null;
        await _fetcher.FetchAsync(layer, slice.Of(index.Frames, frame => frame.Runs), frames =>
        {
            foreach (FetchedFrame lost in frames.Where(one => one.Damage is not null))
            {
                OnDamage?.Invoke(lost.Damage!);
                hull = new BlockRun((hull ?? lost.Frame.Hull).Start, lost.Frame.Hull.End);
            }
            return inspect?.Invoke(layer, frames.FindAll(one => one.Damage is null)) ?? ReactorTask.Completed;
        });
        return hull;
    }

    private async ReactorTask LoadAsync(ulong member, long number)
    {
        if (_loaded == (member, number)) { return; }
        _layers.Clear();
        _withoutTable.Clear();
        foreach (IGrouping<TableRef?, CatalogEntry> users in _backups.GroupBy(backup => backup.Manifest.Images
            .FirstOrDefault(image => image.Member == member)?.Tables.FirstOrDefault(table => table.Number == number),
            backup => backup.Entry))
        {
            if (users.Key is null) { continue; }
            meter.Advance(0);
            try { Note(await repo.TableAsync(folder, users.Key), users); }
            catch (DamageException damage)
            {
                OnDamage?.Invoke(damage);
                _withoutTable.AddRange(users);
            }
        }
        _loaded = (member, number);
    }

    private void Note(ZoneTable table, IEnumerable<CatalogEntry> users)
    {
        foreach (ZoneStack stack in table.Zones)
        {
            _layers.TryAdd(stack.Zone, []);
            foreach (LayerRef layer in stack.Layers)
            {
                _layers[stack.Zone].TryAdd(layer, []);
                _layers[stack.Zone][layer].AddRange(users);
            }
        }
    }
}
