using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects;

internal sealed partial class ObjectStore
{
    /// <summary>Number of records whose place pages <see cref="LoadWholeAsync"/> reads at once.</summary>
    private const int PlacePagesAtOnce = 64;

    /// <summary>Loads all records and marks the space that they name as used. Must be called once, after the replay of
    /// the key-value store and before anything else. Reads nothing from the data region: the pages that place pages
    /// name are marked by <see cref="Rebuild"/>, which the caller starts when the log has reported its entries. The
    /// owner of those entries applies them afterwards.</summary>
    public ObjectLoadResult Load(IObjectDamageSink? damage = null)
    {
        Loader loader = new(this, damage);
        _records.Scan(OnodeRecord.PurgePrefix, loader);
        _records.Scan(LostRanges.Prefix, loader);
        _records.Scan(OnodeRecord.ObjectPrefix, loader);
        _records.Scan(LostRecord.Prefix, new LostLoader(this));
        _records.Scan(SnapshotCatalog.EpochKey, History.Catalog);
        return new ObjectLoadResult(loader.Objects, loader.Damaged);
    }

    /// <summary>Like <see cref="Load"/>, but reads the place pages at once, and refuses a record whose place page is
    /// lost or names pages of an earlier one. For fsck, and for a log that has lost records.</summary>
    /// <param name="newestFirst">True if the log has lost records. An old record may then name space that now belongs
    /// to another object.</param>
    /// <returns>Null if the device cannot be read.</returns>
    public async ReactorTask<ObjectLoadResult?> LoadWholeAsync(IObjectDamageSink? damage, bool newestFirst)
    {
        Loader loader = new(this, damage);
        RecordList all = new();
        _records.Scan(OnodeRecord.PurgePrefix, loader);
        _records.Scan(LostRanges.Prefix, loader);
        _records.Scan(OnodeRecord.ObjectPrefix, all, newestFirst);
        using PlacePageReads reads = new(this, PlacePagesAtOnce);
        for (int first = 0, end; first < all.Count; first = end)
        {
            reads.Begin();
            for (end = first; end < all.Count && !reads.IsFull; end++)
            {
                loader.AddRead(all[end].Key, all[end].Value, reads);
            }
            if (await reads.RunAsync() is not Errno.None) { return null; }
            loader.UsePlacesOf(reads);
            for (int i = first; i < end; i++) { loader.OnRecord(all[i].Key, all[i].Value); }
        }
        _records.Scan(LostRecord.Prefix, new LostLoader(this));
        _records.Scan(SnapshotCatalog.EpochKey, History.Catalog);
        return new ObjectLoadResult(loader.Objects, loader.Damaged);
    }

    private sealed class RecordList : List<(byte[] Key, byte[] Value)>, IObjectRecordSink
    {
        public void OnRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Add((key.ToArray(), value.ToArray()));
    }

    /// <summary>Groups with at least one record that <see cref="Load"/> accepted.</summary>
    public IReadOnlyCollection<PgId> LoadedGroups => _loadedGroups;

    private readonly SortedSet<PgId> _loadedGroups = [];

    private sealed unsafe class Loader(ObjectStore store, IObjectDamageSink? damage) : IObjectRecordSink
    {
        private readonly uint[] _units = new uint[store._options.SlotsPerObject];
        private readonly ulong[] _present = new ulong[store._onodes.MapWords];
        private readonly List<PageRun> _marked = [];
        private readonly List<HistoryRow> _noted = [];
        private StoredHistory _stored;
        private ulong _lostUpTo;
        private PlacePageReads? _reads;
        private int _nextRead;

        public long Objects { get; private set; }
        public long Damaged { get; private set; }

        public void OnRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            if (OnodeRecord.TryReadPurge(key, value, out ImageKey image, out ulong purgedAt))
            {
                Collection* collection = store._onodes.Collections[store._onodes.Collections.FindOrAdd(image)];
                collection->PurgedAt = purgedAt;
                collection->Recorded = true;
                _ = store._loadedGroups.Add(new PgId(image.Group));
                return;
            }
            if (LostRanges.TryReadKey(key, out image))
            {
                if (LostImage.TryRead(image, value, store._onodes.Blocks, out LostImage? lost))
                {
                    store.LostRanges.Load(lost);
                    _ = store._loadedGroups.Add(new PgId(image.Group));
                }
                else { Refuse(key, new ObjectKey(image.Group, image.Image, 0), ObjectDamage.BadRecord); }
                return;
            }
            if (!OnodeRecord.TryReadKey(key, out ObjectKey obj))
            {
                Refuse(key, null, ObjectDamage.BadRecord);
                return;
            }
            if (!TryDecode(value, out OnodeRecord.Header header))
            {
                Refuse(key, obj, ObjectDamage.BadRecord);
                return;
            }
            int read = header.Places.Exists && _reads is not null ? _nextRead++ : -1;
            if (read >= 0 && _reads!.IsLost(read))
            {
                Refuse(key, obj, ObjectDamage.BadPlacePage);
                return;
            }
            ReadOnlySpan<Patch> patches = PagedRecord.PatchesOf(HistoryRecord.ObjectPart(value));
            if (!TryMark(in header, patches, read))
            {
                foreach (PageRun run in _marked) { store._blobs.Return(run); }
                Refuse(key, obj, ObjectDamage.DoubleReference);
                return;
            }
            Take(obj, in header, patches);
            if (header.Places.Exists && read < 0)
            {
                store.Rebuild.Add(new ScatteredSlots(obj, header.Places, OnodeTable.ScatteredSlots(_units)));
            }
            _ = store._loadedGroups.Add(new PgId(obj.Group));
            Objects++;
        }

        /// <summary>Adds the read of a record's place page, if it has one.</summary>
        public void AddRead(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, PlacePageReads reads)
        {
            if (OnodeRecord.TryReadKey(key, out ObjectKey obj) && TryDecode(value, out OnodeRecord.Header header)
                && header.Places.Exists)
            {
                reads.Add(obj, header.Places);
            }
        }

        /// <summary>Takes the place pages of the next records.</summary>
        public void UsePlacesOf(PlacePageReads reads) => (_reads, _nextRead) = (reads, 0);

        private bool TryDecode(ReadOnlySpan<byte> value, out OnodeRecord.Header header) =>
            OnodeRecord.TryRead(
                HistoryRecord.ObjectPart(value), _units, _present, store._options.BlocksPerAu, out header)
            && header.Version != 0
            && HistoryRecord.TryRead(value, store._onodes.Blocks, _noted, out _stored, out _lostUpTo);

        private void Take(ObjectKey key, in OnodeRecord.Header header, ReadOnlySpan<Patch> patches)
        {
            uint number = store._onodes.FindOrAdd(key);
            Onode* onode = store._onodes[number];
            onode->HomeVersion = header.Version;
            (onode->Crcs, onode->Places) = (new TablePage(header.CrcPage, header.CrcPageSum), header.Places);
            store._onodes.SetPatches(onode, patches);
            for (int slot = 0; slot < _units.Length; slot++)
            {
                if (_units[slot] != Onode.Unmapped) { store._reservations.SetSlot(onode, slot, _units[slot]); }
            }
            _present.CopyTo(new Span<ulong>(store._onodes.Present(onode), _present.Length));
            onode->HomeBlocks = OnodeRecord.CountBits(_present, 0, store._options.BlocksPerObject);
            onode->Flags |= OnodeFlags.Recorded;
            store.Touch(number, header.Version);
            if (_stored.Exists || _noted.Count > 0 || _lostUpTo != 0)
            {
                store.History.Load(onode, _stored, _lostUpTo, CollectionsMarshal.AsSpan(_noted));
            }
            if (IsEmpty(onode)) { store._onodes.Collections[onode->Collection]->MayHaveEmpty = true; }
        }

        /// <summary>Marks the space of an object as used. An object that shares space with another is refused as a
        /// whole. So its removal cannot free the other's space, and none of its blocks passes for a hole.</summary>
        /// <param name="read">Index of its place page among those that were read; -1 = none.</param>
        /// <returns>False if the caller must give back what is in <see cref="_marked"/>.</returns>
        private bool TryMark(in OnodeRecord.Header header, ReadOnlySpan<Patch> patches, int read)
        {
            _marked.Clear();
            if (!TryMarkPage(header.CrcPage) || !TryMarkPage(header.Places.Page)) { return false; }
            foreach (Patch patch in patches)
            {
                if (patch.Page == BlobGeometry.None || !TryMarkPage(patch.Page)) { return false; }
            }
            foreach (HistoryRow row in _noted)
            {
                if (row.HasPage && !TryMarkPage(row.Page)) { return false; }
            }
            foreach (uint unit in _units)
            {
                if (!Onode.IsUnit(unit)) { continue; }
                if (!store._blobs.TryMarkAu(unit)) { return false; }
                _marked.Add(store._blobs.Geometry.PagesOf(unit));
            }
            return read < 0 || store.Scattered.TryMark(_reads![read], OnodeTable.ScatteredSlots(_units));
        }

        private bool TryMarkPage(uint page)
        {
            if (page == BlobGeometry.None) { return true; }
            if (!store._blobs.TryMarkPage(page)) { return false; }
            _marked.Add(new PageRun(page, 1));
            return true;
        }

        private void Refuse(ReadOnlySpan<byte> key, ObjectKey? named, ObjectDamage kind)
        {
            Damaged++;
            ObjectKey obj = named.GetValueOrDefault();
            store.Refused.Add(key, named is null ? null : new PgId(obj.Group));
            damage?.OnDamage(new PgId(obj.Group), new ObjectId(new ImageId(obj.Image), obj.Index), kind, -1);
        }
    }

    /// <summary>Loads the marks at startup.</summary>
    private sealed unsafe class LostLoader(ObjectStore store) : IObjectRecordSink
    {
        public void OnRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
        {
            Span<ulong> lost = stackalloc ulong[store._onodes.MapWords];
            if (!LostRecord.TryReadKey(key, out ObjectKey obj)) { return; }
            if (!LostRecord.TryRead(value, store._onodes.Blocks, lost)) { return; }
            uint number = store._onodes.FindOrAdd(obj);
            Onode* onode = store._onodes[number];
            if (!onode->Is(OnodeFlags.Exists))
            {
                // The object's own record is lost, or was refused.
                onode->HomeVersion = 1;
                onode->Flags |= OnodeFlags.Recorded;
                store.Touch(number, 1);
                store._onodes.Collections[onode->Collection]->MayHaveEmpty = true;
            }
            onode->Flags |= OnodeFlags.LostRecorded;
            store.LostMarks.Add(onode, lost);
            _ = store._loadedGroups.Add(new PgId(obj.Group));
        }
    }
}
