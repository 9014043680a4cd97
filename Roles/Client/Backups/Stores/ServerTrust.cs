using System;
using System.Linq;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>Judges the certificate of an HTTPS server. Each certificate that the operator has given ends a chain, also
/// that of an intermediate authority or of the server itself. The framework accepts only self-signed ones.</summary>
internal sealed class ServerTrust
{
    private const X509ChainStatusFlags LacksRoot =
        X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    private readonly X509Certificate2Collection _given = [];

    /// <param name="ca">Certificates in PEM format; empty = those of the system.</param>
    public ServerTrust(string ca)
    {
        try { _given.ImportFromPem(ca); }
        catch (CryptographicException) { _given.Clear(); }
        if (ca.Length == 0 || _given.Count > 0) { return; }
        throw new S3Exception(StoreFault.Denied,
            "the repository's CA is damaged. Give the authority's certificate in PEM format");
    }

    /// <summary>The given certificates in the chain of the last server that was accepted, in PEM format.</summary>
    public string LastUsed { get; private set; } = "";

    public SslClientAuthenticationOptions ToOptions()
    {
        X509ChainPolicy policy =
            new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        SslClientAuthenticationOptions options = new() { CertificateChainPolicy = policy };
        if (_given.Count == 0) { return options; }
        policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(_given);
        options.AllowTlsResume = false; // every connection shows its chain to the callback
        options.RemoteCertificateValidationCallback = (_, _, chain, errors) => Accept(chain, errors);
        return options;
    }

    /// <summary>Throws instead of returning false, for which the framework would not name the fault.</summary>
    private bool Accept(X509Chain? chain, SslPolicyErrors errors)
    {
        X509ChainStatusFlags faults = FaultsOf(chain);
        errors &= ~SslPolicyErrors.RemoteCertificateChainErrors;
        if (errors != SslPolicyErrors.None || faults != X509ChainStatusFlags.NoError)
        {
            string fault = errors != SslPolicyErrors.None ? $"{errors}" : $"{faults}";
            throw new AuthenticationException($"the remote certificate is invalid: {fault}");
        }
        LastUsed = string.Concat(chain!.ChainElements.Where(IsGiven)
            .Select(element => element.Certificate.ExportCertificatePem() + "\n"));
        return true;
    }

    /// <summary>Returns the faults from the server's certificate up to the first given one.</summary>
    private X509ChainStatusFlags FaultsOf(X509Chain? chain)
    {
        X509ChainStatusFlags faults = X509ChainStatusFlags.NoError;
        foreach (X509ChainElement element in chain?.ChainElements ?? Enumerable.Empty<X509ChainElement>())
        {
            foreach (X509ChainStatus status in element.ChainElementStatus) { faults |= status.Status; }
            if (IsGiven(element)) { return faults & ~LacksRoot; }
        }
        return faults | X509ChainStatusFlags.UntrustedRoot;
    }

    /// <summary>Compares all bytes. Certificates count as equal if they merely share issuer and number.</summary>
    private bool IsGiven(X509ChainElement element) =>
        _given.Any(one => one.RawDataMemory.Span.SequenceEqual(element.Certificate.RawDataMemory.Span));
}
