using System;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Roles.Shared.HostKeys;

/// <summary>A secret for DH-HMAC-CHAP, by which hosts and subsystems prove who they are: <c>DHHC-1:01:...:</c>, as
/// <c>nvme gen-dhchap-key</c> makes it. Immutable.</summary>
internal sealed class ChapSecret
{
    public const string Prefix = "DHHC-1";

    private readonly DigestKind? _digest; // null = the secret is the key itself
    private readonly byte[] _secret;

    private ChapSecret(DigestKind? digest, byte[] secret) => (_digest, _secret) = (digest, secret);

    /// <summary>Returns the text of a new secret, as <c>nvme gen-dhchap-key -m 1</c> would.</summary>
    public static string Generate()
    {
        const int Sha256 = 1;
        Span<byte> secret = stackalloc byte[32];
        KernelSecrets.Instance.Fill(secret);
        return SecretText.Write(Prefix, Sha256, secret);
    }

    /// <returns>Null, or what is wrong with the text.</returns>
    public static string? Read(string text, out ChapSecret? secret)
    {
        string? wrong = SecretText.Read(text, Prefix, out int digest, out byte[] bytes);
        if (wrong is null && digest > 3) { wrong = $"it names digest {digest}, but there are 00 to 03"; }
        secret = wrong is not null ? null : new ChapSecret(digest switch
        {
            1 => DigestKind.Sha256,
            2 => DigestKind.Sha384,
            3 => DigestKind.Sha512,
            _ => null,
        }, bytes);
        return wrong;
    }

    /// <summary>Returns the key of one host or subsystem, which differs from those of others with the same
    /// secret.</summary>
    public byte[] KeyOf(string nqn)
    {
        if (_digest is not { } digest) { return _secret; }
        byte[] key = new byte[(int)digest];
        Digest.Hmac(digest, _secret, Encoding.ASCII.GetBytes($"{nqn}NVMe-over-Fabrics"), key);
        return key;
    }

    public override string ToString() => Prefix; // never the secret
}
