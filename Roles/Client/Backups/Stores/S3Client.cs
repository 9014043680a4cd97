using System;
using System.Collections.Generic;
using System.Globalization;
using System.Net;
using System.Net.Http;
using System.Security.Cryptography;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>Signs, sends and repeats the requests for one bucket, on the thread pool.</summary>
/// <param name="patienceNanos">Time without progress after which a request fails, over all its attempts.</param>
internal sealed class S3Client(RepoAccess access, long patienceNanos) : IDisposable
{
    public const int MaxConnections = 16;

    /// <summary>A larger body waits for the server's consent. A refusal would otherwise arrive as a reset.</summary>
    private const long UnaskedBytes = 128 * Units.KiB;

    private readonly S3Address _address = new(access);
    private readonly SemaphoreSlim _slots = new(MaxConnections);
    private readonly CancellationTokenSource _closed = new();
    private readonly Lock _gate = new();
    private HttpMessageInvoker? _http;
    private long _successes;

    /// <summary>The server as messages name it, with its proxy.</summary>
    private volatile string? _route;

    /// <summary>The last failure that outlasted its retries while no other request succeeded.</summary>
    private volatile S3Exception? _outage;

    /// <param name="ended">Gets null for a success, on any thread.</param>
    public void Start(S3Request request, Action<S3Exception?> ended) => _ = Task.Run(async () =>
    {
        CoreSet.FreeThisThread();
        S3Exception? failure = null;
        try { await QueueAsync(request); }
        catch (Exception error) { failure = S3Exception.Of(error, _route ?? _address.Host); }
        ended(failure);
    });

    /// <summary>Ends all requests soon, without running their code on the caller's thread.</summary>
    public void Dispose()
    {
        _ = _closed.CancelAsync();
        _ = Task.Run(() =>
        {
            lock (_gate) { _http?.Dispose(); }
        });
    }

    private async Task QueueAsync(S3Request request)
    {
        S3Exception? earlier = _outage;
        await _slots.WaitAsync(_closed.Token);
        try
        {
            // Otherwise a queue for a dead server would take its patience many times over.
            if (_outage is { } outage && outage != earlier) { throw outage.Copy(); }
            await RepeatAsync(Connections(), request);
            _ = Interlocked.Increment(ref _successes);
        }
        finally { _ = _slots.Release(); }
    }

    private HttpMessageInvoker Connections()
    {
        lock (_gate)
        {
            _closed.Token.ThrowIfCancellationRequested();
            if (_http is not null) { return _http; }
            Uri server = _address.UriOf("/", "");
            IWebProxy? proxy = S3Connections.ProxyFor(server);
            if (proxy?.GetProxy(server) is { } via) { _route = $"{_address.Host} (through the proxy {via.Authority})"; }
            return _http = S3Connections.Open(access.Ca, SpanOf(patienceNanos / 3), proxy);
        }
    }

    /// <summary>Leaves a silent connection after a third of the patience. The next attempt gets the rest, in case the
    /// server is only slow.</summary>
    private async Task RepeatAsync(HttpMessageInvoker http, S3Request request)
    {
        Dictionary<string, string> headers = HeadersOf(request);
        long successes = Interlocked.Read(ref _successes), third = patienceNanos / 3, lostNanos = 0;
        for (int attempt = 1; ; attempt++)
        {
            long limitNanos = attempt == 1 ? third : Math.Clamp(patienceNanos - lostNanos, third, 2 * third);
            using StallWatch watch = new(limitNanos, _closed.Token);
            if (await TryAsync(http, request, headers, watch) is not { } failure) { return; }
            long longest = BackOff.After(attempt - 1, patienceNanos / 256, patienceNanos / 4);
            long pauseNanos = failure.RetryAfterNanos + Random.Shared.NextInt64(longest / 2, longest);
            lostNanos += watch.IdleNanos + pauseNanos;
            if (attempt >= failure.Attempts || lostNanos >= patienceNanos)
            {
                if (failure.Attempts > 1 && successes == Interlocked.Read(ref _successes)) { _outage = failure; }
                throw failure;
            }
            await Task.Delay(SpanOf(pauseNanos), _closed.Token);
        }
    }

    private async Task<S3Exception?> TryAsync(HttpMessageInvoker http, S3Request request,
        Dictionary<string, string> headers, StallWatch watch)
    {
        try
        {
            using HttpRequestMessage message = MessageOf(request, headers, watch);
            using HttpResponseMessage response = await http.SendAsync(message, watch.Token);
            await request.ReadAsync(new S3Answer(response, await response.Content.ReadAsStreamAsync(), watch));
            return null;
        }
        catch (Exception error) { return S3Exception.Of(error, _route ?? _address.Host); }
    }

    private Dictionary<string, string> HeadersOf(S3Request request)
    {
        byte[] hash = S3Upload.HashOf(request.Body ?? [], HashAlgorithmName.SHA256);
        Dictionary<string, string> headers =
            new() { ["host"] = _address.Host, [S3Signer.HashHeader] = Convert.ToHexStringLower(hash) };
        if (access.SessionToken.Length > 0) { headers["x-amz-security-token"] = access.SessionToken; }
        if (request.Range is { } range) { headers["range"] = range; }
        if (request.CopyOf is { } source) { headers["x-amz-copy-source"] = _address.SourceOf(source); }
        if (request.Body is { } body)
        {
            // A bucket with object lock demands a checksum, and this is the only one that all servers know.
            headers["content-md5"] = Convert.ToBase64String(S3Upload.HashOf(body, HashAlgorithmName.MD5));
            headers["content-type"] = "application/octet-stream";
        }
        return headers;
    }

    private HttpRequestMessage MessageOf(S3Request request, Dictionary<string, string> headers, StallWatch watch)
    {
        string path = _address.PathOf(request.Key);
        HttpRequestMessage message = new(request.Method, _address.UriOf(path, request.Query));
        if (request.Body is { } body) { message.Content = new S3Upload(body, watch); }
        if (message.Content?.Headers.ContentLength > UnaskedBytes) { message.Headers.ExpectContinue = true; }
        headers[S3Signer.DateHeader] = DateTime.UtcNow.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture);
        foreach ((string name, string value) in headers)
        {
            _ = message.Headers.TryAddWithoutValidation(name, value)
                || message.Content!.Headers.TryAddWithoutValidation(name, value);
        }
        S3Signer signer = new(access.AccessKey, access.SecretKey, _address.Region);
        _ = message.Headers.TryAddWithoutValidation("authorization",
            signer.Sign(request.Method.Method, path, request.Query, headers));
        _ = message.Headers.TryAddWithoutValidation("user-agent", "fastblock");
        return message;
    }

    private static TimeSpan SpanOf(long nanos) => TimeSpan.FromTicks(nanos / TimeSpan.NanosecondsPerTick);
}
