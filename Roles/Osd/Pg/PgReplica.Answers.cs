using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Sessions;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Answers to clients, for requests of all kinds.</summary>
internal sealed partial class PgReplica
{
    /// <summary>Refuses a request. Names the leader if it is another replica; asks the client to retry while this
    /// replica is about to lead.</summary>
    public void RefuseNotServing(ClientLink link, ulong tag) =>
        Answer(link, tag, Group is { IsLeader: true } ? DataStatus.Again : DataStatus.NotLeader, default);

    /// <summary>Refuses a request for now, since the PG makes no progress.</summary>
    public void RefuseStalled(ClientLink link, ulong tag) =>
        link.Answer(ReplyTo(tag, DataStatus.Again) with { Flags = DataReplyFlags.Stalled });

    public void Answer(ClientLink link, ulong tag, DataStatus status, ImageId image, in ServerTimes times = default)
    {
        DataReply reply = ReplyTo(tag, status);
        reply.Times = times;
        if (status == DataStatus.NoSpace) { Admission.OnClientRefused(); }
        if (status == DataStatus.StaleOwner) { reply.OwnerGeneration = _sessions.Find(image)?.OwnerGeneration ?? 0; }
        if (status == DataStatus.NotLeader && Group is not null)
        {
            NodeId hint = Group.LeaderHint;
            if (!hint.IsNone && hint != _shard.Self)
            {
                reply.LeaderHint = new OsdId(hint.Value);
                reply.Flags = DataReplyFlags.HasHint;
            }
        }
        if (status == DataStatus.NotLeader && _shard.Host.IsShunned) { reply.Flags |= DataReplyFlags.Shunned; }
        link.Answer(in reply);
    }

    public DataReply ReplyTo(ulong tag, DataStatus status) => new()
    {
        Tag = tag,
        Status = status,
        Pg = Id,
        Epoch = _shard.Map.Epoch,
        Depth = Splits.Depth,
    };

    public static DataStatus StatusOf(SessionVerdict verdict) => verdict switch
    {
        SessionVerdict.Fresh or SessionVerdict.Duplicate or SessionVerdict.Finished => DataStatus.Ok,
        SessionVerdict.StaleOwner => DataStatus.StaleOwner,
        SessionVerdict.UnknownSession => DataStatus.UnknownSession,
        // The write may lie beyond the size of a cut that was still pending when it arrived. A retry is judged with the
        // cut applied.
        _ => DataStatus.Again,
    };
}
