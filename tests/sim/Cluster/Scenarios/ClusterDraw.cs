using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Storage.Label;
using Fastblock.Storage.Objects.Places;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>What a seed draws for the whole-cluster scenario.</summary>
internal sealed record ClusterDraw
{
    public const long UnitBytes = 64 * Units.KiB;

    public required int Mons { get; init; }

    /// <summary>Hosts on which further monitors can be made.</summary>
    public int SpareMons { get; init; }

    public required int Osds { get; init; }
    public required int Shards { get; init; }

    /// <summary>True if each OSD has one to four shards, unless the scenario sizes the devices.</summary>
    public bool HasOwnShards { get; init; }

    public required uint Replicas { get; init; }
    public required uint PgCount { get; init; }
    public required int Images { get; init; }

    /// <summary>Every image has a client that only reads it; else some have.</summary>
    public bool AlwaysReaders { get; init; }
    public required uint ObjectBytes { get; init; }
    public required long ImageBytes { get; init; }
    public required bool Lease { get; init; }

    /// <summary>Machines are virtual ones, which stand still now and then, clocks and all.</summary>
    public bool AreMachinesVirtual { get; init; }
    public required long LogBytes { get; init; }
    public required long LogCacheBytes { get; init; }
    public required int MaxOps { get; init; }

    /// <summary>I/Os that a client keeps under way.</summary>
    public required int Depth { get; init; }

    /// <summary>A client looks this often, at most, whether it may begin more I/Os.</summary>
    public int PauseMillis { get; init; } = 20;

    /// <summary>Clients begin no more I/O while they are ahead of this, all together; 0
    /// = as fast as they can.</summary>
    public int OperationsPerSecond { get; init; }

    /// <summary>The same, of a long run.</summary>
    public int LongOperationsPerSecond { get; init; } = 12;
    public required int ReadPercent { get; init; }
    public required int ZeroPercent { get; init; }
    public required int MaxSectors { get; init; }

    /// <summary>Share of writes that cover one allocation unit or some, and nothing else: these
    /// get a place of their own.</summary>
    public int UnitPercent { get; init; }

    /// <summary>One of so many I/Os may be as large as <see cref="MaxSectors"/>, the others are small.</summary>
    public int LargeOneIn { get; init; } = 3;

    /// <summary>Places that the I/O crowds around, per image.</summary>
    public required int HotSpots { get; init; }

    /// <summary>Chance per million, each second and image, that another client takes the image over.</summary>
    public required int TakeOverPerMillion { get; init; }
    public required bool KillClients { get; init; }
    public required long DriftPpm { get; init; }
    public required int StallPerMillion { get; init; }
    public required bool LossyFrames { get; init; }

    /// <summary>One OSD comes back with an empty device.</summary>
    public required bool EmptyOneOsd { get; init; }
    public required long TroubleNanos { get; init; }

    /// <summary>Silence after which monitors put an OSD out; 0 = never.</summary>
    public long OutAfterNanos { get; init; }

    public int MaxRecoveries { get; init; } = 2;

    /// <summary>Size from which a PG counts as a whole recovery. The default makes the tiny PGs here queue.</summary>
    public long PlaceBytes { get; init; }

    /// <summary>Outcomes of commands that monitors keep.</summary>
    public ulong RememberedRequests { get; init; } = MonLimits.RememberedRequests;

    /// <summary>Objects that OSDs move out of the log together.</summary>
    public int MoveObjects { get; init; } = 64;

    /// <summary>Lower limit of a shard's reserve. Monitors count on the default when they move PGs.</summary>
    public long LeastReserveBytes { get; init; } = 4 * Units.MiB;

    /// <summary>True if the devices are only just large enough for what clients write.</summary>
    public bool IsRoomShort { get; init; }

    /// <summary>Room for images that the scenario makes itself.</summary>
    public long OtherImageBytes { get; init; }

    /// <summary>True if PGs must move between OSDs. Monitors copy nothing to an OSD that is nearly full.</summary>
    public bool MovesPgs { get; init; }

    /// <summary>Blocks that OSDs apply before their own log has them.</summary>
    public int EarlyBlocksMax { get; init; } = 1024;

    /// <summary>So many OSDs, the first ones, have a device of this size only; and all that are
    /// added later, when it is given.</summary>
    public int SmallOsds { get; init; }

    /// <inheritdoc cref="SmallOsds"/>
    public long SmallDiskBytes { get; init; }

    public static ClusterDraw Draw(Prng prng)
    {
        uint objectBytes = prng.Below(2) == 0 ? 4u << 20 : 64u << 10;
        long logBytes = prng.Below(2) == 0 ? 2 * Units.MiB : 8 * Units.MiB;
        ClusterDraw draw = new()
        {
            Mons = prng.Below(3) == 0 ? 3 : 1,
            Osds = prng.Below(3) == 0 ? 3 + prng.Below(3) : 3,
            Shards = 1 + prng.Below(2),
            Replicas = prng.Below(10) switch { 0 => 1u, 9 => 5u, _ => 3u },
            PgCount = 1u << prng.Below(4),
            Images = 1 + prng.Below(2),
            ObjectBytes = objectBytes,
            ImageBytes = Math.Max(objectBytes * prng.Between(1, 3), (long)objectBytes) + (prng.Below(2) * 4096),
            Lease = prng.Below(4) != 0,
            LogBytes = logBytes,
            LogCacheBytes = prng.Below(2) == 0 ? Units.MiB : 64 * Units.KiB,
            MaxOps = prng.Below(3) == 0 ? 8 : 256,
            Depth = 1 + prng.Below(8),
            ReadPercent = (int)prng.Between(20, 70),
            ZeroPercent = prng.Below(2) == 0 ? 0 : prng.Below(20),
            // an entry must fit into a segment
            MaxSectors = prng.Below(3) != 0 ? 24 : logBytes < 8 * Units.MiB ? 200 : 700,
            HotSpots = 1 + prng.Below(4),
            TakeOverPerMillion = prng.Below(2) == 0 ? 0 : 300_000,
            KillClients = prng.Below(3) == 0,
            DriftPpm = prng.Between(0, 10_000),
            StallPerMillion = prng.Below(2) == 0 ? 0 : prng.Below(100),
            LossyFrames = prng.Below(4) == 0,
            EmptyOneOsd = prng.Below(5) == 0,
            TroubleNanos = prng.Between(4, 15) * Units.NanosPerSecond,
        };
        if (draw.Replicas > draw.Osds) { draw = draw with { Osds = (int)draw.Replicas }; }
        return draw.EmptyOneOsd ? draw.WithSmallEntries() : draw;
    }

    /// <summary>The same cluster for a long time under a light load: so many I/Os a second,
    /// whatever the seed is like.</summary>
    public ClusterDraw ForLong(int seconds) => this with
    {
        TroubleNanos = seconds * Units.NanosPerSecond,
        LargeOneIn = 40,
        // a segment of a smaller log has room for one only
        UnitPercent = Math.Max(UnitPercent, LogBytes >= 8 * Units.MiB ? 3 : 0),
        Depth = Math.Max(Depth, 4), // one that waits for a lost frame is not all
        // fast enough to make up for what trouble held up
        PauseMillis = Math.Max(PauseMillis, 70 * Math.Max(Depth, 4) * Images),
        OperationsPerSecond = LongOperationsPerSecond,
    };

    /// <summary>The same on devices that hold what clients write, the reserves, and less than 1 MiB more. Entries and
    /// patches can then borrow less than a log holds, as on a large device that is 95 % full. Scenarios that size their
    /// devices themselves, or have large images, stay as they are.</summary>
    /// <param name="lives">Number of images of one name that a shard may hold at a time.</param>
    public ClusterDraw WithShortRoom(int lives)
    {
        if (SmallDiskBytes > 0 || ImageBytes > 16 * Units.MiB) { return this; }
        long units = (ImageBytes + UnitBytes - 1) / UnitBytes;
        long aroundSpot = (2L * MaxSectors * Units.SectorBytes / UnitBytes) + (UnitPercent > 0 ? 4 : 2);
        // Images of large objects are written only around their hot spots.
        if (ObjectBytes == 4 * Units.MiB) { units = Math.Min(units, HotSpots * aroundSpot); }
        long tables = ((ImageBytes / ObjectBytes) + 1) * PageBudget.TablePages * Units.BlockBytes;
        long written = (((units * UnitBytes) + tables) * Images * lives) + OtherImageBytes;
        if (MovesPgs) { written += (written / 4) + (4 * UnitBytes); }
        long data = written + LeastReserveBytes + DeviceSpace.StoreReserveOf(0) + (Depth % 4 * 2 * UnitBytes);
        return WithData(data) with { IsRoomShort = true };
    }

    /// <summary>The same on devices whose shards have a data region of this size, rounded up to units.</summary>
    public ClusterDraw WithData(long bytes) => this with
    {
        SmallOsds = Osds,
        SmallDiskBytes = (2 * HeaderBlock.AreaBytes)
            + (Shards * (HeaderBlock.AreaBytes + LogBytes + ((bytes + UnitBytes - 1) / UnitBytes * UnitBytes))),
    };

    /// <summary>The same in virtual machines, with somebody who reads what another one writes, and so few I/Os
    /// that many seeds can be run.</summary>
    public ClusterDraw InVirtualMachines() => this with
    {
        AreMachinesVirtual = true,
        Lease = true,
        AlwaysReaders = true,
        Images = 1,
        HotSpots = 1,
        MaxSectors = 8,
        OperationsPerSecond = 200,
    };

    /// <summary>Entries as large as a quarter of a segment at most, as mkfs sees to. A log whose entries nearly fill a
    /// segment keeps so much in reserve that it may take none while a replica is away for good.</summary>
    public ClusterDraw WithSmallEntries() =>
        this with { MaxSectors = Math.Min(MaxSectors, (int)(LogBytes / 16 / 4 / Units.SectorBytes)) };
}
