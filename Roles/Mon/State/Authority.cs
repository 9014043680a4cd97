using System;
using System.Collections.Generic;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>The authority of a cluster signs the certificates of its nodes. Its secret half is in the monitors' store,
/// where no watch shows it.</summary>
internal static class Authority
{
    /// <summary>Returns the cluster with an authority and the mode OPTIONAL. An authority that was made before is used
    /// again.</summary>
    /// <param name="secrets">Makes the secret half.</param>
    public static ClusterInfo Make(MonStore store, MonChanges changes, ClusterInfo cluster, ISecretSource secrets)
    {
        SigningKey key;
        if (TryRead(store, out AuthorityRecord record)) { key = new SigningKey(record.Secret.Span); }
        else
        {
            key = SigningKey.Create(secrets);
            Put(changes, new AuthorityRecord
            {
                Secret = Google.Protobuf.ByteString.CopyFrom(key.Secret),
                NextSerial = 1,
            });
        }
        return cluster with { Authority = key.Public, Auth = AuthMode.AuthOptional };
    }

    /// <summary>Returns a new cluster that requires keys and encrypts, with the authority and the administrator that
    /// <c>mon mkfs</c> has made.</summary>
    public static ClusterInfo Found(MonChanges changes, ClusterInfo cluster, FoundingKeys keys)
    {
        Put(changes, new AuthorityRecord { Secret = keys.AuthoritySecret, NextSerial = 1 });
        changes.Put(AdministratorOf(keys.AdminName, keys.AdminKey, cluster.CreatedMillis));
        return cluster.With(ClusterFlag.Encrypt) with
        {
            Authority = new SigningKey(keys.AuthoritySecret.Span).Public,
            Auth = AuthMode.AuthRequired,
        };
    }

    /// <summary>Returns the record of a client that may do everything.</summary>
    public static AuthRecord AdministratorOf(string name, Google.Protobuf.ByteString key, long wallMillis) => new()
    {
        Name = name,
        May = (ulong)AuthRight.Admin,
        CreatedMs = wallMillis,
        Keys = { new AuthKey { PublicKey = key, CreatedMs = wallMillis } },
    };

    /// <summary>True if a client may do everything, for as long as nobody changes that.</summary>
    public static bool HasAdministrator(ClusterMap map)
    {
        foreach (ClientInfo client in map.Clients.All)
        {
            if (client is { IsAdmin: true, EndsMillis: 0 }) { return true; }
        }
        return false;
    }

    /// <summary>Signs the certificate of a monitor, which has the authority's secret in its own store.</summary>
    /// <returns>Null if the store has no authority yet.</returns>
    public static Certificate? TrySignOwn(MonStore store, string name, PublicKey key)
    {
        if (store.Map.Cluster is not { } cluster || !TryRead(store, out AuthorityRecord record)) { return null; }
        // no other certificate has this number: the others count from 1
        ulong serial = (1UL << 62) | (BitConverter.ToUInt64(key.ToBytes()) >> 2);
        return Certificate.Sign(new SigningKey(record.Secret.Span), IssuerOf(cluster), key, name, serial);
    }

    /// <summary>Signs the certificate of a node.</summary>
    /// <param name="name">As in osd.3.</param>
    /// <returns>Null if the cluster has no authority, or if this monitor lacks OpenSSL. The node asks again
    /// later.</returns>
    public static Certificate? TrySign(MonStore store, MonChanges changes, string name, PublicKey key)
    {
        if (store.Map.Cluster is not { Auth: not AuthMode.AuthOff } cluster || OpenSslLibrary.WhyMissing is not null
            || !TryRead(store, out AuthorityRecord record))
        {
            return null;
        }
        SigningKey signer = new(record.Secret.Span);
        Certificate signed = Certificate.Sign(signer, IssuerOf(cluster), key, name, record.NextSerial);
        record.NextSerial++;
        Put(changes, record);
        return signed;
    }

    /// <summary>Returns the names of the nodes that have no key in the map, monitors first.</summary>
    public static List<string> NodesWithoutKey(ClusterMap map)
    {
        List<string> names = [];
        foreach (MonInfo mon in map.Cluster!.Mons)
        {
            if (mon.Key.IsNone && mon.State is not MonRecordState.MonLeaving) { names.Add($"mon.{mon.Id.Value}"); }
        }
        foreach (OsdInfo osd in map.Osds)
        {
            if (osd.Key.IsNone) { names.Add($"osd.{osd.Id.Value}"); }
        }
        return names;
    }

    private static string IssuerOf(ClusterInfo cluster) => cluster.Uuid.ToString("D", CultureInfo.InvariantCulture);

    private static bool TryRead(MonStore store, out AuthorityRecord record)
    {
        record = new AuthorityRecord();
        return store.TryGet(StoreKeys.Authority, out StoreValue value)
            && ProtoReader.TryParse(AuthorityRecord.Parser, value.Bytes, out record)
            && record.Secret.Length == SigningKey.SecretBytes;
    }

    private static void Put(MonChanges changes, AuthorityRecord record) =>
        changes.Put(StoreKeys.Authority, Google.Protobuf.MessageExtensions.ToByteArray(record));
}
