namespace Fastblock.Net.Transport;

/// <summary>Kind of a frame's body. Values are on the wire;
/// docs/internals/wire-protocol.md lists the layouts.</summary>
internal enum FrameType : byte
{
    None = 0,

    /// <summary>Protobuf ControlMessage (request, response or push).</summary>
    Control = 1,

    /// <summary>Transport keep-alive; never reaches a handler.</summary>
    Ping = 2,
    Pong = 3,

    /// <summary>The first frame of both sides; never reaches a handler.</summary>
    Hello = 4,

    /// <summary>Answer to a hello that is refused: the reason as UTF-8 text. The connection then ends.</summary>
    Refused = 5,

    /// <summary>A step in moving the connection to RDMA; never reaches a handler.</summary>
    Lane = 6,

    /// <summary>Client to OSD: one operation on one object.</summary>
    DataRequest = 16,
    DataReply = 17,

    /// <summary>Replica to replica: raft messages of one group, entries as payload.</summary>
    Raft = 32,

    /// <summary>Shard to shard: the merged heartbeat and its acknowledgement.</summary>
    Heartbeat = 33,
    HeartbeatAck = 34,

    /// <summary>Shard to shard: how far the logs of both have come, by which an old copy is recognised.</summary>
    Position = 35,

    /// <summary>Shard to shard: the times of the sender's device, and its opinion of the receiver.</summary>
    Vitals = 36,

    /// <summary>Replica to replica: the times by which some entries of a PG were applied.</summary>
    IndexTimes = 40,

    /// <summary>State transfer of replicated state to a follower that the log no longer reaches.</summary>
    RecoveryRequest = 48,
    RecoveryReply = 49,

    /// <summary>Replica to replica: parts of an object that one lacks because its own copy is
    /// damaged, or findings of a scrub.</summary>
    RepairRequest = 50,
    RepairReply = 51,
}
