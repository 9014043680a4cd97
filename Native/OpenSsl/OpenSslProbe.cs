using System;

namespace Fastblock.Native.OpenSsl;

/// <summary>Tries the algorithms that a machine's settings of OpenSSL may forbid, as FIPS mode does. Everywhere else a
/// failure of one of them is a defect, which ends the process.</summary>
internal static unsafe class OpenSslProbe
{
    public const int SSL_CTRL_SET_GROUPS_LIST = 92;
    public const int SSL_CTRL_SET_SIGALGS_LIST = 98;

    /// <summary>Key exchange of the cluster's handshakes, as OpenSSL takes it.</summary>
    public static ReadOnlySpan<byte> Group => "X25519\0"u8;

    /// <summary>Their cipher.</summary>
    public static ReadOnlySpan<byte> Suite => "TLS_AES_128_GCM_SHA256\0"u8;

    /// <summary>Their signatures.</summary>
    public static ReadOnlySpan<byte> Signature => "ed25519\0"u8;

    /// <returns>Name of the first algorithm that fails; null = all work.</returns>
    public static string? FindForbidden(OpenSslLibrary library, ReadOnlySpan<byte> group)
    {
        string? forbidden = !MakesKeys(library.Keys) ? "Ed25519 keys"
            : ForbiddenInTls(library.Tls, group) ?? (DerivesKeys(library.Digests) ? null : "HKDF without a salt");
        library.Keys.ERR_clear_error();
        return forbidden;
    }

    private static bool MakesKeys(KeyFunctions api)
    {
        byte* secret = stackalloc byte[SigningKey.SecretBytes];
        void* pair = api.EVP_PKEY_new_raw_private_key(KeyFunctions.EVP_PKEY_ED25519, null, secret,
            SigningKey.SecretBytes);
        if (pair is not null) { api.EVP_PKEY_free(pair); }
        return pair is not null;
    }

    /// <summary>Asks TLS itself: the FIPS provider may make keys of a group that it does not offer there.</summary>
    private static string? ForbiddenInTls(TlsFunctions api, ReadOnlySpan<byte> group)
    {
        void* context = api.SSL_CTX_new(api.TLS_method());
        if (context is null) { return "TLS"; }
        string? forbidden;
        fixed (byte* groups = group, suite = Suite, signature = Signature)
        {
            forbidden = api.SSL_CTX_ctrl(context, SSL_CTRL_SET_GROUPS_LIST, 0, groups) != 1 ? "X25519"
                : api.SSL_CTX_ctrl(context, SSL_CTRL_SET_SIGALGS_LIST, 0, signature) != 1 ? "Ed25519 in TLS"
                : api.SSL_CTX_set_ciphersuites(context, suite) != 1 ? "AES-128-GCM in TLS" : null;
        }
        api.SSL_CTX_free(context);
        return forbidden;
    }

    /// <summary>TLS keys of NVMe hosts begin with an HMAC whose key is empty.</summary>
    private static bool DerivesKeys(DigestFunctions api)
    {
        byte* mac = stackalloc byte[Digest.MaxBytes];
        byte none = 0;
        uint done;
        return api.HMAC(api.EVP_sha256(), &none, 0, &none, 1, mac, &done) is not null;
    }
}
