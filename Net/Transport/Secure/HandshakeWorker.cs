using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Linux;

namespace Fastblock.Net.Transport.Secure;

/// <summary>The one thread of a process that computes handshakes, so that strangers cost a share of it and nothing of a
/// shard. Connections that this process makes go first. Others are served in turn by their address: a crowd at one
/// address does not keep those at others out.</summary>
/// <remarks>The number of handshakes is bounded by the transports, which let few connections greet at
/// once.</remarks>
internal sealed class HandshakeWorker
{
    private const int Origins = 256;

    private readonly object _gate = new();
    private readonly List<PendingHandshake> _dialling = [];
    private readonly List<PendingHandshake> _accepted = [];
    private readonly long[] _lastTurn = new long[Origins]; // addresses with the same remainder share one
    private readonly TlsContexts _contexts = new();
    private Thread? _thread;
    private long _turns;

    /// <summary>The worker of this process. Its thread starts with the first handshake.</summary>
    public static HandshakeWorker Shared { get; } = new();

    /// <summary>Adds a handshake that has a step to compute; from any thread.</summary>
    public void Enter(PendingHandshake handshake)
    {
        lock (_gate)
        {
            (handshake.Connects ? _dialling : _accepted).Add(handshake);
            if (_thread is null)
            {
                _thread = new Thread(Work) { Name = "handshakes", IsBackground = true };
                _thread.Start();
            }
            Monitor.Pulse(_gate);
        }
    }

    private void Work()
    {
        CoreSet.FreeThisThread(); // not the core of the reactor that was first to need this thread
        while (true)
        {
            PendingHandshake next;
            lock (_gate)
            {
                while (_dialling.Count + _accepted.Count == 0) { _ = Monitor.Wait(_gate); }
                next = TakeNext();
            }
            next.Work(_contexts);
        }
    }

    private PendingHandshake TakeNext()
    {
        List<PendingHandshake> line = _dialling.Count > 0 ? _dialling : _accepted;
        int best = 0;
        for (int i = 1; i < line.Count; i++)
        {
            if (LastTurn(line[i]) < LastTurn(line[best])) { best = i; }
        }
        PendingHandshake next = line[best];
        line.RemoveAt(best);
        LastTurn(next) = ++_turns;
        return next;
    }

    private ref long LastTurn(PendingHandshake handshake) => ref _lastTurn[(handshake.Origin & int.MaxValue) % Origins];
}
