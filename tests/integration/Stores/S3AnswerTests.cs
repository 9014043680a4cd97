using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
using System.Text;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Stores;
using Xunit;

namespace Fastblock.Tests.Integration.Stores;

/// <summary>The S3 store against written answers that real servers give rarely.</summary>
public sealed class S3AnswerTests : IDisposable
{
    private const string Silence = "silence";

    private readonly ConcurrentQueue<string> _requests = [];
    private readonly LoopbackServer _server;
    private string[] _answers = [];
    private StoreRig? _rig;

    public S3AnswerTests() => _server = new LoopbackServer((stream, _) =>
    {
        using StreamReader reader = new(stream);
        string head = "";
        while (reader.ReadLine() is { Length: > 0 } line) { head += line + "\n"; }
        if (head.Length == 0) { return; }
        _requests.Enqueue(head);
        string answer = _answers[Math.Min(_requests.Count, _answers.Length) - 1];
        stream.Write(Encoding.UTF8.GetBytes(answer.Replace(Silence, "")));
        if (answer.EndsWith(Silence, StringComparison.Ordinal)) { stream.CopyTo(Stream.Null); }
    });

    public void Dispose()
    {
        _rig?.Dispose();
        _server.Dispose();
    }

    [Theory]
    [InlineData(404, "NoSuchBucket", "Unavailable", "bucket does not exist")]
    [InlineData(404, "", "Unavailable", "not one of S3")]
    [InlineData(307, "TemporaryRedirect", "Unavailable", "its region is eu-9")]
    [InlineData(400, "IncorrectEndpoint", "Denied", "its region is eu-9")]
    [InlineData(403, "RequestTimeTooSkewed", "Denied", "clocks")]
    [InlineData(403, "InvalidObjectState", "Denied", "archived")]
    [InlineData(409, "ObjectLockedByBucketPolicy", "Denied", "has locked the file")]
    [InlineData(407, "", "Unavailable", "proxy refuses")]
    [InlineData(400, "ExpiredToken", "Denied", "session token")]
    [InlineData(403, "QuotaExceeded", "Full", "quota")]
    [InlineData(507, "XMinioStorageFull", "Full", "full")]
    public void A_refusal_is_explained_at_once_and_without_secrets(int status, string code, string fault, string words)
    {
        StoreRig rig = Script(Error(status, code));
        foreach (Action call in (Action[])[() => rig.Get("a"), () => rig.Put("a"), () => rig.Delete("a"),
            () => rig.List("a")])
        {
            Assert.DoesNotMatch("hush|\n", StoreRig.Fails(Enum.Parse<StoreFault>(fault), words, call).Message);
        }
        Assert.Equal(4, _requests.Count);
    }

    [Theory]
    [InlineData(403, "AccessDenied", "Forbidden: Bucket size quota is reached, maximum ...", "Full", "quota")]
    [InlineData(403, "AccessDenied", "Forbidden: Object quota is reached, maximum ...", "Full", "quota")]
    [InlineData(400, "AuthorizationHeaderMalformed", "... malformed, unexpected scope: ...", "Denied", "is garage")]
    public void Garage_names_some_causes_only_in_its_message(int status, string code, string message, string fault,
        string words)
    {
        StoreRig rig = Script(
            Answer(status, $"<Error><Code>{code}</Code><Message>{message}</Message><Region>garage</Region></Error>"));
        _ = StoreRig.Fails(Enum.Parse<StoreFault>(fault), words, () => rig.Put("a"));
    }

    [Theory]
    [InlineData(200, "<CopyObjectResult><ETag>1</ETag></CopyObjectResult>", true)]
    [InlineData(200, "", false)]
    [InlineData(501, "<Error><Code>NotImplemented</Code></Error>", false)]
    [InlineData(403, "<Error><Code>AccessDenied</Code></Error>", false)]
    public void A_copy_counts_only_with_its_result(int status, string text, bool isCopied)
    {
        StoreRig rig = Script(Answer(200, "  <Error><Code>InternalError</Code></Error>"), Answer(status, text),
            Answer(200, "x"));
        Assert.Equal(isCopied, rig.Wait(rig.Store.TryCopyAsync("a", "b")));
        Assert.Equal(isCopied ? 3 : 2, _requests.Count);
    }

    [Fact]
    public void A_denied_file_counts_as_missing_only_if_a_listing_lacks_it()
    {
        string denial = Error(403, "AccessDenied");
        StoreRig rig = Script(denial, Listing("f/ab"), denial, Listing("f/a"), denial);
        Assert.Null(rig.Get("f/a"));
        Assert.Contains("&prefix=f%2Fa ", _requests.ElementAt(1));
        // The file is listed. Then the listing is denied, too.
        foreach (Action call in (Action[])[() => rig.Get("f/a"), () => rig.Get("a"), () => rig.Put("a"),
            () => rig.Delete("a"), () => rig.List("a")])
        {
            Assert.DoesNotMatch("hush|\n", StoreRig.Fails(StoreFault.Denied, "s3:ListBucket", call).Message);
        }
        Assert.Equal(9, _requests.Count);

        static string Listing(string key) => Answer(200, "<ListBucketResult><IsTruncated>false</IsTruncated><Contents>"
            + $"<Key>{key}</Key><Size>1</Size><LastModified>2027-01-01</LastModified></Contents></ListBucketResult>");
    }

    [Theory]
    [InlineData("4_z27c", true)]
    [InlineData("null", false)]
    public void An_upload_shows_whether_the_bucket_keeps_versions(string version, bool keeps)
    {
        StoreRig rig = Script(Answer(200, "", $"ETag: 1\r\nx-amz-version-id: {version}"));
        rig.Put("a");
        Assert.Equal(keeps, Assert.IsType<S3Store>(rig.Store).KeepsVersions);
    }

    [Theory]
    [InlineData(500, "InternalError")]
    [InlineData(503, "SlowDown")]
    [InlineData(409, "ConcurrentModification")]
    [InlineData(409, "ConditionalRequestConflict")]
    [InlineData(400, "KMS.ThrottlingException")]
    [InlineData(429, "")]
    [InlineData(400, "RequestTimeout")]
    public void A_passing_fault_is_retried(int status, string code) =>
        Assert.Null(Script(Error(status, code), Error(404, "NoSuchKey")).Get("a"));

    [Theory]
    [InlineData("Retry-After: 86400")]
    [InlineData("Retry-After: Sat, 02 Jan 2027 00:00:00 GMT\r\nDate: Fri, 01 Jan 2027 00:00:00 GMT")]
    public void A_server_that_asks_for_a_long_pause_gets_no_further_attempt(string headers)
    {
        StoreRig rig = Script(Answer(503, "", headers), Error(404, "NoSuchKey"));
        _ = StoreRig.Fails(StoreFault.Unavailable, "overloaded", () => rig.Get("a"));
        _ = Assert.Single(_requests);
    }

    [Theory]
    [InlineData("")]
    [InlineData("206 x\nContent-Range: bytes 2-5/9\nContent-Length: 4\n\n23")]
    [InlineData("206 x\nContent-Range: bytes 2-5/9\n\n23")]
    [InlineData("206 x\nContent-Range: bytes 2-3/9\nContent-Length: 2\n\n23")]
    [InlineData("206 x\nContent-Range: bytes 0-8/9\nContent-Length: 9\n\n012345678")]
    [InlineData("416 x\nContent-Range: bytes */9\n\n")]
    [InlineData("200 x\n\n0123")]
    [InlineData("200 x\nTransfer-Encoding: chunked\n\n4\n0123\n")]
    public void A_cut_or_wrong_range_is_never_returned(string bad) => Assert.Equal("2345"u8.ToArray(),
        Script("HTTP/1.1 " + bad.Replace("\n", "\r\n"), Answer(206, "2345", "Content-Range: bytes 2-5/9"))
            .Get("a", 2, 4));

    [Theory]
    [InlineData("Content-Length: 6\r\n\r\n012345")]
    [InlineData("Transfer-Encoding: chunked\r\n\r\n6\r\n012345\r\n0\r\n\r\n")]
    public void A_server_may_ignore_the_range(string whole)
    {
        StoreRig rig = Script("HTTP/1.1 200 x\r\nConnection: close\r\n" + whole);
        Assert.Equal("23"u8.ToArray(), rig.Get("a", 2, 2));
        Assert.Equal("45"u8.ToArray(), rig.Get("a", 4));
        Assert.Empty(rig.Get("a", 7)!);
    }

    [Fact]
    public void A_web_page_is_no_success()
    {
        StoreRig rig = Script(Answer(200, "<html></html>", "Content-Type: text/html"));
        Assert.All((Action[])[() => rig.Get("a"), () => rig.Put("a"), () => rig.Delete("a")],
            call => StoreRig.Fails(StoreFault.Unavailable, "S3", call));
    }

    [Fact]
    public void An_upload_signs_its_checksum_and_token_and_learns_the_clock()
    {
        StoreRig rig = Script(Answer(200, "", $"ETag: 1\r\nDate: {DateTime.UtcNow.AddHours(5.5):R}"));
        rig.Put("a");
        Assert.Equal(5, rig.Store.ClockSkewMillis / 3_600_000);
        Assert.Contains("Content-MD5: 1B2M2Y8AsgTpgAmY7PhCfg==\n", Assert.Single(_requests));
        Assert.Matches("SignedHeaders=content-md5;.*;x-amz-security-token,", _requests.Single());
    }

    [Fact]
    public void Tokens_are_encoded_and_a_loop_of_them_ends()
    {
        StoreRig rig = Script(Page("a+/=&amp;"), Page("b"), Page("a+/=&amp;"));
        _ = StoreRig.Fails(StoreFault.Unavailable, "does not end", () => rig.List("a"));
        Assert.Equal(3, _requests.Count);
        Assert.StartsWith("GET /b?continuation-token=a%2B%2F%3D%26&delimiter=%2F&", _requests.ElementAt(1));

        static string Page(string token) => Answer(200, "<ListBucketResult><IsTruncated>true</IsTruncated>"
            + $"<NextContinuationToken>{token}</NextContinuationToken></ListBucketResult>");
    }

    [Theory]
    [InlineData("")]
    [InlineData("HTTP/1.1 200 x\r\nContent-Length: 9\r\n\r\n0")]
    public void A_silent_server_fails_a_whole_queue_at_once(string start)
    {
        const int Calls = 20 * S3Client.MaxConnections;
        StoreRig rig = Script([start + Silence], patienceMillis: 300);
        Enumerable.Range(0, Calls).Select(_ => rig.Store.GetAsync("a", 0, 9)).ToList()
            .ForEach(call => StoreRig.Fails(StoreFault.Unavailable, "does not answer", () => rig.Wait(call)));
        Assert.InRange(_requests.Count, 0, Calls - 1);
    }

    [Fact]
    public void Disposal_ends_calls_and_nothing_is_posted_later()
    {
        StoreRig rig = Script(Silence);
        using StoreCalls calls = new(rig.Reactor, "");
        StoreCalls.Call late = calls.Begin("a");
        ReactorTask open = rig.Store.DeleteAsync("a");
        rig.Until(() => !_requests.IsEmpty);
        calls.Dispose();
        rig.Store.Dispose();
        _ = StoreRig.Fails(StoreFault.Unavailable, "closed", () => rig.Wait(open));
        _ = StoreRig.Fails(StoreFault.Unavailable, "closed", () => rig.Get("a"));
        calls.End(late, null);
        Assert.False(rig.Reactor.HasWork);
    }

    private static string Answer(int status, string body, string header = "Server: test") =>
        $"HTTP/1.1 {status} x\r\nConnection: close\r\n{header}\r\nContent-Length: {body.Length}\r\n\r\n{body}";

    private string Error(int status, string code) => Answer(status,
        $"<Error><Code>{code}</Code><Message>hush-1\nhush-2 hush-3</Message><Region>eu-9</Region></Error>",
        $"Location: http://{_server.Address}/elsewhere");

    /// <summary>Opens the store. The last answer is repeated.</summary>
    private StoreRig Script(params string[] answers) => Script(answers, patienceMillis: 20_000);

    private StoreRig Script(string[] answers, int patienceMillis)
    {
        _answers = answers;
        RepoAccess access = new() { Endpoint = $"http://{_server.Address}", Bucket = "b" };
        (access.AccessKey, access.SecretKey, access.SessionToken) = ("hush-1", "hush-2", "hush-3");
        return _rig = new StoreRig(access, patienceMillis);
    }
}
