using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Keys;

/// <summary>Signs the certificates of OSDs and monitors, and notes their keys in the map.</summary>
internal sealed class NodeKeyCommands(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    /// <summary>Decides the request of a node for a certificate. The first key of a node is believed. Another one needs
    /// a connection that has proved the key before it: others know the uuids of devices, too.</summary>
    public MonVerdict Sign(NodeKeyRequest request, Caller caller)
    {
        if (caller.Role is not (PeerRole.Osd or PeerRole.Mon))
        {
            return Refuse(ControlStatus.StatusPermission, "only nodes may ask this");
        }
        if (Map.Cluster!.Auth is AuthMode.AuthOff)
        {
            return Refuse(ControlStatus.StatusWrongState, "this cluster uses no keys");
        }
        if (!PublicKey.TryRead(request.PublicKey.Span, out PublicKey key))
        {
            return Invalid("a public key has 32 bytes");
        }
        string name = NodeKeys.NameOf(caller.Role, caller.NodeId);
        if (!TryFind(caller, out PublicKey known))
        {
            return Refuse(ControlStatus.StatusNotFound, $"there is no {name} with this device in this cluster");
        }
        bool isProved = caller.IsProved && caller.Key == known;
        if (!known.IsNone && known != key && !isProved && !Sabotage.Is(SabotageKind.NodeKeyReplaced))
        {
            return Refuse(ControlStatus.StatusPermission,
                $"{name} has the key {known}: a new one is taken only from a peer that has proved the old one");
        }
        if (Map.Clients.TryFind(key, out ClientInfo? client))
        {
            return Refuse(ControlStatus.StatusExists, $"client {client.Name} has this key");
        }
        MonChanges changes = new(facts.Store);
        if (Authority.TrySign(facts.Store, changes, name, key) is not { } certificate)
        {
            return Refuse(ControlStatus.StatusAgain, $"the leading monitor cannot sign: {OpenSslLibrary.WhyMissing}");
        }
        if (known != key) { Note(changes, caller, key); }
        return Do(changes, new ControlReply
        {
            NodeKeyResult = new NodeKeyResult
            {
                Certificate = ByteString.CopyFrom(certificate.Der),
                Authority = KeyBytes.Of(Map.Cluster.Authority),
            },
        });
    }

    /// <summary>Signs the certificate of a node that is being made.</summary>
    /// <param name="key">Key to note in the node's record; none = it has none, or the cluster uses no keys.</param>
    /// <returns>Certificate and authority; both empty if the node gets none.</returns>
    public static (ByteString Certificate, ByteString Authority) SignNew(MonFacts facts, MonChanges changes,
        PeerRole role, uint id, ByteString publicKey, out PublicKey key)
    {
        bool hasKey = PublicKey.TryRead(publicKey.Span, out key);
        bool isUsed = hasKey && facts.Map.Clients.TryFind(key, out _);
        Certificate? certificate = hasKey && !isUsed
            ? Authority.TrySign(facts.Store, changes, NodeKeys.NameOf(role, id), key) : null;
        if (certificate is null)
        {
            key = default;
            return (ByteString.Empty, ByteString.Empty);
        }
        return (ByteString.CopyFrom(certificate.Der), KeyBytes.Of(facts.Map.Cluster!.Authority));
    }

    private bool TryFind(Caller caller, out PublicKey key)
    {
        key = default;
        if (caller.Role is PeerRole.Osd)
        {
            bool isKnown = Map.TryGetOsd(new OsdId(caller.NodeId), out OsdInfo? osd) && osd.Device == caller.Instance;
            key = isKnown ? osd!.Key : default;
            return isKnown;
        }
        foreach (MonInfo mon in Map.Cluster!.Mons)
        {
            if (mon.Id.Value != caller.NodeId || mon.Store != caller.Instance || mon.Store == Guid.Empty) { continue; }
            key = mon.Key;
            return true;
        }
        return false;
    }

    private void Note(MonChanges changes, Caller caller, PublicKey key)
    {
        if (caller.Role is PeerRole.Osd)
        {
            _ = Map.TryGetOsd(new OsdId(caller.NodeId), out OsdInfo? osd);
            changes.Put(osd! with { Key = key });
            return;
        }
        List<MonInfo> mons = [];
        foreach (MonInfo mon in Map.Cluster!.Mons)
        {
            mons.Add(mon.Id.Value == caller.NodeId ? mon with { Key = key } : mon);
        }
        MonList.Put(changes, Map.Cluster, mons);
    }
}
