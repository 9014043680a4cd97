using System;
using System.Collections.Generic;
using System.Net;
using System.Text;
using Fastblock.Native.Base;

namespace Fastblock.Native.OpenSsl;

/// <summary>An ECDSA key on the curve P-256, and its certificates for HTTPS. Browsers do not accept the Ed25519 of
/// <see cref="SigningKey"/>. Immutable.</summary>
internal sealed unsafe class WebKey
{
    public const int SecretBytes = 32;

    private const int IdBytes = 20;

    /// <param name="secret">32 random bytes.</param>
    public WebKey(ReadOnlySpan<byte> secret)
    {
        Invariant.Require(secret.Length == SecretBytes);
        Der = [.. Head, .. secret, .. Curve];
        Der[Head.Length] &= 0x7F; // the number must be below the order of the curve
        Span<byte> digest = stackalloc byte[(int)DigestKind.Sha256];
        Digest.Compute(DigestKind.Sha256, Der, digest);
        Id = Convert.ToHexStringLower(digest[..IdBytes]);
    }

    /// <summary>The secret key, as an ECPrivateKey of RFC 5915.</summary>
    public byte[] Der { get; }

    /// <summary>Public name of the key, in hex digits.</summary>
    public string Id { get; }

    private static ReadOnlySpan<byte> Head => [0x30, 0x31, 0x02, 0x01, 0x01, 0x04, SecretBytes];

    private static ReadOnlySpan<byte> Curve => [0xA0, 0x0A, 0x06, 0x08, 0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07];

    /// <returns>Null unless the bytes are those of <see cref="Der"/>.</returns>
    public static WebKey? TryRead(ReadOnlySpan<byte> der)
    {
        if (der.Length != Head.Length + SecretBytes + Curve.Length) { return null; }
        WebKey key = new(der.Slice(Head.Length, SecretBytes));
        return der.SequenceEqual(key.Der) ? key : null;
    }

    /// <summary>Signs this key's certificate as an authority that may vouch for addresses, but for no domain.</summary>
    public byte[] SignAsAuthority(string name, ulong serial) => Sign(name, this, name, serial,
    [
        ("basicConstraints", "critical,CA:TRUE,pathlen:0"),
        ("keyUsage", "critical,keyCertSign"),
        ("nameConstraints", "critical,permitted;DNS:invalid"),
    ]);

    /// <summary>Signs the certificate of a server.</summary>
    /// <param name="issuer">Name of this key as an authority.</param>
    public byte[] SignServer(string issuer, WebKey server, string name, IEnumerable<IPAddress> addresses, ulong serial)
    {
        List<string> names = [];
        // OpenSSL reads no scope behind an address of IPv6.
        foreach (IPAddress address in addresses) { names.Add($"IP:{new IPAddress(address.GetAddressBytes())}"); }
        return Sign(issuer, server, name, serial,
        [
            ("basicConstraints", "critical,CA:FALSE"),
            ("keyUsage", "critical,digitalSignature"),
            ("extendedKeyUsage", "serverAuth"),
            ("subjectAltName", string.Join(',', names)),
            ("authorityKeyIdentifier", $"DER:30168014{Id}"),
        ]);
    }

    private byte[] Sign(string issuer, WebKey holder, string name, ulong serial,
        ReadOnlySpan<(string Name, string Value)> extensions)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        void* signer = Open(), held = holder.Open();
        void* certificate = Certificate.Draft(issuer, held, name, serial);
        Extend(certificate, "subjectKeyIdentifier", holder.Id);
        foreach ((string extension, string value) in extensions) { Extend(certificate, extension, value); }
        byte[] der = Certificate.Complete(certificate, signer, api.EVP_sha256());
        api.EVP_PKEY_free(signer);
        api.EVP_PKEY_free(held);
        return der;
    }

    private static void Extend(void* certificate, string name, string value)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        fixed (byte* key = Encoding.ASCII.GetBytes(name + '\0'), text = Encoding.ASCII.GetBytes(value + '\0'))
        {
            void* extension = api.X509V3_EXT_nconf(null, null, key, text);
            Invariant.Require(extension is not null && api.X509_add_ext(certificate, extension, -1) == 1);
            api.X509_EXTENSION_free(extension);
        }
    }

    private void* Open()
    {
        fixed (byte* from = Der)
        {
            byte* at = from;
            void* pair = OpenSslLibrary.Api.Keys.d2i_AutoPrivateKey(null, &at, Der.Length);
            Invariant.Require(pair is not null);
            return pair;
        }
    }
}
