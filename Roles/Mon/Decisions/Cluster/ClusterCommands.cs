using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;
using static Fastblock.Roles.Mon.Decisions.Common.RequestChecks;

namespace Fastblock.Roles.Mon.Decisions.Cluster;

/// <summary>Decides changes of the cluster's own record: its monitors, switches and election time. The list of monitors
/// is a target, which their group follows (docs/design/monitors.md, "Adding and removing monitors").</summary>
internal sealed class ClusterCommands(MonFacts facts)
{
    private const ulong KnownFlags = (ulong)(ClusterFlag.Noout | ClusterFlag.Norebalance | ClusterFlag.Encrypt);

    private ClusterMap Map => facts.Map;

    public MonVerdict SetFlags(ClusterFlagsRequest request)
    {
        if (((request.Set | request.Clear) & ~KnownFlags) != 0)
        {
            return Invalid("the flags are noout, norebalance and encrypt");
        }
        ClusterInfo cluster = Map.Cluster!;
        if ((request.Set & (ulong)ClusterFlag.Encrypt) != 0 && cluster.Auth is AuthMode.AuthOff)
        {
            return Refuse(ControlStatus.StatusWrongState,
                "connections are encrypted with keys, and this cluster uses none: first 'fastblock auth enable'");
        }
        MonChanges changes = new(facts.Store);
        ulong flags = (cluster.Flags | request.Set) & ~request.Clear;
        if (flags != cluster.Flags) { changes.Put(MapKeys.Cluster, (cluster with { Flags = flags }).ToBytes()); }
        return Do(changes);
    }

    /// <summary>Sets the time after which PGs elect another leader (docs/design/replication.md,
    /// "Elections and leases").</summary>
    public MonVerdict SetElectionTime(ClusterElectionRequest request)
    {
        if (request.ElectionMs is not 0 and (< ClusterLimits.MinElectionMillis or > ClusterLimits.MaxElectionMillis))
        {
            return Invalid(
                $"the election time is {ClusterLimits.MinElectionMillis} ms at least, which leases rest on, and "
                    + $"{ClusterLimits.MaxElectionMillis / 1000} s at most");
        }
        ClusterInfo cluster = Map.Cluster!;
        MonChanges changes = new(facts.Store);
        int millis = (int)request.ElectionMs;
        if (millis != cluster.ElectionMillis)
        {
            changes.Put(MapKeys.Cluster, (cluster with { ElectionMillis = millis }).ToBytes());
        }
        return Do(changes);
    }

    public MonVerdict MonAdd(MonAddRequest request)
    {
        if (!IsOurCluster(Map.Cluster!, request.ClusterUuid, out string wrong))
        {
            return Refuse(ControlStatus.StatusWrongState, wrong);
        }
        if (!UuidBytes.TryRead(request.StoreUuid, out Guid store) || store == Guid.Empty)
        {
            return Invalid("store_uuid is not a uuid");
        }
        if (!NetAddress.TryParse(request.Address, 0, out NetAddress? address) || address.Port == 0)
        {
            return Invalid($"'{request.Address}' is not an address with a port");
        }
        if (address.IsWildcard)
        {
            return Invalid(
                $"no peer can connect to {address}: give the address that others reach the monitor by, and "
                    + $"'fastblock mon --listen' where it listens");
        }
        if (Map.Cluster!.WhyNotRelease(request.Level, request.Features, "the new monitor") is { } tooOld)
        {
            return WrongState(tooOld);
        }
        IReadOnlyList<MonInfo> mons = Map.Cluster!.Mons;
        int staying = 0;
        uint next = 0;
        foreach (MonInfo mon in mons)
        {
            if (mon.Store == store) { return Again(mon, address); }
            if (mon.Address == address)
            {
                return Refuse(ControlStatus.StatusExists,
                    $"mon.{mon.Id.Value} is at {address}: a new monitor needs an address of its own, "
                    + "or the old one has to be removed first");
            }
            staying += mon.State is MonRecordState.MonLeaving ? 0 : 1;
            next = Math.Max(next, mon.Id.Value + 1);
        }
        if (staying >= MonLimits.Monitors)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"there are {staying} monitors, which is the most there can be: remove one first");
        }
        if (request.CheckOnly)
        {
            return Answer(AddResult(Math.Max(next, (uint)facts.Store.Counter(StoreKeys.NextMon)), mons));
        }
        MonChanges changes = new(facts.Store);
        uint id = (uint)changes.Take(StoreKeys.NextMon, first: next);
        (ByteString certificate, ByteString authority) = NodeKeyCommands.SignNew(facts, changes, PeerRole.Mon, id,
            request.PublicKey, out PublicKey key);
        List<MonInfo> with = [.. mons, new MonInfo(new MonId(id), address, store, MonRecordState.MonJoining, key)];
        MonList.Put(changes, Map.Cluster!, with);
        ControlReply reply = AddResult(id, with);
        reply.MonAddResult.Certificate = certificate;
        reply.MonAddResult.Authority = authority;
        return Do(changes, reply);
    }

    /// <summary>Answers a repeated request. The new monitor asks for its certificate when it starts.</summary>
    private MonVerdict Again(MonInfo mon, NetAddress address)
    {
        if (mon.State is MonRecordState.MonLeaving)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"mon.{mon.Id.Value} is being removed: make a new store for a new monitor");
        }
        return mon.Address == address ? Answer(AddResult(mon.Id.Value, Map.Cluster!.Mons))
            : Refuse(ControlStatus.StatusExists, $"this store is mon.{mon.Id.Value} at {mon.Address} already");
    }

    private ControlReply AddResult(uint id, IReadOnlyList<MonInfo> mons)
    {
        MonAddResult result = new()
        {
            RecordBytes = facts.MeasureStore().RecordBytes,
            Id = id,
            ClusterUuid = UuidBytes.ToBytes(Map.Cluster!.Uuid),
            Shards = (uint)Map.Cluster.Shards,
        };
        foreach (MonInfo mon in mons) { result.Mons.Add(mon.ToRecord()); }
        return new ControlReply { MonAddResult = result };
    }

    public MonVerdict MonRemove(MonRemoveRequest request)
    {
        List<MonInfo> with = [];
        MonInfo? found = null;
        int staying = 0, alive = 0;
        foreach (MonInfo mon in Map.Cluster!.Mons)
        {
            if (mon.Id.Value == request.Id)
            {
                found = mon;
                with.Add(mon with { State = MonRecordState.MonLeaving });
                continue;
            }
            with.Add(mon);
            if (mon.State is not MonRecordState.MonMember) { continue; }
            staying++;
            alive += IsInQuorum(mon) ? 1 : 0;
        }
        if (found is null) { return Refuse(ControlStatus.StatusNotFound, $"there is no mon.{request.Id}"); }
        if (found.State is MonRecordState.MonLeaving) { return Answer(new ControlReply()); }
        if (found.State is MonRecordState.MonMember && staying == 0)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"mon.{request.Id} is the only monitor: add another one first");
        }
        if (found.State is MonRecordState.MonMember && alive < (staying / 2) + 1 && !request.Force)
        {
            if (!facts.KnowsMons)
            {
                return Refuse(ControlStatus.StatusAgain,
                    "the leading monitor does not know yet which of the others are there");
            }
            return Refuse(ControlStatus.StatusWrongState,
                $"without mon.{request.Id} only {alive} of {staying} monitors would take part, which is no "
                + "majority: start those that are down, or remove them first (--force: note it, and do it once "
                + "there is a majority)");
        }
        MonChanges changes = new(facts.Store);
        MonList.Put(changes, Map.Cluster!, with);
        // founders got their ids without the counter
        _ = changes.Take(StoreKeys.NextMon, first: request.Id + 1, count: 0);
        return Do(changes);
    }

    private bool IsInQuorum(MonInfo mon)
    {
        foreach (MonStatus status in facts.Mons)
        {
            if (status.Id == mon.Id.Value) { return status.InQuorum; }
        }
        return false;
    }
}
