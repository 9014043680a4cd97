using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>The connection of one client to one shard: takes its requests and carries the answers. An operation may
/// outlive the connection. Its answer is then dropped, and the client asks again over another connection.
/// <para>A client may ask for more data than its connection can queue. Reads then wait in line, without a buffer, until
/// the client has taken earlier answers. Writes, whose answers are short, continue, so that client and OSD never wait
/// for each other. A read takes room only once its PG has confirmed it, so a stalled PG takes none.</para></summary>
internal sealed class ClientLink(PgShard shard, IConnection connection) : IConnectionHandler
{
    private readonly RingQueue<ReadOp> _waiting = new();
    private readonly ImageRights _rights = new(shard.Keys, connection.PeerHello.Identity);
    private int _readingBytes; // of answers that are being read

    public bool IsClosed { get; private set; }

    /// <inheritdoc cref="ImageRights.TenantIn"/>
    public PoolId Tenant => _rights.TenantIn(shard.Map);

    /// <inheritdoc cref="ImageRights.PartIn"/>
    public TenantPart Part => _rights.PartIn(shard.Map);

    /// <summary>True also for requests that a follower passes on.</summary>
    public bool MayBeGateway => (connection.PeerHello.Features & HelloFeatures.NoGateway) == 0;

    /// <summary>True if reads wait until the client has taken other answers.</summary>
    public bool HasWaitingReads => !_waiting.IsEmpty;

    public void OnUp(IConnection connection) { }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (frame.Type == FrameType.Control)
        {
            shard.OnClientControl(connection, in frame);
            return;
        }
        if (frame.Type != FrameType.DataRequest
            || !DataRequest.TryRead(frame.Body, frame.PayloadBytes, out DataRequest request))
        {
            connection.Close(Errno.Protocol);
            return;
        }
        if (!(request.Heir == default ? _rights.Allow(in request) : _rights.AllowInherited(in request, shard.Map))
            && !_rights.AllowStandby(in request, shard.Map))
        {
            Refuse(in request);
            return;
        }
        shard.OnDataRequest(this, in request, frame.Payload);
    }

    /// <summary>Closes the connection if the newest map knows the client's key no longer, or wants one.</summary>
    public void Recheck()
    {
        if (shard.Keys?.Judge(in connection.PeerHello) is not null) { connection.Close(Errno.NotPermitted); }
    }

    public void OnClosed(IConnection connection, Errno reason, string detail)
    {
        IsClosed = true;
        while (_waiting.TryPopFront(out ReadOp? op)) { op.End(); }
        shard.OnClientClosed(this, connection.PeerHello.Instance, reason);
    }

    /// <summary>Reserves room for the answer to a read, unless the read has to wait.</summary>
    public bool TryReserve(ReadOp op)
    {
        if (op.HasRoom) { return true; }
        if (!_waiting.IsEmpty || !HasRoomFor(op.AnswerBytes)) { return false; }
        _readingBytes += op.Reserve();
        return true;
    }

    /// <summary>Puts a confirmed read in line for room.</summary>
    /// <returns>False if too many reads wait already, or if no client takes the answer.</returns>
    public bool TryQueue(ReadOp op)
    {
        if (IsClosed || !shard.MayReadsWait) { return false; }
        if (_waiting.IsEmpty)
        {
            Reached.Mark("osd: reads wait for a client to take what was read before");
            shard.BeginReadsLater(this);
        }
        _waiting.PushBack(op);
        op.ReleaseShare(); // it waits for its client, not for the shard
        return true;
    }

    /// <summary>Begins the waiting reads, as far as there is room for them now.</summary>
    public void BeginWaiting()
    {
        while (!_waiting.IsEmpty && HasRoomFor(_waiting[0].AnswerBytes))
        {
            ReadOp op = _waiting.PopFront();
            _readingBytes += op.Reserve();
            op.Queue!.OnRoom(op);
        }
    }

    /// <summary>Called when the answer is in the connection's queue, or when there is none.</summary>
    public void OnReadEnded(int reservedBytes) => _readingBytes -= reservedBytes;

    public void Close() => connection.Close(Errno.ShutDown);

    /// <summary>Sends an answer without data.</summary>
    public void Answer(in DataReply reply)
    {
        if (IsClosed) { return; }
        Span<byte> body = stackalloc byte[DataReply.HeaderBytes + DataLimits.MaxMapBytes];
        Send(body[..reply.Write(body)], default);
    }

    /// <summary>Sends an answer with data; the buffer is retained until it is sent.</summary>
    public void Answer(in DataReply reply, PooledBuffer payload, int payloadBytes)
    {
        if (IsClosed) { return; }
        Span<byte> body = stackalloc byte[DataReply.HeaderBytes + (DataLimits.MaxBlocks * (sizeof(uint) + 1))];
        PayloadPart part = new(payload, 0, payloadBytes);
        Send(body[..reply.Write(body)], MemoryMarshal.CreateReadOnlySpan(ref part, 1));
    }

    /// <summary>Refuses a request that the client has no right to. If the client has a newer map, its right may be as
    /// new: it asks again until this OSD has that map, too.</summary>
    private void Refuse(in DataRequest request)
    {
        Epoch known = shard.Keys!.Known.Epoch; // after a start without monitors, the only one
        known = shard.Map.Epoch > known || request.Heir != default || _rights.IsWorker ? shard.Map.Epoch : known;
        Answer(new DataReply
        {
            Tag = request.Tag,
            Status = request.Epoch > known ? DataStatus.Again : DataStatus.NotPermitted,
            Pg = request.Pg,
            Epoch = known,
        });
    }

    /// <summary>True if the connection has room for one more answer with this much data.</summary>
    public bool HasRoomFor(int answerBytes)
    {
        int taken = connection.QueuedBytes + _readingBytes;
        return taken == 0 || taken + answerBytes <= shard.MaxAnswerBytes;
    }

    /// <summary>Sends an answer. Short answers alone never fill the queue of a client that reads them. A client that
    /// does not is disconnected, and asks again when it can.</summary>
    private void Send(ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload)
    {
        if (connection.TrySend(FrameType.DataReply, body, payload) != Errno.None) { connection.Close(Errno.NoBuffers); }
    }
}
