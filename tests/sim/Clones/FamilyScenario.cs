using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Snapshots;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Clones;

/// <summary>Volumes that descend from each other, in two pools with different object sizes. In the end each is read and
/// removed, and no room may be left in use.</summary>
internal abstract class FamilyScenario(SimWorld world, Func<ClusterDraw, ClusterDraw> shape)
    : VolumeScenario(world, draw => shape(Shape(draw, world.Seed)))
{
    /// <summary>Has objects of 64 KiB.</summary>
    public const string SmallPool = "small";

    private int _made;

    protected SimSecrets Secrets { get; } = new(world.Prng.Fork());
    protected override uint AllPgs => base.AllPgs + Draw.PgCount;

    /// <summary>Number of flattens that have ended well.</summary>
    protected int Flattened { get; private set; }

    public override string Describe() => $"{base.Describe()}; {_made} volumes, {Flattened} flattened";

    public override ImageClientOptions Vary(ImageClientOptions options) => World.Prng.Below(3) > 0 ? options
        : options with { MaxRequests = 1 + World.Prng.Below(3), MaxRequestsPerIo = 1 + World.Prng.Below(4) };

    /// <summary>Only the monitors end a writer, and the client that tells the PGs has their map.</summary>
    public override void OnStale(Volume volume, ulong generation) => Require(
        volume.IsRemoved || Maps.Concat(Mons.Select(mon => mon.Server?.Store.Map)).Any(map =>
            map is not null && map.TryGetImage(volume.Id, out ImageInfo? image) && image.OwnerGeneration >= generation
            && image.FindWriter(generation) is null),
        $"writer {generation} of {volume.Name} is refused without a fence");

    /// <param name="parent">Has been read.</param>
    /// <returns>Null if the parent was removed meanwhile.</returns>
    public async ReactorTask<Volume?> MakeAsync(string pool, int sectors, TakenSnapshot? parent, bool isEncrypted,
        uint writers = 1)
    {
        DataKey? key = isEncrypted || parent?.Volume.Key is not null ? DataKey.Create(Secrets) : null;
        (string name, long bytes) = ($"v{_made++}", (long)sectors * Units.SectorBytes);
        ImageCreateRequest request = key is null ? new() { Pool = pool, Name = name, SizeBytes = bytes }
            : new OneImageKey(key).CreateImage(pool, name, bytes).ImageCreateEncrypted;
        (request.Writers, request.Spread) = (writers, NextSpread());
        request.Parent = parent is null ? null : new() { Image = parent.Volume.Id.Value, Snapshot = parent.Id };
        if (parent?.Volume.Key is { } its) { request.Parent!.WrappedKey = ParentKey.Wrap(its, key!, Secrets); }
        ControlReply made =
            await Operator.AskAsync(new ControlRequest { ImageCreateShared = request }, ControlStatus.StatusNotFound);
        Require(made.Status == ControlStatus.StatusOk || parent is { IsRemoved: true }, made.Text);
        if (made.ImageCreateResult is not { } result) { return null; }
        Volumes.Add(new Volume(name, new ImageId(result.Id), bytes, growth: 40, parent) { Pool = pool, Key = key });
        return Volumes[^1];
    }

    /// <summary>Takes a snapshot, and reads it.</summary>
    public async ReactorTask<TakenSnapshot> SnapshotAsync(Volume volume)
    {
        TakenSnapshot taken = (await Operator.TakeAsync([volume]))[0];
        await Operator.AuditAsync(taken);
        return taken;
    }

    /// <summary>Does what 'image flatten' does.</summary>
    public async ReactorTask FlattenAsync(ClientSeat seat, Volume volume, int maxPauseMillis)
    {
        if (await seat.OpenAsync(volume, ImageOpenMode.ReadOnly) is not { } port) { return; }
        volume.FilledFrom = Math.Min(volume.FilledFrom, Tick());
        ImageFlattenRequest request = new() { Image = volume.Id.Value, Began = seat.Mon.Map.Epoch.Value };
        Errno status = await new Flattener(port.Client, (_, _) => seat.PauseAsync(maxPauseMillis)).RunAsync();
        await port.Client.CloseAsync();
        // Another flatten may have been faster, and a cut may have followed it.
        bool isCut = volume.Sizes.Exists(
            size => !size.IsVoid && size.Value / Units.SectorBytes < volume.Parent?.Contents!.Length);
        Require(status == Errno.None || volume.IsRemoved || isCut, $"the flatten of {volume.Name} ends with {status}");
        if (status != Errno.None) { return; }
        ControlReply reply = await seat.Mon.RequestAsync(new ControlRequest { ImageFlatten = request }, SettleNanos);
        Note(seat.Seat.Process.Host, $"flatten {volume.Name}: {reply}");
        Require(reply.Status == ControlStatus.StatusOk || volume.IsRemoved, $"no flatten: {reply.Text}");
        Flattened += port.Client.Parent is null ? 0 : 1;
    }

    /// <summary>Removes a volume with its snapshots, as soon as its writers have gone.</summary>
    public async ReactorTask RemoveAsync(Volume volume)
    {
        volume.IsRemoved = Volumes.Remove(volume);
        List<ControlRequest> earlier = [.. Operator.Asked];
        while (earlier.Exists(Operator.Asked.Contains)) { await Seat.PauseAsync(100); }
        while (Operator.Live.Find(one => one.Volume == volume) is { } left) { await Operator.RemoveAsync(left); }
        ImageRemoveRequest request = new() { Pool = volume.Pool, Name = volume.Name };
        while (await Operator.AskAsync(new() { ImageRemove = request }, ControlStatus.StatusWrongState)
            is { Status: not ControlStatus.StatusOk })
        {
            await Seat.PauseAsync(500);
        }
    }

    protected override void BeginWork()
    {
        StartOperator();
        World.RunFor(3 * Units.NanosPerSecond); // the first snapshot needs word of all OSDs
        PoolCreateRequest pool = new() { Name = SmallPool, Replicas = Draw.Replicas, PgCount = Draw.PgCount };
        pool.AllowLessSafety = World.HasPairs;
        pool.ObjectBytes = 64 << 10;
        Do("the second pool", async () => _ = await Operator.AskAsync(new ControlRequest { PoolCreate = pool }));
    }

    protected override ReactorTask WorkAsync(VolumePort port) => new MixedWork(this, port).RunAsync();

    /// <summary>Makes a template with data and holes. Some of its objects stay empty.</summary>
    protected async ReactorTask<TakenSnapshot> MakeTemplateAsync(int sectors)
    {
        Prng prng = World.Prng;
        Volume volume = (await MakeAsync(AnyPool(), sectors, parent: null, isEncrypted: prng.Below(4) == 0))!;
        VolumePort port = (await Seat.OpenAsync(volume))!;
        for (int at = 1, count; at < sectors; at += count + prng.Below(prng.Below(4) == 0 ? 300 : 24))
        {
            _ = await port.ChangeAsync(ImageOp.Write, at, count = Math.Min(1 + prng.Below(128), sectors - at));
        }
        await port.Client.CloseAsync();
        return await SnapshotAsync(volume);
    }

    protected string AnyPool() => World.Prng.Below(3) == 0 ? PoolName : SmallPool;

    protected override void MakeTrouble()
    {
        Owners.ForEach(owner => owner.Start());
        Every(200, () => Chain(links: 6, 50 * Units.NanosPerMilli));
        Nemesis ofOwners = BeginTrouble();
        WatchScrubs(() => false);
        base.MakeTrouble();
        ofOwners.HealAll();
    }

    protected override void Settle()
    {
        EndAll();
        base.Settle();
        Do("all snapshots are read", async () =>
        {
            _ = await Operator.TakeAsync(Volumes);
            foreach (TakenSnapshot one in Operator.Live.OrderBy(one => one.Id)) { await Operator.AuditAsync(one); }
        });
        Require(Owners.SelectMany(owner => owner.Host.Process!.Seats).All(seat => seat.Buffers.CountBusy() == 0),
            "a client holds buffers");
        RemoveAll();
    }

    public void RemoveAll()
    {
        while (Volumes.Count > 0) { Do("a volume is removed", () => RemoveAsync(Operator.Any(Volumes))); }
        Await("the monitors forget all volumes", () => Seat.Mon.Map.ImageCount == 0, SettleNanos, Waits);
        AwaitNoUse();
    }

    /// <summary>The log takes the copy of a whole object.</summary>
    private static ClusterDraw Shape(ClusterDraw draw, ulong seed) => draw with
    {
        Mons = seed % 3 == 0 ? 1 : 3,
        Osds = seed % 8 == 2 ? draw.Osds : 3,
        MovesPgs = seed % 8 == 2,
        OutAfterNanos = seed % 8 == 2 ? draw.OutAfterNanos : 0,
        LossyFrames = seed % 4 == 1,
        Images = 0,
        Replicas = 3,
        PgCount = 2,
        ObjectBytes = 256 << 10,
        LogBytes = 8 * Units.MiB,
        KillClients = false,
    };
}
