namespace Fastblock.Net.Transport.Tls;

/// <summary>A secret that a server shares with a client.</summary>
/// <param name="Key">At most 64 bytes.</param>
/// <param name="IsForSha384">True if TLS 1.3 uses it with TLS_AES_256_GCM_SHA384, false for
/// TLS_AES_128_GCM_SHA256. See also <see cref="TlsSession.ProvesBySha256"/>.</param>
internal sealed record PskSecret(byte[] Key, bool IsForSha384 = false)
{
    public const int KeyBytesMax = 64;

    /// <summary>A second key under the same name, which is tried if the client does not have the first; null = there is
    /// none.</summary>
    public byte[]? OtherKey { get; init; }

    /// <summary>Names no secret, so that none gets into a log.</summary>
    public override string ToString() => $"{Key.Length * 8} bits";
}
