using System;
using System.IO;
using System.Net.Http;
using System.Net.Http.Headers;
using System.Text;
using System.Threading.Tasks;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>Reads one answer of S3 within fixed limits. Throws rather than let a cut or foreign answer pass for a short
/// or missing file.</summary>
internal sealed class S3Answer(HttpResponseMessage response, Stream body, StallWatch watch)
{
    private const int MaxErrorBytes = 32 * 1024;

    /// <summary>Room for 1,000 of the longest keys, fully encoded.</summary>
    private const int MaxPageBytes = 4 << 20;

    private const int MaxFileBytes = 64 << 20;

    private int Status => (int)response.StatusCode;

    /// <summary>True if the bucket keeps this file as an old version when it is deleted.</summary>
    public bool HasVersion => Header("x-amz-version-id") is not (null or "" or "null");

    /// <returns>The server's clock minus this host's, in milliseconds; 0 if it is unknown.</returns>
    public async Task<long> ReadPutAsync()
    {
        const int RoundingMillis = 500; // the header has whole seconds
        if (Status is not (200 or 201 or 204)) { throw FailureOf(await ReadTextAsync(MaxErrorBytes)); }
        if (Header("ETag") is null) { throw S3Exception.Malformed("no ETag for an upload"); }
        return (response.Headers.Date?.ToUnixTimeMilliseconds() + RoundingMillis - BootClock.Instance.WallMillis) ?? 0;
    }

    /// <returns>False if the server refuses for good, or has ignored the source.</returns>
    public async Task<bool> ReadCopyAsync()
    {
        string text = await ReadTextAsync(MaxErrorBytes);
        if (Status == 200)
        {
            // A server sends this status before it copies, and a failure then only in the text.
            if (S3Xml.All(text, "Error").Count > 0) { throw FailureOf(text, status: 500); }
            return S3Xml.All(text, "CopyObjectResult").Count > 0;
        }
        S3Exception failure = FailureOf(text);
        return failure is { Attempts: 1, Fault: not StoreFault.Full } ? false : throw failure;
    }

    public Task ReadDeleteAsync() => Status == 204 || IsOk ? Task.CompletedTask : RequireMissingAsync();

    public async Task<string> ReadPageAsync() =>
        Status == 200 ? await ReadTextAsync(MaxPageBytes) : throw FailureOf(await ReadTextAsync(MaxErrorBytes));

    public async Task<byte[]?> ReadFileAsync(long offset, int maxBytes)
    {
        if (Status == 416)
        {
            return response.Content.Headers.ContentRange?.Length > offset ? throw WrongRange() : [];
        }
        if (Status == 206 || IsOk)
        {
            return await (Status == 206 || response.Content.Headers.ContentRange is not null
                ? ReadRangeAsync(offset, maxBytes) : ReadFromWholeAsync(offset, maxBytes));
        }
        await RequireMissingAsync();
        return null;
    }

    /// <summary>False also for the page that a web console or a portal returns for any path.</summary>
    private bool IsOk => Status == 200 && response.Content.Headers.ContentType?.MediaType != "text/html";

    private async Task<byte[]> ReadRangeAsync(long offset, int maxBytes)
    {
        ContentRangeHeaderValue? range = response.Content.Headers.ContentRange;
        long length = Math.Min(maxBytes, (range?.Length - offset) ?? maxBytes);
        if (range?.From != offset || range.To - offset < length - 1) { throw WrongRange(); }
        byte[] bytes = await ReadAsync((int)length, (int)length);
        return bytes.Length == length ? bytes : throw new IOException("the answer ends early");
    }

    /// <summary>Reads from a server that ignores the range.</summary>
    private async Task<byte[]> ReadFromWholeAsync(long offset, int maxBytes)
    {
        long? length = response.Content.Headers.ContentLength;
        if (length <= offset) { return []; }
        if (offset > MaxFileBytes) { throw WrongRange(); }
        byte[] skipped = new byte[Math.Min(offset, StallWatch.StepBytes)];
        for (long left = offset; left > 0; left -= skipped.Length)
        {
            _ = await StepAsync(skipped.AsMemory(0, (int)Math.Min(left, skipped.Length)));
        }
        int wanted = (int)Math.Min(maxBytes, (length - offset) ?? maxBytes);
        byte[] bytes = await ReadAsync(wanted, length is null ? StallWatch.StepBytes : wanted);
        return bytes.Length == wanted || response.Headers.TransferEncodingChunked == true ? bytes
            : throw S3Exception.Malformed("a file without its length");
    }

    private async Task RequireMissingAsync()
    {
        string text = await ReadTextAsync(MaxErrorBytes);
        if (Status != 404 || S3Xml.Text(text, "Code") != "NoSuchKey") { throw FailureOf(text); }
    }

    private S3Exception FailureOf(string text, int? status = null) => S3Exception.Of(status ?? Status,
        S3Xml.Text(text, "Code") ?? "", S3Xml.Text(text, "Message") ?? "",
        Header("x-amz-bucket-region") ?? S3Xml.Text(text, "Region"), RetryAfter);

    /// <summary>A date counts by the server's own clock.</summary>
    private TimeSpan RetryAfter => response.Headers.RetryAfter is { } asked
        ? asked.Delta ?? (asked.Date - response.Headers.Date) ?? TimeSpan.Zero : TimeSpan.Zero;

    private static S3Exception WrongRange() => S3Exception.Malformed("the wrong range of the file");

    private string? Header(string name) =>
        response.Headers.NonValidated.TryGetValues(name, out HeaderStringValues values) ? values.ToString() : null;

    private async Task<string> ReadTextAsync(int maxBytes) => Encoding.UTF8.GetString(await ReadAsync(maxBytes, 4096));

    private async Task<byte[]> ReadAsync(int maxBytes, int expectedBytes)
    {
        byte[] bytes = new byte[Math.Min(Math.Min(maxBytes, expectedBytes), MaxFileBytes)];
        for (int done = 0, more; done < maxBytes; done += more)
        {
            if (done == bytes.Length) { Array.Resize(ref bytes, (int)Math.Min(maxBytes, 2L * done)); }
            more = await StepAsync(bytes.AsMemory(done, Math.Min(StallWatch.StepBytes, bytes.Length - done)));
            if (more == 0) { return bytes[..done]; }
        }
        return bytes;
    }

    private async ValueTask<int> StepAsync(Memory<byte> into)
    {
        int length = await body.ReadAtLeastAsync(into, into.Length, throwOnEndOfStream: false, watch.Token);
        if (length == StallWatch.StepBytes) { watch.Moved(); }
        return length;
    }
}
