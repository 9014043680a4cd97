using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>Goal: a client of a snapshot names it in every request, keeps its size, and ends with it.</summary>
public sealed class SnapshotReadTests
{
    private readonly ClientBench _bench = new();

    public SnapshotReadTests()
    {
        _bench.Cluster.Snapshots.Add(new SnapshotRecord { Id = 20, Name = "s", SizeBytes = Units.MiB });
        ChangeGateTests.Show(_bench, ChangeGateTests.Taken(15, 20, 25));
        _bench.Cluster.Seen = [];
    }

    [Fact]
    public void A_snapshot_is_read_by_its_id_and_within_its_own_size()
    {
        Assert.True(_bench.Open(ImageOpenMode.ReadOnly, image: "demo@s").IsOk);
        _ = _bench.Read(0, 512);
        Assert.Equal(Errno.None, Map(since: 15));
        Assert.Equal(Errno.Invalid, Map(since: 25));
        Assert.Equal(Errno.Invalid, _bench.Run(ImageOp.Read, Units.MiB, 512).Status);
        Assert.Equal(Errno.ReadOnly, _bench.Write(0, new byte[512]));
        Assert.Equal([(DataOp.BlockMap, 20UL, 15UL), (DataOp.Read, 20UL, 0UL)],
            _bench.Cluster.Seen!.Distinct().OrderDescending());
    }

    [Fact]
    public void A_snapshot_does_not_open_for_writing()
    {
        Assert.Equal(Errno.ReadOnly, _bench.Open(ImageOpenMode.TakeOver, image: "demo@s").Status);
        Assert.False(_bench.Cluster.IsOwnerAlive);
    }

    [Fact]
    public void Only_its_own_removal_ends_the_client()
    {
        _ = _bench.Open(ImageOpenMode.ReadOnly, image: "demo@s");
        _bench.Cluster.Script = (_, _, _) => DataStatus.NoSuchSnapshot;
        ChangeGateTests.Show(_bench, ChangeGateTests.Taken(20, 25));
        Assert.Equal((Errno.NotFound, Errno.None), (Map(since: 15), _bench.Fault));
        ChangeGateTests.Show(_bench, ChangeGateTests.Taken(25));
        Assert.Equal((Errno.NotFound, "the snapshot was removed"), (_bench.Fault, _bench.FaultText));
    }

    /// <summary>An object that holds nothing may have been discarded since the snapshot.</summary>
    [Fact]
    public void An_owner_asks_for_the_changes_of_empty_objects()
    {
        _ = _bench.Open(ImageOpenMode.Write);
        for (int i = 0; i < 3; i++) { _ = Map(since: 0); }
        _bench.Cluster.Seen!.Clear();
        _ = Map(since: 0);
        _ = Assert.Single(_bench.Cluster.Seen);
        _ = Map(since: 15);
        Assert.Equal(8, _bench.Cluster.Seen.Count(one => one == (DataOp.BlockMap, 0, 15)));
    }

    private Errno Map(ulong since)
    {
        ImageIo io = new(_bench);
        io.Prepare(ImageOp.BlockMap, 0, _bench.Client.SizeBytes);
        io.ChangedSince = since;
        _bench.Client.Submit(io);
        _bench.Finish(io);
        return io.Status;
    }
}
