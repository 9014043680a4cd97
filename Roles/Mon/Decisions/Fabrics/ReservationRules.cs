using System;
using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>
/// Reservations as the NVMe base specification defines them (revision 2.1, section 8.1.22): registered hosts, and at
/// most one reservation, which one host or all registered ones hold.
/// <code>
///   register ──► registrant ──► acquire ──► holder ──► release, unregister ──► no reservation
///                    ▲                        │ preempt by another registrant
///                    └── unregistered ◄───────┘ with the holder's key
/// </code>
/// </summary>
internal static class ReservationRules
{
    /// <summary>Decides one command of a host.</summary>
    /// <param name="after">The record after the command; the same object if nothing changes.</param>
    public static ReservationOutcome Decide(ReservationInfo now, ReservationRequest request, Guid host,
        out ReservationInfo after)
    {
        after = now;
        ReservationOutcome outcome = request.Action switch
        {
            ReservationAction.ReservationNone => ReservationOutcome.ReservationDone,
            ReservationAction.ReservationRegister or ReservationAction.ReservationReplace
                or ReservationAction.ReservationUnregister => Register(now, request, host, out after),
            ReservationAction.ReservationAcquire or ReservationAction.ReservationPreempt
                or ReservationAction.ReservationRelease
                or ReservationAction.ReservationClear => Reserve(now, request, host, out after),
            _ => ReservationOutcome.ReservationInvalidField,
        };
        if (outcome is not ReservationOutcome.ReservationDone) { return outcome; }
        if (request.Persistence is 2 or 3 && now.Persists != request.Persistence is 3)
        {
            after = after with { Persists = request.Persistence is 3 };
        }
        if (!ReferenceEquals(after, now)) { after = after with { LastAction = request.Action, LastHost = host }; }
        return outcome;
    }

    // ---- the Reservation Register command ----

    private static ReservationOutcome Register(ReservationInfo now, ReservationRequest request, Guid host,
        out ReservationInfo after)
    {
        after = now;
        bool isRegistered = now.TryGetKey(host, out ulong key);
        bool hasKey = request.IgnoreKey || key == request.CurrentKey;
        bool isAllowed = request.Action switch
        {
            ReservationAction.ReservationRegister => !isRegistered || key == request.OtherKey,
            ReservationAction.ReservationReplace => request.IgnoreKey || (isRegistered && hasKey),
            _ => isRegistered && hasKey,
        };
        if (!isAllowed) { return ReservationOutcome.ReservationConflict; }
        after = Counted(request.Action is ReservationAction.ReservationUnregister
            ? Without(now, registrant => registrant.Host == host) : WithKey(now, host, request.OtherKey));
        return ReservationOutcome.ReservationDone;
    }

    // ---- Reservation Acquire and Reservation Release ----

    private static ReservationOutcome Reserve(ReservationInfo now, ReservationRequest request, Guid host,
        out ReservationInfo after)
    {
        after = now;
        if (request.IgnoreKey) { return ReservationOutcome.ReservationInvalidField; }
        if (!now.TryGetKey(host, out ulong key) || key != request.CurrentKey)
        {
            return ReservationOutcome.ReservationConflict;
        }
        switch (request.Action)
        {
            case ReservationAction.ReservationAcquire: return Acquire(now, request.Type, host, out after);
            case ReservationAction.ReservationPreempt: return Preempt(now, request, host, out after);
            case ReservationAction.ReservationClear:
                after = Counted(Released(now) with { Registrants = [] });
                return ReservationOutcome.ReservationDone;
            default:
                // a registrant that does not hold the reservation releases nothing, and that is no error
                if (!now.IsHolder(host)) { return ReservationOutcome.ReservationDone; }
                if ((uint)now.Kind != request.Type) { return ReservationOutcome.ReservationInvalidField; }
                after = Released(now);
                return ReservationOutcome.ReservationDone;
        }
    }

    private static ReservationOutcome Acquire(ReservationInfo now, uint type, Guid host, out ReservationInfo after)
    {
        after = now;
        if (!IsKind(type)) { return ReservationOutcome.ReservationInvalidField; }
        if (now.Kind is ReservationKind.None) { after = HeldBy(now, type, host); }
        else if ((uint)now.Kind != type || !now.IsHolder(host)) { return ReservationOutcome.ReservationConflict; }
        return ReservationOutcome.ReservationDone;
    }

    /// <summary>Unregisters the hosts that have a key. If that is the holder's key, the reservation passes to the host
    /// that asks. If all registrants hold it, key 0 stands for all others.</summary>
    private static ReservationOutcome Preempt(ReservationInfo now, ReservationRequest request, Guid host,
        out ReservationInfo after)
    {
        after = now;
        ulong victim = request.OtherKey;
        bool isHeld = now.Kind is not ReservationKind.None;
        bool isTaken = isHeld
            && (now.IsHeldByAll ? victim == 0 : now.TryGetKey(now.Holder, out ulong holders) && holders == victim);
        if (isTaken)
        {
            if (!IsKind(request.Type)) { return ReservationOutcome.ReservationInvalidField; }
            ReservationInfo others = Without(now,
                registrant => registrant.Host != host && (now.IsHeldByAll || registrant.Key == victim));
            after = Counted(HeldBy(others, request.Type, host));
            return ReservationOutcome.ReservationDone;
        }
        if (isHeld && !now.IsHeldByAll && victim == 0) { return ReservationOutcome.ReservationInvalidField; }
        ReservationInfo left = Without(now, registrant => registrant.Key == victim);
        if (now.IsHeldByAll && left.Registrants.Count == now.Registrants.Count)
        {
            return ReservationOutcome.ReservationConflict;
        }
        after = Counted(left);
        return ReservationOutcome.ReservationDone;
    }

    // ---- records ----

    private static bool IsKind(uint type) =>
        type is >= (uint)ReservationKind.WriteExclusive and <= (uint)ReservationKind.ExclusiveAccessAll;

    /// <summary>The generation of the report wraps.</summary>
    private static ReservationInfo Counted(ReservationInfo info) =>
        info with { Generation = unchecked(info.Generation + 1) };

    private static ReservationInfo Released(ReservationInfo info) =>
        info with { Kind = ReservationKind.None, Holder = Guid.Empty };

    private static ReservationInfo HeldBy(ReservationInfo info, uint type, Guid host)
    {
        ReservationInfo held = info with { Kind = (ReservationKind)type, Holder = host };
        return held.IsHeldByAll ? held with { Holder = Guid.Empty } : held;
    }

    private static ReservationInfo WithKey(ReservationInfo info, Guid host, ulong key)
    {
        List<RegistrantInfo> registrants = [.. info.Registrants];
        _ = registrants.RemoveAll(registrant => registrant.Host == host);
        int at = registrants.FindIndex(registrant => registrant.Host.CompareTo(host) > 0);
        registrants.Insert(at < 0 ? registrants.Count : at, new RegistrantInfo(host, key));
        return info with { Registrants = registrants };
    }

    /// <summary>Unregisters hosts. A reservation that no registrant holds any more is released.</summary>
    private static ReservationInfo Without(ReservationInfo info, Predicate<RegistrantInfo> isGone)
    {
        List<RegistrantInfo> registrants = [.. info.Registrants];
        _ = registrants.RemoveAll(isGone);
        ReservationInfo left = info with { Registrants = registrants };
        bool isHeld = left.IsHeldByAll ? registrants.Count > 0 : left.IsRegistered(left.Holder);
        return isHeld ? left : Released(left);
    }
}
