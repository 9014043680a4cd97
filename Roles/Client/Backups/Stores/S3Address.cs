using System;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>The host, region and paths of a bucket, from a valid access.</summary>
internal sealed class S3Address
{
    private readonly string _scheme, _bucket, _bucketPath;

    public S3Address(RepoAccess access)
    {
        Uri endpoint = new(access.Endpoint);
        _scheme = endpoint.Scheme;
        _bucket = "/" + Uri.EscapeDataString(access.Bucket);
        _bucketPath = access.VirtualHost ? "" : _bucket;
        Host = access.VirtualHost ? $"{access.Bucket}.{endpoint.Authority}" : endpoint.Authority;
        Region = access.Region.Length > 0 ? access.Region : endpoint.Host.Split('.') switch
        {
            ["s3" or "s3-fips", .., string region, "amazonaws" or "backblazeb2" or "wasabisys", "com"] => region,
            ["s3", .., string region, "amazonaws", "com", "cn"] => region,
            [.., "s3", string region, "vpce", "amazonaws", "com"] => region,
            _ => "us-east-1",
        };
    }

    /// <summary>With its port, unless that is the default.</summary>
    public string Host { get; }

    public string Region { get; }

    /// <summary>Returns the encoded path of an object; for an empty key, that of the bucket.</summary>
    public string PathOf(string key) => key.Length == 0 && _bucketPath.Length > 0 ? _bucketPath
        : $"{_bucketPath}/{Encode(key)}";

    /// <summary>Names an object as the source of a copy.</summary>
    public string SourceOf(string key) => $"{_bucket}/{Encode(key)}";

    /// <summary>Returns an address that is sent exactly as it is signed.</summary>
    public Uri UriOf(string path, string query) => new(
        $"{_scheme}://{Host}{path}{(query.Length > 0 ? "?" : "")}{query}",
        new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });

    private static string Encode(string key) => Uri.EscapeDataString(key).Replace("%2F", "/");
}
