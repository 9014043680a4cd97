using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A client that has a key, and its rights.</summary>
internal sealed record ClientInfo
{
    public string Name { get; init; } = "";

    /// <summary>The newest last; more than one while a key is being replaced.</summary>
    public IReadOnlyList<AuthKey> Keys { get; init; } = [];

    /// <summary>Rights that concern the whole cluster: AuthRight values.</summary>
    public ulong May { get; init; }

    public IReadOnlyList<AccessGrant> Grants { get; init; } = [];

    public long CreatedMillis { get; init; }

    /// <summary>Wall clock at which the monitors remove the client; 0 = never.</summary>
    public long EndsMillis { get; init; }

    /// <summary>Of a host: the address at which it may run a monitor; empty = none.</summary>
    public string MonAddress { get; init; } = "";

    /// <summary>Of a host: the lowest id of the monitor that it may add; 0 = it may add none.</summary>
    public uint NewMon { get; init; }

    /// <summary>Of a token: the host that it replaces; empty = it is for a new one.</summary>
    public string Replaces { get; init; } = "";

    /// <summary>Of a token: true if its host gets no right to a monitor.</summary>
    public bool NoMonitor { get; init; }

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    public bool IsAdmin => (May & (ulong)AuthRight.Admin) != 0;

    /// <summary>True if the client is a token, with which one host can join.</summary>
    public bool IsToken => May == (ulong)AuthRight.Join;

    /// <summary>True if the client has this right for the whole cluster.</summary>
    public bool Has(AuthRight right) => IsAdmin || (May & (ulong)right) != 0;

    /// <summary>True if the client may do this with an image.</summary>
    public bool Allows(AuthLevel level, PoolId pool, ImageId image)
    {
        if (IsAdmin || (level <= AuthLevel.Read && Has(AuthRight.Work))) { return true; }
        for (int i = 0; i < Grants.Count; i++) // OSDs ask it for requests, and foreach would allocate
        {
            if (Grants[i].Level >= level && Grants[i].Covers(pool, image)) { return true; }
        }
        return false;
    }

    /// <summary>True if the client may do this with every image of a pool, those to come included.</summary>
    public bool Allows(AuthLevel level, PoolId pool)
    {
        if (IsAdmin || (level <= AuthLevel.Read && Has(AuthRight.Work))) { return true; }
        foreach (AccessGrant grant in Grants)
        {
            if (grant.Level >= level && grant.Covers(pool)) { return true; }
        }
        return false;
    }

    /// <summary>True if the client may write to an image. Workers may write to standbys.</summary>
    public bool MayWrite(ImageInfo image) =>
        Allows(AuthLevel.Write, image.Pool, image.Id) || (image.IsStandby && Has(AuthRight.Work));

    /// <summary>True if the client may take snapshots of an image, or with null of every image of the pool.</summary>
    public bool AllowsBackup(PoolId pool, ImageId? image) => IsAdmin || Grants.Any(grant =>
        (grant.Backup || grant.Level >= AuthLevel.Manage) && grant.Covers(pool, image ?? default));

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out ClientInfo info)
    {
        info = new ClientInfo();
        if (!ProtoReader.TryParse(AuthRecord.Parser, bytes, out AuthRecord record) || !Names.IsValid(record.Name)
            || record.Keys.Count > ClusterLimits.MaxClientKeys || record.Grants.Count > ClusterLimits.MaxGrants)
        {
            return false;
        }
        foreach (AuthKey key in record.Keys)
        {
            if (!PublicKey.TryRead(key.PublicKey.Span, out _)) { return false; }
        }
        List<AccessGrant> grants = [];
        foreach (AuthGrant grant in record.Grants)
        {
            // A grant without a pool is none. It must not be read as one for all pools.
            if (!grant.AllPools && grant.Pool == 0) { return false; }
            grants.Add(new AccessGrant(grant.Level, grant.AllPools ? null : new PoolId(grant.Pool),
                grant.Image == 0 ? null : new ImageId(grant.Image), grant.Backup));
        }
        info = new ClientInfo
        {
            Name = record.Name,
            Keys = [.. record.Keys],
            May = record.May,
            Grants = grants,
            CreatedMillis = record.CreatedMs,
            EndsMillis = record.EndsMs,
            MonAddress = record.MonAddress,
            NewMon = record.NewMon,
            Replaces = record.Replaces,
            NoMonitor = record.NoMonitor,
            Changed = changed,
        };
        return true;
    }

    public byte[] ToBytes()
    {
        AuthRecord record = new() { Name = Name, May = May, CreatedMs = CreatedMillis, EndsMs = EndsMillis };
        (record.MonAddress, record.NewMon) = (MonAddress, NewMon);
        (record.Replaces, record.NoMonitor) = (Replaces, NoMonitor);
        record.Keys.AddRange(Keys);
        foreach (AccessGrant grant in Grants)
        {
            record.Grants.Add(new AuthGrant
            {
                Level = grant.Level,
                AllPools = grant.Pool is null,
                Pool = grant.Pool?.Value ?? 0,
                Image = grant.Image?.Value ?? 0,
                Backup = grant.Backup,
            });
        }
        return record.ToByteArray();
    }
}
