using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Google.Protobuf.Collections;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Keys;

/// <summary>Decides which clients have keys, and their rights. Monitors get the public half of a key only.</summary>
internal sealed class AuthCommands(MonFacts facts, OwnerFences fences)
{
    private const ulong KnownRights =
        (ulong)(AuthRight.Admin | AuthRight.AddOsds | AuthRight.SeeStatus | AuthRight.Host | AuthRight.Work);

    private readonly GrantNames _names = new(facts);

    private ClusterMap Map => facts.Map;

    public MonVerdict Add(AuthAddRequest request, long wallMillis)
    {
        if (WhyNotNew(request.Name, request.PublicKey) is { } refusal) { return refusal; }
        if (request.ForMs is < 0 or > ClusterLimits.MaxKeyMillis)
        {
            return Invalid(
                $"a key is limited to at most {ClusterLimits.MaxKeyMillis / 86_400_000} days, or not at all");
        }
        AuthRecord record = new()
        {
            Name = request.Name,
            CreatedMs = wallMillis,
            EndsMs = request.ForMs > 0 ? wallMillis + request.ForMs : 0,
            Keys = { new AuthKey { PublicKey = request.PublicKey, CreatedMs = wallMillis } },
        };
        if (AddRights(record, request.May, request.Grants) is { } wrong) { return wrong; }
        MonChanges changes = new(facts.Store);
        changes.Put(record);
        return Done(changes);
    }

    /// <summary>Checks whether there can be one more client, with this name and key.</summary>
    public MonVerdict? WhyNotNew(string name, ByteString key)
    {
        if (WhyNoKeys() is { } off) { return off; }
        if (WhyNotName(name) is { } why) { return Invalid(why); }
        if (Map.Clients.TryGet(name, out _)) { return ClientExists(name); }
        if (Map.Clients.Count >= ClusterLimits.MaxClients)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the cluster has {ClusterLimits.MaxClients} clients with keys, which is the limit");
        }
        return WhyNotKey(key);
    }

    /// <summary>Makes a client an administrator, with this key alone, whatever it was before.</summary>
    public MonVerdict Recover(AuthAddRequest request, long wallMillis)
    {
        if (WhyNoKeys() is { } off) { return off; }
        if (WhyNotName(request.Name) is { } why) { return Invalid(why); }
        if (WhyNotKey(request.PublicKey) is { } wrong) { return wrong; }
        if (!TryRead(request.Name, out AuthRecord record))
        {
            record = new AuthRecord { Name = request.Name, CreatedMs = wallMillis };
        }
        record.May |= (ulong)AuthRight.Admin;
        record.EndsMs = 0;
        record.Keys.Clear();
        record.Keys.Add(new AuthKey { PublicKey = request.PublicKey, CreatedMs = wallMillis });
        MonChanges changes = new(facts.Store);
        changes.Put(record);
        return Done(changes);
    }

    public async ReactorTask<MonVerdict> RemoveAsync(AuthRemoveRequest request)
    {
        if (!Map.Clients.TryGet(request.Name, out ClientInfo? client)) { return NoSuchClient(request.Name); }
        if (WhyNotWithout(client, null) is { } last) { return last; }
        MonChanges changes = new(facts.Store);
        changes.Delete(MapKeys.Client(client.Name));
        ClientTable left = Map.Clients.With(client.Name, null);
        if (HostClients.HostOf(client.Name) is { } host && HostClients.WorkerOf(left, host) is { } worker)
        {
            changes.Delete(MapKeys.Client(worker.Name));
            left = left.With(worker.Name, null);
        }
        await fences.EndAsync(changes, left);
        return Done(changes);
    }

    public async ReactorTask<MonVerdict> SetRightsAsync(AuthRightsRequest request)
    {
        if (!TryRead(request.Name, out AuthRecord record)) { return NoSuchClient(request.Name); }
        if (!request.Add)
        {
            record.May = 0;
            record.Grants.Clear();
        }
        if (AddRights(record, request.May, request.Grants) is { } wrong) { return wrong; }
        Invariant.Require(ClientInfo.TryRead(record.ToByteArray(), Map.Epoch, out ClientInfo now));
        if (WhyNotWithout(Map.Clients.TryGet(request.Name, out ClientInfo? old) ? old : now, now) is { } last)
        {
            return last;
        }
        MonChanges changes = new(facts.Store);
        changes.Put(record);
        await fences.EndAsync(changes, Map.Clients.With(now.Name, now));
        return Done(changes);
    }

    /// <summary>Adds a second key, or ends the old one when the client has come with the new one.</summary>
    public MonVerdict Rotate(AuthRotateRequest request, long wallMillis)
    {
        if (NodeKeys.TryParseName(request.Name, out PeerRole role, out _))
        {
            return Refuse(ControlStatus.StatusWrongState, role is PeerRole.Mon
                ? $"{request.Name} keeps its key: 'fastblock mon add' makes a new monitor, 'fastblock mon rm' removes this one"
                : $"{request.Name} makes its key anew when it is asked itself");
        }
        if (!TryRead(request.Name, out AuthRecord record)) { return NoSuchClient(request.Name); }
        MonChanges changes = new(facts.Store);
        if (!request.Finish)
        {
            if (record.Keys.Count > 0 && record.Keys[^1].PublicKey == request.PublicKey) { return Done(changes); }
            if (WhyNotKey(request.PublicKey) is { } wrong) { return wrong; }
            // a new key that was never used is replaced: its file may be lost
            while (record.Keys.Count > 1) { record.Keys.RemoveAt(record.Keys.Count - 1); }
            record.Keys.Add(new AuthKey { PublicKey = request.PublicKey, CreatedMs = wallMillis });
            changes.Put(record);
            return Done(changes);
        }
        if (record.Keys.Count < 2) { return Done(changes); }
        AuthKey newest = record.Keys[^1];
        bool isSeen = PublicKey.TryRead(newest.PublicKey.Span, out PublicKey key)
            && facts.PeersSeen.TryGet(key, out _, out _);
        if (!isSeen && !request.Force)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"{request.Name} has not come with its new key {key} yet: put the new file where it looks for its key, "
                    + "and try again; --force ends the old key all the same");
        }
        record.Keys.Clear();
        record.Keys.Add(newest);
        changes.Put(record);
        return Done(changes);
    }

    /// <returns>Null unless a key may change both a tenant's pool and another; then the refusal.</returns>
    public static MonVerdict? WhyTooWide(ClusterMap map, ClientInfo key, PoolId tenant)
    {
        if (TenantPart.ServesAll(key)) { return null; }
        bool changesTenant = key.Grants.Any(one => one.Changes && one.Pool == tenant);
        // A right to a pool that was removed allows nothing.
        bool changesOther =
            key.Grants.Any(one => one.Changes && one.Pool != tenant && map.TryGetPool(one.Pool!.Value, out _));
        if (!changesTenant || !changesOther) { return null; }
        return WrongState($"{key.Name} could change a tenant's pool and another one: outside its own pool, a tenant's "
            + "key may only have --read");
    }

    /// <summary>Lists the clients. One that is no administrator sees itself.</summary>
    public MonVerdict List(AuthListRequest request, Rights rights, long nowNanos)
    {
        AuthListResult result = new();
        int bytes = 0;
        foreach (ClientInfo client in Map.Clients.All)
        {
            bool isSeen = rights.IsAdmin || (rights is KeyRights(var own) && own.Name == client.Name);
            if (!isSeen || string.CompareOrdinal(client.Name, request.After) <= 0) { continue; }
            result.More = request.Paged && bytes >= MonLimits.PushBytes;
            if (result.More) { break; }
            result.Clients.Add(Describe(client, nowNanos));
            bytes += result.Clients[^1].CalculateSize();
        }
        return Answer(new ControlReply { AuthListResult = result });
    }

    /// <summary>Removes the clients whose time has ended, and the rights to add a monitor that have. The last lasting
    /// administrator has no end.</summary>
    /// <returns>Null if there are none.</returns>
    public async ReactorTask<MonChanges?> ExpireAsync(long wallMillis)
    {
        ClientTable left = Map.Clients;
        MonChanges changes = new(facts.Store);
        foreach (ClientInfo client in Map.Clients.All)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (changes.Entries.Count >= MonLimits.ClientsPerTransaction) { break; }
            if (HostCommands.HasSpentMonitor(Map.Cluster!, client) && TryRead(client.Name, out AuthRecord host))
            {
                host.NewMon = 0;
                changes.Put(host);
            }
            if (client.EndsMillis == 0 || client.EndsMillis > wallMillis) { continue; }
            changes.Delete(MapKeys.Client(client.Name));
            left = left.With(client.Name, null);
        }
        await fences.EndAsync(changes, left);
        return changes.IsEmpty ? null : changes;
    }

    /// <summary>Takes an image that is being removed, or a whole pool, out of the rights of some clients. Those of
    /// the others stay, and allow nothing: ids are never used again. They go with the next change of rights.</summary>
    /// <param name="image">Null = the pool and all its images.</param>
    public static void Forget(MonFacts facts, MonChanges changes, PoolId pool, ImageId? image)
    {
        int left = MonLimits.ClientsPerTransaction;
        foreach (ClientInfo client in facts.Map.Clients.All)
        {
            bool isNamed = false;
            foreach (AccessGrant grant in client.Grants)
            {
                isNamed |= grant.Pool == pool && (image is null || grant.Image == image);
            }
            if (!isNamed || !facts.Store.TryGetClient(client.Name, out AuthRecord record)) { continue; }
            for (int i = record.Grants.Count - 1; i >= 0; i--)
            {
                AuthGrant grant = record.Grants[i];
                bool isGone = grant.Pool == pool.Value && !grant.AllPools
                    && (image is null || grant.Image == image.Value.Value);
                if (isGone) { record.Grants.RemoveAt(i); }
            }
            changes.Put(record);
            if (--left == 0) { return; }
        }
    }

    private AuthClient Describe(ClientInfo client, long nowNanos)
    {
        AuthClient row = new()
        {
            Name = client.Name,
            May = client.May,
            CreatedMs = client.CreatedMillis,
            EndsMs = client.EndsMillis,
            SeenMsAgo = -1,
        };
        foreach (AuthKey key in client.Keys)
        {
            row.Keys.Add(key.PublicKey);
            _ = PublicKey.TryRead(key.PublicKey.Span, out PublicKey known);
            if (!facts.PeersSeen.TryGet(known, out long seen, out string address)) { continue; }
            long ago = System.Math.Max(0, nowNanos - seen) / Units.NanosPerMilli;
            if (row.SeenMsAgo < 0 || ago < row.SeenMsAgo)
            {
                row.SeenMsAgo = ago;
                row.SeenAt = address;
            }
        }
        foreach (AccessGrant grant in client.Grants)
        {
            if (_names.NameOf(grant) is { } name) { row.Grants.Add(name); }
        }
        return row;
    }

    private MonVerdict? AddRights(AuthRecord record, ulong may, RepeatedField<AuthGrantName> grants)
    {
        if ((may & ~KnownRights) != 0) { return Invalid("the rights are admin, add-osds, see-status and host"); }
        if (may == 0 && grants.Count == 0)
        {
            return Invalid("a client needs a right: --read, --write or --manage POOL[/IMAGE], or --may admin, "
                + $"add-osds or see-status; 'fastblock auth rm {record.Name}' takes all away");
        }
        if (grants.Count > ClusterLimits.MaxGrants) { return TooManyRights(); }
        record.May |= may;
        for (int i = record.Grants.Count - 1; i >= 0; i--)
        {
            AuthGrant old = record.Grants[i];
            AccessGrant known = new(old.Level, old.AllPools ? null : new PoolId(old.Pool),
                old.Image == 0 ? null : new ImageId(old.Image));
            if (_names.NameOf(known) is null) { record.Grants.RemoveAt(i); }
        }
        foreach (AuthGrantName name in grants)
        {
            if (_names.TryResolve(name, out AuthGrant grant) is { } wrong) { return wrong; }
            if (!record.Grants.Contains(grant)) { record.Grants.Add(grant); }
            if (record.Grants.Count > ClusterLimits.MaxGrants) { return TooManyRights(); }
        }
        return ClientInfo.TryRead(record.ToByteArray(), Map.Epoch, out ClientInfo key)
            && TenantPart.OfKey(Map, key) is { IsTenant: true } part
            ? WhyTooWide(Map, key, part.Pool) : null;
    }

    private static MonVerdict TooManyRights() =>
        Invalid($"a client has at most {ClusterLimits.MaxGrants} rights: give it whole pools");

    /// <summary>Refuses a change that leaves nobody who could administrate the cluster.</summary>
    private MonVerdict? WhyNotWithout(ClientInfo client, ClientInfo? now)
    {
        bool isLasting = client is { IsAdmin: true, EndsMillis: 0 };
        if (!isLasting || now is { IsAdmin: true } || Map.Cluster!.Auth is not AuthMode.AuthRequired) { return null; }
        foreach (ClientInfo other in Map.Clients.All)
        {
            if (other is { IsAdmin: true, EndsMillis: 0 } && other.Name != client.Name) { return null; }
        }
        return Refuse(ControlStatus.StatusWrongState,
            $"{client.Name} is the last administrator: make another one first, with 'fastblock auth add NAME --may "
                + "admin'");
    }

    private MonVerdict? WhyNoKeys() => Map.Cluster!.Auth is not AuthMode.AuthOff ? null
        : Refuse(ControlStatus.StatusWrongState, "this cluster uses no keys: 'fastblock auth enable' changes that");

    public MonVerdict? WhyNotKey(ByteString bytes)
    {
        if (!PublicKey.TryRead(bytes.Span, out PublicKey key)) { return Invalid("a public key has 32 bytes"); }
        if (Map.Clients.TryFind(key, out ClientInfo? other))
        {
            return Refuse(ControlStatus.StatusExists, $"{other.Name} has this key already");
        }
        foreach (OsdInfo osd in Map.Osds)
        {
            if (osd.Key == key) { return Refuse(ControlStatus.StatusExists, $"osd.{osd.Id.Value} has this key"); }
        }
        return null;
    }

    internal static string? WhyNotName(string name)
    {
        if (!Names.IsValid(name)) { return $"'{name}' is not a name of a client: {Names.Rule}"; }
        return NodeKeys.TryParseName(name, out _, out _) ? $"'{name}' is a name of a node" : null;
    }

    private bool TryRead(string name, out AuthRecord record) => facts.Store.TryGetClient(name, out record);

    private static MonVerdict ClientExists(string name) => Refuse(ControlStatus.StatusExists,
        $"there is a client {name} already: 'fastblock auth rights {name}' changes its rights, 'fastblock auth rotate "
            + $"{name}' makes a new key");

    private static MonVerdict NoSuchClient(string name) => Refuse(ControlStatus.StatusNotFound,
        $"there is no client '{name}': 'fastblock auth ls' lists them");

    /// <summary>Answers with the revision that all OSDs must know before the change is in force everywhere.</summary>
    public MonVerdict Done(MonChanges changes) => Do(changes, new ControlReply
    {
        AuthResult = new AuthResult
        {
            Revision = facts.Store.Revision + (changes.IsEmpty ? 0u : 1u),
            Authority = KeyBytes.Of(Map.Cluster!.Authority),
        },
    });
}
