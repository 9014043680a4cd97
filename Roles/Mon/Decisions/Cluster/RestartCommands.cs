using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Reports;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Cluster;

/// <summary>Decides which host may restart its servers, and whether servers may stop
/// (docs/design/monitors.md, "Rolling restarts").</summary>
internal sealed class RestartCommands(MonFacts facts)
{
    private const uint DefaultTtlMillis = 15_000, MinTtlMillis = 1000, MaxTtlMillis = 600_000;

    /// <summary>Time at which this monitor last heard the holder of the turn. Renewals are not replicated.</summary>
    private long _renewedNanos;

    /// <summary>Takes, renews or releases the turn.</summary>
    public MonVerdict Turn(TurnRequest request, long nowNanos, long wallMillis)
    {
        if (!UuidBytes.TryRead(request.Holder, out Guid holder) || holder == Guid.Empty
            || !RequestChecks.IsText(request.Host))
        {
            return Invalid("a turn needs the uuid of its holder, and a printable name of its host");
        }
        if (request.TtlMs is not (0 or (>= MinTtlMillis and <= MaxTtlMillis)))
        {
            return Invalid($"a turn lasts {MinTtlMillis} to {MaxTtlMillis} ms without a renewal, not {request.TtlMs}");
        }
        TurnRecord? held = facts.Store.TryGet(StoreKeys.Turn, out StoreValue value)
            && ProtoReader.TryParse(TurnRecord.Parser, value.Bytes, out TurnRecord stored) ? stored : null;
        bool isOwn = held?.Holder == request.Holder;
        MonChanges changes = new(facts.Store);
        if (request.Release)
        {
            if (isOwn) { changes.Delete(StoreKeys.Turn); }
            return Do(changes, new ControlReply { TurnResult = new TurnResult() });
        }
        long silentMillis = (nowNanos - Math.Max(_renewedNanos, facts.SinceNanos)) / Units.NanosPerMilli;
        if (held is not null && !isOwn && silentMillis < held.TtlMs)
        {
            return Answer(ReplyOf(held, isGranted: false, (uint)(held.TtlMs - Math.Max(0, silentMillis))));
        }
        TurnRecord turn = new()
        {
            Holder = request.Holder,
            Host = request.Host,
            TtlMs = request.TtlMs == 0 ? DefaultTtlMillis : request.TtlMs,
            TakenMs = isOwn ? held!.TakenMs : wallMillis,
        };
        if (!turn.Equals(held)) { changes.Put(StoreKeys.Turn, turn.ToByteArray()); }
        _renewedNanos = nowNanos;
        return Do(changes, ReplyOf(turn, isGranted: true, turn.TtlMs));
    }

    public async ReactorTask<MonVerdict> OkToStopAsync(OkToStopRequest request, long nowNanos)
    {
        int named = request.Osds.Count + request.Mons.Count + request.Hosts.Count;
        if (named is 0 or > ClusterLimits.MaxOsds)
        {
            return Invalid($"name 1 to {ClusterLimits.MaxOsds} OSDs, monitors or hosts");
        }
        SortedSet<uint> osds = [.. request.Osds], mons = [.. request.Mons];
        foreach (uint id in osds)
        {
            if (!facts.Map.TryGetOsd(new OsdId(id), out _)) { return NoSuchOsd(id); }
        }
        SortedSet<uint> unknown = [.. mons];
        foreach (MonStatus mon in facts.Mons) { _ = unknown.Remove(mon.Id); }
        if (unknown.Count > 0)
        {
            return Refuse(ControlStatus.StatusNotFound,
                $"there is no mon.{unknown.Min}: 'fastblock mon ls' lists them");
        }
        foreach (MonStatus mon in request.Hosts.Count > 0 ? facts.Mons : [])
        {
            if (mon.UpToDate && facts.Servers.OfNode($"mon.{mon.Id}") is null)
            {
                return Refuse(ControlStatus.StatusAgain, $"mon.{mon.Id} has not reported its host yet");
            }
        }
        foreach (string host in request.Hosts)
        {
            if (request.Hosts.Count > 1) { await facts.Steps.RestAsync(); }
            if (host.Length == 0 || !RequestChecks.IsText(host)) { return Invalid("the name of a host is not valid"); }
            if (!TryAddHost(host, osds, mons))
            {
                return Refuse(ControlStatus.StatusNotFound, $"no OSD or monitor is known on a host '{host}': name "
                    + "servers as osd.N or mon.N; 'fastblock osd ls' lists the hosts");
            }
        }
        StopCheck check = new(facts, osds, mons, nowNanos);
        return Answer(new ControlReply { OkToStopResult = await check.MakeAsync() });
    }

    private static ControlReply ReplyOf(TurnRecord turn, bool isGranted, uint leftMillis) => new()
    {
        TurnResult = new TurnResult
        {
            Granted = isGranted,
            Host = turn.Host,
            TakenMs = turn.TakenMs,
            LeftMs = leftMillis,
        },
    };

    private static bool IsBeside(MonInfo mon, OsdInfo osd) =>
        mon.Address.Address.Equals(osd.PublicAddress?.Address)
        || mon.Address.Address.Equals(osd.ClusterAddress?.Address);

    /// <summary>Adds the OSDs that count for a host or run on it, and the monitors that run on it or have the
    /// address of such an OSD.</summary>
    /// <returns>False if the host has no server.</returns>
    private bool TryAddHost(string host, SortedSet<uint> osds, SortedSet<uint> mons)
    {
        bool isKnown = false;
        foreach (MonStatus mon in facts.Mons)
        {
            if (facts.Servers.OfNode($"mon.{mon.Id}") is not { } report || !HostName.IsNameOf(host, report.Host))
            {
                continue;
            }
            isKnown = true;
            _ = mons.Add(mon.Id);
        }
        foreach (OsdInfo osd in facts.Map.Osds)
        {
            bool isMachine = HostName.IsNameOf(host, osd.RunsOn);
            if (osd.Host != host && !isMachine) { continue; }
            isKnown = true;
            _ = osds.Add(osd.Id.Value);
            foreach (MonInfo mon in facts.Map.Cluster!.Mons)
            {
                // On one machine, hosts may be mere names that share the loopback address.
                bool isMereName = IPAddress.IsLoopback(mon.Address.Address) && !isMachine && osd.RunsOn.Length > 0;
                if (IsBeside(mon, osd) && !isMereName) { _ = mons.Add(mon.Id.Value); }
            }
        }
        return isKnown;
    }
}
