using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>An image that a record is about. Its pool counts for who may see the record.</summary>
internal readonly record struct ImageOf(PoolId Pool, ImageId Image)
{
    /// <summary>Stands for the images of an empty subsystem that the manager of any pool may take over.</summary>
    public static readonly ImageOf None;

    /// <summary>Returns the images that the record of a key is about at present.</summary>
    public static ImageOf[] Find(ClusterMap map, string key)
    {
        if (MapKeys.TryParseImage(key, out ImageId id) || MapKeys.TryParseReservation(key, out id))
        {
            return map.TryGetImage(id, out ImageInfo? image) ? [new ImageOf(image.Pool, id)] : [];
        }
        if (!MapKeys.TryParseSubsystem(key, out string nqn)
            || !map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? subsystem))
        {
            return [];
        }
        List<ImageOf> images = [];
        foreach (NamespaceInfo volume in subsystem.Namespaces)
        {
            if (map.TryGetImage(volume.Image, out ImageInfo? image)) { images.Add(new ImageOf(image.Pool, image.Id)); }
        }
        // No image has this id: only a right to the whole pool covers it, or without a pool one to all pools.
        return images.Count > 0 ? [.. images]
            : [subsystem.IsFreeIn(map) ? None : new ImageOf(subsystem.Pool, new ImageId(ulong.MaxValue))];
    }
}
