using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Groups;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>An operator's way with monitors: adds and removes them, between one and five, on hosts that come again with
/// an empty device; and knows when they all agree.</summary>
internal sealed class MonitorKeeper(ClusterScenario scenario)
{
    private const int MostMons = 5;

    private IReadOnlyList<MonNode> Mons => scenario.Mons;

    /// <summary>Monitors added or removed so far.</summary>
    public int Changes { get; private set; }

    /// <summary>The monitors that the leader's map names and that are at home here.</summary>
    public List<MonNode> Members()
    {
        List<MonNode> members = [];
        foreach (MonInfo info in Leader()?.Server!.Store.Map.Cluster?.Mons ?? [])
        {
            if (info.State is not MonRecordState.MonMember) { continue; }
            foreach (MonNode mon in Mons)
            {
                if (mon.Address == info.Address) { members.Add(mon); }
            }
        }
        return members;
    }

    public MonNode? Leader()
    {
        foreach (MonNode mon in Mons)
        {
            if (mon.Server is { IsLeader: true }) { return mon; }
        }
        return null;
    }

    /// <summary>Nobody is joining or leaving, and all have the same store.</summary>
    public bool AllAgree()
    {
        if (Leader() is not { } leader) { return false; }
        ulong revision = leader.Server!.Store.Revision;
        IReadOnlyList<MonInfo> list = leader.Server.Store.Map.Cluster!.Mons;
        foreach (MonInfo info in list)
        {
            if (info.State is not MonRecordState.MonMember) { return false; }
        }
        List<MonNode> members = Members();
        foreach (MonNode mon in members)
        {
            if (mon.Server is null || mon.Server.Store.Revision != revision) { return false; }
        }
        foreach (MonNode mon in members)
        {
            string difference = Difference(leader, mon);
            if (difference.Length > 0) { throw new SimFailure(difference); }
        }
        return members.Count == list.Count;
    }

    /// <summary>Whoever was removed knows it.</summary>
    public bool AllKnowTheirPlace()
    {
        List<MonNode> members = Members();
        foreach (MonNode mon in Mons)
        {
            if (!mon.IsSpare && !mon.IsRemoved && !members.Contains(mon)) { return false; }
        }
        return true;
    }

    private static string Difference(MonNode a, MonNode b)
    {
        using IEnumerator<KeyValuePair<string, StoreValue>> left = a.Server!.Store.Values.GetEnumerator();
        using IEnumerator<KeyValuePair<string, StoreValue>> right = b.Server!.Store.Values.GetEnumerator();
        while (true)
        {
            bool more = left.MoveNext();
            if (more != right.MoveNext()) { return $"{a.Host.Name} and {b.Host.Name} have not as many keys"; }
            if (!more) { return ""; }
            bool same = left.Current.Key == right.Current.Key
                && left.Current.Value.Revision == right.Current.Value.Revision
                && left.Current.Value.Bytes.AsSpan().SequenceEqual(right.Current.Value.Bytes);
            if (!same) { return $"{a.Host.Name} and {b.Host.Name} differ at {left.Current.Key}"; }
        }
    }

    public string States()
    {
        string text = "";
        foreach (MonNode mon in Mons)
        {
            text += $"\n  {mon.Host.Name} {(mon.Host.IsRunning ? "up" : "down")}: {mon.Describe()}";
        }
        foreach (MonInfo info in Leader()?.Server!.Store.Map.Cluster?.Mons ?? [])
        {
            text += $"\n  mon.{info.Id.Value} at {info.Address} {info.State}";
        }
        return text;
    }

    public static ControlRequest AddRequest(MonNode mon, Guid store) => new()
    {
        MonAdd = new MonAddRequest
        {
            Level = Levels.Own,
            StoreUuid = UuidBytes.ToBytes(store),
            Address = mon.Address.ToString(),
        },
    };

    public static ControlRequest RemoveRequest(MonNode mon, bool force = false) =>
        new() { MonRemove = new MonRemoveRequest { Id = mon.Id, Force = force } };

    /// <summary>A host that is no monitor: it never was, or has ended for good.</summary>
    public MonNode? FindSpare()
    {
        List<MonNode> spares = [];
        foreach (MonNode mon in Mons)
        {
            if (mon.IsSpare || mon.IsRemoved) { spares.Add(mon); }
        }
        return spares.Count == 0 ? null : spares[scenario.World.Prng.Below(spares.Count)];
    }

    /// <summary>Asks until it is known what became of it.</summary>
    private static async ReactorTask<ControlReply> AskAsync(MonClient client, ControlRequest request)
    {
        while (true)
        {
            ControlReply reply = await client.RequestAsync(request.Clone(), 10 * Units.NanosPerSecond);
            if (reply.Status is not (ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection)) { return reply; }
        }
    }

    /// <summary>Adds or removes one, if it comes to that.</summary>
    public async ReactorTask ChangeAsync(MonClient client, Prng prng)
    {
        List<MonNode> there = [];
        foreach (MonNode mon in Mons)
        {
            if (!mon.IsSpare && !mon.IsRemoved && !mon.IsLeaving) { there.Add(mon); }
        }
        if (there.Count < MostMons && (there.Count < 3 || prng.Below(2) == 0) && FindSpare() is { } spare)
        {
            Guid store = GroupsScenario.NewGuid(prng);
            ControlReply added = await AskAsync(client, AddRequest(spare, store));
            if (added.Status is not ControlStatus.StatusOk) { return; }
            Changes++;
            Reached.Mark("sim: monitor added");
            spare.Register(added, store);
            spare.Restart();
            return;
        }
        // The first one stays for now: an OSD that is cut off for long must find somebody that it knows.
        MonNode leaving = there[prng.Below(there.Count)];
        if (leaving == Mons[0] || there.Count < 2) { return; }
        ControlReply answer = await AskAsync(client, RemoveRequest(leaving, force: prng.Below(4) == 0));
        if (answer.Status is not ControlStatus.StatusOk) { return; }
        Changes++;
        leaving.IsLeaving = true;
        Reached.Mark(leaving.Server is { IsLeader: true } ? "sim: leading monitor removed" : "sim: monitor removed");
    }
}
