using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Native.OpenSsl;

/// <summary>OpenSSL 3, opened when it is first needed. Its functions are grouped by concern. They keep the names of
/// their manual pages.</summary>
internal sealed unsafe class OpenSslLibrary
{
    private static readonly Lazy<(OpenSslLibrary? Found, string WhyNot)> Library = new(Open);

    private OpenSslLibrary(SharedLibrary crypto, SharedLibrary ssl)
    {
        Ciphers = new CipherFunctions(crypto);
        Digests = new DigestFunctions(crypto);
        Keys = new KeyFunctions(crypto);
        Exchange = new ExchangeFunctions(crypto);
        Tls = new TlsFunctions(crypto, ssl);
        TlsStreams = new TlsStreamFunctions(crypto, ssl);
    }

    /// <summary>The library. Must have been found: check <see cref="WhyMissing"/> first, where a process
    /// starts.</summary>
    public static OpenSslLibrary Api
    {
        get
        {
            OpenSslLibrary? found = Library.Value.Found;
            Invariant.Require(found is not null);
            return found!;
        }
    }

    /// <summary>Null if OpenSSL is there; otherwise what is wrong, with the package to install.</summary>
    public static string? WhyMissing => Library.Value.Found is null ? Library.Value.WhyNot : null;

    public CipherFunctions Ciphers { get; }

    public DigestFunctions Digests { get; }

    public KeyFunctions Keys { get; }

    public ExchangeFunctions Exchange { get; }

    public TlsFunctions Tls { get; }

    public TlsStreamFunctions TlsStreams { get; }

    /// <summary>Takes the reason of the last failure off this thread's list; empty if there is none.</summary>
    public static string TakeError()
    {
        KeyFunctions api = Api.Keys;
        ulong code = api.ERR_get_error();
        if (code == 0) { return ""; }
        byte* text = stackalloc byte[256];
        api.ERR_error_string_n(code, text, 256);
        api.ERR_clear_error();
        // "error:0A000086:SSL routines::certificate verify failed": the last part is for humans
        string whole = Encoding.UTF8.GetString(text, new ReadOnlySpan<byte>(text, 256).IndexOf((byte)0));
        return whole[(whole.LastIndexOf(':') + 1)..];
    }

    private static (OpenSslLibrary? Found, string WhyNot) Open()
    {
        const string Advice = "install OpenSSL 3 (Debian: apt install libssl3)";
        SharedLibrary? crypto = SharedLibrary.TryOpen("libcrypto.so.3", out string whyNot);
        SharedLibrary? ssl = crypto is null ? null : SharedLibrary.TryOpen("libssl.so.3", out whyNot);
        if (crypto is null || ssl is null) { return (null, $"{whyNot}: {Advice}"); }
        OpenSslLibrary found = new(crypto, ssl);
        string? missing = crypto.Missing ?? ssl.Missing;
        // Otherwise OpenSSL frees its tables when the process exits, while other threads still use them. The first call
        // decides.
        bool isReady = missing is null
            && found.Keys.OPENSSL_init_crypto(KeyFunctions.OPENSSL_INIT_NO_ATEXIT, null) == 1;
        return missing is not null ? (null, $"this OpenSSL has no function {missing}: {Advice}")
            : !isReady ? (null, "this OpenSSL does not start: check its configuration")
            : OpenSslProbe.FindForbidden(found, OpenSslProbe.Group) is { } forbidden
                ? (null, $"this OpenSSL does not allow {forbidden}: FIPS mode is not supported") : (found, "");
    }
}
