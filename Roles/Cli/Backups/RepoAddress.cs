using System;
using System.CommandLine;
using System.IO;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>The options of <c>repo add</c> that say where a repository is, and how to reach it.</summary>
internal static class RepoAddress
{
    private const string Scheme = "s3://";

    /// <summary>About ten certificates. The monitors store them with the credentials in one record.</summary>
    private const int MaxCaChars = 16_000;

    private static readonly Option<string?> Endpoint = new("--endpoint")
    {
        Description = "The S3 server, for example s3.eu-west-1.amazonaws.com. Without a scheme it is https://.",
        HelpName = "URL",
    };

    private static readonly Option<string?> Region = new("--region")
    {
        Description = "The bucket's region. By default that of the credentials or of an AWS endpoint, else us-east-1.",
        HelpName = "REGION",
    };

    private static readonly Option<string?> Credentials = new("--credentials")
    {
        Description = "File with the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..., or a mounted Secret.",
        HelpName = "FILE",
    };

    private static readonly Option<string?> Ca = new("--ca")
    {
        Description = "Certificate of the server, or of an authority above it. By default those of the system.",
        HelpName = "FILE",
    };

    private static readonly Option<bool> VirtualHost = new("--virtual-host")
    {
        Description = "Put the bucket into the server's name, not into the path.",
    };

    public static Option[] Options => [Endpoint, Region, Credentials, Ca, VirtualHost];

    /// <summary>Returns an access with the changes that the command line asks for. Blocks.</summary>
    /// <param name="place">A folder, or s3://BUCKET/PREFIX; null = it stays.</param>
    public static RepoAccess Apply(ParseResult parsed, string? place, RepoAccess old)
    {
        RepoAccess access = place is null ? old.Clone() : Move(old, place);
        if (access.Folder.Length == 0) { ApplyS3(parsed, access); }
        else if (Array.Find(Options, one => parsed.GetResult(one) is { Implicit: false }) is { } option)
        {
            throw Usage($"{option.Name} is for s3://BUCKET/PREFIX, not for a folder");
        }
        if (ObjectStores.WhyInvalid(access) is { } wrong) { throw Usage(wrong); }
        bool isBundle = parsed.GetValue(Ca) is not null && access.Ca.Length > MaxCaChars;
        if (isBundle) { access.Ca = PickFromBundle(access); }
        return access;
    }

    private static RepoAccess Move(RepoAccess old, string place)
    {
        if (place.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
        {
            string[] parts = $"{place[Scheme.Length..]}/".Split('/', 2);
            return new(old) { Folder = "", Bucket = parts[0], Prefix = parts[1].Trim('/') };
        }
        return place.Length == 0 || place.Split('/')[0].Contains(':', StringComparison.Ordinal)
            ? throw Usage("a repository is a mounted folder, or s3://BUCKET/PREFIX with --endpoint URL")
            : new() { Uuid = old.Uuid, Key = old.Key, Folder = Path.GetFullPath($"{place}/.") };
    }

    private static void ApplyS3(ParseResult parsed, RepoAccess access)
    {
        string endpoint = parsed.GetValue(Endpoint) is { } typed ? EndpointOf(typed, access) : access.Endpoint;
        if (endpoint != access.Endpoint)
        {
            (access.Endpoint, access.Region, access.Ca, access.VirtualHost) = (endpoint, "", "", false);
        }
        access.Region = parsed.GetValue(Region) ?? access.Region;
        access.VirtualHost |= parsed.GetValue(VirtualHost);
        if (parsed.GetValue(Credentials) is { } credentials) { S3Credentials.Read(credentials, access); }
        if (parsed.GetValue(Ca) is { } ca) { access.Ca = ReadCertificates(ca); }
        if (access.Endpoint.Length == 0 || access.AccessKey.Length == 0)
        {
            throw Usage("a repository on S3 needs --endpoint URL and --credentials FILE");
        }
        if (!Uri.TryCreate(access.Endpoint, UriKind.Absolute, out Uri? url)) { return; }
        if (S3Connections.ProxyFor(url) is not null)
        {
            Notice.Tell("this command uses a proxy: give the workers the same variables, in /etc/fastblock/worker.env");
        }
        if (url is { Scheme: "http", IsLoopback: false })
        {
            Console.Error.WriteLine("fastblock: the endpoint has no TLS, so others on the network can "
                + $"{(access.Key.IsEmpty ? "read and change" : "intercept or hide")} backups: use https://");
        }
    }

    /// <summary>Takes an endpoint as consoles show it: without its scheme, or with the bucket behind it.</summary>
    internal static string EndpointOf(string typed, RepoAccess access)
    {
        string url = typed.Trim().TrimEnd('/');
        if (url.Length > 0 && !url.Contains("://", StringComparison.Ordinal)) { url = $"https://{url}"; }
        if (url.Split('/', 4) is not [string scheme, "", string host, string path]) { return url; }
        bool isOfRepository = path == access.Bucket || path == $"{access.Bucket}/{access.Prefix}";
        return isOfRepository ? $"{scheme}//{host}" : url;
    }

    private static string PickFromBundle(RepoAccess access)
    {
        try
        {
            string authorities = S3Connections.FindAuthorities(access, TimeSpan.FromSeconds(30));
            Notice.Tell("of the many certificates of --ca, only those are kept that vouch for the server now");
            return authorities;
        }
        catch (S3Exception failure)
        {
            throw new OperatorException(ExitCode.Failed, $"{ObjectStores.LocationOf(access)}: {failure.Message}");
        }
    }

    private static string ReadCertificates(string path)
    {
        string name = $"the certificate file '{path}'";
        string certificates = CertificateText.Extract(AccessText.Read(path, name));
        return certificates.Length > 0 ? certificates : throw Usage($"{name} has no certificate in PEM format");
    }

    private static OperatorException Usage(string text) => new(ExitCode.Usage, text);
}
