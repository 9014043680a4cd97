using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Lists the writers of images, then their readers.</summary>
/// <param name="view">What the caller may see.</param>
internal sealed class SessionReport(MonFacts facts, MapView view, long nowNanos)
{
    public async ReactorTask<SessionListResult> MakeAsync(SessionListRequest request)
    {
        // Readers renew three times within their time to live.
        SessionListResult result =
            new() { MayLackReaders = nowNanos - facts.Began.Nanos < facts.Options.OwnerTtlNanos / 2 };
        List<SessionStatus> readers = [];
        foreach (ImageInfo image in facts.Map.ImagesFrom(Math.Max(request.Image, request.From)))
        {
            if (request.Image != 0 && image.Id.Value != request.Image) { break; }
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if (image.State is not ImageState.Ready || !view.Sees(image.Pool, image.Id)) { continue; }
            if (request.From != 0 && result.Sessions.Count + readers.Count >= MonLimits.SessionsListed)
            {
                result.Next = image.Id.Value;
                break;
            }
            if (image.IsNamed) { result.Sessions.AddRange(image.ListWriters().Select(one => RowOf(image, one))); }
            readers.AddRange(facts.ImageUsers.ReadersOf(image.Id, nowNanos).Select(one => RowOf(image, one)));
        }
        result.Sessions.AddRange(readers);
        return result;
    }

    private SessionStatus RowOf(ImageInfo image, WriterRecord writer) => new()
    {
        Image = image.Id.Value,
        ImageName = image.Name,
        PoolName = PoolOf(image),
        Generation = writer.Generation,
        Instance = writer.Instance,
        Description = writer.Description,
        AcquiredMs = writer.AcquiredMs,
        RenewedMsAgo = facts.ImageUsers.RenewedAgoNanos(image.Id, writer.Generation, nowNanos) / Units.NanosPerMilli,
        Alive = facts.ImageUsers.IsAlive(image, writer.Generation, nowNanos),
    };

    private SessionStatus RowOf(ImageInfo image, ImageReader reader) => new()
    {
        Image = image.Id.Value,
        ImageName = facts.Map.Snapshots.Find(image.Id, reader.Snapshot) is { } snapshot
            ? $"{image.Name}@{snapshot.Name}" : image.Name,
        PoolName = PoolOf(image),
        Instance = UuidBytes.ToBytes(reader.Instance),
        Description = reader.Description,
        RenewedMsAgo = Math.Max(0, nowNanos - reader.HeardNanos) / Units.NanosPerMilli,
        Alive = true,
        Reader = true,
    };

    private string PoolOf(ImageInfo image) => facts.Map.TryGetPool(image.Pool, out PoolInfo? pool) ? pool.Name : "";
}
