using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Backups;

/// <summary>Keeps all but its mirror away from a standby (docs/design/backups.md, "Mirrors"). Asked after the
/// rights.</summary>
internal sealed class StandbyGuard(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    /// <returns>Null, or the refusal.</returns>
    public MonVerdict? WhyNot(ControlRequest request, Rights rights, long nowNanos)
    {
        if (request.ImageAcquire is { StandbyTurn: not 0 } acquire) { return WhyNotOwn(acquire, rights, nowNanos); }
        if (!Map.Cluster!.Has(ClusterFlag.Sites)) { return null; }
        foreach (ulong id in ImagesOf(request))
        {
            if (FindStandby(id) is { } image && !IsRollback(request, image, rights))
            {
                string name = Map.FullName(image.Id);
                return WrongState(SeriesOf(image) is { } series && MirrorRules.FormerMember(series, id) is not null
                    ? $"{name} is a standby that has left its group: 'fastblock mirror rm {name}' frees it"
                    : $"{name} {ImageInfo.StandbyText}");
            }
        }
        return null;
    }

    private MonVerdict? WhyNotOwn(ImageAcquireRequest request, Rights rights, long nowNanos)
    {
        if (Sabotage.Is(SabotageKind.WorkerNotFenced)) { return null; }
        bool hasTurn = SeriesOf(FindStandby(request.Image)) switch
        {
            { Role: SeriesRole.Standby } series => rights.Has(AuthRight.Work)
                && series.Worker == request.Instance && facts.Workers.HasTurn(series, request.StandbyTurn, nowNanos),
            { Role: SeriesRole.Promoting } series => rights.IsAdmin && series.Turn == request.StandbyTurn,
            _ => false,
        };
        return hasTurn ? null : WrongState("it is no standby any more, or another worker or command has its mirror");
    }

    /// <summary>True if a promotion gives its own image the size of the base.</summary>
    private bool IsRollback(ControlRequest request, ImageInfo image, Rights rights) =>
        request.ImageResizeById is not null && SeriesOf(image) is { Role: SeriesRole.Promoting }
        && rights.IsAdmin && image.Owned && UuidBytes.ToBytes(image.OwnerInstance) == request.ClientInstance;

    /// <summary>Lists the images whose live state a request would change or expose. Snapshots are refused by their
    /// job, which may outlast a demotion.</summary>
    private IEnumerable<ulong> ImagesOf(ControlRequest request) => request switch
    {
        { ImageAcquire: { } one } => [one.Image],
        { ImageRenew: { Generation: 0, Snapshot: 0, Closed: false } one } => [one.Image],
        { ImageAttach: { } one } => [one.Image],
        { ImageOffer: { Snapshot: 0 } one } => [one.Image],
        { ImageProgress: { } one } => [one.Image],
        { ImageKeyChange: { } one } => [one.Image],
        { ImageWriters: { } one } => [one.Image],
        { ImageCreateShared: { ReplacesParent: true, Parent: { } one } } => [one.Image],
        { ImageFlatten: { } one } => [one.Image],
        { LabelChange: { Snapshot: 0 } one } => [one.Image],
        { Trash: { } one } => [one.Image],
        { NamespaceAdd: { } one } => Named(one.Pool, one.Image),
        _ when (request.ImageResize ?? request.ImageResizeById) is { } one => Named(one.Pool, one.Name),
        _ when (request.ImageRemove ?? request.ImageRemoveById) is { } one => Named(one.Pool, one.Name),
        { ScheduleChange: { Remove: false, Schedule: { } one } } =>
            Map.Snapshots.Groups.GetValueOrDefault(one.Group)?.Images ?? [one.Image],
        { GroupChange: { } one } when Map.TryGetPool(one.Pool, out PoolInfo? pool) => Map.Snapshots.Groups.Values
            .Where(group => group.Pool == pool.Id.Value && group.Name == one.Name).SelectMany(group => group.Images)
            .Concat(one.Images.Distinct().Take(ClusterLimits.MaxGroupImages + 1)),
        _ => [],
    };

    private ulong[] Named(string pool, string name) =>
        Map.TryGetImage(pool, name, out ImageInfo? image) ? [image.Id.Value] : [];

    private ImageInfo? FindStandby(ulong id) =>
        Map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.IsStandby ? image : null;

    private SeriesRecord? SeriesOf(ImageInfo? image) =>
        image is null ? null : facts.Store.Backups.Series.GetValueOrDefault(image.StandbyOf);
}
