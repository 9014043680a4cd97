using System;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Net.Transport.Tls;

/// <summary>Checks the certificates of clients against lists of revoked ones, and words the refusals.</summary>
internal static unsafe class ClientCertificates
{
    private const int NameBytesMax = 256;

    private static readonly TlsStreamFunctions Streams = OpenSslLibrary.Api.TlsStreams;

    /// <summary>OpenSSL's callback for each step of a check.</summary>
    public static delegate* unmanaged<int, void*, int> Judge => &OnChecked;

    /// <summary>Refuses the certificates that a file lists, those of intermediate authorities included.</summary>
    /// <param name="path">Ends with a zero byte.</param>
    public static bool TryUseRevocations(void* context, byte[] path)
    {
        void* store = Streams.SSL_CTX_get_cert_store(context);
        void* lookup = Streams.X509_STORE_add_lookup(store, Streams.X509_LOOKUP_file());
        fixed (byte* name = path)
        {
            return lookup is not null
                && (Streams.X509_load_crl_file(lookup, name, TlsFunctions.SSL_FILETYPE_PEM) > 0
                    || Streams.X509_load_crl_file(lookup, name, TlsFunctions.SSL_FILETYPE_ASN1) > 0)
                && Streams.X509_STORE_set_flags(store,
                    TlsStreamFunctions.X509_V_FLAG_CRL_CHECK | TlsStreamFunctions.X509_V_FLAG_CRL_CHECK_ALL) == 1;
        }
    }

    /// <summary>Returns the common name of a certificate; empty if it has none.</summary>
    public static string NameOf(void* certificate)
    {
        KeyFunctions keys = OpenSslLibrary.Api.Keys;
        byte* text = stackalloc byte[NameBytesMax];
        int length = keys.X509_NAME_get_text_by_NID(keys.X509_get_subject_name(certificate),
            KeyFunctions.NID_commonName, text, NameBytesMax);
        return length <= 0 ? "" : Encoding.UTF8.GetString(text, Math.Min(length, NameBytesMax - 1));
    }

    [UnmanagedCallersOnly]
    private static int OnChecked(int isGood, void* check)
    {
        if (isGood == 1) { return 1; }
        int error = Streams.X509_STORE_CTX_get_error(check);
        // An old list still names revoked certificates, and an authority without a list has revoked none. An
        // authority made by QEMU's guide is not marked as one that signs lists. The signature is checked all the same.
        if (error is TlsStreamFunctions.X509_V_ERR_UNABLE_TO_GET_CRL or TlsStreamFunctions.X509_V_ERR_CRL_NOT_YET_VALID
            or TlsStreamFunctions.X509_V_ERR_CRL_HAS_EXPIRED or TlsStreamFunctions.X509_V_ERR_KEYUSAGE_NO_CRL_SIGN)
        {
            return 1;
        }
        void* ssl = Streams.X509_STORE_CTX_get_ex_data(check, Streams.SSL_get_ex_data_X509_STORE_CTX_idx());
        char[] name = NameOf(Streams.X509_STORE_CTX_get0_cert(check)).ToCharArray();
        // A stranger has chosen the name, and it goes into the log.
        string shown = new(Array.ConvertAll(name, c => char.IsControl(c) ? '?' : c));
        string? reason = Marshal.PtrToStringUTF8((nint)Streams.X509_verify_cert_error_string(error));
        TlsSession.Of(ssl)?.NoteFailure($"the certificate of '{shown}' is not accepted: {reason}");
        return 0;
    }
}
