using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Clones;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Room;

/// <summary>The promise for a full cluster. Uneven OSDs fill up under snapshots and clones, while voters pause, return,
/// are slow and die. All the time one guest reads blocks that nobody changes, and another overwrites its own. No read
/// may wait, and no overwrite may fail or wait while a majority has room. In one seed of five the smallest OSD lacks
/// the ladder, as release 0.3.0 does; overwrites and trims of clones are then not promised.</summary>
internal sealed class BrimScenario(SimWorld world) : FamilyScenario(world, draw => Shape(draw, world.Seed))
{
    private const long Second = Units.NanosPerSecond;
    private const long SmallBytes = 6 * Units.MiB;
    private const int FillerSectors = (int)(8 * Units.MiB / Units.SectorBytes);
    private const int Sectors = 512;

    private readonly WaitBound _reads = new(), _overwrites = new();
    private readonly List<string> _steps = [];
    private ClientSeat _guests = null!;
    private TakenSnapshot _template = null!;
    private VolumePort? _filler;
    private int _filled;
    private int _running;
    private bool _areGuestsOver;

    /// <summary>True while the PGs need a voter that cannot hold them.</summary>
    private bool _lacksMajority;

    /// <summary>True while the PGs commit without the smallest OSD.</summary>
    private bool _isSmallSpare;

    public override bool IsTight => true;
    public override long ScrubIntervalNanos => 0;

    private OsdNode Small => Osds[0];

    /// <summary>True if the others have room for what the smallest cannot hold.</summary>
    private bool IsOneSmall => Draw.SmallOsds == 1;

    public override string Describe() => $"{base.Describe()}; {string.Join(", ", _steps)}";

    public override ImageClientOptions Vary(ImageClientOptions options) => options;

    private static ClusterDraw Shape(ClusterDraw draw, ulong seed) => (draw with
    {
        Osds = 3,
        Shards = 1,
        MovesPgs = false,
        OutAfterNanos = 0,
        LossyFrames = false,
        MaxOps = 256,
        MoveObjects = 2,
        LeastReserveBytes = (2 + (draw.Depth % 2)) * Units.MiB / 2,
    }).WithData(SmallBytes) with
    { SmallOsds = seed % 4 == 3 ? 2 + (draw.Depth % 2) : 1 };

    protected override void BeginWork()
    {
        base.BeginWork();
        _guests = new ClientSeat(this, World.AddHost("guests").Start().Seats[0], ClientOptions());
        _template = Run("the template", Seat, async () =>
        {
            VolumePort port = await MakeStoredAsync(Seat, AnyPool());
            await port.Client.CloseAsync();
            return await SnapshotAsync(port.Volume);
        });
        VolumePort still = Run("a clone", _guests, () => MakeCloneAsync(_guests));
        VolumePort database = Run("a database", _guests, () => MakeStoredAsync(_guests, AnyPool()));
        BeginGuest(still, _reads, async (first, count) => _ = await still.CheckLiveAsync(first, count));
        BeginGuest(database, _overwrites, async (first, count) =>
            Require(await database.ChangeAsync(ImageOp.Write, first, count) == Errno.None
                || _lacksMajority, "an overwrite has failed while a majority has room"));
        Watch();
    }

    protected override void MakeTrouble()
    {
        Action[] steps = IsOneSmall
            ? [PauseSmallOne, TrimWhenFull, SpendRelief, LoseMajorityWithRoom, ReturnToEmptiedPool, ReturnToMovedData,
                SlowDownTwo, FlattenNearTheBrim]
            : [TrimWhenFull, SpendRelief, SlowDownTwo, RestartWhenFull, FlattenNearTheBrim, TakeGrantedRoom];
        for (int i = 0; i < 3; i++)
        {
            Action step = steps[World.Prng.Below(steps.Length)];
            _steps.Add(step.Method.Name);
            Note(Seat.Seat.Process.Host, step.Method.Name);
            _filler = Run("a filler", Seat, () => MakeOpenAsync(Seat, AnyPool(), FillerSectors, parent: null));
            _filled = 0;
            step();
            RemoveFiller();
            AwaitRoom();
        }
        _areGuestsOver = true;
        Await("the guests end", () => _running == 0, 30 * Second, Waits);
    }

    protected override void Settle()
    {
        EndAll();
        Do("the template is read", () => Operator.AuditAsync(_template));
        AwaitEqualReplicas();
        RemoveAll();
    }

    /// <summary>The pool gets more than the paused OSD can hold.</summary>
    private void PauseSmallOne()
    {
        Fill(until: () => OnePg.ShardOf(Small).Space.FreeBytes < Draw.LeastReserveBytes * 2);
        _isSmallSpare = true;
        long pause = World.Prng.Between(3 * Second, 6 * Second);
        Small.Host.Process!.Pause(pause);
        long end = World.Now + pause;
        Fill(until: () => World.Now > end);
        World.RunFor(long.Max(0, end - World.Now) + (12 * Second));
    }

    /// <summary>Trims of a clone and under a snapshot work in a full pool, and so does the removal of a snapshot.
    /// </summary>
    private void TrimWhenFull()
    {
        VolumePort clone = Run("a clone", Seat, () => MakeCloneAsync(Seat));
        VolumePort plain = Run("a volume", Seat, () => MakeStoredAsync(Seat, AnyPool()));
        TakenSnapshot snapshot = Run("a snapshot", Seat, () => SnapshotAsync(plain.Volume));
        Fill();
        foreach (VolumePort port in (VolumePort[])[clone, plain])
        {
            int first = World.Prng.Below(2) * World.Prng.Below(64);
            Errno status = Run("a trim", Seat, () => port.ChangeAsync(ImageOp.Discard, first, Sectors - first));
            Require(status == Errno.None, $"the trim of {port.Volume.Name} ends with {status}{Rooms()}");
            _ = Run("a read", Seat, () => port.CheckLiveAsync(0, VolumePort.MaxSectors));
        }
        Do("the snapshot is read", () => Operator.AuditAsync(snapshot));
        Remove(clone);
        Remove(plain);
    }

    /// <summary>Trims that free nothing stop at their rung. A trim that frees room works even then.</summary>
    private void SpendRelief()
    {
        VolumePort port = Run("a volume", Seat, () => MakeStoredAsync(Seat, AnyPool(), 7 * Sectors));
        Do("a snapshot", async () => _ = await Operator.TakeAsync([port.Volume]));
        Fill();
        Do("trims that leave a block in each unit", async () =>
        {
            for (int at = 0; at < port.SectorCount; at += VolumePort.MaxSectors)
            {
                _ = await port.ChangeAsync(ImageOp.Discard, at, VolumePort.MaxSectors - Volume.BlockSectors);
            }
        });
        Require(Shards().TrueForAll(shard => shard.Space.FreeBytes >= shard.Space.ReserveBytes / 8),
            $"trims have used up the reserve{Rooms()}");
        Errno status = Run("a trim", Seat, () => _filler!.ChangeAsync(ImageOp.Discard, 0, FillerSectors));
        Require(status == Errno.None, $"a trim that frees room ends with {status}");
        Remove(port);
    }

    /// <summary>One OSD is too small to catch up, and another dies. The removal of an image ends that.</summary>
    private void LoseMajorityWithRoom()
    {
        VolumePort last = Run("a volume", Seat, () => MakeStoredAsync(Seat, _filler!.Volume.Pool));
        VolumePort closed = Run("a volume", Seat, () => MakeStoredAsync(Seat, _filler!.Volume.Pool));
        Close(closed);
        TakenSnapshot unread = Run("a snapshot", Seat, () => SnapshotAsync(closed.Volume));
        Small.Host.Kill();
        Fill();
        Require(_filled == FillerSectors, "the OSDs that are up have no room");
        Volume filler = _filler!.Volume;
        Close(_filler);
        _filler = null;
        Small.Start();
        _isSmallSpare = true;
        World.RunFor(World.Prng.Between(3 * Second, 15 * Second));
        OsdNode dead = Osds[1 + World.Prng.Below(2)];
        // If the dying OSD leads, the other one has this write, and does not know that it is committed.
        _ = Run("an overwrite", Seat, () => last.ChangeAsync(ImageOp.Write, 0, Sectors / 4));
        (_isSmallSpare, _lacksMajority) = (false, true);
        _reads.IsBounded = true;
        dead.Host.CutPower();
        Operator.Start(async () => _ = await last.CheckLiveAsync(0, Sectors / 4));
        bool isAudited = false;
        Operator.Start(async () =>
        {
            await Operator.AuditAsync(unread);
            isAudited = true;
        });
        World.RunFor(World.Prng.Between(8 * Second, 20 * Second));
        Require(isAudited, "the first read of a closed image's snapshot waits for a commit");
        Epoch before = Seat.Mon.Map.Epoch;
        bool isRemoved = false;
        Operator.Start(async () =>
        {
            await RemoveAsync(filler);
            isRemoved = true;
        });
        Await("a removal", () => KnowsRemoval(filler, before) && isRemoved, 30 * Second, Waits);
        Await("the image is freed", () => KnowsRemoval(filler, before) && Seat.Mon.Map.Epoch > before
            && Seat.Mon.Map.ImageCount == Volumes.Count, 60 * Second, Waits);
        dead.Start();
        Await("the read ends", () => Operator.IsAtRest, 30 * Second, Waits);
        Remove(last);
        Do("a removal", () => RemoveAsync(closed.Volume));
    }

    /// <summary>Requires that a replica without an image distrusts the maps that still have it.</summary>
    private bool KnowsRemoval(Volume volume, Epoch before)
    {
        PoolId pool = PgOf(volume, new ObjectId(volume.Id, 0)).Pool;
        Require(OnePg.ShardOf(Small).Pgs.TrueForAll(pg => pg.Id.Pool != pool || pg.Group!.IsRecovering
            || !pg.Range.Meets(volume.Id) // it refuses all reads of the image
            || pg.Sessions.Find(volume.Id) is not null || pg.Sessions.PurgeEpoch > before),
            "an older map would show a removed image as zeros");
        return true;
    }

    /// <summary>A flatten is refused, unless its estimate fits. It must then come to its end.</summary>
    private void FlattenNearTheBrim()
    {
        VolumePort clone = Run("a clone", Seat, () => MakeCloneAsync(Seat));
        long left = Draw.LeastReserveBytes + World.Prng.Between(0, 3 * Sectors * Units.SectorBytes);
        Fill(until: () => OnePg.ShardOf(Small).Space.FreeBytes < left);
        World.RunFor(3 * Second); // the monitors get the figures
        long need = Run("an estimate", Seat,
            () => RoomEstimate.OfFlattenAsync(new CopyImage(clone.Client, new ImageSpec(clone.Volume.Pool, "clone"))));
        ControlReply df = Run("df", Seat, () => Seat.Mon.RequestAsync(new ControlRequest { Df = new() }, 10 * Second));
        if (need <= df.DfResult.Pools.Single(pool => pool.Name == clone.Volume.Pool).AvailableBytes)
        {
            Do("a flatten that fits", () => FlattenAsync(Seat, clone.Volume, maxPauseMillis: 1));
        }
        Remove(clone);
    }

    /// <summary>The disks of both followers lag, and they lose room that they have granted. One of them must take the
    /// write that is on its way.</summary>
    private void TakeGrantedRoom()
    {
        PgId id = PgOf(_filler!.Volume, new ObjectId(_filler.Volume.Id, 0)), other = new(new PoolId(99), 0);
        (OsdNode leader, PgReplica pg) = Leaders().Single(one => one.Pg.Id == id);
        OsdNode[] followers = [.. Osds.Where(osd => osd != leader)];
        int objectSectors = _filler.Client.ObjectBytes / Units.SectorBytes;
        int second = Enumerable.Range(1, (FillerSectors / VolumePort.MaxSectors) - 1)
            .Select(unit => unit * VolumePort.MaxSectors)
            .First(at => PgOf(_filler.Volume, new ObjectId(_filler.Volume.Id, (uint)(at / objectSectors))) == id);
        long lag = World.Prng.Between(Second, 3 * Second / 2);
        foreach (OsdNode osd in followers) { osd.Disk.Faults.WriteDelayNanos = lag; }
        SlowDown(leader, 20 * Units.NanosPerMilli);
        Operator.Start(async () => _ = await _filler.ChangeAsync(ImageOp.Write, 0, Volume.BlockSectors));
        World.RunFor(World.Prng.Between(Second / 2, lag));
        Operator.Start(async () => _ = await _filler.ChangeAsync(ImageOp.Write, second, Volume.BlockSectors));
        World.RunFor(10 * Units.NanosPerMilli);
        (LogIndex proposed, Term term) = (pg.Group!.LastIndex, pg.Group.Term);
        foreach (OsdNode osd in followers)
        {
            OsdShard shard = OnePg.ShardOf(osd);
            for (uint i = 0; shard.Space.FreeBytes >= shard.Space.ReserveBytes / 3; i++)
            {
                shard.Objects.Reserve(other, new ObjectId(new ImageId(99), i), 0, 1);
            }
            osd.Disk.Faults.WriteDelayNanos = 0;
        }
        Await("granted writes are committed",
            () => pg.Group.Commit >= proposed || !pg.Group.IsLeader || pg.Group.Term != term, 2 * Second, Waits);
        SlowDown(leader, 0);
        Await("the writes end", () => Operator.IsAtRest, 30 * Second, Waits);
        foreach (OsdNode osd in followers) { OnePg.ShardOf(osd).Objects.ReleaseAll(other); }
    }

    /// <summary>A full OSD misses the removal that has made room.</summary>
    private void ReturnToEmptiedPool()
    {
        Fill();
        Small.Host.Kill();
        RemoveFiller();
        AwaitFreed();
        World.RunFor(World.Prng.Between(6 * Second, 12 * Second));
        VolumePort port = Run("a volume", Seat, () => MakeOpenAsync(Seat, AnyPool(), 4 * Sectors, parent: null));
        Small.Start();
        for (int at = 0; at < port.SectorCount; at += VolumePort.MaxSectors)
        {
            World.RunFor(World.Prng.Between(1, Second / 2));
            Errno status = Run("a write", Seat, () => port.ChangeAsync(ImageOp.Write, at, 8));
            Require(status == Errno.None, $"a write to an emptied pool ends with {status}");
        }
        Remove(port);
    }

    /// <summary>While a full OSD is away, the first objects get the room that the last ones give up.</summary>
    private void ReturnToMovedData()
    {
        const int Half = FillerSectors / 2;
        _filled = Half;
        Fill();
        Small.Host.Kill();
        World.RunFor(8 * Second);
        _filled = 0;
        Fill(until: () => _filled >= Half / 2);
        Require(Run("a trim", Seat, () => _filler!.ChangeAsync(ImageOp.Discard, Half, Half)) == Errno.None, "no trim");
        Small.Start();
        Await("the small OSD holds what fits", () => Small.IsStarted && !OnePg.ShardOf(Small).Space.IsFull
            && OnePg.ShardOf(Small).Pgs.TrueForAll(pg => pg.Group is { IsRecovering: false } group
                && Shards().TrueForAll(shard => shard.Host.FindGroup(pg.Id)!.Commit <= group.Applied)),
            60 * Second, Waits);
    }

    private void SlowDownTwo()
    {
        Fill(until: () => OnePg.ShardOf(Small).Space.FreeBytes < Draw.LeastReserveBytes * 2);
        OsdNode fast = Osds[World.Prng.Below(Osds.Count)];
        SlowDown(fast, World.Prng.Between(20, 100) * Units.NanosPerMilli);
        Fill();
        World.RunFor(5 * Second);
        SlowDown(fast, 0);
    }

    private void RestartWhenFull()
    {
        Fill();
        Restart(Osds[World.Prng.Below(Osds.Count)]);
        Fill();
    }

    private void Restart(OsdNode osd)
    {
        osd.Host.Kill();
        osd.Start();
        World.RunFor(3 * Second);
    }

    private void SlowDown(OsdNode from, long nanos)
    {
        foreach (OsdNode osd in Osds.Where(osd => osd != from))
        {
            World.Network.SlowDown(from.Host, osd.Host, nanos);
        }
    }

    /// <summary>Writes new data, several writes at a time, until one is refused.</summary>
    private void Fill(Func<bool>? until = null)
    {
        bool isRefused = false;
        for (int i = 0; i < Draw.Depth; i++) { Operator.Start(WriteAsync); }
        Await("the pool fills", () => Operator.IsAtRest, 60 * Second, Waits);

        async ReactorTask WriteAsync()
        {
            while (!isRefused && _filled < FillerSectors && until?.Invoke() is not true)
            {
                _filled += VolumePort.MaxSectors;
                // One block takes the room of its whole unit.
                int count = World.Prng.Below(4) == 0 ? VolumePort.MaxSectors : Volume.BlockSectors;
                isRefused |= await _filler!.ChangeAsync(ImageOp.Write, _filled - count, count) == Errno.NoSpace;
            }
        }
    }

    private void RemoveFiller()
    {
        if (_filler is not null) { Remove(_filler); }
        _filler = null;
    }

    private void Remove(VolumePort port)
    {
        Close(port);
        Do("a removal", () => RemoveAsync(port.Volume));
    }

    private void Close(VolumePort port) => Do("a close", async () => await port.Client.CloseAsync());

    private void AwaitFreed() => Await("the removed images are freed",
        () => Seat.Mon.Map.ImageCount == Volumes.Count, 60 * Second, Waits);

    private void AwaitRoom()
    {
        AwaitFreed();
        Await("all OSDs have room and all entries", () => Osds.All(osd => osd.IsStarted) && Shards().TrueForAll(shard =>
            !shard.Space.IsFull && shard.Pgs.TrueForAll(pg => !pg.Group!.IsRecovering)
            && shard.Map.Osds.All(osd => osd.Up && !osd.Full)), 60 * Second, Waits);
        World.RunFor(6 * Second);
        (_isSmallSpare, _lacksMajority, _reads.IsBounded) = (false, false, true);
    }

    private string Rooms() => string.Concat(Shards().Select(shard => $"\n  osd.{shard.Identity.Id.Value}: "
        + $"{shard.Objects.Budget.Free} pages free, {shard.Objects.Budget.Spare} of them not borrowed"));

    private void Watch() => Every(100, () =>
    {
        _overwrites.IsBounded = !_lacksMajority;
        _reads.Look(World.Now);
        _overwrites.Look(World.Now);
        OsdShard? small = Small.IsStarted ? OnePg.ShardOf(Small) : null;
        Require(!_isSmallSpare || small is not { Objects.IsOverbooked: true }, "a spare voter is overbooked");
    });

    /// <summary>Does one I/O after the other, on whole blocks, until the trouble ends.</summary>
    private void BeginGuest(VolumePort port, WaitBound waits, Func<int, int, ReactorTask> work)
    {
        _running++;
        port.Seat.Do(() => RunAsync().Start());

        async ReactorTask RunAsync()
        {
            while (!_areGuestsOver)
            {
                int count = Volume.BlockSectors * (1 + World.Prng.Below(3));
                int first = World.Prng.Below(Sectors - count) / Volume.BlockSectors * Volume.BlockSectors;
                await waits.TimeAsync(World, () => work(first, count));
                await port.Seat.Reactor.Delay(World.Prng.Between(1, 400 * Units.NanosPerMilli));
            }
            await port.Client.CloseAsync();
            _running--;
        }
    }

    private async ReactorTask<VolumePort> MakeStoredAsync(ClientSeat seat, string pool, int sectors = Sectors)
    {
        VolumePort port = await MakeOpenAsync(seat, pool, sectors, parent: null);
        for (int at = 0; at < sectors; at += VolumePort.MaxSectors)
        {
            Require(await port.ChangeAsync(ImageOp.Write, at, VolumePort.MaxSectors) == Errno.None, "no room at all");
        }
        return port;
    }

    /// <summary>Makes a clone that has one block of its own.</summary>
    private async ReactorTask<VolumePort> MakeCloneAsync(ClientSeat seat)
    {
        VolumePort port = await MakeOpenAsync(seat, AnyPool(), Sectors, _template);
        Require(await port.ChangeAsync(ImageOp.Write, Sectors - 8, 8) == Errno.None, "no room at all");
        return port;
    }

    /// <summary>The operator's core makes the volume, and another may open it.</summary>
    private async ReactorTask<VolumePort> MakeOpenAsync(ClientSeat seat, string pool, int sectors,
        TakenSnapshot? parent)
    {
        Volume? volume = null;
        Operator.Start(async () => volume = await MakeAsync(pool, sectors, parent, isEncrypted: false));
        while (volume is null) { await seat.PauseAsync(10); }
        return (await seat.OpenAsync(volume))!;
    }

    private T Run<T>(string what, ClientSeat seat, Func<ReactorTask<T>> work)
    {
        ReactorTask<T>[] task = [];
        seat.Seat.Do(() => task = [work()]);
        Await(what, () => task is [{ IsCompleted: true }], 30 * Second, Waits);
        return task[0].TakeResult();
    }
}
