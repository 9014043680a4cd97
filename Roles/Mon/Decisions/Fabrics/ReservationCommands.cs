using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Changes the reservations of volumes, by <see cref="ReservationRules"/>. Only the owner of an image may ask:
/// it executes all writes, and so knows of every change before the next one.</summary>
internal sealed class ReservationCommands(MonFacts facts)
{
    public MonVerdict Change(ReservationRequest request)
    {
        ImageId id = new(request.Image);
        if (!facts.Map.TryGetImage(id, out ImageInfo? image) || image.State is not ImageState.Ready)
        {
            return Refuse(ControlStatus.StatusNotFound, $"there is no image with id {id.Value} any more");
        }
        if (!UuidBytes.TryRead(request.Host, out Guid host) || host == Guid.Empty)
        {
            return Invalid("a reservation needs a host identifier that is not zero");
        }
        if (!UuidBytes.TryRead(request.Instance, out Guid instance) || !image.Owned
            || image.OwnerInstance != instance || image.OwnerGeneration != request.Generation)
        {
            return Refuse(ControlStatus.StatusPermission, $"image {image.Name} is not owned by this gateway any more");
        }
        ReservationInfo now = facts.Map.Fabrics.ReservationOf(id);
        ReservationOutcome outcome = ReservationRules.Decide(now, request, host, out ReservationInfo after);
        if (after.Registrants.Count > ClusterLimits.MaxRegistrants)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"{ClusterLimits.MaxRegistrants} hosts are registered for image {image.Name}, which is the limit");
        }
        ControlReply reply = new()
        {
            ReservationResult = new ReservationResult { Outcome = outcome, Record = after.ToRecord() },
        };
        if (ReferenceEquals(after, now)) { return Answer(reply); }
        MonChanges changes = new(facts.Store);
        changes.Put(after);
        // Other gateways read without the owner. OSDs then refuse those that have missed this change.
        if (after.TakesReadsFrom(now)) { changes.Put(image with { WithdrawnAt = facts.Store.Revision + 1 }); }
        return Do(changes, reply);
    }
}
