using System;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The pool or the image to which a record of the store belongs, and what it counts as.</summary>
/// <param name="Pool">0 = that of <paramref name="Image"/>, or none.</param>
/// <param name="Image">0 = the record is about no single image.</param>
internal readonly record struct RecordOwner(PoolId Pool, ImageId Image, PoolUse Use)
{
    private const int IdDigits = 16;

    /// <summary>Keys that go on with the id of an image.</summary>
    private static readonly string[] OfImages = [MapKeys.ImageKeys, MapKeys.Reservations, StoreKeys.LabelPrefix];

    /// <returns>The default for a record of the cluster itself, or of a kind that is not listed here.</returns>
    public static RecordOwner Of(string key, byte[] value)
    {
        PoolUse use = new() { Bytes = key.Length + value.Length };
        if (MapKeys.TryParseImage(key, out ImageId image))
        {
            return new(new PoolId(ImageRecord.Parser.ParseFrom(value).Pool), image, use with { Images = 1 });
        }
        if (MapKeys.TryParseSnapshot(key, out image, out _)) { return new(default, image, use with { Snapshots = 1 }); }
        foreach (string prefix in OfImages)
        {
            if (key.Length >= prefix.Length + IdDigits && key.StartsWith(prefix, StringComparison.Ordinal)
                && ulong.TryParse(key.AsSpan(prefix.Length, IdDigits), NumberStyles.AllowHexSpecifier,
                    CultureInfo.InvariantCulture, out ulong id))
            {
                return new(default, new ImageId(id), use);
            }
        }
        (uint pool, use) =
            MapKeys.TryParseGroup(key, out _) ? (ImageGroupRecord.Parser.ParseFrom(value).Pool, use with { Groups = 1 })
            : MapKeys.TryParseSchedule(key, out _)
                ? (ScheduleRecord.Parser.ParseFrom(value).Pool, new PoolUse { Schedules = 1 })
            : MapKeys.TryParseSubsystem(key, out _)
                ? (SubsystemRecord.Parser.ParseFrom(value).Pool, new PoolUse { Subsystems = 1 })
            : (MapKeys.TryParsePool(key, out PoolId own) ? own.Value : 0, default(PoolUse));
        return new(new PoolId(pool), default, use);
    }
}
