using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>One PG on three OSDs. A <see cref="OneClient"/> has its image open at the leader.</summary>
internal sealed class OnePg : ClusterScenario, IDisposable
{
    /// <param name="lendsPages">False = see <see cref="OsdNode.LendsNoPages"/>.</param>
    /// <param name="isPair">True if one of the followers has no replica.</param>
    public OnePg(ulong seed, bool lendsPages = true, bool lease = false, bool isUpgraded = true,
        bool isPair = false) : base(new(seed) { HasPairs = isPair }, draw => draw with
        {
            Mons = 1,
            Osds = 3,
            Shards = 1,
            Replicas = 3,
            PgCount = 1,
            Images = (int)OneClient.Image.Id.Value,
            ObjectBytes = OneClient.ObjectBytes,
            ImageBytes = OneClient.Image.SizeBytes,
            Lease = lease,
            DriftPpm = 0,
        })
    {
        BeginsUpgraded = isUpgraded;
        foreach (OsdNode osd in Osds)
        {
            osd.LendsNoPages = !lendsPages;
            osd.Lines = [];
        }
        Build();
        World.RunFor(3 * Units.NanosPerSecond); // the PG goes to its preferred leader
        Leader = Osds.Single(osd => GroupOn(osd) is { IsLeader: true });
        Followers = [.. Osds.Where(osd => osd != Leader)];
        Client = new OneClient(ShardOf(Leader));
        DataStatus opened = Ask(tag: 1, Client.Open);
        Require(opened == DataStatus.Ok, $"the session does not open: {opened}");
    }

    public override bool BeginsUpgraded { get; }
    public OsdNode Leader { get; }
    public OsdNode[] Followers { get; }
    public OneClient Client { get; }

    public static OsdShard ShardOf(OsdNode osd) => osd.Server!.Shards[0];

    /// <summary>Offset on the disk of a block at home. If it is scattered, its place page must be cached.</summary>
    public static unsafe long HomeOf(OsdNode osd, ObjectId obj, int block)
    {
        ObjectStore store = ShardOf(osd).Objects;
        long address = store.Locator.Locate(OneShard.Pg, obj, block).Address;
        if (address != 0) { return OsdNode.OffsetOf(ShardOf(osd), address); }
        uint page = store.Locator.FindPage(store.Onodes[store.Onodes.Find(new ObjectKey(OneShard.Pg, obj))], block);
        if (page == BlobGeometry.None) { throw new SimFailure($"the place of block {block} is not known"); }
        return OsdNode.OffsetOf(ShardOf(osd), store.Blobs.Geometry.AddressOfPage(page));
    }

    public static RaftGroup GroupOn(OsdNode osd) => ShardOf(osd).Host.FindGroup(OneShard.Pg)!;

    /// <summary>Runs an action inside the loop of an OSD's shard.</summary>
    public void Do(OsdNode osd, Action<OsdShard> action)
    {
        bool done = false;
        osd.Host.Process!.Seats[0].Do(() =>
        {
            action(ShardOf(osd));
            done = true;
        });
        Until("the loop turns", () => done);
    }

    /// <summary>Sends a request to the leader, and waits for its answer.</summary>
    public DataStatus Ask(ulong tag, Action<OsdShard> send)
    {
        Do(Leader, send);
        Until($"request {tag} is answered", () => Client.Answers.ContainsKey(tag));
        return Client.Answers[tag];
    }

    public void Scrub() => ScrubAll();

    public void Until(string what, Func<bool> holds) => Await(what, holds, 20 * Units.NanosPerSecond);

    public void Dispose() => World.Dispose();
}
