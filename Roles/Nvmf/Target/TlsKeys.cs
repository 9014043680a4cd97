using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport.Tls;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Keys of the hosts that connect by TLS. A host names its key by both NQNs: <c>NVMe0R01 HOST SUBSYSTEM</c>,
/// or <c>NVMe1R01 HOST SUBSYSTEM MARK</c>. Safe on every thread.</summary>
internal sealed class TlsKeys : IPskSource
{
    /// <summary>Longest text from which a key can be derived.</summary>
    private const int MaxContextChars = 255;

    private Dictionary<(string Host, string Subsystem), TlsSecret> _keys = [];

    /// <summary>Replaces the keys of a subsystem.</summary>
    public void Set(string subsystem, SubsystemSecrets secrets)
    {
        Dictionary<(string Host, string Subsystem), TlsSecret> keys = [];
        foreach (KeyValuePair<(string Host, string Subsystem), TlsSecret> one in _keys)
        {
            if (one.Key.Subsystem != subsystem) { keys.Add(one.Key, one.Value); }
        }
        foreach ((string host, HostSecrets one) in secrets.Hosts)
        {
            if (one.Tls is { } key) { keys.Add((host, subsystem), key); }
        }
        Volatile.Write(ref _keys, keys);
    }

    public PskSecret? Find(string identity)
    {
        string[] parts = identity.Split(' ');
        bool isOld = parts.Length == 3, isNew = parts.Length == 4;
        string digest = parts[0].Length == 8 ? parts[0][6..] : "";
        if (!(isOld && parts[0] == $"NVMe0R{digest}") && !(isNew && parts[0] == $"NVMe1R{digest}")) { return null; }
        (string host, string subsystem) = (parts[1], parts[2]);
        DigestKind kind = digest switch { "01" => DigestKind.Sha256, "02" => DigestKind.Sha384, _ => 0 };
        if (Find(host, subsystem) is not { } key || key.Kind != kind) { return null; }
        string context = isNew ? $"{digest} {parts[3]}" : identity;
        if (context.Length > MaxContextChars) { return null; }
        // Only the mark of a key that depends on the host tells the two derivations apart.
        List<byte[]> keys = [];
        foreach (bool isLegacy in (bool[])[false, true])
        {
            if (isOld || parts[3] == key.MarkOf(host, subsystem, isLegacy))
            {
                keys.Add(key.KeyOf(host, context, isLegacy));
            }
        }
        return keys.Count == 0 ? null
            : new PskSecret(keys[0], kind == DigestKind.Sha384) { OtherKey = keys.Count > 1 ? keys[1] : null };
    }

    /// <summary>Returns the host that an accepted identity names.</summary>
    public static (string Host, string Subsystem) NamesOf(string identity) =>
        identity.Split(' ') is [_, string host, string subsystem, ..] ? (host, subsystem) : ("", "");

    /// <summary>Finds a key. For discovery, a host uses the key of any subsystem.</summary>
    private TlsSecret? Find(string host, string subsystem)
    {
        Dictionary<(string Host, string Subsystem), TlsSecret> keys = Volatile.Read(ref _keys);
        if (keys.TryGetValue((host, subsystem), out TlsSecret? key)) { return key; }
        foreach (KeyValuePair<(string Host, string Subsystem), TlsSecret> one in keys)
        {
            if (subsystem == Nqns.Discovery && one.Key.Host == host) { return one.Value; }
        }
        return null;
    }
}
