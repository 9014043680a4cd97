using System;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Net.Transport.Tls;

/// <summary>TLS of one connection, without I/O: encrypted bytes in, plain ones out, and the reverse. Any thread may use
/// it, but only one at a time. After the handshake nothing here allocates.</summary>
internal sealed unsafe class TlsSession : IDisposable
{
    /// <summary>Plain bytes of the records that this side sends. Four such records fit in 64 KiB.</summary>
    public const int RecordBytes = (int)(16 * Units.KiB) - 64;

    /// <summary>Room that a record needs beyond its plain bytes.</summary>
    public const int OverheadBytes = 128;

    /// <summary>Maximum bytes that one call may answer by itself: a handshake with long certificates.</summary>
    private const int OutputBytesMax = (int)(256 * Units.KiB);

    /// <summary>Longest greeting of a client that is tried with a second key.</summary>
    private const int GreetingBytesMax = (int)(16 * Units.KiB);

    /// <summary>Where OpenSSL reads and writes encrypted bytes during a call.</summary>
    private struct Pipe
    {
        public byte* Input;
        public int InputBytes;
        public byte* Output;
        public int OutputBytes, OutputCapacity;

        /// <summary>1 if the output is the session's own, which grows.</summary>
        public int MayGrow;
    }

    private static readonly TlsFunctions Api = OpenSslLibrary.Api.Tls;
    private static readonly TlsStreamFunctions Streams = OpenSslLibrary.Api.TlsStreams;
    private static readonly nint Method = CreateMethod();

    private readonly GCHandle _self;
    private void* _ssl;
    private Pipe* _pipe;
    private string _pskIdentity = "";

    /// <summary>The client's bytes until this side has answered; then null.</summary>
    private byte[]? _greeting = [];
    private bool _hasOtherKey;
    private bool _usesOtherKey;

    /// <param name="ssl">A new connection of OpenSSL, which this object owns from now on.</param>
    internal TlsSession(void* ssl, IPskSource? psks)
    {
        _ssl = ssl;
        Psks = psks;
        _pipe = (Pipe*)NativeMemory.AllocZeroed((nuint)sizeof(Pipe));
        _pipe->MayGrow = 1;
        void* bio = OpenSslLibrary.Api.Tls.BIO_new((void*)Method);
        Invariant.Require(bio is not null);
        Streams.BIO_set_data(bio, _pipe);
        Streams.BIO_set_init(bio, 1);
        Api.SSL_set_bio(ssl, bio, bio);
        _self = GCHandle.Alloc(this, GCHandleType.Weak);
        Invariant.Require(Api.SSL_set_ex_data(ssl, 0, (void*)GCHandle.ToIntPtr(_self)) == 1);
    }

    /// <summary>Name that the peer has proved: that of its certificate or of its shared secret. Empty if it was not
    /// asked. Known after the handshake.</summary>
    public string PeerName { get; private set; } = "";

    public IPskSource? Psks { get; }

    /// <summary>True if the client proves a secret for SHA-384 by SHA-256. Clients of GnuTLS do so unless they ask it
    /// for another digest, and tlshd 1.0 does not ask. The cipher must then be one of SHA-256, too.</summary>
    internal bool ProvesBySha256 { get; set; }

    /// <summary>Reason why the session is broken.</summary>
    public string Failure { get; private set; } = "";

    /// <summary>Encrypted bytes that must be sent now, before those of <see cref="Write"/>. Call
    /// <see cref="ClearOutput"/> afterwards.</summary>
    public ReadOnlySpan<byte> Output => new(_pipe->Output, _pipe->OutputBytes);

    public void ClearOutput() => _pipe->OutputBytes = 0;

    /// <summary>Continues the handshake. May take a millisecond.</summary>
    /// <param name="consumed">Number of bytes used; the rest is for <see cref="Read"/>.</param>
    public TlsStep Handshake(ReadOnlySpan<byte> input, out int consumed)
    {
        TlsStep step = Continue(input, out consumed);
        if (_greeting is null) { return step; }
        byte[] greeting = [.. _greeting, .. input[..consumed]];
        bool goesOn = step == TlsStep.NeedsInput && Output.IsEmpty && greeting.Length <= GreetingBytesMax;
        _greeting = goesOn ? greeting : null;
        if (step != TlsStep.Broken || !_hasOtherKey || Streams.SSL_clear(_ssl) != 1) { return step; }
        // The greeting proves which key the client has, but OpenSSL takes only one for a name. The alert is not sent.
        (_usesOtherKey, Failure) = (true, "");
        ClearOutput();
        Api.SSL_set_accept_state(_ssl);
        return Continue(greeting, out _);
    }

    private TlsStep Continue(ReadOnlySpan<byte> input, out int consumed)
    {
        fixed (byte* from = input)
        {
            SetInput(from, input.Length);
            OpenSslLibrary.Api.Keys.ERR_clear_error();
            TlsStep step = StepOf(Api.SSL_do_handshake(_ssl));
            consumed = input.Length - _pipe->InputBytes;
            SetInput(null, 0);
            if (step == TlsStep.Done) { PeerName = ReadPeerName(); }
            return step;
        }
    }

    /// <summary>Decrypts a record, or what did not fit at the last call.</summary>
    /// <param name="consumed">Grows by the number of bytes used of <paramref name="input"/>.</param>
    /// <param name="plain">Room for at least one byte.</param>
    /// <param name="bytes">Number of plain bytes; more than 0 only with <see cref="TlsStep.Done"/>.</param>
    public TlsStep Read(ReadOnlySpan<byte> input, ref int consumed, Span<byte> plain, out int bytes)
    {
        fixed (byte* from = input, to = plain)
        {
            SetInput(from + consumed, input.Length - consumed);
            OpenSslLibrary.Api.Keys.ERR_clear_error();
            int done = Api.SSL_read(_ssl, to, plain.Length);
            consumed = input.Length - _pipe->InputBytes;
            SetInput(null, 0);
            bytes = Math.Max(done, 0);
            return StepOf(done);
        }
    }

    /// <summary>Encrypts one record.</summary>
    /// <param name="plain">1 to <see cref="RecordBytes"/> bytes.</param>
    /// <param name="encrypted">Room for these bytes and <see cref="OverheadBytes"/>.</param>
    /// <returns>Number of encrypted bytes; 0 = the session is broken.</returns>
    public int Write(ReadOnlySpan<byte> plain, Span<byte> encrypted)
    {
        Invariant.Require(plain.Length is > 0 and <= RecordBytes);
        Pipe own = *_pipe;
        fixed (byte* from = plain, to = encrypted)
        {
            *_pipe = new Pipe { Output = to, OutputCapacity = encrypted.Length };
            OpenSslLibrary.Api.Keys.ERR_clear_error();
            int done = Api.SSL_write(_ssl, from, plain.Length);
            int bytes = _pipe->OutputBytes;
            *_pipe = own;
            if (done == plain.Length) { return bytes; }
            _ = StepOf(done);
            return 0;
        }
    }

    /// <summary>Puts the proper end of this side into <see cref="Output"/>.</summary>
    public void Close()
    {
        if (Failure.Length == 0) { _ = Api.SSL_shutdown(_ssl); }
        OpenSslLibrary.Api.Keys.ERR_clear_error();
    }

    public void Dispose()
    {
        if (_ssl is null) { return; }
        Api.SSL_free(_ssl); // and its BIO
        NativeMemory.Free(_pipe->Output);
        NativeMemory.Free(_pipe);
        _ssl = null;
        _pipe = null;
        _self.Free();
    }

    /// <summary>Returns the session of a connection for which OpenSSL calls back.</summary>
    internal static TlsSession? Of(void* ssl) =>
        (nint)Api.SSL_get_ex_data(ssl, 0) is not 0 and nint handle ? GCHandle.FromIntPtr(handle).Target as TlsSession
            : null;

    /// <summary>Notes why the session breaks. The first reason counts.</summary>
    internal void NoteFailure(string reason)
    {
        if (Failure.Length == 0) { Failure = reason; }
    }

    /// <summary>Finds the secret of a client, and remembers its name.</summary>
    /// <param name="ssl">The connection for which OpenSSL asks.</param>
    internal static PskSecret? FindSecret(void* ssl, ReadOnlySpan<byte> identity)
    {
        if (Of(ssl) is not { } session) { return null; }
        string name = Encoding.UTF8.GetString(identity);
        if (session.Psks?.Find(name) is not { } secret) { return null; }
        (session._pskIdentity, session._hasOtherKey) = (name, secret.OtherKey is not null);
        if (session.ProvesBySha256) { secret = secret with { IsForSha384 = false }; }
        return session._usesOtherKey && secret.OtherKey is { } other ? secret with { Key = other } : secret;
    }

    private void SetInput(byte* input, int bytes)
    {
        _pipe->Input = input;
        _pipe->InputBytes = bytes;
    }

    private TlsStep StepOf(int result)
    {
        if (result > 0) { return TlsStep.Done; }
        int error = Api.SSL_get_error(_ssl, result);
        if (error == TlsFunctions.SSL_ERROR_WANT_READ) { return TlsStep.NeedsInput; }
        if (error == TlsFunctions.SSL_ERROR_ZERO_RETURN) { return TlsStep.Ended; }
        string reason = OpenSslLibrary.TakeError();
        NoteFailure(reason.Length > 0 ? reason : "the session was ended");
        return TlsStep.Broken;
    }

    /// <summary>A context that knows shared secrets asks all others for a certificate, so a peer without one has proved
    /// the secret that it named last.</summary>
    private string ReadPeerName()
    {
        void* certificate = Api.SSL_get1_peer_certificate(_ssl);
        if (certificate is null) { return _pskIdentity; }
        string name = ClientCertificates.NameOf(certificate);
        OpenSslLibrary.Api.Keys.X509_free(certificate);
        return name;
    }

    private static nint CreateMethod()
    {
        fixed (byte* name = "fastblock\0"u8)
        {
            void* method = Streams.BIO_meth_new(Streams.BIO_get_new_index() | TlsStreamFunctions.BIO_TYPE_SOURCE_SINK,
                name);
            Invariant.Require(method is not null);
            delegate* unmanaged<void*, byte*, int, int> read = &OnRead, write = &OnWrite;
            delegate* unmanaged<void*, int, nint, void*, nint> control = &OnControl;
            _ = Streams.BIO_meth_set_read(method, read);
            _ = Streams.BIO_meth_set_write(method, write);
            _ = Streams.BIO_meth_set_ctrl(method, control);
            return (nint)method;
        }
    }

    [UnmanagedCallersOnly]
    private static int OnRead(void* bio, byte* to, int length)
    {
        Pipe* pipe = (Pipe*)Streams.BIO_get_data(bio);
        int bytes = Math.Min(length, pipe->InputBytes);
        if (bytes <= 0)
        {
            Streams.BIO_set_flags(bio, TlsStreamFunctions.BIO_FLAGS_READ | TlsStreamFunctions.BIO_FLAGS_SHOULD_RETRY);
            return -1;
        }
        Streams.BIO_clear_flags(bio, TlsStreamFunctions.BIO_FLAGS_READ | TlsStreamFunctions.BIO_FLAGS_SHOULD_RETRY);
        Unsafe.CopyBlockUnaligned(to, pipe->Input, (uint)bytes);
        pipe->Input += bytes;
        pipe->InputBytes -= bytes;
        return bytes;
    }

    [UnmanagedCallersOnly]
    private static int OnWrite(void* bio, byte* from, int length)
    {
        Pipe* pipe = (Pipe*)Streams.BIO_get_data(bio);
        long needed = (long)pipe->OutputBytes + length;
        if (needed > pipe->OutputCapacity)
        {
            if (pipe->MayGrow == 0 || needed > OutputBytesMax) { return -1; }
            int capacity = (int)Math.Min(OutputBytesMax, Math.Max(needed, 4096) * 2);
            pipe->Output = (byte*)NativeMemory.Realloc(pipe->Output, (nuint)capacity);
            pipe->OutputCapacity = capacity;
        }
        Unsafe.CopyBlockUnaligned(pipe->Output + pipe->OutputBytes, from, (uint)length);
        pipe->OutputBytes += length;
        return length;
    }

    [UnmanagedCallersOnly]
    private static nint OnControl(void* bio, int command, nint number, void* pointer) =>
        command == TlsStreamFunctions.BIO_CTRL_FLUSH ? 1 : 0;
}
