using Fastblock.Native.Linux;

namespace Fastblock.Native.OpenSsl;

/// <summary>Functions for TLS over streams that are no sockets: BIO_meth_new(3). Also those for shared secrets and for
/// the checks of certificates.</summary>
internal sealed unsafe class TlsStreamFunctions(SharedLibrary crypto, SharedLibrary ssl)
{
    public const int BIO_TYPE_SOURCE_SINK = 0x400;
    public const int BIO_FLAGS_READ = 1;
    public const int BIO_FLAGS_SHOULD_RETRY = 8;
    public const int BIO_CTRL_FLUSH = 11;
    public const int SSL_CTRL_SET_DH_AUTO = 118;
    public const int SSL_CLIENT_HELLO_SUCCESS = 1;
    public const int TLSEXT_TYPE_psk = 41;
    public const int X509_V_FLAG_CRL_CHECK = 4;
    public const int X509_V_FLAG_CRL_CHECK_ALL = 8;
    public const int X509_V_ERR_UNABLE_TO_GET_CRL = 3;
    public const int X509_V_ERR_CRL_NOT_YET_VALID = 11;
    public const int X509_V_ERR_CRL_HAS_EXPIRED = 12;
    public const int X509_V_ERR_KEYUSAGE_NO_CRL_SIGN = 35;
    public const ulong SSL_OP_CIPHER_SERVER_PREFERENCE = 1UL << 22;

    // ---- a BIO of one's own ----

    public readonly delegate* unmanaged<int> BIO_get_new_index =
        (delegate* unmanaged<int>)crypto.Find("BIO_get_new_index");
    public readonly delegate* unmanaged<int, byte*, void*> BIO_meth_new =
        (delegate* unmanaged<int, byte*, void*>)crypto.Find("BIO_meth_new");

    /// <summary>Method, int (*)(BIO *, char *, int).</summary>
    public readonly delegate* unmanaged<void*, void*, int> BIO_meth_set_read =
        (delegate* unmanaged<void*, void*, int>)crypto.Find("BIO_meth_set_read");

    /// <summary>Method, int (*)(BIO *, const char *, int).</summary>
    public readonly delegate* unmanaged<void*, void*, int> BIO_meth_set_write =
        (delegate* unmanaged<void*, void*, int>)crypto.Find("BIO_meth_set_write");

    /// <summary>Method, long (*)(BIO *, int, long, void *).</summary>
    public readonly delegate* unmanaged<void*, void*, int> BIO_meth_set_ctrl =
        (delegate* unmanaged<void*, void*, int>)crypto.Find("BIO_meth_set_ctrl");
    public readonly delegate* unmanaged<void*, void*, void> BIO_set_data =
        (delegate* unmanaged<void*, void*, void>)crypto.Find("BIO_set_data");
    public readonly delegate* unmanaged<void*, void*> BIO_get_data =
        (delegate* unmanaged<void*, void*>)crypto.Find("BIO_get_data");
    public readonly delegate* unmanaged<void*, int, void> BIO_set_init =
        (delegate* unmanaged<void*, int, void>)crypto.Find("BIO_set_init");
    public readonly delegate* unmanaged<void*, int, void> BIO_set_flags =
        (delegate* unmanaged<void*, int, void>)crypto.Find("BIO_set_flags");
    public readonly delegate* unmanaged<void*, int, void> BIO_clear_flags =
        (delegate* unmanaged<void*, int, void>)crypto.Find("BIO_clear_flags");

    // ---- shared secrets of TLS 1.3 ----

    /// <summary>Context, int (*)(SSL *, const byte *identity, size_t, SSL_SESSION **).</summary>
    public readonly delegate* unmanaged<void*, void*, void> SSL_CTX_set_psk_find_session_callback =
        (delegate* unmanaged<void*, void*, void>)ssl.Find("SSL_CTX_set_psk_find_session_callback");

    /// <summary>Context, name of this server's sessions, its bytes.</summary>
    public readonly delegate* unmanaged<void*, byte*, uint, int> SSL_CTX_set_session_id_context =
        (delegate* unmanaged<void*, byte*, uint, int>)ssl.Find("SSL_CTX_set_session_id_context");
    public readonly delegate* unmanaged<void*> SSL_SESSION_new =
        (delegate* unmanaged<void*>)ssl.Find("SSL_SESSION_new");
    public readonly delegate* unmanaged<void*, void> SSL_SESSION_free =
        (delegate* unmanaged<void*, void>)ssl.Find("SSL_SESSION_free");
    public readonly delegate* unmanaged<void*, byte*, nuint, int> SSL_SESSION_set1_master_key =
        (delegate* unmanaged<void*, byte*, nuint, int>)ssl.Find("SSL_SESSION_set1_master_key");
    public readonly delegate* unmanaged<void*, void*, int> SSL_SESSION_set_cipher =
        (delegate* unmanaged<void*, void*, int>)ssl.Find("SSL_SESSION_set_cipher");
    public readonly delegate* unmanaged<void*, int, int> SSL_SESSION_set_protocol_version =
        (delegate* unmanaged<void*, int, int>)ssl.Find("SSL_SESSION_set_protocol_version");

    /// <summary>Connection, the cipher's two bytes.</summary>
    public readonly delegate* unmanaged<void*, byte*, void*> SSL_CIPHER_find =
        (delegate* unmanaged<void*, byte*, void*>)ssl.Find("SSL_CIPHER_find");

    /// <summary>Context, int (*)(SSL *, int *alert, void *), its last argument.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, void> SSL_CTX_set_client_hello_cb =
        (delegate* unmanaged<void*, void*, void*, void>)ssl.Find("SSL_CTX_set_client_hello_cb");

    /// <summary>Connection, type of the extension, its data, their length.</summary>
    public readonly delegate* unmanaged<void*, uint, byte**, nuint*, int> SSL_client_hello_get0_ext =
        (delegate* unmanaged<void*, uint, byte**, nuint*, int>)ssl.Find("SSL_client_hello_get0_ext");
    public readonly delegate* unmanaged<void*, int> SSL_clear = (delegate* unmanaged<void*, int>)ssl.Find("SSL_clear");
    public readonly delegate* unmanaged<void*, byte*, int> SSL_set_ciphersuites =
        (delegate* unmanaged<void*, byte*, int>)ssl.Find("SSL_set_ciphersuites");

    // ---- certificates ----

    public readonly delegate* unmanaged<void*, void*> SSL_CTX_get_cert_store =
        (delegate* unmanaged<void*, void*>)ssl.Find("SSL_CTX_get_cert_store");
    public readonly delegate* unmanaged<void*> X509_LOOKUP_file =
        (delegate* unmanaged<void*>)crypto.Find("X509_LOOKUP_file");
    public readonly delegate* unmanaged<void*, void*, void*> X509_STORE_add_lookup =
        (delegate* unmanaged<void*, void*, void*>)crypto.Find("X509_STORE_add_lookup");
    public readonly delegate* unmanaged<void*, nuint, int> X509_STORE_set_flags =
        (delegate* unmanaged<void*, nuint, int>)crypto.Find("X509_STORE_set_flags");

    /// <summary>Lookup, path, type of the file. Returns the number of lists.</summary>
    public readonly delegate* unmanaged<void*, byte*, int, int> X509_load_crl_file =
        (delegate* unmanaged<void*, byte*, int, int>)crypto.Find("X509_load_crl_file");
    public readonly delegate* unmanaged<void*, int> X509_STORE_CTX_get_error =
        (delegate* unmanaged<void*, int>)crypto.Find("X509_STORE_CTX_get_error");
    public readonly delegate* unmanaged<void*, void*> X509_STORE_CTX_get0_cert =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_STORE_CTX_get0_cert");
    public readonly delegate* unmanaged<void*, int, void*> X509_STORE_CTX_get_ex_data =
        (delegate* unmanaged<void*, int, void*>)crypto.Find("X509_STORE_CTX_get_ex_data");
    public readonly delegate* unmanaged<int> SSL_get_ex_data_X509_STORE_CTX_idx =
        (delegate* unmanaged<int>)ssl.Find("SSL_get_ex_data_X509_STORE_CTX_idx");
    public readonly delegate* unmanaged<nint, byte*> X509_verify_cert_error_string =
        (delegate* unmanaged<nint, byte*>)crypto.Find("X509_verify_cert_error_string");

    /// <summary>Context, int (*)(char *, int, int, void *), which returns the length of a passphrase.</summary>
    public readonly delegate* unmanaged<void*, void*, void> SSL_CTX_set_default_passwd_cb =
        (delegate* unmanaged<void*, void*, void>)ssl.Find("SSL_CTX_set_default_passwd_cb");
    public readonly delegate* unmanaged<void*, void*> SSL_CTX_get0_certificate =
        (delegate* unmanaged<void*, void*>)ssl.Find("SSL_CTX_get0_certificate");
    public readonly delegate* unmanaged<void*, void*> X509_get0_notAfter =
        (delegate* unmanaged<void*, void*>)crypto.Find("X509_get0_notAfter");

    /// <summary>Days, seconds, from, to; null = this moment.</summary>
    public readonly delegate* unmanaged<int*, int*, void*, void*, int> ASN1_TIME_diff =
        (delegate* unmanaged<int*, int*, void*, void*, int>)crypto.Find("ASN1_TIME_diff");
}
