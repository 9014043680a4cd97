using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Vstart;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>Keeps tests that run side by side from taking the port of a server that another one has just
/// killed.</summary>
internal sealed class TestPorts : IDisposable
{
    /// <summary>Below the ports that vstart chooses, and those of outgoing connections.</summary>
    private const int First = 12_000;
    private const int Count = 8_000;

    private static int _taken = Environment.ProcessId * 31 % Count;

    private readonly List<Socket> _held = [];

    /// <summary>Returns a free port that no other test of this run gets.</summary>
    public static int Next()
    {
        while (true)
        {
            int port = First + (Interlocked.Increment(ref _taken) % Count);
            if (FreePorts.IsFree(port)) { return port; }
        }
    }

    /// <summary>Holds the ports that every vstart tries first, so that each takes others.</summary>
    public static TestPorts HoldUsual()
    {
        TestPorts ports = new();
        foreach (int port in (int[])[4420, 7300, VstartOptions.NbdPortDefault, .. Enumerable.Range(9700, 32)])
        {
            Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            ports._held.Add(socket);
            try
            {
                socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
                // vstart takes this one unless somebody listens. Connections to the others are to be refused.
                if (port == VstartOptions.NbdPortDefault) { socket.Listen(); }
            }
            catch (SocketException) { } // another program holds it
        }
        return ports;
    }

    public void Dispose()
    {
        foreach (Socket socket in _held) { socket.Dispose(); }
    }
}
