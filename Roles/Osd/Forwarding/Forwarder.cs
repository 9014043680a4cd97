using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;

namespace Fastblock.Roles.Osd.Forwarding;

/// <summary>Follower: passes requests of clients that do not reach the leader on to it, and its answers back. They
/// travel on the connection of the Raft messages. A leader that large frames do not reach so loses its majority, too.
/// docs/design/client.md, "Network partitions".</summary>
internal sealed class Forwarder(PgShard shard)
{
    /// <summary>Requests under way, and the data that they and their answers carry. Beyond that, clients
    /// retry.</summary>
    private const int RequestsMax = 1024;
    private const long BytesMax = 2 * Units.MiB;

    /// <summary>Time after which the client asks again.</summary>
    private const long AnswerNanos = 3 * Units.NanosPerSecond;

    /// <summary>Requests under way. The low bits of a tag name the place.</summary>
    private readonly List<Entry> _entries = [];
    private readonly Stack<int> _free = new();
    private ulong _count;
    private long _bytes;

    /// <summary>Passes a request on, or refuses it for now. The client's rights have been checked.</summary>
    /// <returns>False if this replica knows no leader that it reaches, or leads itself.</returns>
    public bool TryForward(ClientLink client, PgReplica pg, in DataRequest request, PooledBuffer? payload)
    {
        if (LeaderOf(pg) is not { } leader || Sabotage.Is(SabotageKind.NeverForwarded)) { return false; }
        int bytes = request.Op is DataOp.Read or DataOp.ListObjects ? request.Blocks : request.PayloadBlocks;
        bytes *= Units.BlockBytes;
        int place = _free.Count > 0 ? _free.Peek() : _entries.Count;
        ulong tag = (++_count * RequestsMax) + (ulong)place;
        bool hasRoom = place < RequestsMax && _bytes < BytesMax && client.HasRoomFor(bytes) && leader.HasRoom();
        if (!hasRoom || Send(leader, request with { Tag = tag }, payload) != Errno.None)
        {
            pg.Answer(client, request.Tag, DataStatus.Again, default);
            return true;
        }
        Reached.Mark("osd: request forwarded to the leader");
        Entry entry = new(tag, client, request.Tag, pg, leader, shard.Reactor.NowNanos, bytes);
        if (_free.TryPop(out _)) { _entries[place] = entry; } else { _entries.Add(entry); }
        _bytes += bytes;
        shard.Counters.Forwarded++;
        return true;
    }

    /// <summary>Passes the leader's answer to the client.</summary>
    /// <returns>False if the frame is malformed.</returns>
    public bool OnReply(PeerLink from, in Frame frame)
    {
        if (!DataReply.TryRead(frame.Body, frame.PayloadBytes, out DataReply reply)) { return false; }
        int place = (int)(reply.Tag % RequestsMax);
        if (place >= _entries.Count || _entries[place].Tag != reply.Tag || _entries[place].Leader != from)
        {
            return true; // it was given up
        }
        Entry entry = Take(place);
        if (reply.Pg != entry.Pg.Id || frame.PayloadBytes > entry.Bytes)
        {
            Refuse(in entry, DataStatus.Again);
            return false;
        }
        (reply.Tag, reply.Flags) = (entry.ClientTag, reply.Flags | DataReplyFlags.Forwarded);
        if (reply.Status is not DataStatus.NotLeader) { reply.LeaderHint = new OsdId(from.Id.Value); }
        if (frame.PayloadBytes == 0) { entry.Client.Answer(in reply); }
        else if (ForwardedRequests.TryCopy(shard.Reactor, in frame) is { } copy)
        {
            entry.Client.Answer(in reply, copy, frame.PayloadBytes);
            copy.Release();
        }
        else { Refuse(in entry, DataStatus.Again); }
        return true;
    }

    /// <summary>Gives up the requests whose answers are not likely to come. Their clients ask again.</summary>
    public void Look(long nowNanos)
    {
        for (int place = 0; place < _entries.Count && _free.Count < _entries.Count; place++)
        {
            Entry entry = _entries[place];
            if (entry.Tag == 0) { continue; }
            bool isLost = LeaderOf(entry.Pg) != entry.Leader || entry.Leader.DownSince >= entry.SentNanos;
            if (isLost || nowNanos - entry.SentNanos >= AnswerNanos)
            {
                Refuse(Take(place), isLost ? DataStatus.NotLeader : DataStatus.Again);
            }
        }
    }

    private static PeerLink? LeaderOf(PgReplica pg) =>
        pg.Group is { LeaderHint: { IsNone: false } id } && pg.Group.FindLink(id) is { IsUp: true } link
            && !link.Condition.IsAway ? link : null;

    private static Errno Send(PeerLink leader, DataRequest request, PooledBuffer? payload)
    {
        request.Flags &= ~(DataFlags.Forward | DataFlags.WithoutMonitors);
        Span<byte> body = stackalloc byte[DataRequest.HeaderBytes + (DataLimits.MaxBlocks * sizeof(uint))];
        body = body[..request.Write(body)];
        return request.PayloadBlocks == 0 ? leader.TrySend(FrameType.DataRequest, body)
            : leader.TrySend(FrameType.DataRequest, body,
                [new PayloadPart(payload!, 0, request.PayloadBlocks * Units.BlockBytes)]);
    }

    private static void Refuse(in Entry entry, DataStatus status) =>
        entry.Pg.Answer(entry.Client, entry.ClientTag, status, default);

    private Entry Take(int place)
    {
        Entry entry = _entries[place];
        _entries[place] = default;
        _free.Push(place);
        _bytes -= entry.Bytes;
        return entry;
    }

    /// <param name="Tag">Tag towards the leader; 0 = the place is free.</param>
    private readonly record struct Entry(ulong Tag, ClientLink Client, ulong ClientTag, PgReplica Pg, PeerLink Leader,
        long SentNanos, int Bytes);
}
