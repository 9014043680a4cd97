using System;
using System.Text;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Roles.Shared.HostKeys;

/// <summary>A pre-shared key for NVMe/TCP over TLS: <c>NVMeTLSkey-1:01:...:</c>, as <c>nvme gen-tls-key</c> makes it.
/// Immutable.</summary>
internal sealed class TlsSecret
{
    public const string Prefix = "NVMeTLSkey-1";

    private readonly bool _isRetained; // the secret is used as it is, not made different for each host
    private readonly byte[] _secret;

    private TlsSecret(bool isRetained, byte[] secret) => (_isRetained, _secret) = (isRetained, secret);

    /// <summary>Digest that belongs to the key: both have the same length.</summary>
    public DigestKind Kind => (DigestKind)_secret.Length;

    /// <returns>Null, or what is wrong with the text.</returns>
    public static string? Read(string text, out TlsSecret? secret)
    {
        string? wrong = SecretText.Read(text, Prefix, out int digest, out byte[] bytes);
        wrong ??= (digest, bytes.Length) is (0, 32 or 48) or (1, 32) or (2, 48) ? null
            : $"digest {digest} does not go with {bytes.Length} bytes";
        secret = wrong is null ? new TlsSecret(isRetained: digest == 0, bytes) : null;
        return wrong;
    }

    /// <summary>Derives the key for one handshake.</summary>
    /// <param name="host">NQN of the host.</param>
    /// <param name="context">What the handshake is for, at most 255 characters: see <c>TlsKeys</c>.</param>
    /// <param name="isLegacy">True for the derivation of libnvme before 1.16, which is not that of the
    /// standard.</param>
    public byte[] KeyOf(string host, string context, bool isLegacy = false) =>
        Expand(RetainedOf(host, isLegacy), "nvme-tls-psk", context, isLegacy);

    /// <summary>Returns the text by which newer hosts say which of several keys they use.</summary>
    public string MarkOf(string host, string subsystem, bool isLegacy = false)
    {
        byte[] mark = new byte[_secret.Length];
        Digest.Hmac(Kind, RetainedOf(host, isLegacy), Encoding.ASCII.GetBytes($"{host} {subsystem} NVMe-over-Fabrics"),
            mark);
        return Convert.ToBase64String(mark);
    }

    /// <summary>Returns the key that the host keeps.</summary>
    public byte[] RetainedOf(string host, bool isLegacy = false) =>
        _isRetained ? _secret : Expand(_secret, "HostNQN", host, isLegacy);

    public override string ToString() => Prefix; // never the secret

    /// <summary>HKDF-Extract without salt, then HKDF-Expand-Label (RFC 8446, section 7.1). The legacy form has
    /// its low byte first, and no lengths before label and context.</summary>
    private byte[] Expand(byte[] secret, string label, string context, bool isLegacy)
    {
        Span<byte> extracted = stackalloc byte[_secret.Length];
        Digest.HkdfExtract(Kind, secret, salt: default, extracted);
        byte[] name = Encoding.ASCII.GetBytes($"tls13 {label}"), end = Encoding.ASCII.GetBytes(context);
        byte[] info = isLegacy ? [(byte)_secret.Length, 0, .. name, .. end]
            : [0, (byte)_secret.Length, (byte)name.Length, .. name, (byte)end.Length, .. end];
        byte[] key = new byte[_secret.Length];
        Digest.HkdfExpand(Kind, extracted, info, key);
        return key;
    }
}
