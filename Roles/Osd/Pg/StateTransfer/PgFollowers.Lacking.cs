using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Leader: followers that the log no longer reaches, and the amount of data that
/// they lack, for the monitors.</summary>
internal sealed partial class PgFollowers
{
    private readonly SortedDictionary<uint, TransferBacklog> _lacking = [];

    /// <summary>Called after each object that a state transfer has passed.</summary>
    public void OnPassed(NodeId peer, in ObjectVersion listed)
    {
        if (_lacking.TryGetValue(peer.Value, out TransferBacklog? lack)) { lack.OnPassed(in listed); }
    }

    private TransferBacklog LackOf(NodeId peer, LogIndex peerLast)
    {
        if (!_lacking.TryGetValue(peer.Value, out TransferBacklog? lack))
        {
            _lacking[peer.Value] = lack = new TransferBacklog(_shard, _pg, peer, peerLast);
            lack.Begin();
        }
        return lack;
    }

    /// <summary>Forgets followers that the log reaches again.</summary>
    /// <returns>A number that changes whenever there is something to report.</returns>
    public long TendLacking()
    {
        ForgetFormerMembers();
        if (_lacking.Count == 0) { return 0; }
        List<uint>? ended = null;
        long sum = 0;
        foreach ((uint peer, TransferBacklog lack) in _lacking)
        {
            if (_pg.Group!.TryGetProgress(new NodeId(peer), out _, out bool needsState) && needsState)
            {
                sum += 1 + lack.Bytes;
            }
            else { (ended ??= []).Add(peer); }
        }
        foreach (uint peer in ended ?? []) { _ = _lacking.Remove(peer); }
        return sum;
    }

    public void AddLacking(PgStat stat)
    {
        foreach ((uint peer, TransferBacklog lack) in _lacking)
        {
            stat.Lacking.Add(new MemberLack { Osd = peer, Bytes = lack.Bytes });
        }
    }
}
