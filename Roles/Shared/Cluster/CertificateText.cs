using System;
using System.Security.Cryptography;
using System.Text;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The authorities of a repository. The PEM file that a user has at hand may also hold the server's private
/// key, which must reach neither the monitors nor the repository file.</summary>
internal static class CertificateText
{
    /// <summary>Returns the certificates of a PEM text, and nothing else; empty = it has none.</summary>
    public static string Extract(ReadOnlySpan<char> pem)
    {
        StringBuilder kept = new();
        while (PemEncoding.TryFind(pem, out PemFields found))
        {
            if (pem[found.Label] is "CERTIFICATE") { _ = kept.Append(pem[found.Location]).Append('\n'); }
            pem = pem[found.Location.End..];
        }
        return kept.ToString();
    }

    /// <summary>Returns a stored text without its other parts. One without a certificate stays unusable, since an empty
    /// one would mean the authorities of the system.</summary>
    public static string Clean(string pem)
    {
        string kept = Extract(pem);
        return kept.Length > 0 || pem.Length == 0 ? kept : "no certificate";
    }
}
