using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Fastblock.Net.Proto;
using Prometheus;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Serves GET /metrics and GET /health over HTTP/1.1, one request per connection. Kestrel would cost an idle
/// OSD four more threads, and 6.5 MiB with a host as in CsiServer, or 1.3 MiB without one. Runs on ordinary threads,
/// never on a reactor. Everything that a peer can do is bounded: bytes and time of a request, and connections at a
/// time. Anything beyond is closed.</summary>
internal sealed class MetricsServer : IDisposable
{
    /// <summary>Maximum bytes of a request with all its headers; Prometheus sends some 200.</summary>
    private const int RequestBytesMax = 8 << 10;

    /// <summary>Maximum time of a request; then the peer is cut off.</summary>
    private static readonly TimeSpan RequestTimeMax = TimeSpan.FromSeconds(5);

    /// <summary>Maximum connections at a time. The next one replaces the connection that has been silent for longest.
    /// If all are being answered, it is closed at once.</summary>
    private const int ConnectionsMax = 8;

    /// <summary>Maximum threads at a time, including those of connections that are being closed.</summary>
    private const int ThreadsMax = 4 * ConnectionsMax;

    /// <summary>Pause after a failed accept.</summary>
    private const int AcceptAgainMillis = 100;

    private readonly MetricsRegistry _registry;
    private readonly Func<(bool IsHealthy, string Text)> _health;
    private readonly MetricsAccess? _access;
    private readonly Func<string, PageAnswer?>? _pages;
    private readonly Socket _listener;
    private readonly List<Socket> _silent = []; // connections without a request yet, the oldest first
    private int _answering;
    private int _threads;
    private volatile bool _isDisposed;

    private MetricsServer(MetricsRegistry registry, Func<(bool IsHealthy, string Text)> health, MetricsAccess? access,
        Func<string, PageAnswer?>? pages, Socket listener)
    {
        _pages = pages;
        _access = access;
        _registry = registry;
        _health = health;
        _listener = listener;
    }

    /// <summary>Address of the server, with the port that the kernel chose if it was 0.</summary>
    public IPEndPoint EndPoint => (IPEndPoint)_listener.LocalEndPoint!;

    /// <summary>For people, and for Prometheus.</summary>
    public string Url => $"{RootUrl}metrics";

    public string RootUrl => $"http{(_access?.Tls is null ? "" : "s")}://{EndPoint}/";

    /// <summary>The address as the monitors are told it.</summary>
    public MetricsTarget Target => new() { Address = EndPoint.ToString(), Tls = _access?.Tls is not null };

    /// <summary>Binds the address and starts to serve. Throws <see cref="SocketException"/> if the
    /// address is not available.</summary>
    /// <param name="health">Called for /health from an ordinary thread; returns one line of text.</param>
    /// <param name="access">Null = everybody may read everything.</param>
    /// <param name="pages">Answers further paths for readers of the metrics; returns null for an unknown one.</param>
    public static MetricsServer Start(IPEndPoint address, MetricsRegistry registry,
        Func<(bool IsHealthy, string Text)> health, MetricsAccess? access = null,
        Func<string, PageAnswer?>? pages = null)
    {
        Socket listener = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            // Bind sets SO_REUSEADDR. The option ReuseAddress would add SO_REUSEPORT, and let two servers share a port.
            listener.Bind(address);
            listener.Listen(ConnectionsMax);
        }
        catch
        {
            listener.Dispose();
            throw;
        }
        MetricsServer server = new(registry, health, access, pages, listener);
        new Thread(server.AcceptLoop) { IsBackground = true, Name = "metrics" }.Start();
        return server;
    }

    public void Dispose()
    {
        _isDisposed = true;
        _listener.Dispose();
    }

    private void AcceptLoop()
    {
        bool hasFailed = false;
        while (true)
        {
            Socket connection;
            try
            {
                connection = _listener.Accept();
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                if (_isDisposed) { return; }
                // No descriptors or no memory: either can recover. Reported once, not every 100 ms.
                if (!hasFailed)
                {
                    Console.Error.WriteLine($"metrics: connections cannot be accepted: {failure.Message}");
                }
                hasFailed = true;
                Thread.Sleep(AcceptAgainMillis);
                continue;
            }
            hasFailed = false;
            if (!TryTake(connection))
            {
                connection.Dispose();
                continue;
            }
            new Thread(() => Serve(connection)) { IsBackground = true, Name = "metrics-request" }.Start();
        }
    }

    private bool TryTake(Socket connection)
    {
        lock (_silent)
        {
            if (_threads >= ThreadsMax) { return false; }
            if (_silent.Count + _answering >= ConnectionsMax)
            {
                if (_silent.Count == 0) { return false; }
                _silent[0].Dispose(); // which ends its thread
                _silent.RemoveAt(0);
            }
            _silent.Add(connection);
            _threads++;
            return true;
        }
    }

    /// <summary>Protects the connection from being replaced by a new one.</summary>
    /// <returns>False if it was replaced already.</returns>
    private bool TryBeginAnswer(Socket connection)
    {
        lock (_silent)
        {
            if (!_silent.Remove(connection)) { return false; }
            _answering++;
            return true;
        }
    }

    private void Serve(Socket connection)
    {
        bool isAnswering = false;
        try
        {
            using Socket _ = connection;
            connection.SendTimeout = (int)RequestTimeMax.TotalMilliseconds;
            using MetricsConnection stream = new(connection, _access?.Tls?.Take().Accept(),
                Environment.TickCount64 + (long)RequestTimeMax.TotalMilliseconds);
            if (!stream.TryBegin()) { return; }
            string[]? request = ReadRequest(stream);
            isAnswering = TryBeginAnswer(connection);
            if (isAnswering) { Answer(stream, request); }
        }
        catch (Exception failure) when (failure is SocketException or IOException or ObjectDisposedException)
        {
            // The peer went away or was too slow, so there is no one to tell.
        }
        finally
        {
            lock (_silent)
            {
                _ = _silent.Remove(connection);
                _answering -= isAnswering ? 1 : 0;
                _threads--;
            }
        }
    }

    /// <summary>Returns the lines of a request whose headers arrived completely. Null if the request exceeded the limit
    /// of time or size.</summary>
    private static string[]? ReadRequest(MetricsConnection connection)
    {
        byte[] buffer = new byte[RequestBytesMax];
        int length = 0, end;
        while ((end = buffer.AsSpan(0, length).IndexOf("\r\n\r\n"u8)) < 0)
        {
            if (length == buffer.Length) { return null; }
            int received = connection.Receive(buffer.AsSpan(length));
            if (received == 0) { return null; }
            length += received;
        }
        return Encoding.Latin1.GetString(buffer, 0, end).Split("\r\n");
    }

    private void Answer(MetricsConnection connection, string[]? request)
    {
        string[] words = request?[0].Split(' ') ?? [];
        if (words.Length != 3 || !words[2].StartsWith("HTTP/1.", StringComparison.Ordinal))
        {
            Send(connection, "400 Bad Request", "text/plain", "bad request\n", withBody: true);
            return;
        }
        bool isHead = words[0] == "HEAD";
        if (words[0] != "GET" && !isHead)
        {
            Send(connection, "405 Method Not Allowed", "text/plain", "only GET\n", withBody: true);
            return;
        }
        bool isAdmitted = _access is null || _access.Admits(AuthorizationOf(request!));
        switch (words[1].Split('?')[0])
        {
            case "/health":
                (bool isHealthy, string line) = _health();
                Send(connection, isHealthy ? "200 OK" : "503 Service Unavailable", "text/plain",
                    isAdmitted ? line + "\n" : "", !isHead);
                break;
            case not null when !isAdmitted && !_access!.NeedsToken:
                Send(connection, "403 Forbidden", "text/plain", "the cluster requires keys or has not answered yet, "
                    + $"and this server has no token for its metrics: set {_access.Section}.metrics_token_file\n",
                    !isHead);
                break;
            case not null when !isAdmitted:
                Send(connection, "401 Unauthorized\r\nWWW-Authenticate: Basic realm=\"fastblock\"", "text/plain",
                    $"a token is needed: that of {_access!.Section}.metrics_token_file\n", !isHead);
                break;
            case "/metrics":
                Send(connection, "200 OK", PrometheusConstants.TextContentTypeWithVersionAndEncoding,
                    _registry.ReadText(), !isHead);
                break;
            case string path when _pages?.Invoke(path) is { } page:
                Send(connection, page.Status, page.ContentType, page.Body, !isHead, page.Headers);
                break;
            default:
                Send(connection, "404 Not Found", "text/plain", "there is /metrics and /health\n", !isHead);
                break;
        }
    }

    private static string AuthorizationOf(string[] request)
    {
        const string Name = "Authorization:";
        foreach (string line in request)
        {
            if (line.StartsWith(Name, StringComparison.OrdinalIgnoreCase)) { return line[Name.Length..].Trim(); }
        }
        return "";
    }

    private static void Send(MetricsConnection connection, string status, string contentType, string body,
        bool withBody, string headers = "")
    {
        byte[] bodyBytes = Encoding.UTF8.GetBytes(body);
        string head =
            $"HTTP/1.1 {status}\r\nContent-Type: {contentType}\r\nContent-Length: {bodyBytes.Length}\r\nConnection: "
            + $"close\r\n{headers}\r\n";
        connection.Send(Encoding.ASCII.GetBytes(head));
        if (withBody) { connection.Send(bodyBytes); }
        connection.End();
    }
}
