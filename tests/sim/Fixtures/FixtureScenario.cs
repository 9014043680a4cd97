using System;
using System.IO;
using System.IO.Compression;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.World;
using Google.Protobuf;

namespace Fastblock.Tests.Sim.Fixtures;

/// <summary>
/// Devices that some version of the product has left behind, as files: this version must start on them, give out what
/// they hold, take new data, and start again, although power cuts interrupt their migration. Or such a file is made:
/// a cluster gets keys, the records of <see cref="FixtureRecords"/> and <see cref="FixtureFamily"/>, data and marks
/// of lost blocks. Its pool splits, its first device grows, and it loses its power.
/// <para>A file, compressed: a line, the cluster's uuid, then for each machine its name, its device's uuid and id, and
/// the blocks that are not zero: the number of each and its bytes.</para>
/// </summary>
internal sealed class FixtureScenario : ClusterScenario
{
    /// <summary>First line of a file with a pool, an image, keys and <see cref="FixtureRecords"/>.</summary>
    private const string RecordsLine = "fastblock devices 2";

    /// <summary>First line of a file that also has <see cref="FixtureFamily"/>, a split and a grown device.</summary>
    private const string FirstLine = "fastblock devices 3";

    private const uint SplitPgs = 8;

    private readonly string _path;
    private readonly bool _isMade;
    private readonly SimSecrets _secrets;
    private readonly ScenarioKeys _admin = new("admin", new FixedSecret(1), _ => true);
    private readonly PublicKey _guest = new ScenarioKeys("guest", new FixedSecret(2), _ => true).Public;
    private bool _hasFamily;

    public FixtureScenario(SimWorld world, string path, bool isMade)
        : base(world, Shape)
    {
        (_path, _isMade) = (path, isMade);
        _secrets = new SimSecrets(world.Prng.Fork());
        world.KeysOf = _ => _admin; // servers have their own
    }

    protected override uint AllPgs => _hasFamily ? SplitPgs : base.AllPgs;

    public override ISecretSource? SecretsOf(SimHost host) => _secrets;

    public override string Describe() => $"{_path}; {base.Describe()}";

    /// <summary>Always the same: nothing of it may depend on what seeds draw.</summary>
    private static ClusterDraw Shape(ClusterDraw draw) => draw with
    {
        Mons = 1,
        Osds = 3,
        Shards = 1,
        Replicas = 3,
        PgCount = 4,
        Images = 1,
        ObjectBytes = 256u << 10,
        ImageBytes = FixtureClient.Blocks * Units.BlockBytes,
        LogBytes = 2 * Units.MiB,
        SmallOsds = 3,
        SmallDiskBytes = 12 * Units.MiB,
        DriftPpm = 0,
        EmptyOneOsd = false,
    };

    public override void Run()
    {
        if (_isMade)
        {
            Make();
            return;
        }
        Load();
        _admin.Use();
        foreach (OsdNode osd in Osds) { InterruptMigration(osd); }
        StartAll();
        Do(client => client.CheckFirst());
        Require(Osds.All(osd => Refuses(osd, ShardSuperblock.OsdFeatures)), "a device is not migrated");
        if (_hasFamily) { RequireFormats(); }
        Do(client => client.WriteMore());
        CheckRecords();
        CutAllPower();
        StartAll();
        Do(client => client.CheckMore());
        if (_hasFamily) { FixtureFamily.CheckChanged(Do); }
        Await("every OSD requires keys", () => Osds.All(osd => osd.Server!.Keys!.Known.Mode is AuthMode.AuthRequired),
            30 * Units.NanosPerSecond, State);
        AwaitEqualReplicas();
        AwaitChecksums();
        Scatter();
        Grow();
        if (_hasFamily) { FixtureFamily.CheckChanged(Do); }
    }

    /// <summary>Cuts the power at each write of the migration, which begins anew with every start.</summary>
    private void InterruptMigration(OsdNode osd)
    {
        for (int write = 1; write <= ShardSuperblock.Places && !Refuses(osd, ShardSuperblock.OsdFeatures); write++)
        {
            long last = osd.Disk.BegunWrites + write;
            osd.Start();
            Await("the write has begun", () => osd.Disk.BegunWrites >= last, Units.NanosPerSecond, State);
            osd.Host.CutPower();
        }
    }

    /// <summary>Requires that the devices have what release 0.3.0 has brought.</summary>
    private void RequireFormats()
    {
        Require(Refuses(Osds[0], ShardSuperblock.Extended), "the first device has not grown");
        Require(Osds.All(osd => ScatteredBlock.Of(osd).Count > 0), "an OSD has no scattered blocks");
    }

    /// <summary>Enlarges the devices. They have no margins, and the keys must move to the new end.</summary>
    private void Grow()
    {
        long[] before = [.. Osds.Select(osd => osd.Server!.Shards[0].Space.SizeBytes)];
        CutAllPower();
        foreach (OsdNode osd in Osds) { osd.Grow(osd.Disk.SizeBytes + osd.DiskBytes); }
        StartAll();
        Do(client => client.CheckLast());
        AwaitEqualReplicas();
        Require(Osds.Zip(before).All(one => one.First.Server!.Shards[0].Space.SizeBytes > one.Second),
            "a device has not grown");
        CutAllPower();
        foreach (OsdNode osd in Osds) { osd.Disk.Poke(0, new byte[HeaderBlock.AreaBytes]); }
        StartAll();
        Do(client => client.CheckLast());
    }

    /// <summary>Waits for the scrub that follows an upgrade. It covers holes, lost ranges and contents, in
    /// which the replicas of a release must not seem to differ. Later writes put sums beside plain CRCs.</summary>
    private void AwaitChecksums()
    {
        Await("the upgrade ends", () => HasEndedUpgrade, 120 * Units.NanosPerSecond, State);
        ScrubAll();
        Require(Shards().TrueForAll(shard => shard.Counters.ScrubDifferences == 0), "a scrub finds a difference");
    }

    /// <summary>Overwrites so many single blocks that old objects get place pages.</summary>
    private void Scatter()
    {
        Do(client => client.WriteLast());
        Require(Osds.All(osd => ScatteredBlock.Of(osd).Count > 0), "an OSD has no scattered blocks");
        CutAllPower();
        StartAll();
        Do(client => client.CheckLast());
        AwaitEqualReplicas();
    }

    /// <summary>True if no valid place of the superblock on the disk lacks any of these bits.</summary>
    private static bool Refuses(OsdNode osd, ulong features)
    {
        byte[] block = new byte[Units.BlockBytes];
        return Enumerable.Range(0, ShardSuperblock.Places).Select(ShardSuperblock.PlaceOffset).All(place =>
        {
            osd.Disk.Peek(osd.Geometry.FirstPartBytes + place, block);
            bool isValid = ShardSuperblock.TryRead(block, place, out _, out ShardSuperblock read) is BlockState.Valid;
            return !isValid || (read.RefuseFeatures & features) == features;
        });
    }

    private void Make()
    {
        Build();
        RequireKeys();
        AdminNode admin = new(this);
        admin.Start();
        new FixtureRecords(admin, ClusterUuid).Make(_secrets, _guest);
        new FixtureFamily(admin, Do).Make();
        Do(client => client.WriteHalf(FixtureRecords.Salvaged));
        Require(admin.Map.TryGetImage(PoolName, FixtureRecords.Salvaged, out ImageInfo? salvaged), "an image is gone");
        Require(admin.Map.TryGetImage(PoolName, FixtureFamily.Ranged, out ImageInfo? ranged), "an image is gone");
        World.RunFor(Units.NanosPerSecond); // the followers apply
        foreach (OsdNode osd in Osds) { MarkHoles(osd, salvaged!, ranged!); }
        _ = admin.Command("pool set", new() { PoolSet = new() { Name = PoolName, Pgs = SplitPgs } });
        _hasFamily = true;
        Await("the pool splits", () => admin.Map.PgCount == SplitPgs, 60 * Units.NanosPerSecond, State);
        admin.Stop();
        AwaitWhole();
        Osds[0].Host.Kill();
        Osds[0].Grow(2 * Osds[0].DiskBytes);
        Osds[0].Start();
        AwaitWhole();
        Do(client => client.WriteFirst());
        Do(client => client.WriteHalf(FixtureRecords.Encrypted));
        RequireFormats();
        CutAllPower();
        Save();
    }

    /// <summary>Waits for all replicas without reading them: lost blocks would fail that.</summary>
    private void AwaitWhole() => Await("all replicas are whole", () => Osds.All(osd => osd.IsStarted
        && osd.Server!.Shards[0].Pgs.Count(pg => pg.IsWhole && pg.Group!.Applied == pg.Group.LastIndex) == SplitPgs),
        60 * Units.NanosPerSecond, State);

    /// <summary>Marks the holes of one image's first object, and of all of another image, as 'pg recover' does on a
    /// damaged replica.</summary>
    private void MarkHoles(OsdNode osd, ImageInfo image, ImageInfo ranged)
    {
        OsdShard shard = osd.Server!.Shards[0];
        Errno? status = null;
        osd.Host.Process!.Seats[0].Do(() => MarkAsync().Forget());
        Await("the marks are stored", () => status is Errno.None, 30 * Units.NanosPerSecond, State);

        async ReactorTask MarkAsync()
        {
            _ = shard.Map.TryGetPool(image.Pool, out PoolInfo? pool);
            ObjectId first = new(image.Id, 0);
            PgId pg = shard.Map.PgOf(pool!, first);
            _ = shard.Objects.MarkHoles(pg, first, shard.Pgs.Single(one => one.Id == pg).Group!.Applied.Value,
                FixtureClient.SmallBytes / Units.BlockBytes);
            foreach (PgReplica one in shard.Pgs)
            {
                shard.Objects.LostRanges.Put(new LostImage(new ImageKey(one.Id, ranged.Id), one.Range.Depth,
                    one.Group!.Applied.Value, FixtureClient.Blocks, one.BlocksPerObject));
            }
            status = await shard.Objects.Writer.FlushAsync();
        }
    }

    private void CheckRecords()
    {
        AdminNode admin = new(this);
        admin.Start();
        new FixtureRecords(admin, ClusterUuid).Check(_guest);
        if (_hasFamily) { new FixtureFamily(admin, Do).CheckAndChange(); }
        admin.Stop();
        Do(client => client.CheckAndFill(FixtureRecords.Encrypted, areHolesLost: false));
        Do(client => client.CheckAndFill(FixtureRecords.Salvaged, areHolesLost: true));
    }

    /// <summary>Introduces keys, as 'fastblock auth enable' and 'auth require' do.</summary>
    private void RequireKeys()
    {
        _ = World.Prng.Next(); // or this client is one that made the devices, whose outcomes the monitor remembers
        AdminNode admin = new(this);
        admin.Start();
        _ = admin.Command("auth enable", Keys(AuthMode.AuthOptional));
        Await("every OSD has its certificate", () => Osds.All(osd => osd.Server!.Keys!.IsCertified),
            30 * Units.NanosPerSecond, State);
        _admin.Use();
        _ = admin.Command("auth require", Keys(AuthMode.AuthRequired));
        admin.Stop();
    }

    private ControlRequest Keys(AuthMode mode) => new()
    {
        AuthMode = new AuthModeRequest
        {
            Mode = mode,
            Force = true, // the administrator's own connection began without a key
            Name = _admin.Name,
            PublicKey = ByteString.CopyFrom(_admin.Public.ToBytes()),
        },
    };

    private void Do(Action<FixtureClient> work)
    {
        var client = new FixtureClient(this);
        work(client);
        Await("the client is done", () => client.IsDone, 60 * Units.NanosPerSecond, State);
    }

    private void StartAll()
    {
        foreach (MonNode mon in Mons) { mon.Start(); }
        foreach (OsdNode osd in Osds) { osd.Start(); }
    }

    private void CutAllPower()
    {
        foreach (OsdNode osd in Osds) { osd.Host.CutPower(); }
        foreach (MonNode mon in Mons) { mon.Host.CutPower(); }
    }

    private void Save()
    {
        using var writer = new BinaryWriter(new GZipStream(File.Create(_path), CompressionLevel.SmallestSize));
        writer.Write(FirstLine);
        writer.Write(ClusterUuid.ToByteArray(bigEndian: true));
        foreach (MonNode mon in Mons) { Save(writer, mon.Host, Guid.Empty, mon.Id); }
        foreach (OsdNode osd in Osds) { Save(writer, osd.Host, osd.Device, osd.Id!.Value); }
    }

    private static void Save(BinaryWriter writer, SimHost host, Guid device, uint id)
    {
        SimDisk disk = host.Disks[0];
        writer.Write(host.Name);
        writer.Write(device.ToByteArray(bigEndian: true));
        writer.Write(id);
        byte[] block = new byte[Units.BlockBytes];
        for (int i = 0; i < disk.SizeBytes / Units.BlockBytes; i++)
        {
            disk.Peek((long)i * Units.BlockBytes, block);
            if (!block.AsSpan().ContainsAnyExcept((byte)0)) { continue; }
            writer.Write(i);
            writer.Write(block);
        }
        writer.Write(-1);
    }

    private void Load()
    {
        using var reader = new BinaryReader(new GZipStream(File.OpenRead(_path), CompressionMode.Decompress));
        string line = reader.ReadString();
        Require(line is RecordsLine or FirstLine, "the file begins with something else");
        _hasFamily = line == FirstLine;
        if (_hasFamily) { Osds[0].Grow(2 * Osds[0].DiskBytes); }
        ClusterUuid = ReadUuid(reader);
        foreach (MonNode mon in Mons)
        {
            _ = Load(reader, mon.Host);
            mon.AdoptDevice();
        }
        foreach (OsdNode osd in Osds)
        {
            (Guid device, uint id) = Load(reader, osd.Host);
            osd.AdoptDevice(device, id);
        }
    }

    private static (Guid Device, uint Id) Load(BinaryReader reader, SimHost host)
    {
        Require(reader.ReadString() == host.Name, "the file is of other machines");
        (Guid device, uint id) = (ReadUuid(reader), reader.ReadUInt32());
        for (int block = reader.ReadInt32(); block >= 0; block = reader.ReadInt32())
        {
            host.Disks[0].Poke((long)block * Units.BlockBytes, reader.ReadBytes(Units.BlockBytes));
        }
        return (device, id);
    }

    private static Guid ReadUuid(BinaryReader reader) => new(reader.ReadBytes(16), bigEndian: true);

    /// <summary>The secret of a key that the files know, whatever seeds draw.</summary>
    private sealed class FixedSecret(byte value) : ISecretSource
    {
        public void Fill(Span<byte> bytes) => bytes.Fill(value);
    }
}
