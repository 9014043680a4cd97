using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host.Wire;

namespace Fastblock.Raft.Host;

// Frames from peers. All code here handles bytes from outside: nothing in a frame can trip an invariant.
internal sealed partial class RaftHost
{
    private readonly ReceivedEntry[] _entries = new ReceivedEntry[RaftLimits.MaxEntriesPerMessage];
    private readonly uint[] _left = new uint[HeartbeatReceiver.MaxLeft];
    private readonly byte[] _ackBytes = new byte[HeartbeatFrames.AckBytes + (4 * HeartbeatReceiver.MaxLeft)];

    /// <returns>False if the frame is malformed.</returns>
    internal delegate bool RoleFrameHandler(PeerLink link, IConnection connection, in Frame frame);

    /// <summary>Takes the frames of peers that do not belong to Raft; null = there are none.</summary>
    public RoleFrameHandler? OnRoleFrame { get; set; }

    /// <summary>Called when a link has come up, before any group sends on it.</summary>
    public Action<PeerLink>? OnLinkUp { get; set; }

    /// <returns>False if the frame is malformed: the connection must be closed.</returns>
    internal bool OnFrame(PeerLink link, IConnection connection, in Frame frame)
    {
        if (!IsStarted || Failure != Errno.None) { return true; }
        // Leases count from the moment at which a message was taken from the network. The start of the iteration may
        // lie before a pause of the process.
        long now = Reactor.Clock.NowNanos;
        return frame.Type switch
        {
            FrameType.Raft => OnRaft(link, in frame, now),
            FrameType.Heartbeat => OnBeat(link, connection, frame.Body, now),
            FrameType.HeartbeatAck => OnBeatAck(link, frame.Body),
            _ => OnRoleFrame?.Invoke(link, connection, in frame) ?? false,
        };
    }

    private bool OnRaft(PeerLink link, in Frame frame, long now)
    {
        if (!RaftFrameReader.TryOpen(frame.Body, frame.PayloadBytes, out RaftFrameReader reader)) { return false; }
        link.IsFull = reader.SenderIsFull;
        link.TakesOverwrites = reader.SenderTakesOverwrites;
        link.GrantBlocks = reader.GrantBlocks;
        link.IsEnding = reader.SenderIsEnding;
        if (link.IsEnding) { OnPeerEnding?.Invoke(); }
        link.Pace.OnTold(reader.SenderIsShort, Reactor.NowNanos);
        if (frame.PayloadBytes > 0 && frame.Payload == null) { return false; }
        while (!reader.IsAtEnd)
        {
            if (!reader.TryRead(out PgId id, out ulong incarnation, out RaftMessage message, _entries))
            {
                return false;
            }
            message.From = link.Id;
            message.To = Options.Self;
            // Unknown groups are normal: this node may lag behind the map, or have lost the group. Only a candidate
            // that would wait for this node gets an answer.
            if (FindGroup(id) is not { IsSuspended: false } group || group.Config.Incarnation != incarnation)
            {
                if (RaftNode.TryAbstain(in message, out RaftMessage reply)) { link.Send(id, incarnation, in reply); }
                continue;
            }
            group.OnMessage(link, in message, _entries.AsSpan(0, message.EntryCount), in reader, frame.Payload, now);
        }
        return reader.IsComplete;
    }

    private bool OnBeat(PeerLink link, IConnection connection, ReadOnlySpan<byte> body, long now)
    {
        if (!HeartbeatFrames.TryRead(body, out HeartbeatBeat beat, _changes, out int count)) { return false; }
        HeartbeatAck ack = link.Receiver.OnBeat(in beat, _changes.AsSpan(0, count), now, link, _left,
            out int left) with
        { IsFull = IsStoreFull };
        int bytes = HeartbeatFrames.Write(_ackBytes, in ack, _left.AsSpan(0, left));
        HeartbeatFramesSent++;
        if (connection.TrySend(FrameType.HeartbeatAck, _ackBytes.AsSpan(0, bytes)) != Errno.None)
        {
            connection.Close(Errno.NoBuffers);
        }
        return true;
    }

    private bool OnBeatAck(PeerLink link, ReadOnlySpan<byte> body)
    {
        if (!HeartbeatFrames.TryRead(body, out HeartbeatAck ack, _left, out int left)) { return false; }
        link.IsFull = ack.IsFull;
        if (!link.Sender.OnAck(in ack, _left.AsSpan(0, left), link))
        {
            // the set must be agreed again: until then it stands for no group
            if (link.Watch(Reactor.NowNanos)) { WakeResting(); }
            return true;
        }
        for (int i = _asking.Count - 1; i >= 0; i--)
        {
            RaftGroup group = _asking[i];
            if (group.HasPendingReads) { group.OnHeartbeatsAcked(); }
            else
            {
                group.IsAsking = false;
                _asking.RemoveAt(i);
            }
        }
        return true;
    }

    /// <summary>Groups with reads that wait to be confirmed, and some whose reads have ended. They are few,
    /// while groups may be many.</summary>
    private readonly List<RaftGroup> _asking = [];

    /// <summary>Called when the group has such a read.</summary>
    internal void OnAsking(RaftGroup group)
    {
        if (group.IsAsking) { return; }
        group.IsAsking = true;
        _asking.Add(group);
    }
}
