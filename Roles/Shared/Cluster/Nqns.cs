using System;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>NVMe qualified names of hosts and subsystems. Operators may give a subsystem a short name instead, which
/// stands for an NQN that no other cluster has.</summary>
internal static class Nqns
{
    /// <summary>The subsystem by which hosts discover all others, as the NVMe specification names it.</summary>
    public const string Discovery = "nqn.2014-08.org.nvmexpress.discovery";

    public const string Rule =
        "an NQN looks like nqn.2014-08.org.nvmexpress:uuid:6fa459ea-ee8a-4ca4-894e-db77e160355e: 'nqn.', year and "
        + "month, a domain backwards, and more after a colon; at most 223 characters without blanks";

    private const string Own = "nqn.2026-01.io.fastblock:";
    private const int MaxSerialChars = 20;

    /// <summary>True for "nqn.YYYY-MM.REVERSED.DOMAIN" with or without ":MORE". Only printable ASCII characters without
    /// blanks are allowed: an NQN is part of keys, logs and command lines.</summary>
    public static bool IsValid(string nqn)
    {
        if (nqn.Length is < 13 or > ClusterLimits.MaxNqnChars || !nqn.StartsWith("nqn.", StringComparison.Ordinal))
        {
            return false;
        }
        for (int i = 0; i < nqn.Length; i++)
        {
            bool isRight = i switch
            {
                8 => nqn[i] == '-',
                11 => nqn[i] == '.',
                >= 4 and < 11 => char.IsAsciiDigit(nqn[i]),
                _ => nqn[i] is > ' ' and < '\x7F',
            };
            if (!isRight) { return false; }
        }
        return nqn[12] is not (':' or '.');
    }

    /// <summary>True for a serial number: 1 to 20 letters, digits, '.', '_' or '-'. Device names on hosts have
    /// it.</summary>
    public static bool IsSerial(string serial) => serial.Length <= MaxSerialChars && Names.IsValid(serial);

    /// <summary>Returns the NQN of a subsystem. The name has part of the cluster's uuid: hosts take subsystems with the
    /// same NQN for one.</summary>
    /// <param name="name">A name such as those of images, or an NQN, which is returned as it is.</param>
    /// <returns>Null if the text is neither.</returns>
    public static string? Resolve(Guid cluster, string name) =>
        name.StartsWith("nqn.", StringComparison.OrdinalIgnoreCase) ? (IsValid(name) ? name : null)
        : Names.IsValid(name) ? $"{PrefixOf(cluster)}{name}" : null;

    /// <summary>Returns the NQN under which a gateway serves a single image by default. It differs for another image of
    /// the same name and for another block size, and no short name stands for it.</summary>
    /// <param name="name">POOL/IMAGE or POOL/IMAGE@SNAP, for humans.</param>
    public static string OfImage(Guid cluster, string name, NamespaceInfo volume)
    {
        string words = name.Replace('/', '.').Replace('@', '.');
        string snapshot = volume.Snapshot == 0 ? "" : $"-{volume.Snapshot}";
        string blocks = volume.HasLargeBlocks ? "-4k" : "";
        return $"{PrefixOf(cluster)}{(Names.IsValid(words) ? words : "image")}:{volume.Image.Value}{snapshot}{blocks}";
    }

    /// <summary>Returns the short name of a subsystem, or the whole NQN if it has none.</summary>
    public static string Shorten(Guid cluster, string nqn)
    {
        string prefix = PrefixOf(cluster);
        return nqn.StartsWith(prefix, StringComparison.Ordinal) && Names.IsValid(nqn[prefix.Length..])
            ? nqn[prefix.Length..] : nqn;
    }

    private static string PrefixOf(Guid cluster) => $"{Own}{cluster.ToString()[..8]}:";
}
