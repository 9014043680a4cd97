using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Sim.World;
using Xunit;

namespace Fastblock.Tests.Sim.Clones;

/// <summary>A calm cluster whose clients a test moves step by step. The checks of the scenarios judge each I/O. Ranges
/// are in sectors: a block has 8, an object of the small pool 128, and one of the other pool 4 MiB.</summary>
internal sealed class FamilyRig : FamilyScenario, IDisposable
{
    public FamilyRig(bool hasLeases = false) : base(new SimWorld(6),
        draw => draw with { Shards = 1, Lease = hasLeases, DriftPpm = 0, MaxOps = 256, ObjectBytes = 4 << 20 })
    {
        Build();
        BeginWork();
        World.RunFor(3 * Units.NanosPerSecond); // the records of the new PGs come to rest
    }

    /// <summary>Size of the request tables of further clients.</summary>
    public int MaxRequests { get; set; } = 64;

    public override long ScrubIntervalNanos => 0;

    protected override uint AllPgs => (uint)Seat.Mon.Map.Pgs.Count();

    public bool FailsWhenFull { get; set; }

    public override bool WaitsWhenFull => !FailsWhenFull;

    /// <summary>True if the test expects ENOSPC from a client that waits.</summary>
    public bool ExpectsNoSpace { get; set; }

    public override bool IsTight => FailsWhenFull || ExpectsNoSpace;

    /// <summary>True if further clients read like NVMe gateways.</summary>
    public bool HasGateways { get; set; }

    public override ImageClientOptions Vary(ImageClientOptions options) => options with
    {
        Place = null,
        MaxRequests = MaxRequests,
        WaitsWhenFull = () => WaitsWhenFull,
        AsksCloneFirst = HasGateways,
    };

    public void Dispose() => World.Dispose();

    public Volume Make(int sectors, TakenSnapshot? parent = null, string pool = SmallPool, uint writers = 1) =>
        Run(Seat.Seat, () => MakeAsync(pool, sectors, parent, isEncrypted: false, writers))!;

    /// <summary>Makes a clone of an image that has data in all its sectors.</summary>
    public Volume Clone(int sectors = 1024, int more = 0, string pool = SmallPool)
    {
        VolumePort template = Open(Make(sectors));
        Change(template, ImageOp.Write, 0, sectors);
        Close(template);
        return Make(sectors + more, Snapshot(template.Volume), pool);
    }

    public TakenSnapshot Snapshot(Volume volume) => Run(Seat.Seat, () => SnapshotAsync(volume));

    public void Flatten(Volume volume) => Do("the flatten", () => FlattenAsync(Seat, volume, maxPauseMillis: 1));

    public void Resize(Volume volume, int sectors) => Do("the resize", () => Operator.ResizeAsync(volume, sectors));

    public void Command(ControlRequest request) => Run(Seat.Seat, () => Operator.AskAsync(request));

    /// <summary>Gives a pool a quota that its data exceed by more than the margin for trims.</summary>
    public void Overdraw(string pool)
    {
        const int Units64K = 520;
        SetQuota(0);
        VolumePort filler = Open(Make(Units64K * VolumePort.MaxSectors, pool: pool));
        for (int i = 0; i < Units64K; i++) { Change(filler, ImageOp.Write, i * VolumePort.MaxSectors, 8); }
        Close(filler);
        SetQuota(1);

        void SetQuota(long bytes)
        {
            Command(new() { PoolQuota = new() { Name = pool, MaxUsedBytes = bytes } });
            World.RunFor(4 * Units.NanosPerSecond);
        }
    }

    /// <summary>Starts a client's machine.</summary>
    public ClientSeat NewSeat((int Bytes, int Count)[]? buffers = null) =>
        new(this, World.AddHost($"host{World.Hosts.Count}").Start(1, buffers).Seats[0], ClientOptions());

    public VolumePort Open(Volume volume, ImageOpenMode mode = ImageOpenMode.TakeOver, ClientSeat? seat = null)
    {
        seat ??= NewSeat();
        return Run(seat.Seat, () => seat.OpenAsync(volume, mode)) ?? throw new SimFailure("the open has failed");
    }

    /// <summary>Opens a clone, and reads until its owner has the lists of all objects.</summary>
    public VolumePort OpenListed(Volume volume)
    {
        VolumePort port = Open(volume);
        Check(port);
        Until("the lists", () => port.Client.Share().Stored.IsComplete);
        return port;
    }

    public void Close(VolumePort port) => Run<bool>(port.Seat, async () =>
    {
        await port.Client.CloseAsync();
        return true;
    });

    public void Change(VolumePort port, ImageOp op, int first, int count, bool noHole = false) =>
        Assert.Equal(Errno.None, Run(port.Seat, () => port.ChangeAsync(op, first, count, noHole)));

    /// <summary>Reads and maps the whole volume.</summary>
    public void Check(VolumePort port) => Assert.NotEmpty(Run<long[]>(port.Seat, async () =>
    {
        await port.CheckMapAsync();
        return await port.CheckLiveAsync(0, port.SectorCount);
    }));

    /// <summary>Keeps new maps from a client.</summary>
    public void Deafen(VolumePort port) => World.Network.Cut(Mons[0].Host, port.Seat.Process.Host);

    /// <summary>Delays the requests that a client sends from now on, or the answers that it gets.</summary>
    public void Delay(VolumePort port, int requestMillis = 0, int answerMillis = 0)
    {
        foreach (OsdNode osd in Osds)
        {
            World.Network.SlowDown(port.Seat.Process.Host, osd.Host, requestMillis * Units.NanosPerMilli);
            World.Network.SlowDown(osd.Host, port.Seat.Process.Host, answerMillis * Units.NanosPerMilli);
        }
    }

    /// <summary>Restarts all OSDs when their logs have lost the present entries.</summary>
    public void RestartFromStores()
    {
        VolumePort other = Open(Make(1024));
        List<(RaftGroup Group, LogIndex Last)> groups = [.. Shards().SelectMany(shard => shard.Pgs)
            .Select(pg => (pg.Group!, pg.Group!.LastIndex))];
        for (int round = 0; groups.Exists(one => one.Group.BaseIndex < one.Last); round++)
        {
            Require(round < 200, "the logs keep their entries");
            Change(other, ImageOp.Write, 0, 1024);
            foreach (OsdNode osd in Osds)
            {
                osd.Host.Process!.Seats[0].Do(() => OnePg.ShardOf(osd).SharedLog.CleanOnce());
            }
            World.RunFor(200 * Units.NanosPerMilli);
        }
        Close(other);
        foreach (OsdNode osd in Osds)
        {
            osd.Host.Kill();
            osd.Start();
        }
        World.RunFor(5 * Units.NanosPerSecond);
    }

    public (OsdNode Osd, PgReplica Pg) LeaderOf(Volume volume, ObjectId obj) =>
        Leaders().Single(one => one.Pg.Id == PgOf(volume, obj));

    public void Scrub() => ScrubAll();

    public void Until(string what, Func<bool> holds) => Await(what, holds, 20 * Units.NanosPerSecond);

    /// <summary>Begins work inside a loop.</summary>
    /// <returns>A function that waits for the result.</returns>
    public Func<T> Begin<T>(SimSeat seat, Func<ReactorTask<T>> work)
    {
        ReactorTask<T>[] task = [];
        seat.Do(() => task = [work()]);
        Until("the work begins", () => task.Length > 0);
        return () =>
        {
            Until("the work ends", () => task[0].IsCompleted);
            return task[0].TakeResult();
        };
    }

    public T Run<T>(SimSeat seat, Func<ReactorTask<T>> work) => Begin(seat, work)();
}
