using System;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>Stands between a driver and its monitor, and kills the driver in place of a chosen answer.</summary>
internal sealed class KillingRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Lock _gate = new();
    private CsiDriver? _victim;
    private int _left;

    public KillingRelay(IPEndPoint monitor)
    {
        _listener.Start();
        _ = Task.Run(async () =>
        {
            while (true)
            {
                Socket near = await _listener.AcceptSocketAsync(), far = new(SocketType.Stream, ProtocolType.Tcp);
                await far.ConnectAsync(monitor);
                near.NoDelay = far.NoDelay = true;
                _ = Task.WhenAll(PassAsync(near, far, counts: false), PassAsync(far, near, counts: true));
            }
        });
    }

    public string Address => $"{_listener.LocalEndpoint}";

    public void Arm(CsiDriver victim, int answers)
    {
        lock (_gate) { (_victim, _left) = (victim, answers); }
    }

    /// <returns>True if the driver was killed.</returns>
    public bool Disarm()
    {
        lock (_gate)
        {
            _victim = null;
            return _left <= 0;
        }
    }

    public void Dispose() => _listener.Dispose();

    private async Task PassAsync(Socket from, Socket to, bool counts)
    {
        using (to)
        {
            byte[] buffer = new byte[1 << 16];
            while (await from.ReceiveAsync(buffer) is > 0 and int length)
            {
                lock (_gate)
                {
                    if (counts && _victim is not null && --_left == 0) { _victim.Kill(); }
                }
                await to.SendAsync(buffer.AsMemory(0, length));
            }
        }
    }
}
