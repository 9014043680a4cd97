using System;
using System.Text;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>Opens the store of a repository.</summary>
internal static class ObjectStores
{
    /// <summary>Half of the 1,024 bytes that S3 allows for a key.</summary>
    private const int MaxPrefixBytes = 512;

    private const int MaxFolderChars = 1024;
    private const int MaxSecretChars = 8192;

    /// <summary>Checks the form of the access, and throws <see cref="OperatorException"/>. Does no I/O.</summary>
    public static IObjectStore Open(Reactor reactor, RepoAccess access)
    {
        if (WhyInvalid(access) is { } wrong) { throw new OperatorException(ExitCode.Usage, wrong); }
        return access.Folder.Length > 0 ? new FolderStore(reactor, access.Folder) : new S3Store(reactor, access);
    }

    /// <summary>Returns the folder, or s3://BUCKET/PREFIX.</summary>
    public static string LocationOf(RepoAccess access) =>
        access.Folder.Length > 0 ? access.Folder : $"s3://{access.Bucket}/{access.Prefix}".TrimEnd('/');

    /// <summary>Returns the first mistake, or null. It quotes no value, which could be a misplaced secret.</summary>
    public static string? WhyInvalid(RepoAccess access)
    {
        if (access.Folder.Length == 0) { return WhyNoAddress(access) ?? WhyNoCredentials(access); }
        if (access.Endpoint.Length > 0 || access.Bucket.Length > 0)
        {
            return "a repository has either a folder, or an endpoint and a bucket";
        }
        return access.Folder is ['/', ..] and { Length: <= MaxFolderChars }
            && !access.Folder.AsSpan().ContainsAnyInRange('\0', '\x1f')
            ? null : $"the folder of a repository must be an absolute path of at most {MaxFolderChars} characters";
    }

    public static string? WhyNoCredentials(RepoAccess access)
    {
        if (access.AccessKey.Length == 0) { return "the access key is missing"; }
        if (access.SecretKey.Length == 0) { return "the secret key is missing"; }
        if (Math.Max(access.AccessKey.Length + access.SecretKey.Length, access.SessionToken.Length) > MaxSecretChars)
        {
            return $"the keys or the session token have more than {MaxSecretChars} characters";
        }
        return (access.AccessKey + access.SessionToken).AsSpan().ContainsAnyExceptInRange('!', '~')
            ? "the access key or the session token has a space, or a character that is not ASCII" : null;
    }

    private static string? WhyNoAddress(RepoAccess access)
    {
        if (access.Endpoint.AsSpan().ContainsAnyExceptInRange('!', '~')
            || !Uri.TryCreate(access.Endpoint, UriKind.Absolute, out Uri? endpoint)
            || endpoint is not { Scheme: "http" or "https", UserInfo: "", PathAndQuery: "/", Fragment: "", Port: > 0 })
        {
            return "the endpoint must be https://HOST[:PORT] or http://HOST[:PORT], without a user or another bucket";
        }
        // Ceph writes the bucket of a tenant as TENANT:BUCKET.
        if (!IsName(access.Bucket, access.VirtualHost ? ".-" : ".-_:"))
        {
            return "the name of the bucket must consist of letters, digits, dots and hyphens";
        }
        if (access.VirtualHost && (endpoint.HostNameType != UriHostNameType.Dns
            || Uri.CheckHostName($"{access.Bucket}.{endpoint.Host}") != UriHostNameType.Dns))
        {
            return "the bucket and the endpoint do not form a host name. Do not use virtual-host addressing";
        }
        if (access.Prefix.Length > 0
            && (!StoreCalls.IsPath(access.Prefix) || Encoding.UTF8.GetByteCount(access.Prefix) > MaxPrefixBytes))
        {
            return "the prefix in the bucket is too long, or has a part that is empty, '.' or '..'";
        }
        if (access.Ca.Length > 0 && endpoint.Scheme == "http") { return "a CA needs an endpoint with https://"; }
        if (access.Ca.Length > 0 && !access.Ca.Contains("-----BEGIN CERTIFICATE-----", StringComparison.Ordinal))
        {
            return "the CA must be a certificate in PEM format";
        }
        return access.Region.Length == 0 || IsName(access.Region, ".-_") ? null
            : "the region must be a name such as eu-west-1";
    }

    private static bool IsName(string text, string signs) =>
        text.Length is > 0 and <= 255 && char.IsAsciiLetterOrDigit(text[0])
        && Array.TrueForAll(text.ToCharArray(), letter => char.IsAsciiLetterOrDigit(letter) || signs.Contains(letter));
}
