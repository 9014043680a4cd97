using System;
using System.Collections.Generic;
using System.Linq;

namespace Fastblock.Roles.Cli.Files;

/// <summary>The mounts that a guest's /etc/fstab lists.</summary>
internal sealed class Fstab(IEnumerable<string> lines)
{
    private readonly (string Device, string Point)[] _mounts = [.. lines
        .Select(line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
        .Where(fields => fields is [[not '#', ..], ['/', ..], ..])
        .Select(fields => (fields[0], "/" + fields[1].Trim('/').Replace("\\040", " ", StringComparison.Ordinal)))];

    public IEnumerable<string> Points => _mounts.Select(mount => mount.Point);

    /// <summary>True if the device of a mount point can be found without a guess. libguestfs takes any disk that is
    /// named by its place for the only one that it has.</summary>
    public bool IsSureOf(string point) => DeviceOf(point).Split('/') switch
    {
        [string tag] => tag.Contains('='), // UUID=, LABEL= and the like
        ["", "dev", "disk", "by-uuid" or "by-label" or "by-partuuid" or "by-partlabel", _] => true,
        ["", "dev", not "disk", _] => true, // a logical volume
        ["", "dev", _] => DiskOf(DeviceOf(point)) == DiskOf(DeviceOf("/")),
        _ => false,
    };

    private static string DiskOf(string partition) => partition.TrimEnd([.. "0123456789"]);

    private string DeviceOf(string point) =>
        _mounts.LastOrDefault(mount => mount.Point == "/" + point.Trim('/')).Device ?? "";
}
