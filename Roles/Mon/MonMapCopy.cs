using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Migration;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Mon;

/// <summary>The cluster map as an OSD has it on its device, and its differences from the monitors' store.</summary>
/// <param name="osd">The OSD that holds the copy; null for the monitors' own map.</param>
internal sealed class MonMapCopy(uint? osd)
{
    /// <summary>Maximum number of differences of each kind that are listed individually.</summary>
    private const int MostTold = 1000;

    /// <summary>The same for images with other snapshots. Those of a schedule would hide the rest.</summary>
    private const int MostWithSnapshots = 10;

    private readonly SortedDictionary<string, byte[]> _records = new(StringComparer.Ordinal);
    private readonly ClusterMap _map = new();
    private string _version = "";
    private bool _hasLabels;

    public uint? Osd { get; } = osd;

    public ulong Epoch { get; private set; }

    public ulong Era { get; private set; }

    /// <summary>Splits the work on a large map.</summary>
    public WorkSteps Steps { get; set; } = WorkSteps.None;

    public string LastKey { get; private set; } = "";

    public IEnumerable<OsdId> UpOsds => _map.Osds.Where(osd => osd.Up).Select(osd => osd.Id);

    /// <summary>Makes a copy from the store itself, because nothing newer exists.</summary>
    public static async ReactorTask<MonMapCopy> OfAsync(MonStore store, WorkSteps steps)
    {
        MonMapCopy copy = new(osd: null);
        foreach ((string key, StoreValue value) in store.Values)
        {
            if (steps.IsDue()) { await steps.RestAsync(); }
            bool isOfMap = key.StartsWith(MapKeys.Prefix, StringComparison.Ordinal)
                || MapKeys.TryParseClient(key, out _) || MapKeys.IsSnap(key);
            if (!isOfMap || key == MapKeys.Eras) { continue; }
            MapEntry entry =
                new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value.Bytes), Revision = value.Revision };
            Invariant.Require(copy.TryAdd(new OsdMapResult { Epoch = store.Revision, Entries = { entry } }));
        }
        return copy;
    }

    /// <summary>Follows work that has looked at every image once.</summary>
    public ReactorTask RestAsync() => Steps.IsDue(_map.ImageCount) ? Steps.RestAsync() : ReactorTask.Completed;

    /// <returns>False if the page makes no sense, or if the copy has changed since the first page.</returns>
    public bool TryAdd(OsdMapResult page)
    {
        if (page.Epoch == 0 || (Epoch != 0 && page.Epoch != Epoch) || (page.More && page.Entries.Count == 0))
        {
            return false;
        }
        (Epoch, Era) = (page.Epoch, page.Era);
        foreach (MapEntry entry in page.Entries)
        {
            if (string.CompareOrdinal(entry.Key, LastKey) <= 0
                || !_map.TryPut(entry.Key, entry.Value.Span, new Epoch(entry.Revision)))
            {
                return false;
            }
            LastKey = entry.Key;
            _hasLabels |= entry.Key == MapKeys.CopyHasLabels;
            if (entry.Key == MapKeys.CopyVersion) { _version = entry.Value.ToStringUtf8(); }
            bool isNote = entry.Key.StartsWith(MapKeys.CopyNotes, StringComparison.Ordinal);
            if (isNote || MapKeys.IsLabels(entry.Key)) { continue; }
            _records[entry.Key] = entry.Value.ToByteArray();
        }
        return true;
    }

    public bool IsOf(Guid cluster) => _map.Cluster?.Uuid == cluster;

    public bool HasIn(OsdId osd) => _map.TryGetOsd(osd, out OsdInfo? info) && info.In;

    public bool HasOsd(OsdId osd) => _map.TryGetOsd(osd, out _);

    /// <summary>Adds an OSD that only the store has.</summary>
    public void Keep(OsdInfo osd)
    {
        byte[] record = _records[MapKeys.Osd(osd.Id)] = osd.ToBytes();
        Invariant.Require(_map.TryPut(MapKeys.Osd(osd.Id), record, new Epoch(Epoch)));
    }

    /// <summary>Describes what the map had, and this copy may lack.</summary>
    public IEnumerable<string> Losses()
    {
        if (Osd is null) { yield break; }
        if (ProductVersion.IsOlder(_version, ThisAssembly.Version))
        {
            yield return $"an older version has written the copy of osd.{Osd}: newer settings, such as those of "
                + "tenants, must be set again";
        }
        if (!_hasLabels) { yield return $"osd.{Osd} has no labels: they go back to those of the monitors' store"; }
        if (RecoveredSnapshots.CountMissing(_map) is > 0 and int missing)
        {
            yield return $"osd.{Osd} had no free space for the names and locks of {missing} snapshots: they go back to "
                + "those of the monitors' store, or are lost";
        }
    }

    /// <summary>Names the encrypted images whose keys the store lacks. No OSD has those.</summary>
    /// <param name="onlyLocked">True for the images with a snapshot that has had a lock.</param>
    public IEnumerable<string> WithoutKeys(MonStore store, bool onlyLocked) => _map.Images
        .Where(image => image is { Encryption: not null, State: ImageState.Ready, IsRetired: false }
            && !store.TryGet(MapKeys.ImageKey(image.Id), out _)
            && (!onlyLocked || _map.Snapshots.Of(image.Id).Exists(one => one.LockedUntilUptimeMs != 0)))
        .Take(MostTold).Select(image => _map.FullName(image.Id));

    /// <summary>Describes the subsystems whose hosts need secrets that the store lacks. No OSD has those.</summary>
    public IEnumerable<string> WithoutSecrets(MonStore store) => _map.Fabrics.Subsystems
        .Where(subsystem => HostSecretCommands.Read(store, subsystem).Hosts.Count < subsystem.Secured.Count)
        .Take(MostTold).Select(subsystem => $"the monitors lack the newest secrets of subsystem {subsystem.Nqn}: "
            + "set those of all its hosts again with 'fastblock subsystem allow'");

    /// <summary>Lists the monitors that the store does not know; empty if there are none.</summary>
    public string OtherMons(ClusterMap store)
    {
        List<string> others = [];
        foreach (MonInfo mon in _map.Cluster!.Mons)
        {
            bool isKnown = false;
            foreach (MonInfo known in store.Cluster!.Mons) { isKnown |= known.Id == mon.Id; }
            if (!isKnown && mon.IsMember) { others.Add($"mon.{mon.Id.Value} at {mon.Address}"); }
        }
        return string.Join(", ", others);
    }

    /// <summary>True if the copy has clients and their rights, or could have some.</summary>
    public bool NeedsKeys => _map.Cluster!.Auth is not AuthMode.AuthOff;

    /// <summary>Returns the cluster's own record. The list of the monitors stays: their own log decides about that. So
    /// does the authority, whose secret half these monitors have: that of the lost ones is gone with them.</summary>
    private ClusterInfo ClusterFor(ClusterInfo own) => _map.Cluster! with
    {
        Mons = own.Mons,
        // The store keeps its repositories, also if they are newer than the copy.
        Flags = _map.Cluster.Flags | MonMigration.Flags | (own.Flags & (ulong)ClusterFlag.Sites),
        Authority = own.Authority,
        Auth = NeedsKeys && !own.Authority.IsNone ? _map.Cluster.Auth : own.Auth,
    };

    /// <summary>Returns the records to put, and with null those to delete.</summary>
    /// <param name="revision">The raised revision of the store.</param>
    /// <param name="isLocked">Tells whether a snapshot of the store is locked now.</param>
    public async ReactorTask<List<(string Key, byte[]? Value)>> RecordsForAsync(MonStore store, ulong revision,
        Predicate<SnapshotRecord> isLocked)
    {
        await RecoveredSnapshots.CompleteAsync(_records, _map, store.Map, revision, Steps);
        foreach (PgInfo pg in _map.Pgs)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (pg.Reported is not { } reported || Sabotage.Is(SabotageKind.RecoveredMembersTrusted)) { continue; }
            string key = MapKeys.Pg(pg.Id);
            PgInfo unconfirmed = pg with { Reported = reported with { IsUnconfirmed = true } };
            _records[key] = unconfirmed.ToBytes();
        }
        List<(string, byte[]?)> records = [];
        await new DroppedImages(_map, store, isLocked).AddToAsync(_records, records, Steps);
        foreach ((string key, byte[] value) in _records)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            records.Add((key, key == MapKeys.Cluster ? ClusterFor(store.Map.Cluster!).ToBytes() : value));
        }
        // The administrator that 'mon mkfs --replaces' has made runs this recovery, and only it trusts these monitors.
        bool replacesClients = NeedsKeys && Authority.FormerOf(store).IsNone;
        foreach ((string key, StoreValue _) in store.Values)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            bool isOfMap = key.StartsWith(MapKeys.Prefix, StringComparison.Ordinal)
                || (replacesClients && MapKeys.TryParseClient(key, out _)) || MapKeys.IsSnap(key);
            if (isOfMap && key != MapKeys.Eras
                && !_records.ContainsKey(key) && !(IsOfFabrics(key) && !HasFabrics))
            {
                records.Add((key, null));
            }
        }
        await AddLabelsAsync(store, records);
        if (ClusterFor(store.Map.Cluster!).Has(ClusterFlag.Sites))
        {
            records.AddRange([(BackupKeys.Rewound, [1]), (BackupKeys.Lost, [1])]);
        }
        return records;
    }

    /// <summary>Adds the changes of labels. Those of the store stay if the copy has none, unless their owner goes.
    /// </summary>
    private async ReactorTask AddLabelsAsync(MonStore store, List<(string, byte[]?)> records)
    {
        HashSet<string> owned = []; // looked up only
        foreach (ImageInfo image in _map.Images.Where(one => one is { State: ImageState.Ready, IsRetired: false }))
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            owned.UnionWith(image.Snapshots.Live.Where(image.Snapshots.IsReadable).Append(0UL)
                .Select(id => StoreKeys.Labels(image.Id.Value, id)));
        }
        foreach (string key in store.Values.Select(one => one.Key).Where(MapKeys.IsLabels))
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            bool isGone = !owned.Contains(key) || (_hasLabels && !_map.Labels.Records.ContainsKey(key));
            if (isGone) { records.Add((key, null)); }
        }
        foreach ((string key, byte[] value) in _map.Labels.Records)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (owned.Contains(key)) { records.Add((key, value)); }
        }
    }

    /// <summary>False if the copy has no records of NVMe over Fabrics. OSDs of 0.1.0 stored none.</summary>
    private bool HasFabrics => _map.Fabrics.Subsystems.Count + _map.Fabrics.Gateways.Count > 0;

    private static bool IsOfFabrics(string key) => MapKeys.TryParseSubsystem(key, out _)
        || MapKeys.TryParseGateway(key, out _) || MapKeys.TryParseReservation(key, out _);

    public ulong NewestIncarnation() => _map.Pgs.Select(pg => pg.Incarnation).DefaultIfEmpty().Max();

    /// <summary>Returns the highest owner generation of any image, here or in the store.</summary>
    public ulong NewestGeneration(ClusterMap store)
    {
        ulong newest = 0;
        foreach (ImageInfo image in _map.Images) { newest = Math.Max(newest, image.OwnerGeneration); }
        foreach (ImageInfo image in store.Images) { newest = Math.Max(newest, image.OwnerGeneration); }
        return newest;
    }

    /// <summary>Moves the counters above all numbers in the map, with margins for numbers that were given out but no
    /// longer appear in it.</summary>
    public void TakeNumbers(MonChanges changes, ulong idMargin, ulong imageMargin, ulong incarnationMargin)
    {
        (ulong osd, ulong pool, ulong image, ulong incarnation, ulong mon) = (0, 0, 0, 0, 0);
        foreach (OsdInfo info in _map.Osds) { osd = Math.Max(osd, info.Id.Value + 1); }
        foreach (PoolInfo info in _map.Pools) { pool = Math.Max(pool, info.Id.Value + 1); }
        foreach (ImageInfo info in _map.Images) { image = Math.Max(image, Band.SerialOf(info.Id) + 1); }
        foreach (PgInfo info in _map.Pgs)
        {
            incarnation = Math.Max(incarnation, info.Incarnation + 1);

            // A recovered PG removes the images below this id that its map lacks.
            image = Math.Max(image, Band.SerialOf(info.Recovery?.NextImage ?? default));
        }
        foreach (MonInfo info in _map.Cluster!.Mons) { mon = Math.Max(mon, info.Id.Value + 1); }
        _ = changes.Take(StoreKeys.NextOsd, osd, idMargin);
        _ = changes.Take(StoreKeys.NextPool, Math.Max(1, pool), idMargin);
        _ = changes.Take(StoreKeys.NextImage, Math.Max(1, image), imageMargin);
        _ = changes.Take(StoreKeys.NextIncarnation, Math.Max(1, incarnation), incarnationMargin);
        _ = changes.Take(StoreKeys.NextMon, mon, idMargin);
    }

    /// <summary>Describes for people what the store lacks, and what only the store has.</summary>
    public async ReactorTask<MonRecoverResult> CompareAsync(ClusterMap store)
    {
        MonRecoverResult result = new() { Osd = Osd ?? 0, OsdEpoch = Osd is null ? 0 : Epoch };
        result.Mixed.AddRange(Mixed(store));
        await RestAsync();
        result.Losses.AddRange(Losses());
        if (_map.Cluster!.Has(ClusterFlag.Sites))
        {
            result.Losses.Add("no OSD has the repositories, backup plans and mirrors: they go back to those of the "
                + "monitors' store, so add the missing ones again");
        }
        await DescribeAsync(_map, store, result.Missing);
        await DescribeAsync(store, _map, result.Gone);
        return result;
    }

    /// <summary>Describes the images whose id the store has given to another image. Their objects are the same.
    /// </summary>
    public IEnumerable<string> Mixed(ClusterMap store) => _map.Images
        .Where(image => image.State is not ImageState.Purging && store.TryGetImage(image.Id, out ImageInfo? other)
            && other.CreatedMillis != image.CreatedMillis).Take(MostTold)
        .Select(image => $"image {_map.FullName(image.Id)} has the id that the old store gave to "
            + $"{store.FullName(image.Id)}, and may show its data: remove it, and restore it from a backup");

    private async ReactorTask DescribeAsync(ClusterMap of, ClusterMap than, RepeatedField<string> lines)
    {
        int more = 0, withSnapshots = 0;
        foreach (OsdInfo osd in of.Osds)
        {
            if (!than.TryGetOsd(osd.Id, out OsdInfo? other) || other.Device != osd.Device)
            {
                Tell($"osd.{osd.Id.Value} on {osd.Host}");
            }
        }
        foreach (PoolInfo pool in of.Pools)
        {
            if (!than.TryGetPool(pool.Id, out PoolInfo? other) || other.CreatedMillis != pool.CreatedMillis)
            {
                Tell($"pool {pool.Name} (id {pool.Id.Value})");
            }
            else if (of.CountPgs(pool.Id) - than.CountPgs(pool.Id) is > 0 and int split)
            {
                Tell($"{split} PGs of pool {pool.Name}");
            }
        }
        foreach (ImageInfo image in of.Images)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            bool isThere = than.TryGetImage(image.Id, out ImageInfo? other)
                && other.CreatedMillis == image.CreatedMillis;
            int snapshots = isThere ? image.Snapshots.Live.Except(other!.Snapshots.Live).Count() : 0;
            if (snapshots > 0 && ++withSnapshots <= MostWithSnapshots)
            {
                Tell($"{snapshots} snapshots of image {of.FullName(image.Id)}");
            }
            if (isThere && image.IsNamed && (other!.SizeBytes != image.SizeBytes || other.Name != image.Name))
            {
                Tell($"name or size of image {of.FullName(image.Id)} (id {image.Id.Value}, {image.SizeBytes} bytes)");
            }
            if (isThere || image.State is ImageState.Purging) { continue; }
            string name = of.TryGetPool(image.Pool, out PoolInfo? pool) ? pool.Name
                : image.Pool.Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
            Tell($"image {name}/{image.Name} (id {image.Id.Value}, {image.SizeBytes} bytes)");
        }
        if (withSnapshots > MostWithSnapshots) { Tell($"snapshots of {withSnapshots} images in all"); }
        foreach (SubsystemInfo subsystem in of.Fabrics.Subsystems)
        {
            if (!than.Fabrics.TryGetSubsystem(subsystem.Nqn, out _)) { Tell($"subsystem {subsystem.Nqn}"); }
        }
        // An OSD could have made these up, so they are listed however many others there are.
        foreach (ClientInfo client in of.Clients.All)
        {
            if (!client.IsAdmin) { continue; }
            foreach (AuthKey key in client.Keys)
            {
                PublicKey known = new(key.PublicKey.Span);
                if (than.Clients.TryFind(known, out ClientInfo? other) && other.IsAdmin) { continue; }
                lines.Insert(0, $"ADMINISTRATOR {client.Name} with the key {known}");
            }
        }
        if (more > 0) { lines.Add($"and {more} more"); }

        void Tell(string line)
        {
            if (lines.Count < MostTold) { lines.Add(line); } else { more++; }
        }
    }
}
