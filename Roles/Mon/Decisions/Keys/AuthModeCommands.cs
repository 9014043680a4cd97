using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Keys;

/// <summary>Decides how the cluster treats peers without a key, and tells who they are.</summary>
internal sealed class AuthModeCommands(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    public MonVerdict SetMode(AuthModeRequest request, long wallMillis)
    {
        ClusterInfo cluster = Map.Cluster!;
        MonChanges changes = new(facts.Store);
        if (request.Mode is not (AuthMode.AuthOptional or AuthMode.AuthRequired))
        {
            return Invalid("keys are required or optional, and cannot be switched off");
        }
        if (cluster.Auth is AuthMode.AuthOff)
        {
            if (WhyNoAuthority() is { } refusal) { return refusal; }
            cluster = Authority.Make(facts.Store, changes, cluster, facts.Options.Secrets!);
        }
        bool isMade = false;
        if (request.Name.Length > 0)
        {
            if (AddAdministrator(changes, request, wallMillis, out isMade) is { } refusal) { return refusal; }
        }
        if (request.Mode is AuthMode.AuthRequired)
        {
            if (!isMade && !Authority.HasAdministrator(Map))
            {
                return Refuse(ControlStatus.StatusWrongState, "no client is an administrator, so nobody could change "
                    + "anything any more: make one first, with 'fastblock auth add NAME --may admin'");
            }
            if (!request.Force && WhoIsWithoutKey() is { Length: > 0 } those)
            {
                return Refuse(ControlStatus.StatusWrongState,
                    $"these would be shut out: {those}; 'fastblock auth status' lists all, --force goes on all the same");
            }
            if (cluster.Auth is not AuthMode.AuthRequired) { cluster = cluster.With(ClusterFlag.Encrypt); }
        }
        cluster = cluster with { Auth = request.Mode };
        if (cluster != Map.Cluster) { changes.Put(MapKeys.Cluster, cluster.ToBytes()); }
        return Do(changes, new ControlReply
        {
            AuthResult = new AuthResult
            {
                Revision = facts.Store.Revision + (changes.IsEmpty ? 0u : 1u),
                Authority = KeyBytes.Of(cluster.Authority),
                MadeAdmin = isMade,
            },
        });
    }

    public MonVerdict Status()
    {
        AuthStatusResult result = new()
        {
            Mode = Map.Cluster!.Auth,
            Authority = KeyBytes.Of(Map.Cluster.Authority),
            Clients = (uint)Map.Clients.Count,
        };
        result.Plain.AddRange(facts.PeersSeen.Plain);
        result.PlainPeers = (uint)facts.PeersSeen.PlainCount;
        result.WithoutKey.AddRange(Authority.NodesWithoutKey(Map));
        foreach (OsdInfo osd in Map.Osds)
        {
            bool isBehind = osd.Up
                && (!facts.TryGetReport(osd.Id, out OsdReport? report) || report!.Epoch < facts.Store.RightsRevision);
            if (isBehind) { result.OsdsBehind.Add(osd.Id.Value); }
        }
        return Answer(new ControlReply { AuthStatusResult = result });
    }

    private MonVerdict? WhyNoAuthority()
    {
        if (OpenSslLibrary.WhyMissing is { } missing) { return Refuse(ControlStatus.StatusWrongState, missing); }
        if (facts.Options.Secrets is null)
        {
            return Refuse(ControlStatus.StatusWrongState, "the leading monitor has no source of secrets");
        }
        if (facts.AllMonsKeepKeys()) { return null; }
        return Refuse(facts.KnowsMons ? ControlStatus.StatusWrongState : ControlStatus.StatusAgain,
            "not every monitor is known to have OpenSSL: start all of them with it, or remove those that are gone for "
                + "good");
    }

    /// <summary>Makes the caller an administrator, unless there is one.</summary>
    private MonVerdict? AddAdministrator(MonChanges changes, AuthModeRequest request, long wallMillis, out bool isMade)
    {
        isMade = false;
        if (AuthCommands.WhyNotName(request.Name) is { } why) { return Invalid(why); }
        if (!PublicKey.TryRead(request.PublicKey.Span, out PublicKey key))
        {
            return Invalid("a public key has 32 bytes");
        }
        if (Map.Clients.TryFind(key, out ClientInfo? known) && known.Name == request.Name)
        {
            isMade = known.IsAdmin; // the command is repeated
            return null;
        }
        if (Authority.HasAdministrator(Map))
        {
            return Refuse(ControlStatus.StatusExists,
                "there is an administrator already: use the key of that one ('fastblock auth ls' lists them)");
        }
        if (Map.Clients.TryGet(request.Name, out _))
        {
            return Refuse(ControlStatus.StatusExists,
                $"there is a client {request.Name} already, which is no administrator: give another name");
        }
        isMade = true;
        changes.Put(Authority.AdministratorOf(request.Name, request.PublicKey, wallMillis));
        return null;
    }

    private string WhoIsWithoutKey()
    {
        const int Most = 5;
        List<string> all = Authority.NodesWithoutKey(Map);
        foreach (AuthPlainPeer peer in facts.PeersSeen.Plain)
        {
            if (peer.Node == "client") { all.Add($"a client {(peer.Host.Length > 0 ? peer.Host : peer.Address)}"); }
        }
        string more = all.Count > Most ? $" and {all.Count - Most} more" : "";
        return string.Join(", ", all.GetRange(0, System.Math.Min(Most, all.Count))) + more;
    }
}
