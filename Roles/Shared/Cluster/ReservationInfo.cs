using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Registered hosts and the reservation of one volume. The monitors decide every change; gateways apply the
/// result to I/O.</summary>
internal sealed record ReservationInfo
{
    public ImageId Image { get; init; }

    /// <summary>Counter of the reservation report: registrations, preemptions and clears.</summary>
    public uint Generation { get; init; }

    public ReservationKind Kind { get; init; }

    /// <summary>Host that holds the reservation. Guid.Empty without one, and if all registrants hold it.</summary>
    public Guid Holder { get; init; }

    /// <summary>The state that hosts have set by CPTPL. Records persist in either case.</summary>
    public bool Persists { get; init; }

    /// <summary>Registrants by ascending host.</summary>
    public IReadOnlyList<RegistrantInfo> Registrants { get; init; } = [];

    /// <summary>The newest change, and the host that asked for it.</summary>
    public ReservationAction LastAction { get; init; }
    public Guid LastHost { get; init; }

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <summary>True if every registrant holds the reservation.</summary>
    public bool IsHeldByAll => Kind is ReservationKind.WriteExclusiveAll or ReservationKind.ExclusiveAccessAll;

    /// <summary>True if some hosts may not even read.</summary>
    public bool ExcludesReads => !MayRead(Guid.Empty);

    public bool IsRegistered(Guid host) => TryGetKey(host, out _);

    public bool TryGetKey(Guid host, out ulong key)
    {
        foreach (RegistrantInfo registrant in Registrants)
        {
            if (registrant.Host == host)
            {
                key = registrant.Key;
                return true;
            }
        }
        key = 0;
        return false;
    }

    public bool IsHolder(Guid host) =>
        Kind is not ReservationKind.None && (IsHeldByAll ? IsRegistered(host) : Holder == host);

    /// <summary>True if the host may read the volume.</summary>
    public bool MayRead(Guid host) => Kind switch
    {
        ReservationKind.ExclusiveAccess => Holder == host,
        ReservationKind.ExclusiveAccessRegistrants or ReservationKind.ExclusiveAccessAll => IsRegistered(host),
        _ => true,
    };

    /// <summary>True if a host that could read before a change cannot any more.</summary>
    public bool TakesReadsFrom(ReservationInfo before) => ExcludesReads
        && (!before.ExcludesReads || before.Registrants.Any(one => before.MayRead(one.Host) && !MayRead(one.Host)));

    /// <summary>True if the host may write to the volume.</summary>
    public bool MayWrite(Guid host) => Kind switch
    {
        ReservationKind.None => true,
        ReservationKind.WriteExclusive or ReservationKind.ExclusiveAccess => Holder == host,
        _ => IsRegistered(host),
    };

    /// <summary>Returns the news that a host gets on all its controllers after a change.</summary>
    /// <param name="before">The record before the change.</param>
    public ReservationNotice NoticeFor(Guid host, ReservationInfo before)
    {
        if (host == LastHost || !before.IsRegistered(host)) { return ReservationNotice.None; }
        if (!IsRegistered(host))
        {
            return LastAction is ReservationAction.ReservationClear ? ReservationNotice.ReservationPreempted
                : ReservationNotice.RegistrationPreempted;
        }
        bool wasReleased = Kind is ReservationKind.None
            ? before.Kind >= ReservationKind.WriteExclusiveRegistrants
            : before.Kind is not ReservationKind.None && before.Kind != Kind;
        return wasReleased ? ReservationNotice.ReservationReleased : ReservationNotice.None;
    }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out ReservationInfo info)
    {
        info = new ReservationInfo();
        return ProtoReader.TryParse(ReservationRecord.Parser, bytes, out ReservationRecord record)
            && TryRead(record, changed, out info);
    }

    /// <inheritdoc cref="TryRead(ReadOnlySpan{byte}, Epoch, out ReservationInfo)"/>
    public static bool TryRead(ReservationRecord record, Epoch changed, out ReservationInfo info)
    {
        info = new ReservationInfo();
        if (record.Image == 0 || record.Type > (uint)ReservationKind.ExclusiveAccessAll
            || record.Registrants.Count > ClusterLimits.MaxRegistrants
            || !UuidBytes.TryRead(record.Holder, out Guid holder)
            || !UuidBytes.TryRead(record.LastHost, out Guid lastHost))
        {
            return false;
        }
        RegistrantInfo[] registrants = new RegistrantInfo[record.Registrants.Count];
        for (int i = 0; i < registrants.Length; i++)
        {
            RegistrantRecord one = record.Registrants[i];
            if (!UuidBytes.TryRead(one.Host, out Guid host)) { return false; }
            registrants[i] = new RegistrantInfo(host, one.Key);
        }
        info = new ReservationInfo
        {
            Image = new ImageId(record.Image),
            Generation = record.Generation,
            Kind = (ReservationKind)record.Type,
            Holder = holder,
            Persists = record.Persists,
            Registrants = registrants,
            LastAction = record.LastAction,
            LastHost = lastHost,
            Changed = changed,
        };
        return true;
    }

    public byte[] ToBytes() => ToRecord().ToByteArray();

    public ReservationRecord ToRecord()
    {
        ReservationRecord record = new()
        {
            Image = Image.Value,
            Generation = Generation,
            Type = (uint)Kind,
            Holder = UuidBytes.ToBytes(Holder),
            Persists = Persists,
            LastAction = LastAction,
            LastHost = UuidBytes.ToBytes(LastHost),
        };
        foreach (RegistrantInfo one in Registrants)
        {
            record.Registrants.Add(new RegistrantRecord { Host = UuidBytes.ToBytes(one.Host), Key = one.Key });
        }
        return record;
    }
}
