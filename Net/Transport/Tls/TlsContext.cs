using System;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Net.Transport.Tls;

/// <summary>Keys and rules that the connections of a server share. Immutable, for all threads. TLS 1.2 and 1.3, no
/// tickets, no session cache, no renegotiation.</summary>
internal sealed unsafe class TlsContext : ITlsContextSource
{
    /// <summary>AES-128-GCM first: clients would often choose ChaCha20, which costs three times as much.</summary>
    private const string CiphersOfTls13 = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

    /// <summary>Only ciphers with forward secrecy and authenticated encryption.</summary>
    private const string CiphersOfTls12 = "ECDHE+aECDSA+AESGCM:ECDHE+aRSA+AESGCM:DHE-PSK-AES128-GCM-SHA256:"
        + "DHE-PSK-AES256-GCM-SHA384:ECDHE-PSK-CHACHA20-POLY1305:ECDHE+CHACHA20";

    private static readonly TlsFunctions Api = OpenSslLibrary.Api.Tls;
    private static readonly TlsStreamFunctions Streams = OpenSslLibrary.Api.TlsStreams;

    private readonly void* _context;
    private readonly IPskSource? _psks;

    private TlsContext(IPskSource? psks)
    {
        _psks = psks;
        _context = Api.SSL_CTX_new(Api.TLS_method());
        Invariant.Require(_context is not null);
    }

    /// <summary>Sessions keep what they need, so only this object's own share is given back.</summary>
    ~TlsContext() => Api.SSL_CTX_free(_context);

    /// <returns>Null if a file cannot be used.</returns>
    public static TlsContext? TryCreate(TlsServerOptions options, out string whyNot)
    {
        // Otherwise a client without a proof could claim the name of a shared secret.
        Invariant.Require(options.Psks is null || options.CertificatePath is null || options.AuthorityPath is not null);
        TlsContext made = new(options.Psks);
        whyNot = made.Configure(options);
        return whyNot.Length == 0 ? made : null;
    }

    /// <summary>Days until the server's certificate ends, negative after that; null without a certificate.</summary>
    public int? DaysLeft
    {
        get
        {
            void* certificate = Streams.SSL_CTX_get0_certificate(_context);
            int days = 0, seconds = 0;
            bool isKnown = certificate is not null
                && Streams.ASN1_TIME_diff(&days, &seconds, null, Streams.X509_get0_notAfter(certificate)) == 1;
            GC.KeepAlive(this);
            return !isKnown ? null : seconds < 0 ? days - 1 : days;
        }
    }

    TlsContext ITlsContextSource.Take() => this;

    /// <summary>Begins with a client that has connected.</summary>
    public TlsSession Accept()
    {
        void* ssl = Api.SSL_new(_context);
        GC.KeepAlive(this);
        Invariant.Require(ssl is not null);
        Api.SSL_set_accept_state(ssl);
        return new TlsSession(ssl, _psks);
    }

    private string Configure(TlsServerOptions options)
    {
        _ = Api.SSL_CTX_set_options(_context, TlsFunctions.SSL_OP_NO_RENEGOTIATION | TlsFunctions.SSL_OP_NO_TICKET
            | TlsStreamFunctions.SSL_OP_CIPHER_SERVER_PREFERENCE);
        _ = Api.SSL_CTX_set_num_tickets(_context, 0);
        _ = Api.SSL_CTX_ctrl(_context, TlsFunctions.SSL_CTRL_SET_SESS_CACHE_MODE, 0, null);
        fixed (byte* name = "fastblock"u8)
        {
            // a server that asks for certificates must name its sessions, also those of shared secrets
            _ = Streams.SSL_CTX_set_session_id_context(_context, name, 9);
        }
        _ = Api.SSL_CTX_ctrl(_context, TlsFunctions.SSL_CTRL_SET_MIN_PROTO_VERSION,
            options.OnlyTls13 ? TlsFunctions.TLS1_3_VERSION : TlsFunctions.TLS1_2_VERSION, null);
        _ = Api.SSL_CTX_ctrl(_context, TlsStreamFunctions.SSL_CTRL_SET_DH_AUTO, 1, null);
        delegate* unmanaged<byte*, int, int, void*, int> noPassphrase = &OnPassphrase;
        Streams.SSL_CTX_set_default_passwd_cb(_context, noPassphrase);
        if (!Calls(Api.SSL_CTX_set_ciphersuites, CiphersOfTls13) || !Calls(Api.SSL_CTX_set_cipher_list, CiphersOfTls12))
        {
            return $"this OpenSSL has none of the ciphers: {OpenSslLibrary.TakeError()}";
        }
        if (options.Psks is not null)
        {
            delegate* unmanaged<void*, byte*, nuint, void**, int> find = &OnFindSession;
            delegate* unmanaged<void*, byte*, byte*, uint, uint> findOld = &OnFindKey;
            delegate* unmanaged<void*, int*, void*, int> hello = &OnHello;
            Streams.SSL_CTX_set_client_hello_cb(_context, hello, null);
            Streams.SSL_CTX_set_psk_find_session_callback(_context, find);
            Api.SSL_CTX_set_psk_server_callback(_context, findOld);
        }
        return UseFiles(options);
    }

    private string UseFiles(TlsServerOptions options)
    {
        if (options.CertificatePath is { } certificate)
        {
            if (!Calls(Api.SSL_CTX_use_certificate_chain_file, certificate)) { return WhyNot(certificate); }
            string key = options.KeyPath!;
            bool isRead;
            fixed (byte* path = Text(key))
            {
                isRead = Api.SSL_CTX_use_PrivateKey_file(_context, path, TlsFunctions.SSL_FILETYPE_PEM) == 1;
            }
            if (!isRead || Api.SSL_CTX_check_private_key(_context) != 1) { return WhyNot(key); }
        }
        if (options.AuthorityPath is not { } authority) { return ""; }
        bool isLoaded;
        fixed (byte* path = Text(authority))
        {
            isLoaded = Api.SSL_CTX_load_verify_locations(_context, path, null) == 1;
        }
        if (!isLoaded) { return WhyNot(authority); }
        if (options.RevokedPath is { } revoked && !ClientCertificates.TryUseRevocations(_context, Text(revoked)))
        {
            return WhyNot(revoked);
        }
        Api.SSL_CTX_set_verify(_context,
            TlsFunctions.SSL_VERIFY_PEER | TlsFunctions.SSL_VERIFY_FAIL_IF_NO_PEER_CERT, ClientCertificates.Judge);
        return "";
    }

    private static string WhyNot(string path)
    {
        string reason = OpenSslLibrary.TakeError();
        return $"{path} cannot be used: {(reason.Length > 0 ? reason : "it is not what its name says")}";
    }

    private bool Calls(delegate* unmanaged<void*, byte*, int> function, string argument)
    {
        fixed (byte* text = Text(argument)) { return function(_context, text) == 1; }
    }

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text + '\0');

    /// <summary>Called for a key with a passphrase. Otherwise OpenSSL would ask for it at the terminal.</summary>
    [UnmanagedCallersOnly]
    private static int OnPassphrase(byte* text, int bytes, int isForWriting, void* argument) => 0;

    /// <summary>Called before the cipher is chosen. A secret goes with one digest, and OpenSSL would prefer SHA-256
    /// whichever secret the client names (RFC 8446, section 4.2.11).</summary>
    [UnmanagedCallersOnly]
    private static int OnHello(void* ssl, int* alert, void* argument)
    {
        byte* data = null;
        nuint bytes = 0;
        _ = Streams.SSL_client_hello_get0_ext(ssl, TlsStreamFunctions.TLSEXT_TYPE_psk, &data, &bytes);
        // Each entry is a name with its length, and a time of four bytes. A second list has a proof for each name.
        ReadOnlySpan<byte> lists = new(data, (int)bytes), entries = TakeField(lists);
        ReadOnlySpan<byte> proofs = entries.IsEmpty ? default : TakeField(lists[(entries.Length + 2)..]);
        TlsSession? session = TlsSession.Of(ssl);
        PskSecret? secret = null;
        int proofBytes = 0;
        while (secret is null && TakeField(entries) is { IsEmpty: false } name && entries.Length >= name.Length + 6)
        {
            secret = session?.Psks?.Find(Encoding.UTF8.GetString(name));
            entries = entries[(name.Length + 6)..];
            proofBytes = proofs.IsEmpty ? 0 : proofs[0];
            proofs = proofs[Math.Min(proofs.Length, proofBytes + 1)..];
        }
        if (session is not null && secret is { IsForSha384: true })
        {
            session.ProvesBySha256 = proofBytes == (int)DigestKind.Sha256;
            fixed (byte* cipher = "TLS_AES_256_GCM_SHA384\0"u8)
            {
                if (!session.ProvesBySha256) { _ = Streams.SSL_set_ciphersuites(ssl, cipher); }
            }
        }
        return TlsStreamFunctions.SSL_CLIENT_HELLO_SUCCESS;
    }

    /// <summary>Returns the field behind a length of two bytes; nothing if it is cut off.</summary>
    private static ReadOnlySpan<byte> TakeField(ReadOnlySpan<byte> bytes) =>
        bytes is [byte high, byte low, .. var rest] && ((high << 8) | low) <= rest.Length ? rest[..((high << 8) | low)]
            : default;

    /// <summary>Called by TLS 1.3 for each secret that a client names.</summary>
    [UnmanagedCallersOnly]
    private static int OnFindSession(void* ssl, byte* identity, nuint bytes, void** session)
    {
        *session = null;
        if (TlsSession.FindSecret(ssl, new ReadOnlySpan<byte>(identity, (int)bytes)) is not { } secret) { return 1; }
        byte* number = stackalloc byte[2];
        (number[0], number[1]) = (0x13, secret.IsForSha384 ? (byte)2 : (byte)1);
        void* cipher = Streams.SSL_CIPHER_find(ssl, number);
        void* made = Streams.SSL_SESSION_new();
        if (cipher is null || made is null) { return 0; }
        fixed (byte* key = secret.Key)
        {
            bool isSet = Streams.SSL_SESSION_set1_master_key(made, key, (nuint)secret.Key.Length) == 1
                && Streams.SSL_SESSION_set_cipher(made, cipher) == 1
                && Streams.SSL_SESSION_set_protocol_version(made, TlsFunctions.TLS1_3_VERSION) == 1;
            if (isSet) { *session = made; } else { Streams.SSL_SESSION_free(made); }
            return isSet ? 1 : 0;
        }
    }

    /// <summary>Called by TLS 1.2, and by 1.3 for names that are unknown.</summary>
    /// <returns>Length of the secret; 0 = there is none.</returns>
    [UnmanagedCallersOnly]
    private static uint OnFindKey(void* ssl, byte* identity, byte* key, uint room)
    {
        if (identity is null) { return 0; }
        PskSecret? secret = TlsSession.FindSecret(ssl, MemoryMarshal.CreateReadOnlySpanFromNullTerminated(identity));
        if (secret is null || secret.Key.Length > room) { return 0; }
        secret.Key.CopyTo(new Span<byte>(key, (int)room));
        return (uint)secret.Key.Length;
    }
}
