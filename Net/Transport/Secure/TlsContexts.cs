using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Net.Transport.Secure;

/// <summary>Settings of OpenSSL for the handshakes of this process: TLS 1.3 alone, without tickets, session cache and
/// early data. Every certificate passes: <see cref="TlsHandshake"/> judges it afterwards. One thread.</summary>
internal sealed unsafe class TlsContexts
{
    /// <summary>Protocols of ALPN: the frames are signed, or also encrypted.</summary>
    public static ReadOnlySpan<byte> Sign => "fastblock-sign"u8;

    /// <inheritdoc cref="Sign"/>
    public static ReadOnlySpan<byte> Seal => "fastblock-seal"u8;

    /// <summary>Number of contexts that are kept. Each OSD of a shared process has one key, and another one for a
    /// moment when it changes.</summary>
    private const int Kept = 128;

    private readonly List<(OwnKey Own, bool Seals, nint Context)> _contexts = [];

    /// <summary>Returns the settings for a key. They stay valid while connections use them.</summary>
    /// <param name="seals">True if this side insists on encryption.</param>
    public void* For(OwnKey own, bool seals)
    {
        int at = _contexts.FindIndex(entry => ReferenceEquals(entry.Own, own) && entry.Seals == seals);
        if (at >= 0) { return (void*)_contexts[at].Context; }
        if (_contexts.Count == Kept)
        {
            OpenSslLibrary.Api.Tls.SSL_CTX_free((void*)_contexts[0].Context); // connections hold references
            _contexts.RemoveAt(0);
        }
        void* context = Make(own, seals);
        _contexts.Add((own, seals, (nint)context));
        return context;
    }

    private static void* Make(OwnKey own, bool seals)
    {
        TlsFunctions api = OpenSslLibrary.Api.Tls;
        void* context = api.SSL_CTX_new(api.TLS_method());
        Invariant.Require(context is not null);
        _ = api.SSL_CTX_ctrl(context, TlsFunctions.SSL_CTRL_SET_MIN_PROTO_VERSION, TlsFunctions.TLS1_3_VERSION, null);
        _ = api.SSL_CTX_ctrl(context, TlsFunctions.SSL_CTRL_SET_MAX_PROTO_VERSION, TlsFunctions.TLS1_3_VERSION, null);
        _ = api.SSL_CTX_ctrl(context, TlsFunctions.SSL_CTRL_SET_SESS_CACHE_MODE, 0, null);
        _ = api.SSL_CTX_set_options(context, TlsFunctions.SSL_OP_NO_TICKET);
        _ = api.SSL_CTX_set_num_tickets(context, 0);
        // One kind of signature: strangers cannot make this side check keys of other kinds, which may be slow.
        fixed (byte* suite = OpenSslProbe.Suite, group = OpenSslProbe.Group, signature = OpenSslProbe.Signature,
            protocols = Protocols(seals))
        {
            Invariant.Require(api.SSL_CTX_set_ciphersuites(context, suite) == 1
                && api.SSL_CTX_ctrl(context, OpenSslProbe.SSL_CTRL_SET_GROUPS_LIST, 0, group) == 1
                && api.SSL_CTX_ctrl(context, OpenSslProbe.SSL_CTRL_SET_SIGALGS_LIST, 0, signature) == 1
                && api.SSL_CTX_set_alpn_protos(context, protocols, (uint)Protocols(seals).Length) == 0);
        }
        void* certificate = Certificate.Open(own.Certificate.Der), key = own.Key.Open();
        Invariant.Require(certificate is not null && api.SSL_CTX_use_certificate(context, certificate) == 1
            && api.SSL_CTX_use_PrivateKey(context, key) == 1);
        OpenSslLibrary.Api.Keys.X509_free(certificate);
        OpenSslLibrary.Api.Keys.EVP_PKEY_free(key);
        // A client without a certificate is let through, too: it gets its refusal in words.
        api.SSL_CTX_set_verify(context, TlsFunctions.SSL_VERIFY_PEER, null);
        api.SSL_CTX_set_cert_verify_callback(context, (delegate* unmanaged<void*, void*, int>)&OnCertificate, null);
        api.SSL_CTX_set_alpn_select_cb(context,
            (delegate* unmanaged<void*, byte**, byte*, byte*, uint, void*, int>)&OnProtocols, seals ? (void*)1 : null);
        return context;
    }

    /// <summary>The protocols that a dialling side offers, with their lengths in front.</summary>
    private static ReadOnlySpan<byte> Protocols(bool seals) =>
        seals ? "\u000efastblock-seal"u8 : "\u000efastblock-sign\u000efastblock-seal"u8;

    [UnmanagedCallersOnly]
    private static int OnCertificate(void* store, void* argument) => 1;

    /// <summary>Chooses the protocol on the accepting side: encryption if either side insists.</summary>
    [UnmanagedCallersOnly]
    private static int OnProtocols(void* connection, byte** chosen, byte* chosenBytes, byte* offered, uint offeredBytes,
        void* insists)
    {
        ReadOnlySpan<byte> left = new(offered, (int)offeredBytes);
        int signs = -1, seals = -1, at = 0;
        while (!left.IsEmpty && left[0] < left.Length)
        {
            ReadOnlySpan<byte> name = left.Slice(1, left[0]);
            if (name.SequenceEqual(Sign)) { signs = at; }
            if (name.SequenceEqual(Seal)) { seals = at; }
            at += 1 + name.Length;
            left = left[(1 + name.Length)..];
        }
        int best = signs >= 0 && insists is null ? signs : seals;
        if (best < 0) { return TlsFunctions.SSL_TLSEXT_ERR_ALERT_FATAL; }
        *chosen = offered + best + 1;
        *chosenBytes = offered[best];
        return TlsFunctions.SSL_TLSEXT_ERR_OK;
    }
}
