using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides the beginning and the end of a clone's link to its parent (docs/design/snapshots.md,
/// "Clones").</summary>
internal sealed class CloneCommands(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    /// <summary>Ends the link of a clone that has copied all inherited data. Its older snapshots keep theirs.</summary>
    public MonVerdict Flatten(ImageFlattenRequest request)
    {
        if (!Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || !image.IsNamed)
        {
            return NoSuchImage(request.Image);
        }
        if (image.AncestorsOf(0).Length == 0 || request.CheckOnly) { return Answer(new ControlReply()); }
        if (Array.Exists(image.PoolsOf(0),
            id => Map.TryGetPool(id, out PoolInfo? pool) && pool.RecoveredAt > request.Began))
        {
            return WrongState("a recovery may have lost some of the copies: repeat the command");
        }
        // The id of a snapshot says whether it inherits, so its moment must lie on the same side of this revision.
        if (image.Snapshots.IsInRound) { return Refuse(ControlStatus.StatusAgain, "a snapshot of it is being taken"); }
        MonChanges changes = new(facts.Store);
        changes.PutWithout(image with { FlattenedAt = facts.Store.Revision + 1 }, []);
        return Do(changes);
    }

    /// <summary>Checks that a new clone may take the place of its parent. Only an image whose contents nobody can miss
    /// may lose its name so.</summary>
    /// <returns>Null, or the refusal.</returns>
    public MonVerdict? WhyNotReplace(ImageCreateRequest request, long nowNanos)
    {
        if (!Map.TryGetImage(request.Pool, request.Name, out ImageInfo? parent)
            || parent.Id.Value != request.Parent?.Image)
        {
            return NoSuchImage(request.Parent?.Image ?? 0);
        }
        bool isBeingMade = parent.IsStandby
            || (parent.Unfinished?.Kind, request.Unfinished?.Kind) is (UnfinishedKind.Restore, UnfinishedKind.Restore);
        bool isKept = parent.Snapshots is { IsInRound: true } or { Live.Length: > 0 }
            || Map.Fabrics.TryFindImage(parent.Id, out _, out _)
            || Map.Snapshots.Groups.Values.Any(group => group.Images.Contains(parent.Id.Value));
        if (!isBeingMade || isKept)
        {
            return WrongState($"{Map.FullName(parent.Id)} is finished, has snapshots, or is in a group or a subsystem");
        }
        // A round would need gates otherwise.
        if (parent.HasWriters || parent.ClosedGeneration != parent.OwnerGeneration || parent.IsShrinking)
        {
            return WrongState($"{Map.FullName(parent.Id)} was not closed in all its PGs").With(ErrorCode.InUse);
        }
        return null;
    }

    /// <summary>Retires a parent in the transaction that makes its clone.</summary>
    public void Replace(ImageInfo parent, MonChanges changes)
    {
        ulong id = facts.Store.Revision + 1;
        ImageRemoval.DeleteBelongings(facts, changes, parent);
        changes.Put(parent.EndWriters() with
        {
            IsRetired = true,
            Unfinished = null,
            StandbyOf = 0,
            Snapshots = new ImageSnapshots { Stamp = id, Taken = id, Live = [id], Hidden = [id] },
        });
    }

    /// <summary>Checks the parent of a new clone, and lists the clone's ancestors, the parent first.</summary>
    /// <returns>Null, or the refusal.</returns>
    public MonVerdict? FindAncestors(ImageCreateRequest request, out AncestorRecord[] ancestors)
    {
        ancestors = [];
        AncestorRecord asked = request.Parent;
        if (!Map.TryGetImage(new ImageId(asked.Image), out ImageInfo? parent) || !parent.IsNamed
            || SnapshotOf(parent, request) is not { } snapshot)
        {
            return Refuse(ControlStatus.StatusNotFound, "that snapshot was removed").With(ErrorCode.NoSnapshot);
        }
        string name = Map.FullName(snapshot);
        if (UnsafeBases.MarkedAt(facts.Store, snapshot) != 0) { return WrongState(RecoveryMark.Refusal(name)); }
        if (parent.AncestorsOf(snapshot.Id).Length >= ClusterLimits.MaxAncestors)
        {
            return WrongState($"{name} has {ClusterLimits.MaxAncestors} ancestors, which is the limit: run 'fastblock "
                + $"image flatten {Map.FullName(parent.Id)}', and clone a new snapshot").With(ErrorCode.TooDeep);
        }
        if (request.SizeBytes != 0 && request.SizeBytes < snapshot.SizeBytes)
        {
            return Invalid($"{name} has {snapshot.SizeBytes} bytes, and a clone cannot be smaller");
        }
        if (parent.Encryption is null ? !asked.WrappedKey.IsEmpty
            : request.Cipher != parent.Encryption.Cipher || asked.WrappedKey.Length != ParentKey.WrappedBytes)
        {
            return Invalid("the clone of an encrypted image is encrypted, and no other has its parent's key");
        }
        AncestorRecord first = new()
        {
            Pool = parent.Pool.Value,
            Image = asked.Image,
            Snapshot = snapshot.Id,
            SizeBytes = snapshot.SizeBytes,
            WrappedKey = asked.WrappedKey,
        };
        ancestors = [first, .. parent.AncestorsOf(snapshot.Id)];
        return null;
    }

    private SnapshotRecord? SnapshotOf(ImageInfo parent, ImageCreateRequest request) => request.ReplacesParent
        ? new SnapshotRecord { Image = parent.Id.Value, Id = facts.Store.Revision + 1, SizeBytes = parent.SizeBytes }
        : Map.Snapshots.Find(parent.Id, request.Parent.Snapshot);
}
