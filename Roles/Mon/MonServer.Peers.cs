using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Migration;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>
/// Founding: the monitors' group is created once, and never again by accident.
/// <para>`mon mkfs` gives a monitor its id, the addresses of all monitors, and a new, random uuid for its store. A
/// voter is (id, uuid of the store), so a monitor must know the uuids of all members before it makes its replica. At
/// the first start it asks each of the others, and learns from those that ask it. A member may end before it has told
/// all others. Known members are therefore asked again: they may know the rest. A monitor that has learned all uuids
/// stores them, then makes the replica. From then on, the uuids are fixed. A monitor that was erased and made again has
/// a new uuid, which the others refuse. It then stays out instead of voting with an empty memory.</para>
/// </summary>
internal sealed partial class MonServer
{
    private const long JoinRetryNanos = 200 * Units.NanosPerMilli;

    /// <summary>True if the uuids of all members' stores are known and stored.</summary>
    private bool IsSettled
    {
        get
        {
            foreach (MonIdentityMember member in _identity.Members)
            {
                if (member.StoreUuid.Length != 16) { return false; }
            }
            return true;
        }
    }

    private async ReactorTask FoundAsync()
    {
        Learn(_identity.MonId, _instance);
        bool told = false;
        while (_leadership.IsRunning && !IsSettled)
        {
            foreach (MonIdentityMember member in _identity.Members.Clone())
            {
                if (IsSettled || member.Id == _identity.MonId
                    || !NetAddress.TryParse(member.Address, 0, out NetAddress? address))
                {
                    continue;
                }
                string? wrong = await AskMemberAsync(address);
                if (wrong is not null && !told)
                {
                    told = true;
                    _log.Error($"the other monitors do not let this one in: {wrong}");
                }
            }
            if (!IsSettled) { await _reactor.Delay(JoinRetryNanos); }
        }
        if (!_leadership.IsRunning) { return; }
        DurableSignal written = new();
        if (_disk.WriteIdentity(_identity, written, out ulong sequence) is not Errno.None)
        {
            OnFailed?.Invoke("cannot write the members down: the device takes no writes");
            return;
        }
        written.Sequence = sequence;
        Errno status = await written.Signal;
        if (status is not Errno.None || !_leadership.IsRunning) { return; }
        List<GroupMember> voters = [];
        foreach (MonIdentityMember member in _identity.Members)
        {
            voters.Add(new GroupMember(new NodeId(member.Id), new Guid(member.StoreUuid.Span, bigEndian: true)));
        }
        RecallRoster(); // with the stores
        SetPeers();
        GroupConfig config = new() { Incarnation = Incarnation, Voters = [.. voters] };
        _completeIndex = _disk.DurableApplied;
        bool hasState = _identity.Restored;
        while (_leadership.IsRunning)
        {
            status = _host!.CreateGroup(GroupId, config, this, null, out _leadership.Group, hasState);
            if (status is not Errno.Again) { break; }
            await _reactor.Delay(JoinRetryNanos);
        }
        if (_leadership.IsRunning && status is not Errno.None)
        {
            OnFailed?.Invoke($"cannot make the monitors' group: {ErrnoText.Of(status)}");
        }
    }

    /// <returns>Null, or why this monitor can never become a member.</returns>
    private async ReactorTask<string?> AskMemberAsync(NetAddress address)
    {
        ControlReply reply =
            await _dialer.AskMonAsync(address, JoinRequest(), _reactor.NowNanos + Units.NanosPerSecond);
        if (reply.Status is not ControlStatus.StatusOk || reply.MonJoinResult is null)
        {
            return reply.Status is ControlStatus.StatusPermission ? reply.Text : null;
        }
        foreach (MonJoinMember member in reply.MonJoinResult.Members)
        {
            if (UuidBytes.TryRead(member.StoreUuid, out Guid store) && store != Guid.Empty) { Learn(member.Id, store); }
        }
        return null;
    }

    private void OnMonJoin(ControlSession session, ulong id, MonJoinRequest request)
    {
        if (session.Connection.PeerHello.Role is not PeerRole.Mon
            || !UuidBytes.TryRead(request.StoreUuid, out Guid store) || store == Guid.Empty)
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusPermission, "only monitors may ask this"));
            return;
        }
        MonInfo? asking = _roster.Find(request.Id);
        Guid known = StoreOf(request.Id);
        string wrong = asking is null && request.Id < MonList.RemovedBelow(_store) ? NodeKeys.Dismissal(request.Id)
            : asking is null ? $"mon.{request.Id} is not a monitor of this cluster"
            : known == Guid.Empty || known == store ? ""
            : $"mon.{request.Id} is known with store {known}, this one is {store}: a monitor that lost its store "
                + $"cannot "
                + "come back under its old id; make a new one with 'fastblock mon add', and remove the old one with "
                + "'fastblock mon rm'";
        if (wrong.Length == 0) { Learn(request.Id, store); }
        ControlReply reply = wrong.Length == 0 ? new ControlReply()
            : ControlCodec.Reply(ControlStatus.StatusPermission, wrong);
        reply.MonJoinResult = new MonJoinResult { Settled = Group is not null, Revision = _roster.Revision };
        if (_roster.Revision > 0)
        {
            foreach (MonInfo mon in _roster.Mons) { reply.MonJoinResult.Mons.Add(mon.ToRecord()); }
        }
        foreach (MonIdentityMember member in _identity.Members)
        {
            if (member.Id != _identity.MonId && Sabotage.Is(SabotageKind.FoundersUntold)) { continue; }
            reply.MonJoinResult.Members.Add(new MonJoinMember { Id = member.Id, StoreUuid = member.StoreUuid });
        }
        session.Reply(id, reply);
    }

    /// <summary>Keeps the uuid of a member's store, if none is known yet.</summary>
    private void Learn(uint mon, Guid store)
    {
        foreach (MonIdentityMember member in _identity.Members)
        {
            if (member.Id == mon && member.StoreUuid.Length == 0) { member.StoreUuid = UuidBytes.ToBytes(store); }
        }
    }

    private Guid StoreOf(uint mon)
    {
        if (_roster.Find(mon) is { } info && info.Store != Guid.Empty) { return info.Store; }
        foreach (MonIdentityMember member in _identity.Members)
        {
            if (member.Id == mon && UuidBytes.TryRead(member.StoreUuid, out Guid store)) { return store; }
        }
        return Guid.Empty;
    }

    private void SetPeers()
    {
        FollowElectionTime();
        foreach (MonInfo mon in _roster.Mons)
        {
            if (mon.Id != Id) { _host!.SetPeerAddress(new NodeId(mon.Id.Value), mon.Address, StoreOf(mon.Id.Value)); }
        }
    }

    /// <summary>Returns the levels of the other monitors; null for one that was never reached.</summary>
    private List<uint?> LevelsOfPeers()
    {
        List<uint?> levels = [];
        foreach (MonInfo mon in _roster.Mons)
        {
            if (mon.Id != Id) { levels.Add(_host!.FindLink(new NodeId(mon.Id.Value))?.Level); }
        }
        return levels;
    }

    /// <summary>Makes a leader's first change: the cluster's own record, if that is missing or needs a migration.
    /// </summary>
    private MonChanges? MakeCluster()
    {
        MonChanges changes = new(_store);
        if (_store.Map.Cluster is { } stored)
        {
            if (MonMigration.Migrate(stored) is not { } migrated) { return null; }
            changes.Put(MapKeys.Cluster, migrated.ToBytes());
            return changes;
        }
        List<MonInfo> mons = [];
        foreach (MonIdentityMember member in _identity.Members)
        {
            if (AddressOf(new NodeId(member.Id)) is { } address)
            {
                mons.Add(new MonInfo(new MonId(member.Id), address, StoreOf(member.Id)));
            }
        }
        bool isOld = _options.ActsAsOlderRelease();
        ClusterInfo cluster = new()
        {
            Flags = MonMigration.Flags,
            Level = isOld || LevelsOfPeers().Contains(Levels.Previous) ? Levels.Previous : Levels.Own,
            WasMadeOpen = _identity.MakesOpen,
            Uuid = _cluster,
            Shards = (int)_identity.Shards,
            CreatedMillis = _identity.CreatedMs,
            Mons = mons,
        };
        changes.Put(MapKeys.Cluster, WithAuthority(changes, cluster).ToBytes());
        return changes;
    }
}
