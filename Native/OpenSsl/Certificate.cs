using System;
using System.Text;
using Fastblock.Native.Base;

namespace Fastblock.Native.OpenSsl;

/// <summary>An X.509 certificate that ties a name to an Ed25519 key. It ends in the year 9999, since nothing in a
/// cluster looks at its dates. Immutable.</summary>
internal sealed unsafe class Certificate
{
    /// <summary>Length of the longest name (RFC 5280, ub-common-name).</summary>
    public const int MaxNameBytes = 64;

    private const int MaxBytes = 4096;

    private Certificate(byte[] der, string name, string issuer, PublicKey key) =>
        (Der, Name, Issuer, Key) = (der, name, issuer, key);

    /// <summary>The certificate as others read it.</summary>
    public byte[] Der { get; }

    /// <summary>Its common name.</summary>
    public string Name { get; }

    /// <summary>Common name of the signer.</summary>
    public string Issuer { get; }

    public PublicKey Key { get; }

    /// <summary>Signs a certificate. The same arguments give the same bytes.</summary>
    /// <param name="serial">Different for each certificate of this signer.</param>
    public static Certificate Sign(SigningKey signer, string issuer, PublicKey key, string name, ulong serial)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        void* pair = signer.Open(), half = SigningKey.OpenPublic(key);
        Invariant.Require(half is not null);
        void* certificate = Draft(issuer, half, name, serial);
        byte[] der = Complete(certificate, pair, digest: null);
        api.EVP_PKEY_free(pair);
        api.EVP_PKEY_free(half);
        return new Certificate(der, name, issuer, key);
    }

    /// <summary>Returns an unsigned certificate for a key of any kind, as OpenSSL holds them.</summary>
    internal static void* Draft(string issuer, void* key, string name, ulong serial)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        void* certificate = api.X509_new();
        Invariant.Require(certificate is not null);
        bool done = api.X509_set_version(certificate, 2) == 1
            && api.ASN1_INTEGER_set_uint64(api.X509_get_serialNumber(certificate), serial) == 1
            && SetTime(api.X509_getm_notBefore(certificate), "19700101000000Z\0"u8)
            && SetTime(api.X509_getm_notAfter(certificate), "99991231235959Z\0"u8)
            && SetName(api.X509_get_subject_name(certificate), name)
            && SetName(api.X509_get_issuer_name(certificate), issuer)
            && api.X509_set_pubkey(certificate, key) == 1;
        Invariant.Require(done);
        return certificate;
    }

    /// <summary>Signs and frees a <see cref="Draft"/>, and returns its bytes.</summary>
    internal static byte[] Complete(void* certificate, void* signer, void* digest)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        Invariant.Require(api.X509_sign(certificate, signer, digest) > 0);
        byte[] der = new byte[api.i2d_X509(certificate, null)];
        fixed (byte* to = der)
        {
            byte* at = to;
            Invariant.Require(api.i2d_X509(certificate, &at) == der.Length);
        }
        api.X509_free(certificate);
        return der;
    }

    /// <returns>Null if the bytes are no certificate of an Ed25519 key.</returns>
    public static Certificate? TryRead(ReadOnlySpan<byte> der)
    {
        if (der.Length is 0 or > MaxBytes) { return null; }
        void* certificate = Open(der);
        if (certificate is null) { return null; }
        Certificate? read = TryRead(certificate);
        OpenSslLibrary.Api.Keys.X509_free(certificate);
        return read;
    }

    /// <summary>Reads a certificate that OpenSSL holds, and leaves it there.</summary>
    internal static Certificate? TryRead(void* certificate)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        void* half = api.X509_get0_pubkey(certificate);
        byte* bytes = stackalloc byte[PublicKey.SizeBytes];
        nuint size = PublicKey.SizeBytes;
        bool isKnown = half is not null && api.EVP_PKEY_get_raw_public_key(half, bytes, &size) == 1
            && size == PublicKey.SizeBytes;
        int length = isKnown ? api.i2d_X509(certificate, null) : 0;
        api.ERR_clear_error();
        if (length is <= 0 or > MaxBytes) { return null; }
        byte[] der = new byte[length];
        fixed (byte* to = der)
        {
            byte* at = to;
            _ = api.i2d_X509(certificate, &at);
        }
        return new Certificate(der, NameOf(api.X509_get_subject_name(certificate)),
            NameOf(api.X509_get_issuer_name(certificate)),
            new PublicKey(new ReadOnlySpan<byte>(bytes, PublicKey.SizeBytes)));
    }

    /// <summary>True if the holder of <paramref name="signer"/> has signed this certificate.</summary>
    public bool IsSignedBy(PublicKey signer)
    {
        KeyFunctions api = OpenSslLibrary.Api.Keys;
        void* certificate = Open(Der), half = SigningKey.OpenPublic(signer);
        bool isSigned = certificate is not null && half is not null && api.X509_verify(certificate, half) == 1;
        if (certificate is not null) { api.X509_free(certificate); }
        if (half is not null) { api.EVP_PKEY_free(half); }
        api.ERR_clear_error();
        return isSigned;
    }

    /// <summary>Returns the certificate as OpenSSL holds it; the caller frees it. Null if it is none.</summary>
    internal static void* Open(ReadOnlySpan<byte> der)
    {
        fixed (byte* from = der)
        {
            byte* at = from;
            void* certificate = OpenSslLibrary.Api.Keys.d2i_X509(null, &at, der.Length);
            OpenSslLibrary.Api.Keys.ERR_clear_error();
            return certificate;
        }
    }

    private static bool SetTime(void* time, ReadOnlySpan<byte> text)
    {
        fixed (byte* bytes = text) { return OpenSslLibrary.Api.Keys.ASN1_TIME_set_string(time, bytes) == 1; }
    }

    private static bool SetName(void* name, string text)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(text);
        fixed (byte* from = bytes)
        {
            return OpenSslLibrary.Api.Keys.X509_NAME_add_entry_by_NID(name, KeyFunctions.NID_commonName,
                KeyFunctions.MBSTRING_ASC, from, bytes.Length, -1, 0) == 1;
        }
    }

    private static string NameOf(void* name)
    {
        byte* text = stackalloc byte[MaxNameBytes + 1];
        int length = OpenSslLibrary.Api.Keys.X509_NAME_get_text_by_NID(name, KeyFunctions.NID_commonName, text,
            MaxNameBytes + 1);
        length = Math.Clamp(length, 0, MaxNameBytes);
        for (int i = 0; i < length; i++)
        {
            if (text[i] is < 0x20 or > 0x7E) { text[i] = (byte)'?'; } // names reach logs and terminals
        }
        return Encoding.ASCII.GetString(text, length);
    }
}
