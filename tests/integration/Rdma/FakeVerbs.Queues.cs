using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;

namespace Fastblock.Tests.Integration.Rdma;

/// <content>Queue pairs, and the way of their requests.</content>
internal sealed unsafe partial class FakeVerbs
{
    private const int LengthError = 1, AccessError = 10, RetriesExceeded = 12;

    private readonly List<Region> _exposed = [];
    private uint _lastPair;

    /// <summary>False = a request is carried out, and completes, inside the call that posts it.</summary>
    public bool IsLate { get; set; }

    /// <summary>True = no request is carried out, as with a peer that posts no buffers.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Number of requests that succeed before one fails, as on a dead link.</summary>
    public long FailsAfter { get; set; } = long.MaxValue;

    /// <summary>Number of bytes that were sent into shared receive queues.</summary>
    public long SharedBytes { get; private set; }

    /// <summary>Number of bytes that went elsewhere.</summary>
    public long DirectBytes { get; private set; }

    /// <summary>Number of buffers in the fullest shared receive queue.</summary>
    public int SharedBuffers
    {
        get { lock (_lock) { return All<Buffers>().Max(queue => queue.Posted.Count); } }
    }

    public bool Poll()
    {
        lock (_lock)
        {
            Pair[] busy = [.. All<Pair>().Where(pair => pair.Sends.Count > 0)];
            bool worked = false;
            for (int turn = busy.Length; turn > 0; turn--)
            {
                Pair pair = busy[_prng.Below(busy.Length)];
                for (int steps = 1 + _prng.Below(8); steps > 0 && Step(pair); steps--) { worked = true; }
            }
            return worked || Array.Exists(busy, Step);
        }
    }

    private void DefineQueues()
    {
        Define("ibv_create_srq", (_, shape, _, _, _) =>
            Make(new Buffers(((SharedQueueShape*)shape)->Receives), 128), 0);
        Define("ibv_destroy_srq", (queue, _, _, _, _) =>
        {
            Buffers buffers = Destroy<Buffers>(queue);
            Require(!All<Pair>().Any(pair => pair.Receives == buffers), "a shared queue ends too early");
            return 0;
        });
        Define("rdma_create_qp", (id, domain, wanted, _, _) =>
        {
            QueuePairShape shape = *(QueuePairShape*)wanted;
            Buffers receives = shape.SharedQueue is null ? new(shape.Receives) : Get<Buffers>((nint)shape.SharedQueue);
            Pair pair = new(++_lastPair, domain, (nint)shape.SendCompletions, shape, receives);
            ((CmId*)id)->QueuePair = (QueuePair*)Make(pair, sizeof(QueuePair));
            ((CmId*)id)->QueuePair->Number = pair.Number;
            Get<Id>(id).Pair = pair;
            return 0;
        });
        Define("rdma_destroy_qp", (id, _, _, _, _) =>
        {
            Destroy<Pair>((nint)((CmId*)id)->QueuePair).HasFailed = true;
            ((CmId*)id)->QueuePair = null;
            return 0;
        });
        Define("ibv_modify_qp", (pair, change, mask, _, _) =>
        {
            if (((int)mask & QueuePairChange.StateMask) != 0
                && ((QueuePairChange*)change)->State == QueuePairChange.ErrorState)
            {
                Flush(Get<Pair>(pair));
            }
            return 0;
        });
        Define("post_srq_recv", (queue, work, _, _, _) => Post(Get<Buffers>(queue), (ReceiveWork*)work),
            (int)Errno.NoMemory);
        Define("post_recv", (queue, work, _, _, _) =>
        {
            Pair pair = Get<Pair>(queue);
            nint result = Post(pair.Receives, (ReceiveWork*)work);
            if (pair.HasFailed) { Flush(pair); }
            return result;
        }, (int)Errno.NoMemory);
        Define("post_send", (pair, work, _, _, _) => Post(Get<Pair>(pair), (SendWork*)work), (int)Errno.NoMemory);
    }

    private nint Post(Buffers queue, ReceiveWork* work)
    {
        for (; work is not null; work = work->Next)
        {
            Require(queue.Posted.Count < queue.Entries, "a receive queue overflows");
            Require(work->SegmentCount == 1, "a buffer has several segments");
            queue.Posted.Enqueue((work->Id, *work->Segments));
        }
        return 0;
    }

    private nint Post(Pair pair, SendWork* work)
    {
        Require(pair.Peer is not null || pair.HasFailed, "a request is posted before the connection is made");
        for (; work is not null; work = work->Next)
        {
            // A place is free again only with the completion of this or a later request.
            Require(pair.Sends.Count + pair.Unsignaled < pair.Shape.Sends, "a send queue overflows");
            Require(work->SegmentCount <= pair.Shape.SendSegments, "a request has too many segments");
            Require(work->Opcode is 0 or 2 or 4, "not every card has this opcode"); // write, send, read
            pair.Sends.Enqueue((*work, new ReadOnlySpan<Segment>(work->Segments, work->SegmentCount).ToArray()));
        }
        if (pair.HasFailed) { Flush(pair); }
        while (!IsLate && Step(pair)) { }
        return 0;
    }

    /// <summary>Carries the oldest request of a queue pair out, if it can be.</summary>
    private bool Step(Pair pair)
    {
        if (IsStalled || !pair.Sends.TryPeek(out (SendWork Work, Segment[] Segments) next)) { return false; }
        bool isSend = next.Work.Opcode == SendWork.Send;
        Pair peer = pair.Peer!;
        if (isSend && !peer.HasFailed && peer.Receives.Posted.Count == 0) { return false; }
        _ = pair.Sends.Dequeue();
        int status = peer.HasFailed || FailsAfter-- == 0 ? RetriesExceeded
            : !Array.TrueForAll(next.Segments, segment => IsRegistered(pair, segment)) ? AccessError
            : isSend ? Send(next.Segments, peer) : Copy(next.Work, next.Segments);
        bool completes = status != 0 || (next.Work.Flags & SendWork.Signaled) != 0;
        pair.Unsignaled = completes ? 0 : pair.Unsignaled + 1;
        if (completes) { Complete(pair, next.Work.Id, status); }
        if (status != 0) { Flush(pair); }
        return true;
    }

    private int Send(Segment[] segments, Pair peer)
    {
        (ulong id, Segment to) = peer.Receives.Posted.Dequeue();
        int bytes = segments.Sum(segment => segment.Length);
        if (bytes > to.Length || !IsRegistered(peer, to))
        {
            Complete(peer, id, LengthError);
            Flush(peer);
            return AccessError;
        }
        Move(segments, to.Address, reads: false);
        if (peer.Shape.SharedQueue is null) { DirectBytes += bytes; }
        else { SharedBytes += bytes; }
        Complete(peer, id, 0, bytes);
        return 0;
    }

    private int Copy(SendWork work, Segment[] segments)
    {
        int bytes = segments.Sum(segment => segment.Length);
        if (bytes > 0 && !_exposed.Exists(region => region.Holds((nint)work.RemoteAddress, bytes, work.RemoteKey)))
        {
            return AccessError;
        }
        Move(segments, (byte*)work.RemoteAddress, reads: work.Opcode == SendWork.RdmaRead);
        DirectBytes += bytes;
        return 0;
    }

    private static void Move(Segment[] segments, byte* other, bool reads)
    {
        foreach (Segment segment in segments)
        {
            Buffer.MemoryCopy(reads ? other : segment.Address, reads ? segment.Address : other, segment.Length,
                segment.Length);
            other += segment.Length;
        }
    }

    private bool IsRegistered(Pair pair, Segment segment)
    {
        bool isRegistered = All<Region>().Any(region => region.Domain == pair.Domain
            && region.Holds((nint)segment.Address, segment.Length, segment.Key));
        Require(isRegistered, "a request points to memory that is not registered");
        return isRegistered;
    }

    private void Flush(Pair pair)
    {
        pair.HasFailed = true;
        while (pair.Sends.TryDequeue(out (SendWork Work, Segment[]) send))
        {
            Complete(pair, send.Work.Id, Completion.Flushed);
        }
        while (pair.Shape.SharedQueue is null && pair.Receives.Posted.TryDequeue(out (ulong Id, Segment) receive))
        {
            Complete(pair, receive.Id, Completion.Flushed);
        }
    }

    private sealed class Buffers(int entries)
    {
        public int Entries => entries;
        public Queue<(ulong Id, Segment Segment)> Posted { get; } = [];
    }

    private sealed class Pair(uint number, nint domain, nint completions, QueuePairShape shape, Buffers receives)
    {
        public uint Number => number;
        public nint Domain => domain;
        public nint Completions => completions;
        public QueuePairShape Shape => shape;
        public Buffers Receives => receives;
        public Queue<(SendWork Work, Segment[] Segments)> Sends { get; } = [];
        public int Unsignaled { get; set; }
        public Pair? Peer { get; set; }
        public bool HasFailed { get; set; }
    }
}
