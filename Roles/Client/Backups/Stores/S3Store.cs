using System;
using System.Collections.Generic;
using System.Net.Http;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>A store in a bucket of S3. It uses only the credentials of its access.</summary>
internal sealed class S3Store : IObjectStore
{
    /// <summary>Limit of one listing. Pages may be empty, for example among the deleted versions of a bucket.</summary>
    private const int MaxPages = 16 * 1024;

    private readonly RepoAccess _access;
    private readonly StoreCalls _calls;
    private readonly S3Client _client;
    private readonly string _top;

    /// <param name="patienceNanos">Time without progress after which a call fails.</param>
    public S3Store(Reactor reactor, RepoAccess access, long patienceNanos = 60 * Units.NanosPerSecond)
    {
        Location = ObjectStores.LocationOf(access);
        _access = access.Clone();
        _calls = new StoreCalls(reactor, Location);
        _client = new S3Client(_access, patienceNanos);
        _top = access.Prefix.Length > 0 ? access.Prefix + "/" : "";
    }

    public string Location { get; }

    public long ClockSkewMillis { get; private set; }

    /// <summary>True if the last write has shown that deletions free no space.</summary>
    public bool KeepsVersions { get; private set; }

    public async ReactorTask PutAsync(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        long skewMillis = 0;
        bool hasVersion = false;
        S3Request request = new(HttpMethod.Put, _top + path, async answer =>
        {
            skewMillis = await answer.ReadPutAsync();
            hasVersion = answer.HasVersion;
        });
        await RunAsync(_calls.Begin(path), $"write {path}", request with { Body = [.. parts] });
        ClockSkewMillis = skewMillis;
        KeepsVersions = hasVersion;
    }

    public async ReactorTask<bool> TryCopyAsync(string from, string to)
    {
        bool isCopied = false;
        S3Request request = new(HttpMethod.Put, _top + to, async answer => isCopied = await answer.ReadCopyAsync());
        await RunAsync(_calls.Begin(to), $"copy {from}", request with { CopyOf = _top + from });
        // SeaweedFS reports a success even if the source is missing.
        return isCopied && await GetAsync(to, 0, 1) is [_];
    }

    public async ReactorTask<byte[]?> GetAsync(string path, long offset, int maxBytes)
    {
        byte[]? bytes = null;
        long last = Units.SaturatingAdd(offset, Math.Max(maxBytes - 1, 0));
        S3Request request =
            new(HttpMethod.Get, _top + path, async answer => bytes = await answer.ReadFileAsync(offset, maxBytes));
        bool isDenied = false;
        try
        {
            await RunAsync(_calls.BeginRead(path, offset, maxBytes), $"read {path}",
                request with { Range = $"bytes={offset}-{last}" }, failure => isDenied = failure.IsPlainDenial);
        }
        catch (StoreException) when (isDenied)
        {
            // Ceph and Amazon tell that a file is missing only to a key that may list the whole bucket.
            if (!await IsUnlistedAsync(path)) { throw; }
        }
        return bytes;
    }

    public async ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit)
    {
        string start = folder.Length > 0 ? $"{_top}{folder}/" : _top;
        HashSet<string> tokens = [];
        S3Page? page = null;
        S3Request request =
            new(HttpMethod.Get, "", async answer => page = new S3Page(await answer.ReadPageAsync(), start, prefix));
        for (int entries = 0; page is not { Next: null };)
        {
            await RunAsync(_calls.Begin(folder, isFolder: true), $"list {folder}/",
                request with { Query = S3Page.QueryOf(start + prefix, page?.Next) });
            entries += page!.Entries.Count;
            if (entries > StoreCalls.MaxEntries || tokens.Count == MaxPages || !tokens.Add(page.Next ?? ""))
            {
                throw _calls.Failure($"cannot list {folder}/: the listing does not end. Check the server");
            }
            page.Entries.ForEach(visit);
        }
    }

    public async ReactorTask DeleteAsync(string path) => await RunAsync(_calls.Begin(path), $"delete {path}",
        new S3Request(HttpMethod.Delete, _top + path, answer => answer.ReadDeleteAsync()));

    public void Dispose()
    {
        _calls.Dispose();
        _client.Dispose();
    }

    private async ReactorTask<bool> IsUnlistedAsync(string path)
    {
        int slash = path.LastIndexOf('/');
        string name = path[(slash + 1)..];
        bool isListed = false;
        await ListAsync(path[..Math.Max(slash, 0)], name, entry => isListed |= entry.Name == name);
        return !isListed;
    }

    /// <param name="onFailure">Runs before the call ends, on any thread.</param>
    private ReactorTask RunAsync(StoreCalls.Call call, string doing, S3Request request,
        Action<S3Exception>? onFailure = null)
    {
        _client.Start(request, failure =>
        {
            if (failure is not null) { onFailure?.Invoke(failure); }
            _calls.End(call, failure is null ? null
                : _calls.Failure($"cannot {doing}: {failure.Message}{Quote(failure.Detail)}", failure.Fault));
        });
        return call.WaitAsync();
    }

    private string Quote(string detail)
    {
        foreach (string secret in (string[])[_access.SessionToken, _access.SecretKey, _access.AccessKey])
        {
            if (secret.Length > 0) { detail = detail.Replace(secret, "***"); }
        }
        return detail.Length > 0 ? $" ({StoreCalls.Printable(detail)})" : "";
    }
}
