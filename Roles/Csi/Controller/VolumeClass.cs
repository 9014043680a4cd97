using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Csi.Controller;

/// <summary>The parameters of a StorageClass, and those of a VolumeAttributesClass, which win.</summary>
internal sealed class VolumeClass
{
    private const long UsualBytes = Units.GiB;

    private readonly List<LimitRecord> _limits = [];

    public VolumeClass(MapField<string, string> parameters, MapField<string, string> attributes)
    {
        foreach ((string name, string text) in parameters)
        {
            if (name == "pool") { Pool = ImageSpec.ParseName(text, "pool"); }
            else if (name == "encrypted")
            {
                IsEncrypted = text is "true" or "false" ? text == "true"
                    : throw Refusal.Invalid($"encrypted: '{text}' is neither \"true\" nor \"false\"");
            }
            else if (!IsOfProvisioner(name)) { AddLimit(name, text, "pool, encrypted, fsType, "); }
        }
        foreach ((string name, string text) in attributes) { AddLimit(name, text, ""); }
    }

    public string? Pool { get; }

    /// <summary>Null if the class does not say.</summary>
    public bool? IsEncrypted { get; }

    /// <summary>Returns the smallest fitting size of whole blocks.</summary>
    /// <param name="floorBytes">The volume cannot be smaller.</param>
    /// <param name="hasContents">True if the floor is also the size for a caller without a wish.</param>
    public static long SizeIn(SizeRange? range, long floorBytes, bool hasContents)
    {
        (long least, long most) = (range?.LeastBytes ?? 0, range?.MostBytes ?? 0);
        if (least < 0 || most < 0) { throw Refusal.Invalid("a capacity must not be negative"); }
        most = Math.Min(most == 0 ? long.MaxValue : most, ClusterLimits.MaxImageBytes);
        if (least == 0 && !hasContents) { least = Math.Min(UsualBytes, most - (most % Units.BlockBytes)); }
        long size = least <= floorBytes ? floorBytes : least > most ? least : Units.RoundUp(least, Units.BlockBytes);
        return size <= most ? size
            : throw Refusal.OutOfRange($"the volume would have {size} bytes, and may have at most {most}");
    }

    /// <summary>Compares a volume with the class. A limit that is not set yet is no difference.</summary>
    /// <returns>Null if the volume can serve these uses.</returns>
    public string? WhyNot(KnownVolume volume, VolumeUse[] uses) =>
        Pool is not null && Pool != volume.Spec.Pool ? "it lies in another pool"
        : IsEncrypted == (volume.Image.Encryption is null) ? "its encryption differs"
        : _limits.Exists(one => (volume.Image.Limits[one.Kind] ?? one.Value) != one.Value) ? "its limits differ"
        : volume.Image.Writers.Most == 1 && Array.Exists(uses, use => use.IsShared) ? "it allows only one writer"
        : Array.Find(uses, use => use.WhyNot is not null)?.WhyNot;

    /// <summary>Sets the named limits in one step, and leaves the others.</summary>
    public void Limit(ClusterLink cluster, ImageSpec spec)
    {
        if (_limits.Count == 0) { return; }
        LimitRequest request = new() { Pool = spec.Pool, Image = spec.Image, Set = { _limits } };
        cluster.Ask($"the limits of {spec} were not set", new ControlRequest { ImageLimit = request });
    }

    /// <summary>True for the older names of the provisioner's own parameters. It obeys them, but passes them on. The
    /// file system also arrives in each capability.</summary>
    private static bool IsOfProvisioner(string name) => name.Equals("fsType", StringComparison.OrdinalIgnoreCase)
        || name.Split("Secret") is
            ["csiProvisioner" or "csiControllerPublish" or "csiNodeStage" or "csiNodePublish", "Name" or "Namespace"];

    private void AddLimit(string name, string text, string otherNames)
    {
        if (name.StartsWith(CsiLabels.SideCarPrefix, StringComparison.Ordinal)) { return; }
        string[] names = Array.ConvertAll(LimitText.Kinds, LimitText.NameOf);
        LimitKind kind = Array.IndexOf(names, name) is >= 0 and int at ? LimitText.Kinds[at]
            : throw Refusal.Invalid($"the parameter '{name}' is none of {otherNames}{string.Join(", ", names)}");
        _limits.RemoveAll(one => one.Kind == kind);
        _limits.Add(new LimitRecord { Kind = kind, Value = LimitText.Parse(kind, name, text) });
    }
}
