using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Roles.Setup.Local;

/// <summary>The files with which a host serves its metrics over HTTPS. Each host derives the authority's key from the
/// token, so all have the same authority, and a new token gives a new one (docs/design/monitors.md, "Hosts and
/// tokens").</summary>
internal static class MetricsCertificate
{
    private const string AuthorityName = "fastblock authority for metrics";
    private const string ServerName = "fastblock metrics";

    /// <summary>Begins the certificates that this class has written. Readers of PEM skip such a line.</summary>
    private const string Mark = "# fastblock renews this file.";

    /// <summary>A certificate lets anybody test guesses of the token, which an operator may have chosen.</summary>
    private const int Rounds = 100_000;

    private const int FileBytesMax = 1 << 20;

    /// <summary>Writes the files, unless they fit the token and the addresses, or the operator has replaced them.
    /// </summary>
    public static void Renew(HostLayout files, string token, IReadOnlyCollection<IPAddress> addresses)
    {
        string present = TextOf(files.MetricsCertificate);
        if (present.Length > 0 && !present.StartsWith(Mark, StringComparison.Ordinal)) { return; }
        byte[] secret = new byte[WebKey.SecretBytes];
        Digest.Pbkdf2(DigestKind.Sha256, Encoding.UTF8.GetBytes(token), "fastblock metrics"u8, Rounds, secret);
        WebKey authority = new(secret);
        HostLayout.MakeFolder(files.MetricsTls);
        WebKey key = EnsureKey(files.MetricsKey);
        string head = $"{Mark} Authority {authority.Id}, key {key.Id}, for {string.Join(' ', addresses)}\n";
        if (present.StartsWith(head, StringComparison.Ordinal) && File.Exists(files.MetricsAuthority)) { return; }
        HostLayout.Write(files.MetricsAuthority,
            Pem("CERTIFICATE", authority.SignAsAuthority(AuthorityName, NewSerial())), HostLayout.ForAll);
        // This file comes last, since its first line says that all is done.
        byte[] certificate = authority.SignServer(AuthorityName, key, ServerName, addresses, NewSerial());
        HostLayout.Write(files.MetricsCertificate, head + Pem("CERTIFICATE", certificate), HostLayout.ForAll);
    }

    public static void Delete(HostLayout files)
    {
        HostLayout.Delete(files.MetricsCertificate);
        HostLayout.Delete(files.MetricsKey);
        HostLayout.Delete(files.MetricsAuthority);
        bool isEmpty = Directory.Exists(files.MetricsTls) && Directory.GetFileSystemEntries(files.MetricsTls) is [];
        if (isEmpty) { Directory.Delete(files.MetricsTls); }
    }

    /// <summary>Keeps the key that is there, so that running servers never see a certificate of another one.</summary>
    private static WebKey EnsureKey(string path)
    {
        string text = TextOf(path);
        if (PemEncoding.TryFind(text, out PemFields found)
            && WebKey.TryRead(Convert.FromBase64String(text[found.Base64Data])) is { } present)
        {
            return present;
        }
        byte[] secret = new byte[WebKey.SecretBytes];
        KernelSecrets.Instance.Fill(secret);
        WebKey key = new(secret);
        HostLayout.Write(path, Pem("EC PRIVATE KEY", key.Der), HostLayout.ForServers);
        return key;
    }

    /// <summary>Firefox refuses two certificates with the same issuer and serial number.</summary>
    private static ulong NewSerial()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        KernelSecrets.Instance.Fill(bytes);
        return BitConverter.ToUInt64(bytes) | 1;
    }

    private static string Pem(string label, byte[] der) => PemEncoding.WriteString(label, der) + "\n";

    private static string TextOf(string path) => File.Exists(path) ? SmallFile.ReadText(path, FileBytesMax) : "";
}
