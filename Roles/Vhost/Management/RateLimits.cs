using System;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>The limits of one volume, with the names and units of SPDK's bdev_set_qos_limit.</summary>
internal static class RateLimits
{
    private static readonly (string Name, LimitKind Kind, long Unit)[] All =
    [
        ("rw_ios_per_sec", LimitKind.Iops, 1), ("rw_mbytes_per_sec", LimitKind.Bytes, Units.MiB),
        ("r_mbytes_per_sec", LimitKind.ReadBytes, Units.MiB), ("w_mbytes_per_sec", LimitKind.WriteBytes, Units.MiB),
    ];

    public static string Names => string.Join(", ", Array.ConvertAll(All, one => one.Name));

    /// <param name="find">Returns the value of a name; null = it is not given.</param>
    public static IoLimits Read(Func<string, long?> find)
    {
        IoLimits limits = IoLimits.None;
        foreach ((string name, LimitKind kind, long unit) in All)
        {
            if (find(name) is not { } value) { continue; }
            long most = IoLimits.MostOf(kind) / unit;
            limits = value >= 0 && value <= most ? limits.With([new() { Kind = kind, Value = value * unit }], [])
                : throw new OperatorException(ExitCode.Usage, $"'{name}' must be from 0 to {most}");
        }
        return limits;
    }

    public static void Write(Utf8JsonWriter json, string property, IoLimits limits)
    {
        json.WriteStartObject(property);
        foreach ((string name, LimitKind kind, long unit) in All) { json.WriteNumber(name, limits[kind] / unit ?? 0); }
        json.WriteEndObject();
    }
}
