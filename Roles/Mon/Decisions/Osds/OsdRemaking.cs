using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>Decides when a new OSD takes the place of an old one on its device. The check of the other copies and the
/// removal are one decision, so two commands never destroy two copies (docs/design/devices.md,
/// "Remaking an OSD").</summary>
internal sealed class OsdRemaking(MonFacts facts, OsdCommands osds)
{
    /// <summary>Least number of replicas that keep a majority without one of them.</summary>
    private const int SparingReplicas = 3;

    private ClusterMap Map => facts.Map;

    public async ReactorTask<MonVerdict> DecideAsync(OsdRemakeRequest request, long nowNanos)
    {
        if (!Map.TryGetOsd(new OsdId(request.Id), out OsdInfo? old)) { return NoSuchOsd(request.Id); }
        if (request.Successor?.Clone() is not { } successor || !UuidBytes.TryRead(successor.DeviceUuid, out Guid device)
            || Map.Osds.Exists(osd => osd.Device == device))
        {
            return Invalid("the successor of an OSD needs a new uuid");
        }
        successor.Host = old.Host;
        successor.Rack = old.Rack;
        successor.Machine = "";
        successor.CheckOnly = true;
        if (osds.New(successor, nowNanos) is { Reply.Status: not ControlStatus.StatusOk } refusal) { return refusal; }
        OsdRemakeResult result = new();
        if (await JudgeAsync(old, request, result, nowNanos) is { } never) { return WrongState(never); }
        ControlReply reply = new() { OsdRemakeResult = result };
        if (request.Successor.CheckOnly) { return Answer(reply); }
        if (request.Commit && result.Wait.Length == 0 && old.Up) { result.Wait = $"osd.{request.Id} is still up"; }
        if (request.Commit && result.Wait.Length == 0)
        {
            successor.CheckOnly = false;
            ulong weight = old.WeightFor(successor.SizeBytes, request.UsedBytes);
            return Replace(old, osds.New(successor, nowNanos), weight, reply);
        }
        MonChanges changes = new(facts.Store);
        if (result.Moving > 0 && (old.In || old.AutoOut)) { changes.Put(old with { In = false, AutoOut = false }); }
        return Do(changes, reply);
    }

    /// <summary>Finds out what becomes of the OSD's replicas, and what has to be waited for.</summary>
    /// <returns>Null, or an obstacle that no wait ends.</returns>
    private async ReactorTask<string?> JudgeAsync(OsdInfo old, OsdRemakeRequest request, OsdRemakeResult result,
        long nowNanos)
    {
        bool mayDestroy = request.AllowLessSafety;
        Int128 lostBytes = 0;
        string name = $"osd.{old.Id.Value}";
        string? stuck = null, risk = null;
        StopCheck check = new(facts, [], [], nowNanos);
        foreach (PoolInfo pool in Map.Pools)
        {
            uint held = 0;
            foreach (PgInfo pg in PlannerInput.PgsOf(Map, pool))
            {
                if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
                if (!DataHolders.Contain(pg, old.Id)) { continue; }
                held++;
                lostBytes += pool.Replicas < SparingReplicas ? 0 : facts.BytesOf(pg);
                risk ??= WhyNotSpare(pool, pg, old, check) is { } why ? $"pg {pg.Id} is not clean: {why}" : null;
            }
            if (held == 0) { continue; }
            bool isOnly = pool.Replicas < SparingReplicas;
            if (isOnly) { result.Moving += held; } else { result.Destroyed += held; }
            List<PlacementOsd> others = PlannerInput.PlaceableOsds(Map, pool).FindAll(osd => osd.Id != old.Id);
            if (PlannerInput.CountDomains(others) >= pool.Replicas) { continue; }
            if (pool.Replicas == 2) { return $"pool {pool.Name} would have one copy without {name}: add an OSD first"; }
            if (isOnly) { return $"{name} has the only copy of PGs of pool {pool.Name}: add an OSD for them first"; }
            stuck ??= $"pool {pool.Name} has no other place for the replicas of {name}";
        }
        if (result.Moving + result.Destroyed == 0) { return null; }
        RoomForecast forecast = new(facts);
        if (!forecast.IsPossible)
        {
            result.Moving = 0;
            result.Destroyed = 0;
            result.Wait = "some OSDs have not reported their free space yet";
            return null;
        }
        if (stuck is null && await forecast.FindCrampedAsync(osd => osd.Id == old.Id, mayWait: true) is { } cramped)
        {
            stuck = $"the other OSDs have no free space for the replicas of pool {cramped.Name} on {name}";
            if (cramped.Replicas < SparingReplicas && old.In) { return $"{stuck}: add OSDs first, or remove images"; }
        }
        if (stuck is not null && !mayDestroy)
        {
            stuck += ". Add OSDs first, or destroy these copies with --allow-less-safety";
            if (old.In) { return stuck; } // else the data may have moved for hours, and the obstacle may pass
        }
        // Copies are destroyed only if they cannot move, and the operator allows it.
        if (stuck is null || !mayDestroy)
        {
            result.Moving += result.Destroyed;
            result.Destroyed = 0;
        }
        if (result.Destroyed > 0 && RoomOf(request.Successor, old) is var room && lostBytes > room)
        {
            return $"{name} has {lostBytes / Units.MiB} MiB of copies, and the new OSD would take only "
                + $"{room / Units.MiB} MiB back: enlarge the device, add OSDs, or remove images";
        }
        if (result.Moving > 0 && Map.Cluster!.Has(ClusterFlag.Norebalance))
        {
            return "no data move until 'fastblock cluster unset norebalance'";
        }
        string obstacle = stuck is null ? "" : $"; {stuck}";
        result.Wait = result.Moving == 0 ? risk ?? "" : $"{result.Moving} PGs have to move{obstacle}";
        return null;
    }

    /// <summary>Returns the bytes that recovery may copy to the successor. Clients can fill an OSD further than that,
    /// and more shards may take more room for logs.</summary>
    private long RoomOf(OsdNewRequest successor, OsdInfo old)
    {
        int shards = successor.Shards > 0 ? (int)successor.Shards : Map.Cluster!.Shards;
        FormatOptions format = new()
        {
            Cluster = Guid.Empty,
            Kind = NodeKind.Osd,
            NodeId = 0,
            Device = Guid.Empty,
            Shards = shards,
            HasMargins = true,
        };
        _ = DeviceGeometry.TryPlan(successor.SizeBytes, format, out DeviceGeometry geometry, out _);
        long promised = geometry.DataBytes * shards;
        // A sparse file gets no more than its file system has.
        long size = facts.TryGetReport(old.Id, out OsdReport? now) && now!.Room.WantedBytes > now.Room.FreeBytes
            ? Math.Min(promised, now.SizeBytes) : promised;
        return CopyRoom.OfEmpty(facts, new DeviceSpace(size, 0, promised), shards);
    }

    /// <returns>Null if all other replicas that the pool asks for are there, up to date and without damage.</returns>
    private string? WhyNotSpare(PoolInfo pool, PgInfo pg, OsdInfo old, StopCheck check)
    {
        if (pg.State is not PgState.Active) { return "it is being made"; }
        if (pg.Recovery is { IsPending: true } || pg.Undecided(Map).Count > 0) { return "see 'fastblock pg recover'"; }
        if (!pg.IsSettled) { return "its members are changing"; }
        if (pg.Voters.Count < pool.Replicas) { return "it lacks a replica"; }
        foreach (PgMember voter in pg.Voters)
        {
            if (facts.IsUp(voter) && facts.StatOf(pg, voter) is { DamagedBlocks: > 0 } or { Unrepairable: > 0 })
            {
                return $"osd.{voter.Osd.Value} has damaged blocks";
            }
            if (voter.Osd == old.Id) { continue; }
            if (check.WhyNotLevel(pg, voter) is { } why) { return why; }
            if (old.In && Map.TryGetOsd(voter.Osd, out OsdInfo? other) && !other.In)
            {
                return $"osd.{voter.Osd.Value} is out";
            }
        }
        return null;
    }

    /// <param name="made">The decision that makes the successor.</param>
    private MonVerdict Replace(OsdInfo old, MonVerdict made, ulong weight, ControlReply reply)
    {
        if (made.Changes is not { } changes) { return made; }
        byte[] record = changes.Entries[MapKeys.Osd(new OsdId(made.Reply.OsdNewResult.Id))]!;
        bool isRead = OsdInfo.TryRead(record, default, out OsdInfo osd);
        Invariant.Require(isRead);
        changes.Put(osd with
        {
            Predecessor = old.Id,
            PlacedOn = old.PlacedOn,
            RunsOn = old.RunsOn,
            DeviceClass = old.DeviceClass,
            Disk = old.Disk,
            Weight = weight,
        });
        if (StoredSettings.Of(facts.Store, $"osd.{old.Id.Value}") is { Settings.Count: > 0 } stored)
        {
            string name = $"osd.{osd.Id.Value}";
            foreach (Setting setting in stored.Settings) { setting.Source = name; }
            changes.Put(StoreKeys.Config + name, stored.ToByteArray());
            changes.Delete($"{StoreKeys.Config}osd.{old.Id.Value}");
        }
        changes.Delete(MapKeys.Osd(old.Id));
        changes.Delete(OsdWitness.KeyOf(old.Id));
        return Do(changes, reply);
    }
}
