using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>The ranges of a <see cref="FakeCluster"/>'s PGs. The map shows a split only when it is published.</summary>
internal sealed class FakeSplits(FakeCluster cluster)
{
    private static readonly int FirstDepth = PgRange.DepthOf(FakeCluster.PgCount);

    private readonly Dictionary<(uint Pg, ulong Generation), ulong> _lowest = [];

    public Dictionary<uint, PgRange> Ranges { get; } =
        Enumerable.Range(0, FakeCluster.PgCount).ToDictionary(pg => (uint)pg, pg => new PgRange((uint)pg, FirstDepth));

    /// <summary>PGs that answer nothing.</summary>
    public HashSet<uint> Stalled { get; } = [];

    /// <summary>PGs that have got a request.</summary>
    public HashSet<uint> Asked { get; } = [];

    /// <summary>True if changes are applied, but not answered.</summary>
    public bool LosesReplies { get; set; }

    public int Misrouted { get; private set; }

    public static PgId IdOf(uint number) => new(new PoolId(1), number);

    public uint PgOf(ObjectId target) => Ranges.Values.Single(range => range.Covers(target)).Number;

    public int DepthOf(PgId pg) => Ranges[pg.Number].Depth == FirstDepth ? 0 : Ranges[pg.Number].Depth;

    /// <summary>Splits a PG. The child gets a copy of its sessions.</summary>
    public void Split(uint number)
    {
        PgRange child = Ranges[number].Child;
        (Ranges[number], Ranges[child.Number]) = (Ranges[number].Kept, child);
        (ulong from, ulong to) = (IdOf(number).Value, IdOf(child.Number).Value);
        cluster.Applied.UnionWith(
            [.. cluster.Applied.Where(one => one.Pg == from).Select(one => one with { Pg = to })]);
        foreach ((_, ulong generation) in cluster.Sessions.Where(one => one.Pg == from).ToArray())
        {
            _ = cluster.Sessions.Add((to, generation));
            _lowest[(child.Number, generation)] = _lowest.GetValueOrDefault((number, generation));
        }
    }

    public void GrowTo(int count)
    {
        while (Ranges.Count < count) { Split(Ranges.Values.MinBy(range => range.Depth).Number); }
    }

    public void Publish()
    {
        Epoch at = new(cluster.Map.Epoch.Value + 1);
        foreach (uint number in Ranges.Keys)
        {
            Assert.True(cluster.Map.TryGetPg(IdOf(number % FakeCluster.PgCount), out PgInfo? first));
            PgInfo pg = first with { Id = IdOf(number), Depth = DepthOf(IdOf(number)) };
            Assert.True(cluster.Map.TryPut(MapKeys.Pg(pg.Id), pg.ToBytes(), at));
        }
        cluster.Map.Advance(at);
        cluster.NotifyMapChanged();
    }

    public bool Ignores(in DataRequest request)
    {
        _ = Asked.Add(request.Pg.Number);
        return Stalled.Contains(request.Pg.Number);
    }

    public DataStatus? RefusalOf(in DataRequest request, FakeConnection connection)
    {
        _ = cluster.Map.TryGetPg(IdOf(request.Pg.Number % FakeCluster.PgCount), out PgInfo? first);
        if (connection.PeerHello.Shard != cluster.Map.ShardOf(first!, new OsdId(connection.Osd)))
        {
            return DataStatus.NoSuchPg;
        }
        if (request.Op is DataOp.OpenSession or DataOp.CloseSession or DataOp.ListObjects
            || Ranges[request.Pg.Number].Covers(request.Object))
        {
            return null;
        }
        Misrouted++;
        return DataStatus.WrongPg;
    }

    /// <summary>True if an earlier request has said that this sequence must never be applied.</summary>
    public bool IsFinished(in DataRequest request)
    {
        (uint, ulong) key = (request.Pg.Number, request.OwnerGeneration);
        return request.Sequence < (_lowest[key] = Math.Max(_lowest.GetValueOrDefault(key), request.LowestUnfinished));
    }
}
