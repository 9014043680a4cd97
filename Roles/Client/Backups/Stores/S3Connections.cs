using System;
using System.IO;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>Sets up HTTP so that it reaches only the endpoint or its proxy: no redirect, and no download of
/// certificates.</summary>
internal static class S3Connections
{
    /// <summary>Data that the kernel may hold unsent. With more, a slow upload would look finished long before it
    /// is.</summary>
    private const int UnsentBytes = 2 * StallWatch.StepBytes;

    /// <summary>Returns the proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY name for a server; null = none.</summary>
    public static IWebProxy? ProxyFor(Uri server) =>
        server.IsLoopback || HttpClient.DefaultProxy.IsBypassed(server) ? null : HttpClient.DefaultProxy;

    /// <summary>Loads OpenSSL, so it blocks.</summary>
    /// <param name="ca">See <see cref="ServerTrust(string)"/>.</param>
    public static HttpMessageInvoker Open(string ca, TimeSpan connectLimit, IWebProxy? proxy = null) =>
        Open(TrustOf(ca), connectLimit, proxy);

    /// <summary>Asks an endpoint for its certificate. Blocks, and throws <see cref="S3Exception"/>.</summary>
    /// <returns>Those of the repository's certificates that vouch for it.</returns>
    public static string FindAuthorities(RepoAccess access, TimeSpan limit)
    {
        S3Address address = new(access);
        Uri server = address.UriOf("/", "");
        ServerTrust trust = TrustOf(access.Ca);
        using HttpMessageInvoker http = Open(trust, limit, ProxyFor(server));
        using HttpRequestMessage request = new(HttpMethod.Head, server);
        using CancellationTokenSource late = new(limit);
        try { http.SendAsync(request, late.Token).GetAwaiter().GetResult().Dispose(); }
        catch (Exception error) when (error is HttpRequestException or OperationCanceledException)
        {
            throw S3Exception.Of(error, address.Host);
        }
        return trust.LastUsed;
    }

    private static ServerTrust TrustOf(string ca) =>
        // The framework would end the process.
        OpenSslLibrary.WhyMissing is { } missing ? throw new S3Exception(StoreFault.Unavailable, missing) : new(ca);

    private static HttpMessageInvoker Open(ServerTrust trust, TimeSpan connectLimit, IWebProxy? proxy) =>
        new(new SocketsHttpHandler
        {
            UseProxy = proxy is not null,
            Proxy = proxy,
            UseCookies = false,
            AllowAutoRedirect = false,
            ConnectCallback = ConnectAsync,
            ConnectTimeout = connectLimit,
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(15), // before a firewall forgets the connection
            PooledConnectionLifetime = TimeSpan.FromMinutes(10), // follows changes in the DNS
            SslOptions = trust.ToOptions(),
        });

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken token)
    {
        DnsEndPoint server = context.DnsEndPoint;
        IPAddress[] addresses = IPAddress.TryParse(server.Host, out IPAddress? literal) ? [literal]
            : await Dns.GetHostAddressesAsync(server.Host, token);
        Socket socket = await AddressRace.ConnectAsync(addresses, server.Port, token);
        Tune((int)socket.Handle);
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static unsafe void Tune(int fd)
    {
        int unsent = UnsentBytes;
        _ = Libc.setsockopt(fd, Libc.IPPROTO_TCP, Libc.TCP_NOTSENT_LOWAT, &unsent, sizeof(int));
        CongestionControl.PreferPacing(fd);
    }
}
