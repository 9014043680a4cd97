namespace Fastblock.Net.Transport.Tls;

/// <summary>How a server proves who it is, and what it asks of its clients. Paths are those of PEM files.</summary>
internal sealed record TlsServerOptions
{
    /// <summary>The server's certificate and those between it and the authority; null = only shared
    /// secrets.</summary>
    public string? CertificatePath { get; init; }

    /// <summary>The key of <see cref="CertificatePath"/>.</summary>
    public string? KeyPath { get; init; }

    /// <summary>Authorities whose clients are admitted. Every client then needs a certificate or a shared
    /// secret.</summary>
    public string? AuthorityPath { get; init; }

    /// <summary>Lists of the certificates that these authorities have revoked; null = none.</summary>
    public string? RevokedPath { get; init; }

    public IPskSource? Psks { get; init; }

    /// <summary>True to refuse TLS 1.2.</summary>
    public bool OnlyTls13 { get; init; }
}
