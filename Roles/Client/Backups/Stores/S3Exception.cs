using System;
using System.IO;
using System.Net.Http;
using System.Net.Sockets;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>A failed attempt at S3, with its cause and remedy. It never leaves <see cref="S3Store"/>.</summary>
/// <param name="attempts">Number of attempts after which this failure is final.</param>
internal sealed class S3Exception(StoreFault fault, string text, int attempts = 1) : Exception(text)
{
    private const int Few = 4;
    private const int Many = 9;

    private const string DeniedText = "access is denied. Reading needs s3:GetObject and s3:ListBucket, and backups "
        + "also s3:PutObject and s3:DeleteObject";

    private const string ProxyAdvice = "Check the proxy's rules, and the user and password in its variable";

    public StoreFault Fault { get; } = fault;

    public int Attempts { get; } = attempts;

    /// <summary>The words of the server or the framework. They may hold anything, also a secret.</summary>
    public string Detail { get; private init; } = "";

    /// <summary>True if the server has denied access without a further reason.</summary>
    public bool IsPlainDenial { get; private init; }

    /// <summary>The pause that the server has asked for; 0 = none.</summary>
    public long RetryAfterNanos { get; private init; }

    public S3Exception Copy() => new(Fault, Message, Attempts) { Detail = Detail };

    public static S3Exception Malformed(string what) => new(StoreFault.Unavailable,
        $"the server has sent {what}. Check that the endpoint is the address of an S3 API", Few);

    /// <summary>Explains a failure of the connection.</summary>
    public static S3Exception Of(Exception error, string host)
    {
        if (error is S3Exception known) { return known; }
        if (error is OperationCanceledException)
        {
            return new(StoreFault.Unavailable, $"{host} does not answer. Check the server and the network", Many);
        }
        if (error is HttpRequestException { HttpRequestError: HttpRequestError.ProxyTunnelError } tunnel)
        {
            // The framework's message quotes the proxy's address with its password.
            return new(StoreFault.Unavailable, $"{host} is not reached. {ProxyAdvice}", Few)
            { Detail = tunnel.StatusCode is { } status ? $"HTTP {(int)status}" : "" };
        }
        Exception cause = error.GetBaseException();
        (string text, int attempts) = (error as HttpRequestException)?.HttpRequestError switch
        {
            HttpRequestError.NameResolutionError => ($"{host} is not found. Check the endpoint and the DNS", Few),
            HttpRequestError.ConnectionError when cause is not SocketException
            { SocketErrorCode: SocketError.ConnectionReset } =>
                ($"{host} accepts no connection. Check the endpoint, the server, any proxy, and the firewall", Few),
            HttpRequestError.SecureConnectionError when cause is not (IOException or SocketException) =>
                (OfHandshake(cause.Message, host), 1),
            HttpRequestError.InvalidResponse => ($"{host} does not speak HTTP. Check the endpoint", Few),
            null when error is not IOException => ("the request has failed on this host", 1),
            _ => ($"the connection to {host} breaks. Check the server and the network", Many),
        };
        return new(StoreFault.Unavailable, text, attempts) { Detail = cause.Message };
    }

    /// <summary>Explains an answer of the server.</summary>
    /// <param name="region">The bucket's region, if the server has named it.</param>
    public static S3Exception Of(int status, string code, string message, string? region, TimeSpan retryAfter)
    {
        (StoreFault fault, string text, int attempts) =
            WhyDenied(code, message) is { } denied ? (StoreFault.Denied, denied, 1) : OfOther(status, code, message);
        bool namesRegion = region is { Length: > 0 } && text.Contains("region", StringComparison.Ordinal);
        return new(fault, text, attempts)
        {
            Detail = (namesRegion ? $"its region is {region}; " : "")
                + $"HTTP {status} {code}: {message}".TrimEnd(' ', ':', '.'),
            IsPlainDenial = status == 403 && text == DeniedText,
            RetryAfterNanos = (long)Math.Clamp(retryAfter.TotalNanoseconds, 0, long.MaxValue / 4),
        };
    }

    private static string? WhyDenied(string code, string message) => code switch
    {
        "InvalidAccessKeyId" => "the server does not know the access key. Check the credentials and the endpoint",
        "SignatureDoesNotMatch" => "the secret key is wrong, or a proxy alters requests. Check the credentials",
        "ExpiredToken" or "InvalidToken" or "InvalidTokenId" or "TokenRefreshRequired" =>
            "the session token is wrong or has expired. Give the repository new credentials",
        "RequestTimeTooSkewed" => "the clocks of this host and the server differ too much. Synchronize both",
        // Garage calls the region a scope.
        "AuthorizationHeaderMalformed" or "InvalidRegion" or "IllegalLocationConstraintException"
            when Has(code + message, "region") || Has(message, "unexpected scope") =>
            "the bucket is in another region. Correct the repository's region with --region",
        "IncorrectEndpoint" => "the bucket is in another region. Use the endpoint of its region",
        "AccessDenied" when Has(message, "kms:") =>
            "the bucket's encryption key is denied. Allow kms:GenerateDataKey and kms:Decrypt",
        "InvalidObjectState" => "the file is archived. Restore it, and exempt the repository from archiving rules",
        _ when Has(code, "ObjectLocked") || Has(message, "WORM protected") || Has(message, "by object lock") =>
            "the bucket has locked the file. It can be deleted when its retention ends",
        _ when Has(message, "cap exceeded") && !Has(message, "storage cap") =>
            "the account has reached its cap on downloads or requests. Raise the cap at the provider",
        _ => null,
    };

    private static (StoreFault, string, int) OfOther(int status, string code, string message)
    {
        // Backblaze B2 and Garage name their limit only in the message.
        bool namesLimit = Has(code, "Quota") || Has(code, "StorageFull") || Has(message, "storage cap")
            || Has(message, "quota is reached");
        if (status == 507 || (namesLimit && status is not (429 or 503)))
        {
            return (StoreFault.Full, "the store is full, or over its quota. Add space, or keep fewer backups", 1);
        }
        if (status is 401 or 403) { return (StoreFault.Denied, DeniedText, 1); }
        (string text, int attempts) = (status, code) switch
        {
            (_, "NoSuchBucket") => ("the bucket does not exist. Check its name, or create it", 1),
            ( >= 300 and < 400, _) =>
                ("the server redirects, and redirects are not followed. Use the endpoint of the bucket's region", 1),
            (407, _) => ($"the proxy refuses the request. {ProxyAdvice}", 1),
            (413, _) or (_, "EntityTooLarge") => ("the server or its proxy limits uploads. Allow 64 MiB", 1),
            (408, _) or (_, "RequestTimeout" or "IncompleteBody" or "BadDigest" or "XAmzContentSHA256Mismatch") =>
                ("requests arrive late or damaged. Check the network", Many),
            (429 or (>= 500 and not 501), _) or (_, "SlowDown" or "OperationAborted" or "ConcurrentModification") =>
                ("the server is overloaded or failing. Check the server", Many),
            _ when code == "ConditionalRequestConflict" || Has(code, "Throttl") =>
                ("the server is overloaded. Check its limits on requests", Many),
            (_, "") => ("the answer is not one of S3. Check the endpoint's port, and whether it needs https://", 1),
            _ => ("the server refuses the request. Check the endpoint and the bucket's settings", 1),
        };
        return (StoreFault.Unavailable, text, attempts);
    }

    /// <summary>The framework names a certificate's faults only in its message.</summary>
    private static string OfHandshake(string cause, string host) =>
        Has(cause, "NameMismatch")
            ? $"the certificate of {host} is for another name. Use that name in the endpoint, or no --virtual-host"
        : Has(cause, "NotTimeValid") ? $"the certificate of {host} is not valid now. Renew it, or set this host's clock"
        : Has(cause, "remote certificate")
            ? $"the certificate of {host} is not trusted. Give it, or that of its authority, with --ca"
            : $"TLS with {host} fails. Check the endpoint's port, and whether it needs http://";

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.OrdinalIgnoreCase);
}
