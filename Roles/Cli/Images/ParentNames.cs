using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Names the parents of clones. An id with # stands for a name that is gone, or hidden from this
/// key.</summary>
internal sealed class ParentNames(ClusterMap map)
{
    private readonly Dictionary<(ulong Image, ulong Snapshot), string?> _snapshots = [];

    /// <summary>Asks the monitors once for each parent of these images.</summary>
    public static async ReactorTask<ParentNames> AskAsync(ClusterSession session, IEnumerable<ImageInfo> images)
    {
        ParentNames names = new(session.Mon.Map);
        foreach (AncestorRecord parent in images.SelectMany(one => one.Ancestors.Take(1)))
        {
            await session.WatchAsync(new ImageId(parent.Image));
        }
        foreach ((ulong image, ulong id) in images.SelectMany(one => one.Ancestors.Take(1))
            .Where(one => names.ImageOf(one) is { IsNamed: true } && !names.IsRemoved(one))
            .Select(one => (one.Image, one.Snapshot)).Distinct().ToList())
        {
            session.RenewTimeout();
            ControlReply reply = await session.Snapshots.ListAsync(new() { Image = image, Id = id });
            if (reply.Status is ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection) { break; }
            names._snapshots[(image, id)] = reply.SnapshotListResult?.Snapshots.FirstOrDefault()?.Record.Name;
        }
        return names;
    }

    /// <param name="ancestors">The parent first; empty = there is none.</param>
    public string TextOf(AncestorRecord[] ancestors) => ancestors is not [{ } parent, ..] ? "-"
        : map.FullName(new PoolId(parent.Pool), ImageOf(parent)?.Name ?? $"#{parent.Image}")
            + $"@{SnapshotOf(parent) ?? $"#{parent.Snapshot}"}"
            + (IsRemoved(parent) ? " (removed)" : ImageOf(parent)?.Trash is null ? "" : " (in the trash)");

    /// <inheritdoc cref="TextOf"/>
    public void Write(Utf8JsonWriter json, AncestorRecord[] ancestors)
    {
        if (ancestors is not [{ } parent, ..])
        {
            json.WriteNull("parent");
            return;
        }
        json.WriteStartObject("parent");
        json.WriteString("pool", map.TryGetPool(new PoolId(parent.Pool), out PoolInfo? pool) ? pool.Name : null);
        json.WriteString("image", ImageOf(parent)?.Name);
        json.WriteNumber("image_id", parent.Image);
        json.WriteString("snapshot", SnapshotOf(parent));
        json.WriteNumber("snapshot_id", parent.Snapshot);
        json.WriteNumber("size_bytes", parent.SizeBytes);
        json.WriteNumber("depth", ancestors.Length);
        if (ImageOf(parent) is null) { json.WriteNull("removed"); }
        else { json.WriteBoolean("removed", IsRemoved(parent)); }
        json.WriteEndObject();
    }

    private ImageInfo? ImageOf(AncestorRecord parent) =>
        map.TryGetImage(new ImageId(parent.Image), out ImageInfo? image) ? image : null;

    private string? SnapshotOf(AncestorRecord parent) => _snapshots.GetValueOrDefault((parent.Image, parent.Snapshot));

    private bool IsRemoved(AncestorRecord parent) => ImageOf(parent)?.Snapshots.IsReadable(parent.Snapshot) is false;
}
