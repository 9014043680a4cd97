using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Common;

/// <summary>Answers a request with "if missing" whose image or snapshots exist. Null means that the request is to be
/// carried out.</summary>
internal static class IfMissing
{
    public static MonVerdict? OfImage(MonFacts facts, ImageCreateRequest request)
    {
        if (!request.IfMissing || !facts.Map.TryGetImage(request.Pool, request.Name, out ImageInfo? image))
        {
            return null;
        }
        AncestorRecord? parent = image.AncestorsOf(0).FirstOrDefault();
        if (request.Parent is null && parent is null && image.SectorBytes != SectorSize.FromField(request.SectorBytes))
        {
            return Differs($"there is an image {facts.Map.FullName(image.Id)} already, with sectors of "
                + $"{image.SectorBytes} bytes");
        }
        string? other = FindDifference(facts, image, request);
        return other is not null ? Differs($"there is an image {facts.Map.FullName(image.Id)} already, with {other}")
            : Answer(new ControlReply { ImageCreateResult = new() { Id = image.Id.Value, Existed = true } });
    }

    /// <summary>Missing parts are never taken later: they would be of another moment.</summary>
    public static MonVerdict? OfSnapshots(MonFacts facts, SnapshotCreateRequest request, SnapshotName[] parts)
    {
        if (!request.IfMissing) { return null; }
        SnapshotRecord[] found = [.. parts
            .Where(part => facts.Map.TryGetImage(new ImageId(part.Image), out ImageInfo? image) && image.IsNamed)
            .Select(part => facts.Map.Snapshots.Find(new ImageId(part.Image), part.Name)).OfType<SnapshotRecord>()];
        if (found is not [{ } first, ..]) { return null; }
        string? other = FindDifference(facts, found, request, parts.Length);
        return other is not null ? Differs($"there is a snapshot {facts.Map.FullName(first)} already, {other}")
            : Answer(new ControlReply { SnapshotListResult = new() { Id = first.Id, Existed = true } });
    }

    private static string? FindDifference(MonFacts facts, ImageInfo image, ImageCreateRequest request)
    {
        AncestorRecord? parent = image.AncestorsOf(0).FirstOrDefault();
        if ((parent?.Image, parent?.Snapshot) != (request.Parent?.Image, request.Parent?.Snapshot))
        {
            return "another parent";
        }
        long? wantedBytes = request.SizeBytes == 0 ? parent?.SizeBytes : request.SizeBytes;
        if (image.SizeBytes != wantedBytes) { return $"a size of {image.SizeBytes} bytes"; }
        if ((image.Encryption?.Cipher ?? 0) != request.Cipher) { return "another choice of encryption"; }
        if (image.Writers.Most != Math.Max(1, request.Writers)) { return "another number of writers"; }
        if (image.Unfinished is { } mark && mark.Kind != request.Unfinished?.Kind) { return "unfinished contents"; }
        return LabelRules.Contain(facts.Store.LabelsOf(image.Id.Value), request.Labels) ? null : "other labels";
    }

    private static string? FindDifference(MonFacts facts, SnapshotRecord[] found, SnapshotCreateRequest request,
        int wanted)
    {
        if (found.Length < wanted) { return "but not all the others"; }
        if (found.Any(one => one.Id != found[0].Id)) { return "but the others are not of its moment"; }
        if (request.Group != 0 && found[0].Group != request.Group) { return "but not as a part of this group's"; }
        bool haveLabels = found.All(one => LabelRules.Contain(facts.Store.LabelsOf(one.Image, one.Id), request.Labels));
        return haveLabels ? null : "with other labels";
    }
}
