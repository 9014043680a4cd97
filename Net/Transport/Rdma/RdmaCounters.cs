using System;
using System.Collections.Generic;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The ways of one reactor's I/O: plain numbers, written by that reactor only. Other threads may read values
/// that are a moment old.</summary>
internal sealed class RdmaCounters : IDisposable
{
    private static readonly List<RdmaCounters> All = [];

    private readonly long[] _connections = new long[4];

    /// <summary>Bytes sent in messages.</summary>
    public long CopiedBytes;

    /// <summary>Bytes sent straight from their buffers.</summary>
    public long DirectBytes;

    /// <summary>Attempts and lanes that have failed.</summary>
    public long Failures;

    public RdmaCounters()
    {
        lock (All) { All.Add(this); }
    }

    /// <summary>Adds a number up over all reactors of the process.</summary>
    public static long Sum(Func<RdmaCounters, long> read)
    {
        long sum = 0;
        lock (All)
        {
            foreach (RdmaCounters counters in All) { sum += read(counters); }
        }
        return sum;
    }

    /// <summary>Number of connections for I/O that are up.</summary>
    public ref long Connections(bool isWithClient, bool isByRdma) =>
        ref _connections[(isWithClient ? 2 : 0) + (isByRdma ? 1 : 0)];

    public void Dispose()
    {
        lock (All) { _ = All.Remove(this); }
    }
}
