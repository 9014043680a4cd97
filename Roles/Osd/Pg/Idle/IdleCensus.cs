using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Raft.Host;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;

namespace Fastblock.Roles.Osd.Pg.Idle;

/// <summary>Keeps the <see cref="IndexTimes"/> of a shard's replicas, exchanges them with peers, and lets the replicas
/// count in turn. Nothing waits for a record or a frame: a lost one only makes data look younger.
/// docs/design/object-store.md, "The age of data".</summary>
internal sealed class IdleCensus(PgShard shard)
{
    /// <summary>Amounts of work, in looks at one object.</summary>
    public const int WorkOfReport = 4096, WorkOfSample = 64, WorkOfCount = 8;

    /// <summary>PG, incarnation, and the sender's time.</summary>
    private const int HeadBytes = 24;

    /// <summary>Difference of two clocks from which their samples do not mix.</summary>
    private const long MaxSkewSeconds = 600;

    private readonly KvBatch _batch = new();
    private readonly byte[] _key = new byte[PgKeys.StateBytes];
    private int _turn;

    public long Now => shard.Reactor.Clock.WallMillis / 1000;

    /// <summary>Called before each report.</summary>
    public void Tend()
    {
        (long now, int work) = (Now, WorkOfReport);
        foreach (PgReplica pg in shard.Pgs) { pg.Ages.FollowMembers(now); }
        for (int left = shard.Pgs.Count; left > 0 && work > 0; left--)
        {
            _turn %= shard.Pgs.Count;
            if (shard.Pgs[_turn].Ages.Tend(now, ref work)) { _turn++; }
        }
    }

    public IndexTimes Load(PgId pg)
    {
        IndexTimes times = new();
        times.Merge(Stored(pg));
        return times;
    }

    /// <summary>Stores the replica's applied index, with the samples of a peer. Those of later entries are left out:
    /// a split or a recovery may give their indexes another meaning.</summary>
    public void Sample(PgReplica pg, long now, ReadOnlySpan<byte> told)
    {
        IndexTimes times = Load(pg.Id);
        times.Merge(told, upTo: pg.Group!.Applied.Value);
        if (!times.TryAdd(now, pg.Group.Applied.Value)) { return; }
        Store(pg.Id, times.ToBytes());
        pg.Ages.CountSoon();
    }

    /// <summary>Gives a new child the samples of its parent, which has applied nothing behind the split.</summary>
    public void OnForked(PgReplica parent, PgId child)
    {
        Store(child, Stored(parent.Id).ToArray());
        parent.Ages.Forget();
    }

    /// <summary>Sends the samples to the other members.</summary>
    public void Tell(PgReplica pg, long now)
    {
        ReadOnlySpan<byte> stored = Stored(pg.Id);
        if (stored.IsEmpty) { return; }
        Span<byte> body = stackalloc byte[HeadBytes + stored.Length];
        WireWriter writer = new(body);
        writer.U64(pg.Id.Value);
        writer.U64(pg.Group!.Config.Incarnation);
        writer.U64(unchecked((ulong)now));
        stored.CopyTo(body[HeadBytes..]);
        foreach (GroupPeer peer in pg.Group.Peers)
        {
            if (peer.IsReachable) { _ = peer.Link.TrySend(FrameType.IndexTimes, body); }
        }
    }

    /// <returns>False if the frame is malformed.</returns>
    public bool OnFrame(PeerLink from, in Frame frame)
    {
        WireReader reader = new(frame.Body);
        if (!reader.TryU64(out ulong id) || !reader.TryU64(out ulong incarnation) || !reader.TryU64(out ulong time)
            || !IndexTimes.IsSound(frame.Body[HeadBytes..]))
        {
            return false;
        }
        if (shard.TryGetPg(new PgId(id), out PgReplica? pg) && pg.IsWhole && pg.Group!.Config.Incarnation == incarnation
            && (pg.Group.HasVoter(from) || pg.Info?.Has(new OsdId(from.Id.Value), from.PeerInstance) is true)
            && time <= uint.MaxValue && Math.Abs(Now - (long)time) < MaxSkewSeconds)
        {
            Sample(pg, Now, frame.Body[HeadBytes..]);
        }
        return true;
    }

    private ReadOnlySpan<byte> Stored(PgId pg)
    {
        PgKeys.Times(pg, _key);
        return shard.Kv.TryGet(_key, out ReadOnlySpan<byte> stored) && IndexTimes.IsSound(stored) ? stored : default;
    }

    private void Store(PgId pg, byte[] samples)
    {
        if (Stored(pg).SequenceEqual(samples)) { return; }
        PgKeys.Times(pg, _key);
        _batch.Clear();
        _ = _batch.TryPut(_key, samples);
        _ = shard.Kv.Commit(_batch, null, out _);
    }
}
