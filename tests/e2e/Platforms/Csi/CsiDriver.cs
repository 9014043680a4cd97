using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Threading.Tasks;
using Fastblock.Native.Linux;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Tests.E2e.Kit;
using Google.Protobuf;
using Grpc.Core;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>A process of <c>fastblock csi</c>, with a client of gRPC.</summary>
internal sealed class CsiDriver : IDisposable
{
    private const int PrefixBytes = 5;

    private readonly string[] _arguments;
    private Process _process = null!;
    private HttpClient _client = null!;
    private Task<string> _log = null!;

    public CsiDriver(VstartCluster cluster, params string[] options)
    {
        Socket = Path.Combine(cluster.Root, Path.GetRandomFileName());
        string[] patience = options.Contains("--timeout") ? [] : ["--timeout", "120"];
        _arguments =
            ["csi", "--endpoint", $"unix://{Socket}", "-c", $"{cluster.Root}/fastblock.toml", .. patience, .. options];
        Start();
    }

    public string Socket { get; }

    public int Pid => _process.Id;

    /// <summary>Makes a call that must have one answer.</summary>
    public T Call<T>(string method, IMessage call) where T : IMessage, new() => Assert.Single(Stream<T>(method, call));

    public void Call(string method, IMessage call) => Call<Nothing>(method, call);

    public void Refuses(StatusCode code, string method, IMessage call, string text = "") =>
        Refused(code, () => Stream<Nothing>(method, call), text);

    public static void Refused(StatusCode code, Action call, string text = "")
    {
        RpcException error = Assert.Throws<RpcException>(call);
        Assert.True(error.StatusCode == code, $"{error.Status} instead of {code}");
        Assert.Contains(text, error.Status.Detail, StringComparison.Ordinal);
    }

    public List<T> Stream<T>(string method, IMessage call) where T : IMessage, new() =>
        Send(method, call.ToByteArray()).ConvertAll(bytes =>
        {
            T answer = new();
            answer.MergeFrom(bytes);
            return answer;
        });

    public List<byte[]> Send(string method, byte[] message)
    {
        byte[] body = [.. new byte[PrefixBytes], .. message];
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(1), message.Length);
        using HttpRequestMessage request = new(HttpMethod.Post, $"http://localhost/csi.v1.{ServiceOf(method)}/{method}")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/grpc") } },
        };
        using HttpResponseMessage response = _client.SendAsync(request).GetAwaiter().GetResult();
        HttpResponseHeaders end = response.TrailingHeaders.Any() ? response.TrailingHeaders : response.Headers;
        if ((StatusCode)int.Parse(end.GetValues("grpc-status").Single()) is not StatusCode.OK and var code)
        {
            throw new RpcException(new Status(code, Uri.UnescapeDataString(end.GetValues("grpc-message").Single())));
        }
        List<byte[]> answers = [];
        for (Span<byte> rest = response.Content.ReadAsByteArrayAsync().Result; rest.Length > 0;)
        {
            answers.Add(rest.Slice(PrefixBytes, BinaryPrimitives.ReadInt32BigEndian(rest[1..])).ToArray());
            rest = rest[(PrefixBytes + answers[^1].Length)..];
        }
        return answers;
    }

    public void Kill() => _process.Kill();

    public void Restart()
    {
        Dispose();
        Start();
    }

    /// <summary>Ends the driver as kubelet does, and returns its log.</summary>
    public string Stop()
    {
        _ = Libc.kill(Pid, ChildProcess.SIGTERM);
        Shell.Until("the driver to end", () => _process.HasExited);
        Assert.True(_process.ExitCode == 0, _log.Result);
        return _log.Result;
    }

    public void Dispose()
    {
        _client.Dispose();
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private void Start()
    {
        _process = Shell.Start(Binary.Path, _arguments);
        _log = _process.StandardError.ReadToEndAsync();
        SocketsHttpHandler handler = new() { UseProxy = false };
        handler.ConnectCallback = async (_, cancel) =>
        {
            Socket link = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await link.ConnectAsync(new UnixDomainSocketEndPoint(Socket), cancel);
            return new NetworkStream(link, ownsSocket: true);
        };
        _client = new HttpClient(handler) { Timeout = TimeSpan.FromMinutes(5) };
        Shell.Until("the driver to answer", () =>
        {
            if (_process.HasExited) { Assert.Fail(_log.Result); }
            try { return Call<Readiness>("Probe", new Nothing()).Ready.Value == 1; }
            catch (HttpRequestException) { return false; }
        });
    }

    private static string ServiceOf(string method) => method.StartsWith("Node", StringComparison.Ordinal) ? "Node"
        : method.Contains("Group") ? "GroupController" : method.Contains("Metadata") ? "SnapshotMetadata"
        : method.Contains("Plugin") || method == "Probe" ? "Identity" : "Controller";
}
