using Fastblock.Native.Linux;

namespace Fastblock.Native.OpenSsl;

/// <summary>Functions for TLS: ssl(7), bio(7). The constants are those of ssl.h and tls1.h.</summary>
internal sealed unsafe class TlsFunctions(SharedLibrary crypto, SharedLibrary ssl)
{
    public const int SSL_ERROR_WANT_READ = 2;
    public const int SSL_ERROR_ZERO_RETURN = 6;
    public const int SSL_CTRL_SET_SESS_CACHE_MODE = 44;
    public const int SSL_CTRL_SET_MIN_PROTO_VERSION = 123;
    public const int SSL_CTRL_SET_MAX_PROTO_VERSION = 124;
    public const int TLS1_2_VERSION = 0x0303;
    public const int TLS1_3_VERSION = 0x0304;
    public const int SSL_VERIFY_PEER = 1;
    public const int SSL_VERIFY_FAIL_IF_NO_PEER_CERT = 2;
    public const int SSL_TLSEXT_ERR_OK = 0;
    public const int SSL_TLSEXT_ERR_ALERT_FATAL = 2;
    public const int SSL_FILETYPE_PEM = 1;
    public const int SSL_FILETYPE_ASN1 = 2;
    public const ulong SSL_OP_NO_RENEGOTIATION = 1UL << 30;
    public const ulong SSL_OP_NO_TICKET = 1UL << 14;

    // ---- settings that connections share ----

    public readonly delegate* unmanaged<void*> TLS_method = (delegate* unmanaged<void*>)ssl.Find("TLS_method");
    public readonly delegate* unmanaged<void*, void*> SSL_CTX_new =
        (delegate* unmanaged<void*, void*>)ssl.Find("SSL_CTX_new");
    public readonly delegate* unmanaged<void*, void> SSL_CTX_free =
        (delegate* unmanaged<void*, void>)ssl.Find("SSL_CTX_free");
    public readonly delegate* unmanaged<void*, int, long, void*, long> SSL_CTX_ctrl =
        (delegate* unmanaged<void*, int, long, void*, long>)ssl.Find("SSL_CTX_ctrl");
    public readonly delegate* unmanaged<void*, ulong, ulong> SSL_CTX_set_options =
        (delegate* unmanaged<void*, ulong, ulong>)ssl.Find("SSL_CTX_set_options");
    public readonly delegate* unmanaged<void*, nuint, int> SSL_CTX_set_num_tickets =
        (delegate* unmanaged<void*, nuint, int>)ssl.Find("SSL_CTX_set_num_tickets");

    /// <summary>Ciphers of TLS 1.3.</summary>
    public readonly delegate* unmanaged<void*, byte*, int> SSL_CTX_set_ciphersuites =
        (delegate* unmanaged<void*, byte*, int>)ssl.Find("SSL_CTX_set_ciphersuites");

    /// <summary>Ciphers up to TLS 1.2.</summary>
    public readonly delegate* unmanaged<void*, byte*, int> SSL_CTX_set_cipher_list =
        (delegate* unmanaged<void*, byte*, int>)ssl.Find("SSL_CTX_set_cipher_list");
    public readonly delegate* unmanaged<void*, void*, int> SSL_CTX_use_certificate =
        (delegate* unmanaged<void*, void*, int>)ssl.Find("SSL_CTX_use_certificate");
    public readonly delegate* unmanaged<void*, void*, int> SSL_CTX_use_PrivateKey =
        (delegate* unmanaged<void*, void*, int>)ssl.Find("SSL_CTX_use_PrivateKey");
    public readonly delegate* unmanaged<void*, byte*, int> SSL_CTX_use_certificate_chain_file =
        (delegate* unmanaged<void*, byte*, int>)ssl.Find("SSL_CTX_use_certificate_chain_file");
    public readonly delegate* unmanaged<void*, byte*, int, int> SSL_CTX_use_PrivateKey_file =
        (delegate* unmanaged<void*, byte*, int, int>)ssl.Find("SSL_CTX_use_PrivateKey_file");
    public readonly delegate* unmanaged<void*, int> SSL_CTX_check_private_key =
        (delegate* unmanaged<void*, int>)ssl.Find("SSL_CTX_check_private_key");
    public readonly delegate* unmanaged<void*, byte*, byte*, int> SSL_CTX_load_verify_locations =
        (delegate* unmanaged<void*, byte*, byte*, int>)ssl.Find("SSL_CTX_load_verify_locations");
    public readonly delegate* unmanaged<void*, int, void*, void> SSL_CTX_set_verify =
        (delegate* unmanaged<void*, int, void*, void>)ssl.Find("SSL_CTX_set_verify");

    /// <summary>Context, int (*)(X509_STORE_CTX *, void *), argument.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, void> SSL_CTX_set_cert_verify_callback =
        (delegate* unmanaged<void*, void*, void*, void>)ssl.Find("SSL_CTX_set_cert_verify_callback");

    /// <summary>Context, protocols with their lengths in front, bytes; 0 = success.</summary>
    public readonly delegate* unmanaged<void*, byte*, uint, int> SSL_CTX_set_alpn_protos =
        (delegate* unmanaged<void*, byte*, uint, int>)ssl.Find("SSL_CTX_set_alpn_protos");

    /// <summary>Context, int (*)(SSL *, const byte **out, byte *outlen, const byte *in, uint inlen, void *),
    /// argument.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, void> SSL_CTX_set_alpn_select_cb =
        (delegate* unmanaged<void*, void*, void*, void>)ssl.Find("SSL_CTX_set_alpn_select_cb");

    /// <summary>Context, uint (*)(SSL *, const char *identity, byte *psk, uint max): TLS 1.2 and 1.3.</summary>
    public readonly delegate* unmanaged<void*, void*, void> SSL_CTX_set_psk_server_callback =
        (delegate* unmanaged<void*, void*, void>)ssl.Find("SSL_CTX_set_psk_server_callback");

    // ---- one connection ----

    public readonly delegate* unmanaged<void*, void*> SSL_new = (delegate* unmanaged<void*, void*>)ssl.Find("SSL_new");
    public readonly delegate* unmanaged<void*, void> SSL_free =
        (delegate* unmanaged<void*, void>)ssl.Find("SSL_free");

    /// <summary>Connection, BIO to read from, BIO to write to; it owns them.</summary>
    public readonly delegate* unmanaged<void*, void*, void*, void> SSL_set_bio =
        (delegate* unmanaged<void*, void*, void*, void>)ssl.Find("SSL_set_bio");
    public readonly delegate* unmanaged<void*, void> SSL_set_accept_state =
        (delegate* unmanaged<void*, void>)ssl.Find("SSL_set_accept_state");
    public readonly delegate* unmanaged<void*, void> SSL_set_connect_state =
        (delegate* unmanaged<void*, void>)ssl.Find("SSL_set_connect_state");
    public readonly delegate* unmanaged<void*, int> SSL_do_handshake =
        (delegate* unmanaged<void*, int>)ssl.Find("SSL_do_handshake");
    public readonly delegate* unmanaged<void*, int, int> SSL_get_error =
        (delegate* unmanaged<void*, int, int>)ssl.Find("SSL_get_error");
    public readonly delegate* unmanaged<void*, byte*, int, int> SSL_read =
        (delegate* unmanaged<void*, byte*, int, int>)ssl.Find("SSL_read");
    public readonly delegate* unmanaged<void*, byte*, int, int> SSL_write =
        (delegate* unmanaged<void*, byte*, int, int>)ssl.Find("SSL_write");
    public readonly delegate* unmanaged<void*, int> SSL_shutdown =
        (delegate* unmanaged<void*, int>)ssl.Find("SSL_shutdown");

    /// <summary>The peer's certificate; the caller frees it. Null = it showed none.</summary>
    public readonly delegate* unmanaged<void*, void*> SSL_get1_peer_certificate =
        (delegate* unmanaged<void*, void*>)ssl.Find("SSL_get1_peer_certificate");
    public readonly delegate* unmanaged<void*, byte**, uint*, void> SSL_get0_alpn_selected =
        (delegate* unmanaged<void*, byte**, uint*, void>)ssl.Find("SSL_get0_alpn_selected");

    /// <summary>Connection, result, its bytes, label, its bytes, context, its bytes, 1 = there is a context.</summary>
    public readonly delegate* unmanaged<void*, byte*, nuint, byte*, nuint, byte*, nuint, int, int>
        SSL_export_keying_material =
        (delegate* unmanaged<void*, byte*, nuint, byte*, nuint, byte*, nuint, int, int>)ssl.Find(
            "SSL_export_keying_material");
    public readonly delegate* unmanaged<void*, int, void*, int> SSL_set_ex_data =
        (delegate* unmanaged<void*, int, void*, int>)ssl.Find("SSL_set_ex_data");
    public readonly delegate* unmanaged<void*, int, void*> SSL_get_ex_data =
        (delegate* unmanaged<void*, int, void*>)ssl.Find("SSL_get_ex_data");

    // ---- memory in place of a socket ----

    public readonly delegate* unmanaged<void*> BIO_s_mem = (delegate* unmanaged<void*>)crypto.Find("BIO_s_mem");
    public readonly delegate* unmanaged<void*, void*> BIO_new =
        (delegate* unmanaged<void*, void*>)crypto.Find("BIO_new");
    public readonly delegate* unmanaged<void*, byte*, int, int> BIO_read =
        (delegate* unmanaged<void*, byte*, int, int>)crypto.Find("BIO_read");
    public readonly delegate* unmanaged<void*, byte*, int, int> BIO_write =
        (delegate* unmanaged<void*, byte*, int, int>)crypto.Find("BIO_write");
    public readonly delegate* unmanaged<void*, nuint> BIO_ctrl_pending =
        (delegate* unmanaged<void*, nuint>)crypto.Find("BIO_ctrl_pending");
}
