using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport;

namespace Fastblock.Tests.Unit.Kit;

/// <summary>Keys of one process that knows the others from a list.</summary>
internal sealed class ListedKeys : IKeyRing
{
    private readonly Dictionary<PublicKey, PeerIdentity> _known = [];

    /// <param name="name">osd.N, mon.N, or the name of a client; null = a process without a key.</param>
    public ListedKeys(string? name)
    {
        if (name is null) { return; }
        SigningKey key = new(Digits(name));
        Own = new OwnKey(key, Certificate.Sign(key, name, key.Public, name, 1));
    }

    public OwnKey? Own { get; set; }
    public bool AdmitsPlain { get; set; }
    public bool Encrypts { get; set; }
    public bool IsProtecting { get; set; } = true;

    /// <summary>Makes both know each other.</summary>
    public static void Introduce(ListedKeys one, ListedKeys other)
    {
        one.Add(other.Own!.Certificate);
        other.Add(one.Own!.Certificate);
    }

    public void Add(Certificate certificate)
    {
        string[] parts = certificate.Name.Split('.');
        PeerRole role = parts[0] switch { "osd" => PeerRole.Osd, "mon" => PeerRole.Mon, _ => PeerRole.Client };
        uint node = role is PeerRole.Client ? 0
            : uint.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture);
        _known[certificate.Key] = new PeerIdentity(role, node, certificate.Name, certificate.Key);
    }

    public void Forget(PublicKey key) => _ = _known.Remove(key);

    public bool Protects(NetAddress address) => IsProtecting;

    public bool IsRetired(PeerIdentity osd) => !_known.ContainsKey(osd.Key);

    public string? Judge(Certificate certificate, out PeerIdentity? identity) =>
        _known.TryGetValue(certificate.Key, out identity) ? null
            : $"this cluster does not know the key {certificate.Key}";

    /// <summary>The same name gives the same key, and others give others.</summary>
    private static byte[] Digits(string name)
    {
        byte[] secret = new byte[SigningKey.SecretBytes];
        Digest.Compute(DigestKind.Sha256, System.Text.Encoding.ASCII.GetBytes(name), secret);
        return secret;
    }
}
