using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Transport.Tls;
using Fastblock.Tests.Unit.Nbd;
using Xunit;

namespace Fastblock.Tests.Unit.Tls;

/// <summary>The client's side of TLS, by OpenSSL itself, over a <see cref="FakeStream"/>.</summary>
internal sealed unsafe class TlsPeer : IDisposable
{
    private static readonly TlsFunctions Api = OpenSslLibrary.Api.Tls;
    private static readonly SharedLibrary Ssl = SharedLibrary.TryOpen("libssl.so.3", out _)!;
    [ThreadStatic] private static string? _pskName; // OpenSSL asks on the thread that calls it
    [ThreadStatic] private static byte[]? _psk;

    private readonly void* _context;
    private readonly TlsSession _session;
    private readonly FakeStream _stream;
    private readonly List<byte> _plain = [];
    private int _seen;

    /// <param name="files">Folder with the certificate to show; null = none.</param>
    /// <param name="psk">A shared secret and its name.</param>
    /// <param name="likeTlshd">True to prove a key of 48 bytes by SHA-256, and to offer no AES-128.</param>
    public TlsPeer(FakeStream stream, TlsFiles? files, (string Name, byte[] Key)? psk = null, bool old = false,
        bool likeTlshd = false)
    {
        _stream = stream;
        _seen = stream.Sent.Count;
        _context = Api.SSL_CTX_new(Api.TLS_method());
        int version = old ? TlsFunctions.TLS1_2_VERSION : TlsFunctions.TLS1_3_VERSION;
        _ = Api.SSL_CTX_ctrl(_context, TlsFunctions.SSL_CTRL_SET_MAX_PROTO_VERSION, version, null);
        if (files is not null)
        {
            fixed (byte* certificate = Text(files.At("client-cert.pem")), key = Text(files.At("client-key.pem")))
            {
                Assert.Equal(1, Api.SSL_CTX_use_certificate_chain_file(_context, certificate));
                Assert.Equal(1, Api.SSL_CTX_use_PrivateKey_file(_context, key, TlsFunctions.SSL_FILETYPE_PEM));
            }
        }
        fixed (byte* ciphers = "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256\0"u8)
        {
            if (likeTlshd) { Assert.Equal(1, Api.SSL_CTX_set_ciphersuites(_context, ciphers)); }
        }
        if (!likeTlshd && psk is { Key.Length: 48 } longer)
        {
            (_pskName, _psk) = longer;
            delegate* unmanaged<void*, void*, byte**, nuint*, void**, int> use = &OnUseSession;
            ((delegate* unmanaged<void*, void*, void>)Ssl.Find("SSL_CTX_set_psk_use_session_callback"))(_context, use);
        }
        else if (psk is { } secret)
        {
            (_pskName, _psk) = secret;
            delegate* unmanaged<void*, byte*, byte*, uint, byte*, uint, uint> find = &OnFindKey;
            ((delegate* unmanaged<void*, void*, void>)Ssl.Find("SSL_CTX_set_psk_client_callback"))(_context, find);
            fixed (byte* ciphers = "PSK:@SECLEVEL=1\0"u8) { _ = Api.SSL_CTX_set_cipher_list(_context, ciphers); }
        }
        void* ssl = Api.SSL_new(_context);
        Api.SSL_set_connect_state(ssl);
        _session = new TlsSession(ssl, null);
        Step = _session.Handshake(default, out _);
        SendOutput();
    }

    /// <summary>State of the handshake, then of the session.</summary>
    public TlsStep Step { get; private set; }

    public bool IsOpen { get; private set; }

    public string Failure => _session.Failure;

    /// <summary>What the server has sent, decrypted.</summary>
    public List<byte> Plain => _plain;

    /// <summary>Takes what the server has sent since the last call.</summary>
    public void Receive()
    {
        if (Step == TlsStep.Broken) { return; }
        byte[] news = _stream.Sent.GetRange(_seen, _stream.Sent.Count - _seen).ToArray();
        _seen = _stream.Sent.Count;
        int used = 0;
        if (!IsOpen && news.Length > 0)
        {
            Step = _session.Handshake(news, out used);
            IsOpen = Step == TlsStep.Done;
        }
        byte[] room = new byte[20000];
        while (IsOpen)
        {
            Step = _session.Read(news, ref used, room, out int bytes);
            if (Step != TlsStep.Done) { break; }
            _plain.AddRange(room.AsSpan(0, bytes));
        }
        SendOutput();
    }

    public void Send(ReadOnlySpan<byte> plain)
    {
        byte[] room = new byte[20000];
        while (!plain.IsEmpty)
        {
            int take = Math.Min(plain.Length, TlsSession.RecordBytes);
            int bytes = _session.Write(plain[..take], room);
            Assert.True(bytes > take);
            _stream.Type(room.AsSpan(0, bytes));
            plain = plain[take..];
        }
    }

    /// <summary>Ends this side as TLS wants it.</summary>
    public void Close()
    {
        _session.Close();
        SendOutput();
    }

    public void Dispose()
    {
        _session.Dispose();
        Api.SSL_CTX_free(_context);
    }

    private void SendOutput()
    {
        _stream.Type(_session.Output);
        _session.ClearOutput();
    }

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text + '\0');

    /// <summary>Offers a secret for SHA-384, beside all ciphers.</summary>
    [UnmanagedCallersOnly]
    private static int OnUseSession(void* ssl, void* digest, byte** identity, nuint* bytes, void** session)
    {
        TlsStreamFunctions streams = OpenSslLibrary.Api.TlsStreams;
        *session = streams.SSL_SESSION_new();
        fixed (byte* key = _psk, cipher = (byte[])[0x13, 2])
        {
            _ = streams.SSL_SESSION_set1_master_key(*session, key, (nuint)_psk!.Length);
            _ = streams.SSL_SESSION_set_cipher(*session, streams.SSL_CIPHER_find(ssl, cipher));
            _ = streams.SSL_SESSION_set_protocol_version(*session, TlsFunctions.TLS1_3_VERSION);
        }
        *identity = (byte*)Marshal.StringToCoTaskMemUTF8(_pskName);
        *bytes = (nuint)_pskName!.Length;
        return 1;
    }

    [UnmanagedCallersOnly]
    private static uint OnFindKey(void* ssl, byte* hint, byte* identity, uint identityRoom, byte* key, uint keyRoom)
    {
        Text(_pskName!).CopyTo(new Span<byte>(identity, (int)identityRoom));
        _psk!.CopyTo(new Span<byte>(key, (int)keyRoom));
        return (uint)_psk!.Length;
    }
}
