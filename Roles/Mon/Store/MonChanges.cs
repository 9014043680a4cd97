using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The changes that a command wants to make, as one transaction on top of the
/// store's present revision.</summary>
internal sealed class MonChanges(MonStore store)
{
    private readonly SortedDictionary<string, byte[]?> _changes = new(StringComparer.Ordinal);

    public bool IsEmpty => _changes.Count == 0;

    /// <summary>Revision to raise the store to if it must skip some; 0 = the next one.</summary>
    public ulong RaiseTo { get; init; }

    /// <summary>The new values by key, in the order of the keys; null = deleted.</summary>
    public IReadOnlyDictionary<string, byte[]?> Entries => _changes;

    public bool Has(string key) => _changes.ContainsKey(key);

    public bool Deletes(string key) => _changes.TryGetValue(key, out byte[]? value) && value is null;

    /// <summary>Puts a record. Fields of the old one that only a newer version knows stay in it.</summary>
    public void Put(string key, byte[] value) =>
        _changes[key] = value;

    public void Delete(string key) => _changes[key] = null;

    /// <summary>Adds the changes of another decision, which concern other records.</summary>
    public void Add(MonChanges other)
    {
        foreach ((string key, byte[]? value) in other._changes) { _changes[key] = value; }
    }

    public void Put(OsdInfo osd) => Put(MapKeys.Osd(osd.Id), osd.ToBytes());

    public void Put(PoolInfo pool) => Put(MapKeys.Pool(pool.Id), pool.ToBytes());

    public void Put(PgInfo pg) => Put(MapKeys.Pg(pg.Id), pg.ToBytes());

    public void Put(ImageInfo image) => Put(MapKeys.Image(image.Id), FormerUsers.Note(store.Map, image).ToBytes());

    public void Put(SubsystemInfo subsystem) => Put(MapKeys.Subsystem(subsystem.Nqn), subsystem.ToBytes());

    public void Put(GatewayInfo gateway) => Put(MapKeys.Gateway(gateway.Number), gateway.ToBytes());

    public void Put(ReservationInfo reservation) =>
        Put(MapKeys.Reservation(reservation.Image), reservation.ToBytes());

    /// <summary>Puts a client. Its record was read from the store, with all fields.</summary>
    public void Put(AuthRecord client) => Put(MapKeys.Client(client.Name), client.ToByteArray());

    public void Put(SnapshotRecord snapshot) =>
        Put(MapKeys.Snapshot(snapshot.Image, snapshot.Id), snapshot.ToByteArray());

    public void Put(PlanRecord plan) => Put(BackupKeys.Plan(plan.Id), plan.ToByteArray());

    /// <summary>Puts a series. The upkeep removes the snapshots that it no longer names.</summary>
    public void Put(SeriesRecord series) => Put(BackupKeys.Series(series.Id), series.ToByteArray());

    /// <summary>Returns an image with the changes of this transaction.</summary>
    public ImageInfo? NewestImage(ulong id) => _changes.TryGetValue(MapKeys.Image(new ImageId(id)), out byte[]? bytes)
        && ImageInfo.TryRead(bytes, default, out ImageInfo changed) ? changed
        : store.Map.TryGetImage(new ImageId(id), out ImageInfo? image) ? image : null;

    /// <summary>Replaces all labels of a snapshot, or with 0 of the image.</summary>
    public void PutLabels(ulong image, ulong snapshot, MapField<string, string> labels)
    {
        string key = StoreKeys.Labels(image, snapshot);
        if (labels.Count > 0)
        {
            Put(key, new LabelRecord { Image = image, Labels = { labels } }.ToByteArray());
        }
        else if (store.TryGet(key, out _)) { Delete(key); }
    }

    /// <summary>Puts an image without some of its snapshots. Each replica then frees their blocks. Those with
    /// clones only lose their names. A flat image loses its ancestors with the last snapshot that inherits.</summary>
    public void PutWithout(ImageInfo image, IEnumerable<ulong> snapshots)
    {
        SortedSet<ulong> gone = [.. snapshots];
        foreach (ulong id in gone)
        {
            Delete(MapKeys.Snapshot(image.Id.Value, id));
            PutLabels(image.Id.Value, id, []);
        }
        gone.UnionWith(image.Snapshots.Hidden);
        ulong[] hidden = [.. gone.Where(id => store.Map.Clones.CountChildren(image.Id, id) > 0)];
        gone.ExceptWith(hidden);
        ulong[] left = Array.FindAll(image.Snapshots.Live, id => !gone.Contains(id));
        Put(image with
        {
            Snapshots = image.Snapshots with { Live = left, Hidden = hidden },
            Ancestors = image.State is ImageState.Purging ? [] : image.AncestorsOf(left.FirstOrDefault()),
        });
    }

    /// <summary>Deletes the schedules of a target that is being removed.</summary>
    public void DeleteSchedules(Func<ScheduleRecord, bool> isMeant)
    {
        foreach (ScheduleRecord schedule in store.Map.Snapshots.Schedules.Values.Where(isMeant))
        {
            Delete(MapKeys.Schedule(schedule.Id));
        }
    }

    /// <summary>Notes that a PG may have lost writes. Diffs from the pool's present snapshots would not show
    /// that, and an unfinished copy must begin again.</summary>
    public void DoubtSnapshots(PoolId id)
    {
        if (store.Map.TryGetPool(id, out PoolInfo? pool))
        {
            Put(pool with { RecoveredAt = store.Revision + 1 });
        }
    }

    /// <summary>Takes the next number of a durable counter. It is never given out again once the
    /// transaction is committed.</summary>
    /// <param name="first">The first number ever.</param>
    public ulong Take(string counter, ulong first, ulong count = 1)
    {
        byte[]? changed = _changes.GetValueOrDefault(counter) ?? store.Earlier?._changes.GetValueOrDefault(counter);
        ulong next = changed is not null ? BitConverter.ToUInt64(changed) : store.Counter(counter);
        next = Math.Max(next, first);
        Put(counter, BitConverter.GetBytes(next + count));
        return next;
    }

    /// <summary>Keeps the outcome of a command, and deletes the oldest kept one. A tenant has its own.</summary>
    /// <param name="caller">Name of the key that asked; empty = none.</param>
    /// <param name="kept">Number of outcomes that are kept.</param>
    public void RememberOutcome(Guid instance, ulong sequence, string caller, ControlReply reply, ulong kept)
    {
        RequestOutcome outcome = new()
        {
            ClientInstance = UuidBytes.ToBytes(instance),
            ClientSequence = sequence,
            Asker = caller,
            Reply = reply.ToByteString(),
        };
        _ = store.Map.Clients.TryGet(caller, out ClientInfo? key);
        if (TenantPart.OfKey(store.Map, key) is { IsTenant: true } part)
        {
            if (reply.ReservationResult is { } large) // its record may have kilobytes, and the map has it
            {
                outcome.Reply = new ControlReply { ReservationResult = new(large) { Record = null } }.ToByteString();
            }
            ulong slots = (ulong)Math.Max(part.Of((long)kept), MonLimits.LeastTenantOutcomes);
            ulong slot = Take(StoreKeys.OfTenant(StoreKeys.Counters, part.Pool) + "request", first: 0) % slots;
            Put($"{StoreKeys.OfTenant(StoreKeys.Requests, part.Pool)}{slot:x4}", outcome.ToByteArray());
            return;
        }
        ulong number = Take(StoreKeys.NextRequest, first: 1);
        Put(StoreKeys.Request(number), outcome.ToByteArray());
        if (number > kept && !Sabotage.Is(SabotageKind.OutcomesKept)) { Delete(StoreKeys.Request(number - kept)); }

        // More may have been kept before a monitor with a small store came.
        const ulong Most = MonLimits.ManyRememberedRequests;
        if (kept < Most && number > Most) { Delete(StoreKeys.Request(number - Most)); }
    }

    public StoreTransaction ToTransaction()
    {
        StoreTransaction transaction = new() { BaseRevision = store.Revision, RaiseTo = RaiseTo };
        foreach (KeyValuePair<string, byte[]?> change in _changes)
        {
            transaction.Changes.Add(new StoreChange
            {
                Key = change.Key,
                Value = change.Value is null ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(change.Value),
                Delete = change.Value is null,
            });
        }
        return transaction;
    }
}
