using Fastblock.Native.Linux;

namespace Fastblock.Native.OpenSsl;

/// <summary>Functions for keys, signatures and certificates: EVP_PKEY_new(3), EVP_DigestSign(3), X509_new(3). Also
/// those for errors.</summary>
internal sealed unsafe class KeyFunctions(SharedLibrary crypto)
{
    public const int EVP_PKEY_ED25519 = 1087;
    public const int NID_commonName = 13;
    public const int MBSTRING_ASC = 0x1001;

    public const ulong OPENSSL_INIT_NO_ATEXIT = 0x80000;

    /// <summary>Options, null.</summary>
    public readonly delegate* unmanaged<ulong, void*, int> OPENSSL_init_crypto =
        (delegate* unmanaged<ulong, void*, int>)crypto.Find("OPENSSL_init_crypto");

    /// <summary>Kind, engine, key, its bytes.</summary>
    public readonly delegate* unmanaged<int, void*, byte*, nuint, void*> EVP_PKEY_new_raw_private_key =
        (delegate* unmanaged<int, void*, byte*, nuint, void*>)crypto.Find("EVP_PKEY_new_raw_private_key");

    /// <inheritdoc cref="EVP_PKEY_new_raw_private_key"/>
    public readonly delegate* unmanaged<int, void*, byte*, nuint, void*> EVP_PKEY_new_raw_public_key =
        (delegate* unmanaged<int, void*, byte*, nuint, void*>)crypto.Find("EVP_PKEY_new_raw_public_key");
    public readonly delegate* unmanaged<void*, byte*, nuint*, int> EVP_PKEY_get_raw_public_key =
        (delegate* unmanaged<void*, byte*, nuint*, int>)crypto.Find("EVP_PKEY_get_raw_public_key");
    public readonly delegate* unmanaged<void*, void> EVP_PKEY_free =
        (delegate* unmanaged<void*, void>)crypto.Find("EVP_PKEY_free");
    public readonly delegate* unmanaged<void*> EVP_MD_CTX_new =
        (delegate* unmanaged<void*>)crypto.Find("EVP_MD_CTX_new");
    public readonly delegate* unmanaged<void*, void> EVP_MD_CTX_free =
        (delegate* unmanaged<void*, void>)crypto.Find("EVP_MD_CTX_free");

    /// <summary>Context, null, digest (none), engine, key.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, void*, void*, int> EVP_DigestSignInit =
        (delegate* unmanaged<void*, void*, void*, void*, void*, int>)crypto.Find("EVP_DigestSignInit");

    /// <summary>Context, signature, its bytes, data, its bytes.</summary>
    public readonly delegate* unmanaged<void*, byte*, nuint*, byte*, nuint, int> EVP_DigestSign =
        (delegate* unmanaged<void*, byte*, nuint*, byte*, nuint, int>)crypto.Find("EVP_DigestSign");

    /// <inheritdoc cref="EVP_DigestSignInit"/>
    public readonly delegate* unmanaged<void*, void*, void*, void*, void*, int> EVP_DigestVerifyInit =
        (delegate* unmanaged<void*, void*, void*, void*, void*, int>)crypto.Find("EVP_DigestVerifyInit");

    /// <inheritdoc cref="EVP_DigestSign"/>
    public readonly delegate* unmanaged<void*, byte*, nuint, byte*, nuint, int> EVP_DigestVerify =
        (delegate* unmanaged<void*, byte*, nuint, byte*, nuint, int>)crypto.Find("EVP_DigestVerify");

    public readonly delegate* unmanaged<void*> X509_new = (delegate* unmanaged<void*>)crypto.Find("X509_new");
    public readonly delegate* unmanaged<void*, void> X509_free =
        (delegate* unmanaged<void*, void>)crypto.Find("X509_free");
    public readonly delegate* unmanaged<void*, long, int> X509_set_version =
        (delegate* unmanaged<void*, long, int>)crypto.Find("X509_set_version");
    public readonly delegate* unmanaged<void*, void*> X509_get_serialNumber =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_get_serialNumber");
    public readonly delegate* unmanaged<void*, ulong, int> ASN1_INTEGER_set_uint64 =
        (delegate* unmanaged<void*, ulong, int>)crypto.Find("ASN1_INTEGER_set_uint64");
    public readonly delegate* unmanaged<void*, void*> X509_getm_notBefore =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_getm_notBefore");
    public readonly delegate* unmanaged<void*, void*> X509_getm_notAfter =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_getm_notAfter");
    public readonly delegate* unmanaged<void*, byte*, int> ASN1_TIME_set_string =
        (delegate* unmanaged<void*, byte*, int>)crypto.Find("ASN1_TIME_set_string");
    public readonly delegate* unmanaged<void*, void*> X509_get_subject_name =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_get_subject_name");
    public readonly delegate* unmanaged<void*, void*> X509_get_issuer_name =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_get_issuer_name");

    /// <summary>Name, NID, type, text, its bytes, place (-1 = the end), set (0 = a new one).</summary>
    public readonly delegate* unmanaged<void*, int, int, byte*, int, int, int, int> X509_NAME_add_entry_by_NID =
        (delegate* unmanaged<void*, int, int, byte*, int, int, int, int>)crypto.Find("X509_NAME_add_entry_by_NID");
    public readonly delegate* unmanaged<void*, int, byte*, int, int> X509_NAME_get_text_by_NID =
        (delegate* unmanaged<void*, int, byte*, int, int>)crypto.Find("X509_NAME_get_text_by_NID");
    public readonly delegate* unmanaged<void*, void*, int> X509_set_pubkey =
        (delegate* unmanaged<void*, void*, int>)crypto.Find("X509_set_pubkey");
    public readonly delegate* unmanaged<void*, void*> X509_get0_pubkey =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_get0_pubkey");
    public readonly delegate* unmanaged<void*, void*, void*, int> X509_sign =
        (delegate* unmanaged<void*, void*, void*, int>)crypto.Find("X509_sign");
    public readonly delegate* unmanaged<void*, void*, int> X509_verify =
        (delegate* unmanaged<void*, void*, int>)crypto.Find("X509_verify");

    /// <summary>Certificate, place of the bytes, which moves on; a null place = only the length.</summary>
    public readonly delegate* unmanaged<void*, byte**, int> i2d_X509 =
        (delegate* unmanaged<void*, byte**, int>)crypto.Find("i2d_X509");
    public readonly delegate* unmanaged<void**, byte**, long, void*> d2i_X509 =
        (delegate* unmanaged<void**, byte**, long, void*>)crypto.Find("d2i_X509");

    /// <summary>Null, place of the bytes, their number.</summary>
    public readonly delegate* unmanaged<void**, byte**, long, void*> d2i_AutoPrivateKey =
        (delegate* unmanaged<void**, byte**, long, void*>)crypto.Find("d2i_AutoPrivateKey");
    public readonly delegate* unmanaged<void*> EVP_sha256 = (delegate* unmanaged<void*>)crypto.Find("EVP_sha256");

    /// <summary>Null, null, name and value as in x509v3_config(5).</summary>
    public readonly delegate* unmanaged<void*, void*, byte*, byte*, void*> X509V3_EXT_nconf =
        (delegate* unmanaged<void*, void*, byte*, byte*, void*>)crypto.Find("X509V3_EXT_nconf");

    /// <summary>Certificate, extension, place (-1 = the end).</summary>
    public readonly delegate* unmanaged<void*, void*, int, int> X509_add_ext =
        (delegate* unmanaged<void*, void*, int, int>)crypto.Find("X509_add_ext");
    public readonly delegate* unmanaged<void*, void> X509_EXTENSION_free =
        (delegate* unmanaged<void*, void>)crypto.Find("X509_EXTENSION_free");

    public readonly delegate* unmanaged<ulong> ERR_get_error =
        (delegate* unmanaged<ulong>)crypto.Find("ERR_get_error");
    public readonly delegate* unmanaged<void> ERR_clear_error =
        (delegate* unmanaged<void>)crypto.Find("ERR_clear_error");
    public readonly delegate* unmanaged<ulong, byte*, nuint, void> ERR_error_string_n =
        (delegate* unmanaged<ulong, byte*, nuint, void>)crypto.Find("ERR_error_string_n");
}
