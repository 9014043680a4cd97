using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>The connection of a client that only notes what it is answered. Data stays in its queue
/// until the test takes it out.</summary>
/// <param name="identity">What the client has proved.</param>
internal sealed class AnswerRecorder(PeerIdentity? identity = null, HelloFeatures features = default)
    : IConnection
{
    private readonly Hello _peer = new() { Role = PeerRole.Client, Identity = identity, Features = features };

    /// <summary>Why the OSD has ended the connection, for lack of a right.</summary>
    public Errno ClosedBy { get; private set; }

    /// <summary>By the request's tag.</summary>
    public SortedDictionary<ulong, DataStatus> Answers { get; } = [];

    /// <summary>True if it counts <see cref="Successes"/> instead, which allocates nothing.</summary>
    public bool OnlyCounts { get; init; }

    public int Successes { get; private set; }

    /// <summary>Data of the last answer that had any.</summary>
    public byte[] LastData { get; private set; } = [];

    public ref readonly Hello PeerHello => ref _peer;
    public bool IsUp => true;
    public int QueuedBytes { get; set; }

    /// <summary>Most that was in the queue.</summary>
    public int QueuedMaxBytes { get; private set; }

    public long HeardNanos => 0;
    public object? Tag { get; set; }

    public Errno TrySend(FrameType type, ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload = default)
    {
        int payloadBytes = 0;
        foreach (PayloadPart part in payload) { payloadBytes += part.Length; }
        if (payload.Length > 0) { LastData = payload[0].Buffer.Span(payload[0].Offset, payload[0].Length).ToArray(); }
        if (!DataReply.TryRead(body, payloadBytes, out DataReply reply))
        {
            throw new SimFailure("an answer that nobody can read");
        }
        QueuedBytes += payloadBytes;
        QueuedMaxBytes = Math.Max(QueuedMaxBytes, QueuedBytes);
        if (OnlyCounts) { Successes += reply.Status == DataStatus.Ok ? 1 : 0; }
        else { Answers.Add(reply.Tag, reply.Status); }
        return Errno.None;
    }

    public void Probe() { }

    public void Close(Errno reason) =>
        ClosedBy = reason is Errno.NotPermitted ? reason : throw new SimFailure($"the client is cut off: {reason}");
}
