using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Forks;

/// <summary>A pool of one PG, with an image whose objects are all written. The test is its owner, and sends each
/// request to the replica of its choice. A write fills the first block of an object with its sequence.</summary>
internal sealed class ForkBench : ClusterScenario, IDisposable
{
    public const int ObjectBytes = 64 << 10;
    private const int Objects = 12;

    private readonly byte[] _written = new byte[Objects];
    private ulong _sequence;

    /// <param name="lendsPages">False = see <see cref="OsdNode.LendsNoPages"/>.</param>
    public ForkBench(int osds, bool lendsPages = true, int ops = 64) : base(new(7), d => d with
    {
        Mons = 1,
        Osds = osds,
        Shards = 1,
        Replicas = osds == 1 ? 1U : 3,
        PgCount = 1,
        Images = 1,
        ObjectBytes = ObjectBytes,
        ImageBytes = Objects * ObjectBytes,
        LogBytes = 2 * Units.MiB,
        MaxOps = ops,
        DriftPpm = 0,
    })
    {
        foreach (OsdNode osd in Osds)
        {
            osd.LendsNoPages = !lendsPages;
            osd.Lines = [];
        }
        Build();
        Admin = new AdminNode(this, "operator");
        Admin.Start();
        World.RunFor(3 * Units.NanosPerSecond); // the PG goes to its preferred leader
        Leader = LeaderOf(0);
        Followers = [.. Osds.Where(osd => osd != Leader && On(osd, 0) is not null)];
        Require(Answer(Send(Leader, 0, DataOp.OpenSession, 0)) is DataStatus.Ok, "the session does not open");
        for (uint index = 0; index < Objects; index++) { Write(index); }
    }

    /// <summary>An object that the first split leaves in PG 0.</summary>
    public static uint Kept => FirstOf(new PgRange(0, 1));

    /// <summary>Takes all free pages of the OSD until its next start. Blocks in its log then find no home.</summary>
    public static void Fill(OsdNode osd)
    {
        ObjectStore store = OnePg.ShardOf(osd).Objects;
        while (store.Blobs.TryAllocateAus(1) != BlobGeometry.None) { }
        while (store.TryAllocatePages(1) != BlobGeometry.None) { }
        store.Budget.Installing += store.Blobs.Geometry.PageCount;
    }

    /// <summary>An object that it gives to PG 1.</summary>
    public static uint Given => FirstOf(new PgRange(1, 1));

    public AdminNode Admin { get; }
    public OsdNode Leader { get; }
    public OsdNode[] Followers { get; }

    /// <summary>True if the last check of a device has met an unfinished fork.</summary>
    public bool WasUnfinished { get; private set; }

    protected override uint AllPgs => (uint)Admin.Map.PgCount;

    public static PgId Id(uint pg) => new(new PoolId(1), pg);

    public static ObjectId ObjectOf(uint index) => new(new ImageId(1), index);

    public static PgReplica? On(OsdNode osd, uint pg) =>
        osd.IsStarted && OnePg.ShardOf(osd).TryGetPg(Id(pg), out PgReplica? replica) ? replica : null;

    public OsdNode LeaderOf(uint pg)
    {
        Until($"pg {pg} serves", () => Osds.Any(osd => On(osd, pg) is { IsServing: true }));
        return Osds.First(osd => On(osd, pg) is { IsServing: true });
    }

    public OsdNode StartOsd(int shards)
    {
        OsdNode osd = new(this, Osds.Count) { Shards = shards };
        AddOsd(osd);
        osd.Start();
        Until("the OSD has booted", () => Admin.Map.Osds.Count(one => one.Boots > 0) == Osds.Count);
        return osd;
    }

    public void BeginSplit(uint pgs) =>
        Admin.Command("pool set", new ControlRequest { PoolSet = new() { Name = PoolName, Pgs = pgs } });

    public void Split(uint pgs)
    {
        BeginSplit(pgs);
        Until("the pool has split", () => Admin.Map.Pools.Single().PgCount == pgs);
    }

    /// <summary>Begins a split, and returns when an OSD has its entry. The entry is not durable there yet.</summary>
    public void SplitUntilLogged(OsdNode osd)
    {
        ulong last = On(Leader, 0)!.Group!.LastIndex.Value;
        BeginSplit(2);
        Until("the split is logged", () => On(osd, 0)!.Group!.LastIndex.Value > last);
    }

    /// <summary>Sends a request for the first block of an object.</summary>
    /// <param name="sequence">Of a write; 0 = the next one.</param>
    public AnswerRecorder Send(OsdNode osd, uint pg, DataOp op, uint index, ulong sequence = 0,
        DataFlags flags = default, ulong generation = 1)
    {
        AnswerRecorder answers = new();
        if (op is DataOp.Write && sequence == 0) { sequence = ++_sequence; }
        osd.Host.Process!.Seats[0].Do(() =>
        {
            OsdShard shard = OnePg.ShardOf(osd);
            PooledBuffer data = shard.Reactor.Buffers.TryRent(Units.BlockBytes)!;
            data.Span(0, Units.BlockBytes).Fill(unchecked((byte)sequence));
            uint[] crcs = op is DataOp.Write ? [Crc32C.Compute(data.Span(0, Units.BlockBytes))] : [];
            shard.OnDataRequest(new ClientLink(shard, answers), new DataRequest
            {
                Op = op,
                Flags = flags,
                Pg = Id(pg),
                Epoch = shard.Map.Epoch,
                Image = ObjectOf(index).Image,
                ObjectIndex = index,
                LengthBytes = op is DataOp.OpenSession ? 0U : Units.BlockBytes,
                OwnerGeneration = op is DataOp.Read ? 0 : generation,
                Sequence = sequence,
                LowestUnfinished = op is DataOp.Write ? 1UL : 0,
                BlockCrcs = crcs,
            }, data);
            data.Release();
        });
        return answers;
    }

    public DataStatus Answer(AnswerRecorder request)
    {
        Until("the request is answered", () => request.Answers.Count > 0);
        return request.Answers[0];
    }

    public void Write(uint index)
    {
        _ = Ask(DataOp.Write, index);
        _written[index] = unchecked((byte)_sequence);
    }

    /// <summary>Writes to PG 0 until no running OSD has the entries from before.</summary>
    public void TurnLogsOver()
    {
        ulong last = On(LeaderOf(0), 0)!.Group!.LastIndex.Value;
        while (Osds.Any(osd => On(osd, 0)?.Group!.BaseIndex.Value <= last))
        {
            Write(Kept);
            foreach (OsdNode osd in Osds.Where(osd => osd.IsStarted))
            {
                osd.Host.Process!.Seats[0].Do(OnePg.ShardOf(osd).SharedLog.CleanOnce);
            }
        }
    }

    public byte[] Read(uint index) => Ask(DataOp.Read, index).LastData;

    public void RequireAllWritten()
    {
        for (uint index = 0; index < Objects; index++)
        {
            Require(Read(index).AsSpan().Count(_written[index]) == Units.BlockBytes, $"object {index} has changed");
        }
    }

    /// <summary>Requires the written data on all replicas, and that nothing else is left.</summary>
    public void RequireRest()
    {
        Until("all PGs are active", () => Admin.Map.Pgs.All(pg => pg is { State: PgState.Active, IsSettled: true }));
        RequireAllWritten();
        AwaitEqualReplicas();
    }

    /// <summary>Cuts an OSD's power, and checks its device as <c>fsck</c> does.</summary>
    public void CutPowerAndCheck(OsdNode osd)
    {
        DeviceLabel label = OnePg.ShardOf(osd).Layout.Label;
        osd.Host.CutPower();
        SimSeat seat = osd.Host.Start().Seats[0];
        List<InspectRow> rows = [];
        bool isDone = false;
        seat.Do(() => CheckAsync().Start());
        Require(World.RunUntil(() => isDone, 20 * Units.NanosPerSecond), "the check does not end");
        osd.Host.Kill();
        Require(!rows.Exists(row => row.Kind == "problem"), string.Join('\n', rows));

        async ReactorTask CheckAsync()
        {
            DevicePartition part = new(seat.Reactor, osd.Disk.Open(seat), label.PartOffset(0), label.PartBytes);
            ShardLayout layout = (await ShardLayout.OpenAsync(seat.Reactor, part, label, 0)).Layout!;
            using KvStore kv = new();
            LogCheck found = await LogInspector.CheckAsync(seat.Reactor, layout, kv, rows.Add);
            Require(found.IsSound, string.Join('\n', rows));
            await ObjectCheck.RunAsync(seat.Reactor, layout, kv, found.Log!, ObjectStoreOptions.For(layout), rows.Add);
            WasUnfinished = ReplicaFork.UnfinishedOf(kv, Id(0)) is not null;
            found.Log!.Abandon();
            isDone = true;
        }
    }

    public void Until(string what, Func<bool> holds) => Await(what, holds, 40 * Units.NanosPerSecond, State);

    public void Dispose() => World.Dispose();

    private static uint FirstOf(PgRange range) =>
        (uint)Enumerable.Range(0, Objects).First(index => range.Covers(ObjectOf((uint)index)));

    /// <summary>Asks the leader that has the object, until it answers.</summary>
    private AnswerRecorder Ask(DataOp op, uint index)
    {
        for (int tries = 0; ; tries++, World.RunFor(100 * Units.NanosPerMilli))
        {
            (OsdNode Osd, PgReplica Pg) found = default;
            Until($"object {index} is served", () => (found =
                Leaders().Find(one => one.Pg.IsServing && one.Pg.Range.Covers(ObjectOf(index)))).Pg is not null);
            AnswerRecorder request = Send(found.Osd!, found.Pg!.Id.Number, op, index);
            if (Answer(request) is DataStatus.Ok) { return request; }
            Require(tries < 50, $"{op} of object {index}: {request.Answers[0]}");
        }
    }
}
