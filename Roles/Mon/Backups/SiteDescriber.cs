using System;
using System.Linq;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Backups;

/// <summary>Describes the cluster to workers (docs/design/backups.md, "Descriptions"). It copies named fields only, so
/// that no secret gets in, and no figure that changes by itself.</summary>
internal sealed class SiteDescriber(MonFacts facts, SeriesTargets targets)
{
    private const int HashBytes = 32;

    private (BackupTable?, ulong Revision) _asOf;
    private byte[] _bytes = [];
    private ByteString _hash = ByteString.Empty;

    private ClusterMap Map => facts.Map;
    private BackupTable Table => facts.Store.Backups;

    /// <returns>Null if the description has changed since its first part was read.</returns>
    public async ReactorTask<SiteResult?> ReadAsync(SiteRequest request, long wallMillis)
    {
        bool isFirstPart = request.Offset == 0;
        if (isFirstPart && _asOf != (Table, facts.Store.Revision))
        {
            _bytes = (await DescribeAsync()).ToByteArray();
            _asOf = (Table, facts.Store.Revision);
            byte[] hash = new byte[HashBytes];
            Digest.Compute(DigestKind.Sha256, _bytes, hash);
            _hash = ByteString.CopyFrom(hash);
        }
        bool isSame = request.Sha256 == _hash;
        bool isInside = request.Offset >= 0 && request.Offset <= _bytes.Length;
        if (!isFirstPart && !(isSame && isInside)) { return null; }
        // A worker that has this description already gets only the time.
        bool isKnown = isFirstPart && isSame;
        int length = isKnown ? 0 : Math.Min(MonLimits.ListedBytes, _bytes.Length - request.Offset);
        return new SiteResult
        {
            Sha256 = _hash,
            TotalBytes = _bytes.Length,
            Part = ByteString.CopyFrom(_bytes, request.Offset, length),
            NowMs = wallMillis,
        };
    }

    private async ReactorTask<SiteDescription> DescribeAsync()
    {
        SiteDescription site = new()
        {
            Cluster = UuidBytes.ToBytes(Map.Cluster!.Uuid),
            Pools = { Map.Pools.Select(Describe) },
            Groups = { Map.Snapshots.Groups.Values },
            Schedules = { Map.Snapshots.Schedules.Values },
            Repos = { Table.Repos.Values },
            Plans = { Table.Plans.Values.Where(targets.Exists) },
        };
        foreach (ImageInfo image in Map.Images)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (image is { IsNamed: true, IsEmptied: false }) { site.Images.Add(Describe(image)); }
        }
        foreach (SeriesRecord series in Table.Series.Values)
        {
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (targets.Exists(series)) { site.Series.Add(Describe(series)); }
        }
        foreach (SubsystemInfo subsystem in Map.Fabrics.Subsystems)
        {
            if (facts.Steps.IsDue(8)) { await facts.Steps.RestAsync(); }
            site.Subsystems.Add(SubsystemRecord.Parser.ParseFrom(subsystem.ToBytes())); // it only says who has a secret
        }
        foreach (ClientInfo client in Map.Clients.All)
        {
            if (facts.Steps.IsDue(4)) { await facts.Steps.RestAsync(); }
            if (!IsOfHost(client)) { site.Clients.Add(AuthRecord.Parser.ParseFrom(client.ToBytes())); }
        }
        return site;
    }

    /// <summary>True for a token, or the key of a host or of its worker. The hosts of a new cluster get their own.
    /// </summary>
    private bool IsOfHost(ClientInfo client)
    {
        if (client.IsToken || (client.May & (ulong)AuthRight.Host) != 0) { return true; }
        return HostClients.HostOfWorker(client.Name) is { } host && HostClients.WorkerOf(Map.Clients, host) is not null;
    }

    private static PoolRecord Describe(PoolInfo pool) => new()
    {
        Id = pool.Id.Value,
        Name = pool.Name,
        Replicas = (uint)pool.Replicas,
        PgCount = pool.HasAutoPgs ? 0 : (uint)Math.Max(pool.PgCount, pool.WantedPgCount),
        ObjectBytes = (uint)pool.ObjectBytes,
        FailureDomain = (FailureDomainKind)pool.FailureDomain,
        DeviceClass = pool.DeviceClass,
        Bands = pool.HasBands,
        GraceMs = pool.GraceMillis,
        MaxLockMs = pool.MaxLockMillis,
        Limits = { pool.Limits.Records },
        MaxProvisionedBytes = pool.MaxProvisionedBytes,
        MaxUsedBytes = pool.MaxUsedBytes,
        TenantPerMille = (uint)pool.TenantPerMille,
    };

    private static SiteImage Describe(ImageInfo image) =>
        new() { Id = image.Id.Value, Pool = image.Pool.Value, Name = image.Name, Limits = { image.Limits.Records } };

    private SiteSeries Describe(SeriesRecord series) => new()
    {
        Repo = series.Repo,
        Image = series.Image,
        Group = series.Group,
        Role = series.Role,
        Lineage = series.Lineage,
        Era = series.Era,
        Folder = series.Folder,
        Planned = targets.RulesOf(series) is not null,
        HasBackups = series.State.Backups > 0,
        Members = { series.Members.Select(one => new MirrorMember { Member = one.Member, Image = one.Image }) },
        Mirror = series.Mirror,
    };
}
