using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>Answers other replicas' questions: blocks and checksums of objects, and results of scrubs. The answering
/// state is at least as new as the asker's, unless that takes any version. Nothing is sent that does not match its own
/// checksum.</summary>
internal sealed class RepairServer(PgShard shard, IConnection connection) : IConnectionHandler
{
    /// <summary>Maximum number of pending questions of one peer; the peer has to ask again for more.</summary>
    public const int MaxUnderWay = 32;

    /// <summary>Number of milliseconds to wait until the entries that the asker has applied are applied here.</summary>
    private const int AppliedTries = 200;

    private int _underWay;
    private bool _isClosed;

    public void OnUp(IConnection connection) { }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (frame.Type != FrameType.RepairRequest || frame.PayloadBytes > 0
            || !RepairMessage.TryRead(frame.Body, out RepairMessage message))
        {
            connection.Close(Errno.Protocol);
            return;
        }
        if (_underWay == MaxUnderWay)
        {
            Answer(in message, Errno.Again);
            return;
        }
        _underWay++;
        AnswerAsync(message).Start();
    }

    public void OnClosed(IConnection connection, Errno reason, string detail) => _isClosed = true;

    private async ReactorTask AnswerAsync(RepairMessage message)
    {
        Errno status = FindReplica(in message, out PgReplica? pg);
        if (status == Errno.None && message.Op == RepairOp.ScrubResult)
        {
            AnswerScrub(in message, pg!);
            _underWay--;
            return;
        }
        for (int i = 0; status == Errno.None && pg!.Group!.Applied.Value < message.Applied; i++)
        {
            if (Sabotage.Is(SabotageKind.RepairFromAnotherVersion)) { break; }
            if (i == AppliedTries) { status = Errno.Again; }
            await shard.Reactor.Delay(Units.NanosPerMilli);
            if (FindReplica(in message, out PgReplica? now) != Errno.None || now != pg) { status = Errno.NotFound; }
        }
        int bytes = (message.Op == RepairOp.KeptBlocks ? (int)message.Number : 1) * Units.BlockBytes;
        PooledBuffer? buffer = status == Errno.None ? shard.Reactor.Buffers.TryRent(bytes, BufferUse.ReadBack) : null;
        if (status == Errno.None && buffer is null) { status = Errno.Again; }
        if (status != Errno.None) { Answer(in message, status); }
        else if (message.Op == RepairOp.Block) { await AnswerBlockAsync(message, pg!, buffer!); }
        else if (message.Op == RepairOp.Checksums) { await AnswerChecksumsAsync(message, pg!, buffer!); }
        else if (message.Op == RepairOp.CopyHistory) { CopyHistory(in message, pg!); }
        else if (message.Op == RepairOp.TakeState) { TakeState(in message, pg!); }
        else { await AnswerHistoryAsync(message, pg!, new PayloadPart(buffer!, 0, bytes)); }
        buffer?.Release();
        _underWay--;
    }

    private Errno FindReplica(in RepairMessage message, out PgReplica? pg)
    {
        bool sound = shard.TryGetPg(message.Pg, out pg) && pg.Group is { } group
            && group.Config.Incarnation == message.Incarnation && message.Block < pg.BlocksPerObject
            && pg.Aside == default // its versions may be those of another history
            && (!(group.IsRecovering || group.IsCorrupted) || message.TakesAnyVersion
                || Sabotage.Is(SabotageKind.RepairFromAnotherVersion));
        if (HasGiven(in message)) { return Errno.NotFound; }
        if (pg is not null && !IsHolder(pg)) { return Errno.NotFound; }
        if (sound) { return Errno.None; }
        bool waits = pg?.Group is { IsRecovering: true } mine && mine.Config.Incarnation == message.Incarnation;
        return waits || shard.IsLost(message.Pg) ? Errno.NoData : Errno.NotFound;
    }

    /// <summary>True if a split has given the object away, also during the answer. Its holes here mean nothing.
    /// </summary>
    private bool HasGiven(in RepairMessage message) => message.Op is not (RepairOp.ScrubResult or RepairOp.TakeState)
        && shard.TryGetPg(message.Pg, out PgReplica? pg) && pg.Splits.HasGiven(message.Object);

    /// <summary>True if the peer has a replica of the PG, or should have. An OSD's key must read no other PG.</summary>
    private bool IsHolder(PgReplica pg)
    {
        ref readonly Hello peer = ref connection.PeerHello;
        NodeId id = new(peer.NodeId);
        return (pg.Group?.Members is { } members && members.IsMember(id) && members.InstanceOf(id) == peer.Instance)
            || pg.Info?.Has(new OsdId(peer.NodeId), peer.Instance) == true
            // A pair's older copy follows the map no more once it is being replaced.
            || (shard.Map.TryGetPg(pg.Id, out PgInfo? info) && info.SecondCopy?.Osd == shard.Identity.Id
                && info.Has(new OsdId(peer.NodeId), peer.Instance));
    }

    private async ReactorTask AnswerBlockAsync(RepairMessage message, PgReplica pg, PooledBuffer buffer)
    {
        if (message.Number == RepairMessage.ForSalvage)
        {
            if (await BlockSalvage.TryReadAsync(shard, pg.Id, message.Object, message.Block, buffer))
            {
                ulong version = shard.Objects.VersionOf(pg.Id, message.Object);
                Answer(in message, Errno.None, version, BlockSum.Of(buffer.Span(0, Units.BlockBytes)), buffer);
            }
            else { Answer(in message, Errno.BadMessage); }
            return;
        }
        AwaitedRead read = new(shard.Objects);
        ulong snapshot = message.TakesAnyVersion ? message.Stamp : 0;
        Errno status = await read.RunAsync(pg.Id, message.Object, message.Block, 1, buffer, snapshot: snapshot);
        if (status != Errno.None)
        {
            Answer(in message, message.TakesAnyVersion ? status : shard.Repairs.OnPeerReadFailed(read, status));
            return;
        }
        if (read.Version == 0) { Answer(in message, Errno.Stale); }
        else { Answer(in message, Errno.None, read.Version, read.Crcs[0], buffer, read.IsStored(0)); }
    }

    private async ReactorTask AnswerChecksumsAsync(RepairMessage message, PgReplica pg, PooledBuffer buffer)
    {
        (Errno status, ulong version) =
            await shard.Repairs.CopyChecksumsAsync(pg.Id, message.Object, buffer, marksZeros: message.Number != 0);
        if (status == Errno.None && version == 0) { status = Errno.Stale; }
        if (status == Errno.None) { Answer(in message, Errno.None, version, 0, buffer); }
        else { Answer(in message, status); }
    }

    private async ReactorTask AnswerHistoryAsync(RepairMessage message, PgReplica pg, PayloadPart blocks)
    {
        HistoryAnswers answers = new(shard, pg, message);
        pg.Followers.OnHistoryAsked(new NodeId(connection.PeerHello.NodeId));
        (Errno status, byte[] items) =
            await (message.Op == RepairOp.Rows ? answers.ListAsync() : answers.ReadAsync(blocks.Buffer));
        AnswerItems(in message, status, items, message.Op == RepairOp.Rows || status != Errno.None ? [] : [blocks]);
    }

    private void CopyHistory(in RepairMessage message, PgReplica pg)
    {
        bool isLeader = pg.Group!.LeaderHint == new NodeId(connection.PeerHello.NodeId);
        int block = message.Stamp == 0 ? -1 : message.Block;
        if (isLeader) { shard.Repairs.AddHistory(pg.Id, message.Object, block, new OsdId(message.Number)); }
        Answer(in message, isLeader ? Errno.None : Errno.Again);
    }

    private void TakeState(in RepairMessage message, PgReplica pg) => Answer(in message,
        pg.Group!.LeaderHint == new NodeId(connection.PeerHello.NodeId) ? pg.Group.GiveUpState() : Errno.Again);

    private void AnswerScrub(in RepairMessage message, PgReplica pg)
    {
        Errno status = pg.Scrub.TryGetResult(message.Applied, out byte[] lines);
        AnswerItems(in message, status, lines, default);
    }

    private void AnswerItems(in RepairMessage message, Errno status, byte[] items, ReadOnlySpan<PayloadPart> payload)
    {
        if (_isClosed) { return; }
        if (HasGiven(in message))
        {
            Answer(in message, Errno.NotFound);
            return;
        }
        byte[] body = new byte[RepairAnswer.HeaderBytes + items.Length];
        RepairAnswer answer = new() { Op = message.Op, Tag = message.Tag, Status = status, Items = items };
        Send(body.AsSpan(0, answer.Write(body)), payload);
    }

    private void Answer(in RepairMessage message, Errno status, ulong version = 0,
        uint crc = 0, PooledBuffer? payload = null, bool isStored = false)
    {
        if (_isClosed) { return; }
        if (HasGiven(in message)) { (status, payload) = (Errno.NotFound, null); }
        Span<byte> body = stackalloc byte[RepairAnswer.HeaderBytes];
        RepairAnswer answer = new()
        {
            Op = message.Op,
            Tag = message.Tag,
            Status = status,
            Version = version,
            Crc = crc,
            IsStored = isStored,
        };
        body = body[..answer.Write(body)];
        if (payload is null)
        {
            Send(body, default);
            return;
        }
        PayloadPart part = new(payload, 0, Units.BlockBytes);
        Send(body, MemoryMarshal.CreateReadOnlySpan(ref part, 1));
    }

    private void Send(ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload)
    {
        if (connection.TrySend(FrameType.RepairReply, body, payload) != Errno.None)
        {
            connection.Close(Errno.NoBuffers);
        }
    }
}
