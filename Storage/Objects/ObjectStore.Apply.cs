using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

// Room. Each slot of an object is unmapped, promised or mapped. Appending a write promises its unmapped slots. The
// units count as used from then on, so a committed write always finds room when it moves home. A slot that a
// discard empties while writes are pending keeps a promise. Once the object's last reservation has been used or given
// back, promises that no overlay block needs are withdrawn (Settle). So the count is exact whenever no write is
// pending, and never too low in between.
internal sealed unsafe partial class ObjectStore
{
    /// <summary>Returns the room that a write may need when it moves home.</summary>
    /// <param name="stamp">Id of the newest snapshot that the write follows; 0 = none.</param>
    public RoomCost CostOfWrite(PgId group, ObjectId obj, int firstBlock, int blocks, ulong stamp = 0)
    {
        Invariant.Require(IsInside(firstBlock, blocks));
        ObjectKey key = new(group, obj);
        uint number = _onodes.Find(key);
        int firstSlot = firstBlock / _options.BlocksPerAu;
        int lastSlot = (firstBlock + blocks - 1) / _options.BlocksPerAu;
        int aus = lastSlot - firstSlot + 1;
        bool needsTables = true;
        if (number != ChunkedSlab.None)
        {
            Onode* onode = _onodes[number];
            uint* units = OnodeTable.Units(onode);
            ulong emptied = onode->History is null ? 0 : onode->History->EmptiedSlots;
            for (int slot = firstSlot; slot <= lastSlot; slot++)
            {
                aus -= units[slot] == Onode.Unmapped || (emptied >> slot & 1) != 0 ? 0 : 1;
            }
            needsTables = onode->Mapped + onode->PromisedSlots == 0;
        }
        int kept = stamp == 0 ? 0 : History.Keeper.PagesOfWrite(key, stamp, firstBlock, blocks);
        return new RoomCost(aus, needsTables, kept);
    }

    /// <summary>Tells whether a change fits, and calls back borrowed pages if it waits for them.</summary>
    /// <param name="leavesBytes">Room that must stay free. Objects that are being replaced count as free.</param>
    /// <returns>None; Again = when borrowed pages are back; NoSpace.</returns>
    public Errno Admit(in RoomCost cost, long leavesBytes = 0)
    {
        if (leavesBytes > 0 && Budget.AvailableBytes + ReplacingBytes - Budget.BytesOf(in cost) < leavesBytes)
        {
            return Errno.NoSpace;
        }
        Errno status = cost.IsNothing ? Errno.None : Budget.Admit(in cost);
        if (status is not Errno.None) { _statistics.Refused++; }
        if (status is Errno.Again)
        {
            Reached.Mark("objects: a new slot waits for borrowed pages");
            OnRoomWanted?.Invoke();
        }
        return status;
    }

    /// <summary>Reserves the slots of a write if it fits.</summary>
    /// <returns>As <see cref="Admit"/>; Invalid = outside the object.</returns>
    public Errno TryReserve(PgId group, ObjectId obj, int firstBlock, int blocks, ulong stamp = 0)
    {
        if (!IsInside(firstBlock, blocks)) { return Errno.Invalid; }
        Errno status = Admit(CostOfWrite(group, obj, firstBlock, blocks, stamp));
        if (status is Errno.None) { Reserve(group, obj, firstBlock, blocks); }
        return status;
    }

    /// <summary>Promises a write its slots when it is appended, whether they fit or not: an entry that is in a log
    /// already may be committed. Each call is used up by one <see cref="ApplyWrite"/> of the object, or given back by
    /// one <see cref="Release"/>. <see cref="EntryPromises"/> has the pages that snapshots will keep.</summary>
    public void Reserve(PgId group, ObjectId obj, int firstBlock, int blocks)
    {
        Invariant.Require(IsInside(firstBlock, blocks));
        uint number = _onodes.FindOrAdd(new ObjectKey(group, obj));
        PromiseSlots(number, firstBlock, blocks);
        _onodes[number]->Pending++;
    }

    private void PromiseSlots(uint number, int firstBlock, int blocks)
    {
        (int first, int last) = (firstBlock / _options.BlocksPerAu, (firstBlock + blocks - 1) / _options.BlocksPerAu);
        _reservations.Promise(number, first, last);
        if (_onodes[number]->History is not null) { History.Keeper.Refill(_onodes[number], first, last); }
    }

    /// <summary>True if the log has writes to the object that are not applied yet.</summary>
    public bool HasPendingWrites(PgId group, ObjectId obj) =>
        _onodes.Find(new ObjectKey(group, obj)) is var number and not ChunkedSlab.None && _onodes[number]->Pending > 0;

    /// <summary>Gives back one reservation of a write that will not be applied (its entry was truncated).</summary>
    public void Release(PgId group, ObjectId obj)
    {
        uint number = _onodes.Find(new ObjectKey(group, obj));
        if (number == ChunkedSlab.None) { return; } // the group was deleted in the meantime
        Onode* onode = _onodes[number];
        if (onode->Pending > 0) { onode->Pending--; }
        onode->Flags |= OnodeFlags.LoosePromises;
        Settle(number);
    }

    /// <summary>Makes a committed write visible; whole blocks, one checksum each. Skipped if the object already holds
    /// the change's version, as on replay. The calls of a group come in order of version.</summary>
    /// <param name="durableWith">Log batch that must be durable before the payload can be read from
    /// the device; 0 = it is durable.</param>
    public void ApplyWrite(in ObjectChange change, LogLocation at, ReadOnlySpan<uint> crcs, ulong durableWith = 0)
    {
        Invariant.Require(IsInside(change.FirstBlock, change.Blocks) && crcs.Length == change.Blocks);
        Invariant.Require(at.DeviceOffset % Units.BlockBytes == 0);
        if (!LostRanges.IsEmpty) { LostRanges.BeforeChange(change.Group, change.Object, change.Version); }
        uint number = _onodes.FindOrAdd(change.Key);
        Onode* onode = _onodes[number];
        if (onode->Pending > 0) { onode->Pending--; }
        if (IsApplied(onode, change.Version) || change.Version <= _onodes.Collections[onode->Collection]->PurgedAt)
        {
            _statistics.Skipped++;
            onode->Flags |= OnodeFlags.LoosePromises;
            Settle(number);
            return;
        }
        PromiseSlots(number, change.FirstBlock, change.Blocks);
        if (change.Stamp != 0)
        {
            _ = History.Keeper.Keep(number, change.Stamp, change.FirstBlock, change.Blocks, withHoles: true);
        }
        // A replay of this entry would not make the rows of the one that it replaces.
        else if (onode->History is not null) { Stale.Add(number); }
        _overlay.Set(number, change.FirstBlock, (uint)(at.DeviceOffset / Units.BlockBytes), crcs);
        if (onode->Gather is GatherHint.Done) { onode->Gather = GatherHint.Unknown; }
        GatherChanges++;
        HotObjects.OnWrite(onode);
        LostMarks.Clear(onode, change.FirstBlock, change.Blocks);
        if (durableWith > 0) { Early.Add(number, change.FirstBlock, change.Blocks, durableWith); }
        _statistics.BlocksApplied += change.Blocks;
        Touch(number, change.Version);
        if (onode->Is(OnodeFlags.LoosePromises)) { Settle(number); }
    }

    /// <summary>Turns whole blocks into holes. Their space is freed in the background.</summary>
    public void ApplyDiscard(in ObjectChange change)
    {
        Invariant.Require(IsInside(change.FirstBlock, change.Blocks));
        LostRanges.BeforeChange(change.Group, change.Object, change.Version);
        uint number = _onodes.Find(change.Key);
        if (number == ChunkedSlab.None || !_onodes[number]->Is(OnodeFlags.Exists)) { return; }
        Onode* onode = _onodes[number];
        if (IsApplied(onode, change.Version))
        {
            _statistics.Skipped++;
            return;
        }
        if (!History.Keeper.TryHide(number, change.Stamp, change.FirstBlock, change.Blocks))
        {
            if (onode->Is(OnodeFlags.Busy)) { onode->Flags |= OnodeFlags.Discarded; }
            for (int b = change.FirstBlock; b < change.EndBlock; b++) { _onodes.ClearPresent(onode, b); }
        }
        _overlay.Remove(number, change.FirstBlock, change.Blocks);
        LostMarks.Clear(onode, change.FirstBlock, change.Blocks);
        _statistics.BlocksDiscarded += change.Blocks;
        Touch(number, change.Version);
        Stale.Add(number);
        onode->Flags |= OnodeFlags.LoosePromises;
        DropEmptySlots(number, change.FirstBlock / _options.BlocksPerAu, (change.EndBlock - 1) / _options.BlocksPerAu);
        Settle(number);
    }

    /// <summary>Applies a write whose place now belongs to another object or entry: its blocks are lost.</summary>
    public void ApplyLostWrite(in ObjectChange change)
    {
        uint number = _onodes.FindOrAdd(change.Key);
        Onode* onode = _onodes[number];
        if (IsApplied(onode, change.Version) || change.Version <= _onodes.Collections[onode->Collection]->PurgedAt)
        {
            Settle(number);
            return;
        }
        Touch(number, onode->Version); // a discard needs an object
        ApplyDiscard(in change);
        ulong[] lost = new ulong[_onodes.MapWords];
        for (int block = change.FirstBlock; block < change.EndBlock; block++)
        {
            lost[block >> 6] |= 1UL << (block & 63);
        }
        LostMarks.Add(onode, lost);
    }

    /// <summary>Marks every block of the object that has no contents, and lets the object exist.</summary>
    /// <param name="version">Raft index, at least that of all entries that were applied to the group.</param>
    /// <param name="blocks">Number of blocks of a whole object in this group.</param>
    /// <returns>The number of new marks.</returns>
    public int MarkHoles(PgId group, ObjectId obj, ulong version, int blocks)
    {
        uint number = _onodes.FindOrAdd(new ObjectKey(group, obj));
        int count = LostMarks.AddHoles(number, blocks);
        if (count == 0)
        {
            Settle(number);
            return 0;
        }
        Touch(number, version);
        Writer.MarkDirty(number);
        return count;
    }

    /// <summary>Empties the image's objects in this group from <paramref name="firstObject"/> on. This has the same
    /// effect as a discard of all their blocks by entry <paramref name="version"/>. Empty objects are remembered as
    /// long as the log holds entries that could bring data back. Objects that are already empty cost next to nothing,
    /// because each step of a large cut meets those of all steps before. The masks of a clone stay.</summary>
    public void ShrinkImage(PgId group, ImageId image, uint firstObject, ulong version, ulong stamp = 0)
    {
        for (ObjectKey key = new(group.Value, image.Value, firstObject);
            Images.TryFindFrom(ref key) && key.Index < ObjectId.MaskBit; key = key with { Index = key.Index + 1 })
        {
            if (Images.HasData(_onodes[_onodes.Find(key)]))
            {
                ObjectId obj = new(image, key.Index);
                ApplyDiscard(new ObjectChange(group, obj, version, 0, _options.BlocksPerObject, stamp));
            }
        }
    }

    /// <summary>Removes the image's objects in this group (committed at <paramref name="version"/>). Older entries of
    /// the image that a replay applies later are skipped.</summary>
    /// <param name="firstObject">First object to remove. If it is not 0, the call is only one step of the removal,
    /// and older entries of the objects before it still count.</param>
    public void DeleteImage(PgId group, ImageId image, ulong version, uint firstObject = 0)
    {
        if (firstObject > 0)
        {
            RemoveObjectsOf(group, image, upTo: version, firstObject);
            return;
        }
        uint at = _onodes.Collections.FindOrAdd(new ImageKey(group, image));
        Collection* collection = _onodes.Collections[at];
        if (version < collection->PurgedAt) { return; }
        // A repeated removal has work to do, too: a state transfer of an older state may have brought objects back.
        if (version > collection->PurgedAt)
        {
            collection->PurgedAt = version;
            Writer.MarkDirtyCollection(at);
        }
        LostRanges.Remove(group, image, version);
        RemoveObjectsOf(group, image, upTo: version, firstObject: 0);
    }

    private const uint ManyObjects = 256;
    private const byte PutOffMost = 64;

    /// <summary>Forgets what was kept only to skip old entries on replay: empty objects and removed images. Called
    /// when the log no longer holds entries of the group below <paramref name="firstIndex"/>.</summary>
    public void ForgetBelow(PgId group, ulong firstIndex)
    {
        for (uint at = _onodes.Collections.FirstOfGroup(group.Value); at != ChunkedSlab.None;)
        {
            Collection* collection = _onodes.Collections[at];
            uint next = collection->NextInGroup;
            if (collection->PurgedAt > 0 && collection->PurgedAt < firstIndex)
            {
                collection->PurgedAt = 0;
                Writer.MarkDirtyCollection(at);
            }
            // A check of many objects is expensive and may wait. A trimmed image would otherwise
            // have one for every segment of the log. But trims of lost ranges make objects without a bound.
            if (collection->MayHaveEmpty && (collection->Onodes < ManyObjects
                || collection->HasLostRanges || ++collection->PutOff == PutOffMost))
            {
                collection->PutOff = 0;
                ForgetEmpty(collection, firstIndex);
            }
            at = next;
        }
    }

    /// <summary>Removes one object as if it had never existed. Used in a state transfer when the
    /// leader's list does not have it.</summary>
    public void RemoveObject(PgId group, ObjectId obj)
    {
        uint number = _onodes.Find(new ObjectKey(group, obj));
        if (number != ChunkedSlab.None) { RemoveContents(number); }
    }

    /// <summary>Takes back units and promises that nothing needs. Drops the onode if nothing is left of it.</summary>
    internal void Settle(uint number)
    {
        Onode* onode = _onodes[number];
        if (onode->Pending > 0 || onode->Is(OnodeFlags.Busy)) { return; }
        if (onode->History is not null) { History.CloseIfEmpty(onode); }
        if (onode->Is(OnodeFlags.LoosePromises))
        {
            onode->Flags &= ~OnodeFlags.LoosePromises;
            DropEmptySlots(number, 0, _onodes.Slots - 1);
            _reservations.TakeBackPromises(number);
        }
        if (!IsEmpty(onode)) { return; }
        if (onode->Crcs.Exists)
        {
            FreeTable(onode->Crcs);
            onode->Crcs = TablePage.None;
            Writer.MarkDirty(number);
        }
        if (onode->Is(OnodeFlags.Exists)) { _onodes.Collections[onode->Collection]->MayHaveEmpty = true; }
        else if (onode->Flags == OnodeFlags.None) { _onodes.Remove(number); }
    }

    /// <summary>Marks an object as busy, whether it exists or not.</summary>
    /// <returns>False if it is busy already, or if the pages in use are not known yet.</returns>
    internal bool TryBeginBusy(ObjectKey key, out uint number)
    {
        number = _blobs.IsIncomplete ? ChunkedSlab.None : _onodes.FindOrAdd(key);
        if (number == ChunkedSlab.None || _onodes[number]->Is(OnodeFlags.Busy)) { return false; }
        _onodes[number]->Flags |= OnodeFlags.Busy;
        return true;
    }

    /// <summary>True while the object is being moved, installed or repaired.</summary>
    public bool IsBusy(PgId group, ObjectId obj) =>
        _onodes.Find(new ObjectKey(group, obj)) is var at and not ChunkedSlab.None && _onodes[at]->Is(OnodeFlags.Busy);

    /// <summary>True if a busy object was removed meanwhile.</summary>
    internal bool IsRemoved(uint number) => _onodes[number]->Is(OnodeFlags.Removed);

    /// <summary>Ends the work of a move, an installation or a repair on an object.</summary>
    public void EndBusy(uint number)
    {
        Onode* onode = _onodes[number];
        onode->Flags &= ~(OnodeFlags.Busy | OnodeFlags.Removed | OnodeFlags.Discarded);
        onode->Flags |= OnodeFlags.LoosePromises;
        if (onode->Pending > 0) { DropEmptySlots(number, 0, _onodes.Slots - 1); }
        if (onode->History is not null) { History.Keeper.RedeemEmptied(onode); }
        Settle(number); // without pending writes, it drops empty slots, too
    }

    /// <summary>Frees the patches of holes, and the pages of slots in [first, last] that hold no block. Does nothing
    /// while the object is busy.</summary>
    private void DropEmptySlots(uint number, int firstSlot, int lastSlot)
    {
        Onode* onode = _onodes[number];
        if (onode->Is(OnodeFlags.Busy)) { return; }
        if (onode->PatchCount > 0) { DropPatchesOfHoles(number); }
        if (onode->HomeBlocks == _onodes.Blocks) { return; }
        uint* units = OnodeTable.Units(onode);
        ulong scattered = 0;
        for (int slot = firstSlot; slot <= lastSlot; slot++)
        {
            if (units[slot] >= Onode.Promised || _reservations.HasBlocks(onode, number, slot)) { continue; }
            if (onode->Pending > 0) { onode->Flags |= OnodeFlags.LoosePromises; }
            if (Onode.IsUnit(units[slot])) { Free(_blobs.Geometry.PagesOf(units[slot])); }
            scattered |= units[slot] == Onode.Scattered ? 1UL << slot : 0;
            Writer.MarkDirty(number);
            // A pending write relies on the slot's room.
            _reservations.SetSlot(onode, slot, onode->Pending > 0 ? Onode.Promised : Onode.Unmapped);
        }
        if (scattered == 0) { return; }
        bool isLast = _onodes.ScatteredSlots(onode) == 0;
        Scattered.GiveUp(new ScatteredSlots(onode->Key, onode->Places, scattered), withPlacePage: isLast);
        if (isLast) { onode->Places = TablePage.None; }
    }

    private void DropPatchesOfHoles(uint number)
    {
        Onode* onode = _onodes[number];
        Span<Patch> kept = stackalloc Patch[Patch.Most];
        int count = 0;
        foreach (Patch patch in onode->Patches)
        {
            if (_onodes.IsPresent(onode, patch.Block)) { kept[count++] = patch; }
            else { Free(new PageRun(patch.Page, 1)); }
        }
        if (count == onode->PatchCount) { return; }
        _onodes.SetPatches(onode, kept[..count]);
        Writer.MarkDirty(number);
    }

    /// <summary>Notes that entry <paramref name="version"/> changed the object.</summary>
    internal void Touch(uint number, ulong version)
    {
        Onode* onode = _onodes[number];
        if (version > onode->Version) { onode->Version = version; }
        if (onode->Is(OnodeFlags.Exists)) { return; }
        onode->Flags |= OnodeFlags.Exists;
        _onodes.Collections[onode->Collection]->Objects++;
    }

    /// <summary>Removes all contents of the object. The onode stays only as long as something refers to it.</summary>
    internal void RemoveContents(uint number)
    {
        Onode* onode = _onodes[number];
        _overlay.Clear(onode);
        History.Drop(number);
        History.Keeper.ForgetHidden(onode);
        new Span<ulong>(_onodes.Present(onode), _onodes.MapWords).Clear();
        LostMarks.Clear(onode, 0, _onodes.Blocks);
        onode->HomeBlocks = 0;
        onode->Version = 0;
        onode->HomeVersion = 0;
        if (onode->Is(OnodeFlags.Exists)) { _onodes.Collections[onode->Collection]->Objects--; }
        onode->Flags &= ~OnodeFlags.Exists;
        onode->Flags |= OnodeFlags.LoosePromises | (onode->Is(OnodeFlags.Busy) ? OnodeFlags.Removed : OnodeFlags.None);
        Stale.Remove(number);
        if (onode->Is(OnodeFlags.Recorded | OnodeFlags.LostRecorded)) { Writer.MarkDirty(number); }
        DropEmptySlots(number, 0, _onodes.Slots - 1);
        Settle(number);
    }

    private void ForgetEmpty(Collection* collection, ulong firstIndex)
    {
        collection->MayHaveEmpty = false; // set first: the collection goes with its last object
        for (uint number = collection->FirstOnode; number != ChunkedSlab.None;)
        {
            Onode* onode = _onodes[number];
            uint next = onode->NextInCollection;
            if (onode->Is(OnodeFlags.Exists) && IsEmpty(onode) && onode->History is null)
            {
                if (onode->Version < firstIndex && !onode->Is(OnodeFlags.Busy | OnodeFlags.Lost)
                    && LostRanges.TryLetGo(onode))
                {
                    RemoveContents(number);
                }
                else { collection->MayHaveEmpty = true; }
            }
            number = next;
        }
    }

    /// <summary>Removes an image's objects in order, from <paramref name="firstObject"/> on. An image is removed in
    /// steps, and each must cost only what it removes.</summary>
    private void RemoveObjectsOf(PgId group, ImageId image, ulong upTo, uint firstObject)
    {
        for (ObjectKey key = new(group.Value, image.Value, firstObject); Images.TryFindFrom(ref key);
            key = key with { Index = key.Index + 1 })
        {
            uint number = _onodes.Find(key);
            if (_onodes[number]->Version <= upTo) { RemoveContents(number); }
            if (key.Index == uint.MaxValue) { return; }
        }
    }

    internal bool IsInside(int firstBlock, int blocks) =>
        firstBlock >= 0 && blocks > 0 && firstBlock <= _options.BlocksPerObject - blocks;

    /// <summary>True if the object has the entry already. A salvage repeats entries that are not home yet; a move would
    /// store their blocks as the newest. The newest entry may have more steps to come.</summary>
    private static bool IsApplied(Onode* onode, ulong version) => version <= onode->HomeVersion
        || (version < onode->Version && !Sabotage.Is(SabotageKind.SalvagedOverNewerBlocks));

    private static bool IsEmpty(Onode* onode) =>
        onode->HomeBlocks == 0 && onode->OverlayCount == 0 && onode->Mapped == 0 && onode->PromisedSlots == 0;
}
