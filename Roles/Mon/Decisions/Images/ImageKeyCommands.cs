using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Keeps the key slots of encrypted images. Monitors never see a data key, only its wrapped forms.</summary>
internal sealed class ImageKeyCommands(MonFacts facts)
{
    private const int MaxSaltBytes = 64;

    /// <summary>Checks the key of a new encrypted image.</summary>
    /// <returns>Null, or the text of the refusal.</returns>
    public static string? WhyNotFirst(ImageCreateRequest request) => request.Cipher == 0 || request.Key is null
        ? "an encrypted image needs a cipher and a key slot" : WhyNot(request.Key);

    /// <summary>Adds the first slot to the transaction that makes its image.</summary>
    public static void PutFirst(MonChanges changes, ImageId image, ImageKeySlot slot, long wallMillis)
    {
        ImageKeyRecord record = new() { Image = image.Value };
        Add(record, slot, number: 1, wallMillis);
        changes.Put(MapKeys.ImageKey(image), record.ToByteArray());
    }

    public MonVerdict List(ImageKeysRequest request) =>
        TryFind(request.Image, out ImageKeyRecord record, out MonVerdict refusal)
            ? Answer(new ControlReply { ImageKeysResult = new ImageKeysResult { Keys = record } }) : refusal;

    /// <summary>Adds a slot, and removes others. At least one remains: without any, the contents are lost.</summary>
    public MonVerdict Change(ImageKeyChangeRequest request, LeaderTime now)
    {
        if (!TryFind(request.Image, out ImageKeyRecord record, out MonVerdict refusal)) { return refusal; }
        if (request.Add is { } added && WhyNot(added) is { } wrong) { return Invalid(wrong); }
        // The monitors cannot tell whether the remaining slots open anything.
        if (request.Remove.Count > 0 && facts.Locks.FindLock(new ImageId(request.Image), now) is { } locked)
        {
            return WrongState($"{locked}, and the image keeps all its keys until then");
        }
        if (request.Remove.Count > 0 && LockWitnesses.WhyNotRemove(facts, new ImageId(request.Image)) is { } unheard)
        {
            return Answer(unheard);
        }
        uint next = NextNumber(record); // above those that are removed, so that no number changes its meaning at once
        foreach (uint number in request.Remove)
        {
            if (IndexOf(record, number) is not (>= 0 and int at))
            {
                return Refuse(ControlStatus.StatusNotFound, $"the image has no key {number}");
            }
            record.Slots.RemoveAt(at);
        }
        uint given = 0;
        if (request.Add is not null)
        {
            if (record.Slots.Count >= ClusterLimits.MaxImageKeys)
            {
                return Refuse(ControlStatus.StatusFailed,
                    $"the image has {ClusterLimits.MaxImageKeys} keys, which is the limit: remove one first");
            }
            Add(record, request.Add, next, now.WallMillis);
            given = next;
        }
        if (record.Slots.Count == 0 && !Sabotage.Is(SabotageKind.LastKeyRemoved))
        {
            return Refuse(ControlStatus.StatusWrongState,
                "this is the last key of the image, whose contents would be lost: add another one first");
        }
        MonChanges changes = new(facts.Store);
        changes.Put(MapKeys.ImageKey(new ImageId(request.Image)), record.ToByteArray());
        return Do(changes, new ControlReply
        {
            ImageKeysResult = new ImageKeysResult { Keys = record, Added = given },
        });
    }

    /// <summary>Gives a standby the slots of its backup. It loses none to an empty list, or while a snapshot is locked.
    /// </summary>
    public void Replace(MonChanges changes, ImageId image, IList<ImageKeySlot> slots, LeaderTime now)
    {
        _ = TryFind(image.Value, out ImageKeyRecord old, out _);
        ImageKeyRecord record = new() { Image = image.Value, Slots = { slots } };
        if (slots.Count == 0 || facts.Locks.FindLock(image, now) is not null)
        {
            record = old.Clone();
            foreach (ImageKeySlot slot in slots.ExceptBy(old.Slots.Select(one => one.Wrapped), one => one.Wrapped)
                .Take(ClusterLimits.MaxImageKeys - old.Slots.Count))
            {
                Add(record, slot, NextNumber(record), slot.CreatedMs);
            }
        }
        if (!record.Equals(old)) { changes.Put(MapKeys.ImageKey(image), record.ToByteArray()); }
    }

    /// <summary>Finds the slots of an encrypted image. It has none after the monitors were recovered from an
    /// OSD.</summary>
    private bool TryFind(ulong id, out ImageKeyRecord record, out MonVerdict refusal)
    {
        record = new ImageKeyRecord { Image = id };
        refusal = default;
        if (!facts.Map.TryGetImage(new ImageId(id), out ImageInfo? image) || image.State is not ImageState.Ready)
        {
            refusal = NoSuchImage(id);
            return false;
        }
        if (image.Encryption is null)
        {
            refusal = Refuse(ControlStatus.StatusWrongState, $"image {image.Name} is not encrypted");
            return false;
        }
        bool isKnown = facts.Store.TryGet(MapKeys.ImageKey(image.Id), out StoreValue value)
            && ProtoReader.TryParse(ImageKeyRecord.Parser, value.Bytes, out record);
        if (!isKnown) { record = new ImageKeyRecord { Image = id }; }
        return true;
    }

    private static void Add(ImageKeyRecord record, ImageKeySlot slot, uint number, long wallMillis)
    {
        ImageKeySlot added = slot.Clone();
        added.Number = number;
        added.CreatedMs = wallMillis;
        record.Slots.Add(added);
    }

    private static uint NextNumber(ImageKeyRecord record)
    {
        uint next = 1;
        foreach (ImageKeySlot slot in record.Slots) { next = Math.Max(next, slot.Number + 1); }
        return next;
    }

    private static int IndexOf(ImageKeyRecord record, uint number)
    {
        for (int i = 0; i < record.Slots.Count; i++)
        {
            if (record.Slots[i].Number == number) { return i; }
        }
        return -1;
    }

    public static string? WhyNot(ImageKeySlot slot)
    {
        if (slot.Kind is ImageKeyKind.ImageKeyNone) { return "a key slot needs a kind"; }
        if (!RequestChecks.IsText(slot.Note))
        {
            return $"the note of a key must be printable, at most {ClusterLimits.MaxTextChars} characters";
        }
        bool fits =
            slot.Salt.Length <= MaxSaltBytes && slot.Wrapped.Length is > 0 and <= ClusterLimits.MaxWrappedKeyBytes;
        return fits ? null : $"a wrapped key has 1 to {ClusterLimits.MaxWrappedKeyBytes} bytes";
    }
}
