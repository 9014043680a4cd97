using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Records;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>A PG with one replica that is written to, loses a part of its log, and goes on from what is readable.
/// Remembers every value that each block ever had.</summary>
internal sealed class SalvageWorld : IDisposable
{
    public const int Objects = 4;
    public const int BlocksUsed = 160;

    private const long LogStart = 2 * 64 * 1024;
    private const int LogBytes = (int)(16 * Units.MiB);
    private const ulong ImageBytes = (ulong)(Objects * 4 * Units.MiB);

    private static readonly ImageId Image = new(1);

    private readonly OneShard _world;
    private readonly Prng _prng;

    /// <summary>Checksums of all values of each block, the newest one last; that of zeros stands for a hole.</summary>
    private readonly Dictionary<(uint Object, int Block), List<uint>> _history = [];

    /// <summary>What <see cref="_history"/> was at each snapshot. Their ids count from 1.</summary>
    private readonly List<Dictionary<(uint Object, int Block), List<uint>>> _snapshots = [];

    private readonly uint _zeros = Crc32C.Compute(new byte[Units.BlockBytes]);
    private readonly bool _isHuge;
    private ulong _cuts;
    private ulong _generation = 1;
    private ulong _sequence;
    private ulong _epoch = 20;
    private bool _isRecovered;

    /// <param name="isHuge">True if the map gives the image 64 TiB, so that it gets lost ranges; null = the seed
    /// decides.</param>
    public SalvageWorld(ulong seed, bool? isHuge = null)
    {
        _isHuge = isHuge ?? seed % 3 == 0;
        _prng = new Prng(seed);
        _world = new OneShard(seed);
        _world.Start();
        _world.PutPool();
        Tell(null);
        OpenSession();
    }

    public OneShard World => _world;

    /// <summary>Size to which the next maps say that the image was once cut; 0 = it never was.</summary>
    public long CutInMapBytes { get; set; }

    public PgReplica Pg => _world.Shard!.Pgs.Single();

    /// <summary>The replica lost something, maybe even the records that say what it is.</summary>
    public bool IsDamaged => _world.Shard!.Pgs.Count == 0 || Pg.Group!.IsRecovering;

    public void Dispose() => _world.Dispose();

    /// <summary>Writes and trims at random; now and then the log is cleaned, so that records of objects get into
    /// it.</summary>
    public void Work(int operations)
    {
        for (int i = 0; i < operations; i++)
        {
            uint obj = (uint)_prng.Below(Objects);
            bool isLarge = _prng.Below(4) == 0;
            int blocks = isLarge ? 16 * (1 + _prng.Below(2)) : 1 + _prng.Below(4);
            int first = isLarge ? 16 * _prng.Below((BlocksUsed / 16) - 1) : _prng.Below(BlocksUsed - blocks);
            Change(_prng.Below(8) == 0 ? PgOpKind.Discard : PgOpKind.Write, obj, first, blocks);
            if (_prng.Below(40) == 0) { _world.Do(shard => shard.SharedLog.CleanOnce()); }
            if (_prng.Below(3) == 0) { _world.Sim.RunFor(_prng.Below(3) * Units.NanosPerMilli); }
        }
        _world.Sim.RunFor(500 * Units.NanosPerMilli); // the empty batch at the end of an idle log
    }

    public void TakeSnapshot() => _snapshots.Add(_history.ToDictionary(one => one.Key, one => one.Value.ToList()));

    /// <summary>Writes the first block of the image again and again.</summary>
    public void Overwrite(int times)
    {
        for (int i = 0; i < times; i++) { Change(PgOpKind.Write, obj: 0, first: 0, blocks: 1); }
    }

    /// <summary>Kills the OSD and damages so many neighbouring batches that their echoes are lost, too. Every other
    /// time these include the newest records of objects.</summary>
    public void Damage()
    {
        _world.Kill();
        List<long> batches = FindBatches();
        int count = LogEchoes.Depth + 1 + _prng.Below(12);
        int first = _prng.Below(Math.Max(1, batches.Count - count - 6));
        int newest = batches.FindLastIndex(HasObjects);
        if (newest >= 0 && _prng.Below(2) == 0) { first = Math.Max(0, newest - _prng.Below(count)); }
        byte[] block = new byte[Units.BlockBytes];
        foreach (long at in batches.Skip(first).Take(count))
        {
            _world.Disk.Peek(at, block);
            block[40] ^= 4;
            _world.Disk.Poke(at, block);
        }
        Restart();
    }

    /// <summary>Kills the OSD and damages single batches that are far from one another.</summary>
    public void DamageSingly()
    {
        _world.Kill();
        List<long> batches = FindBatches();
        byte[] block = new byte[Units.BlockBytes];
        for (int i = _prng.Below(8); i < batches.Count; i += LogEchoes.Depth + 2 + _prng.Below(4))
        {
            _world.Disk.Peek(batches[i], block);
            block[40] ^= 4;
            _world.Disk.Poke(batches[i], block);
        }
        Restart();
    }

    /// <summary>Leaves what damage leaves of an idle PG: its objects at home, and no group in the log.</summary>
    public void LoseGroup()
    {
        bool isLost = false;
        _world.Do(_ => LoseAsync().Forget());
        _world.Require(() => isLost, "the log loses the group");
        Restart(kill: true);

        async ReactorTask LoseAsync()
        {
            DiskLog log = _world.Shard!.SharedLog;
            isLost = await _world.Shard.Mover.MoveHomeInTurnAsync(OneShard.Pg) == Errno.None
                && log.TryAppendRemove(OneShard.Pg, null, out ulong sequence) == Errno.None
                && await log.WaitDurableAsync(sequence) == Errno.None;
        }
    }

    /// <summary>Lets the PG go on from the damaged replica, which crashes on the way.</summary>
    public void Recover(int crashes)
    {
        Tell(Recovery(isPending: true));
        for (; crashes > 0; crashes--)
        {
            _world.Sim.RunFor(_prng.Below(60) * 500_000L);
            if (_prng.Below(2) == 0) { _world.Kill(); } else { _world.CutPower(); }
            Restart();
            Tell(Recovery(isPending: true));
        }
        _world.Require(
            () => _world.Shard!.Pgs.Count == 1
                && Pg is { IsDurable: true, Group: { IsReady: true, Config.Incarnation: 8 } },
            "the PG goes on");
        _isRecovered = true;
        _generation++;
        Tell(Recovery(isPending: false));
        _world.Sim.RunFor(Units.NanosPerSecond);
        OpenSession();
    }

    public void Restart(bool kill = false)
    {
        if (kill) { _world.Kill(); }
        _world.Start();
        Tell(_isRecovered ? Recovery(isPending: false) : null);
        if (!IsDamaged) { _world.Require(() => Pg.Group is { IsReady: true }, "the PG serves"); }
    }

    /// <summary>Reads every block. null = an I/O error.</summary>
    public Dictionary<(uint Object, int Block), uint?> ReadAll(int snapshot = 0)
    {
        Dictionary<(uint, int), uint?> read = [];
        bool done = false;
        _world.Do(_ => ReadAsync().Forget());
        _world.Require(() => done, "all is read");
        return read;

        async ReactorTask ReadAsync()
        {
            PooledBuffer buffer = _world.Shard!.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack)!;
            uint[] crcs = new uint[1];
            AwaitedRead kept = new(_world.Shard.Objects);
            for (uint obj = 0; obj < Objects; obj++)
            {
                for (int block = 0; block < BlocksUsed; block++)
                {
                    ObjectId id = new(Image, obj);
                    Errno status = await (snapshot == 0 ? Pg.Reads.ReadAroundDamageAsync(id, block, 1, buffer, 0, crcs)
                        : kept.RunAsync(OneShard.Pg, id, block, 1, buffer, snapshot: (ulong)snapshot));
                    if (status is not (Errno.None or Errno.BadMessage))
                    {
                        throw new SimFailure($"a read ends with {status}");
                    }
                    uint found = Crc32C.Compute(buffer.Span(0, Units.BlockBytes));
                    if (status == Errno.None && found != (snapshot == 0 ? crcs[0] : kept.Crcs[0]))
                    {
                        throw new SimFailure("a block does not match the checksum that comes with it");
                    }
                    read[(obj, block)] = status == Errno.None ? found : null;
                }
            }
            buffer.Release();
            done = true;
        }
    }

    /// <summary>Each block is an error or has a value that it had once. Zeros count only where nothing was ever
    /// written, or zeros were.</summary>
    /// <returns>Blocks that cannot be read, and those that are older than what was acknowledged.</returns>
    public (int Lost, int Old) Check(Dictionary<(uint Object, int Block), uint?> read, int snapshot = 0)
    {
        (int lost, int old) = (0, 0);
        foreach (((uint Object, int Block) at, uint? value) in read)
        {
            if (value is not { } found)
            {
                lost++;
                continue;
            }
            List<uint> known = (snapshot == 0 ? _history : _snapshots[snapshot - 1]).GetValueOrDefault(at) ?? [_zeros];
            if (!known.Contains(found))
            {
                throw new SimFailure($"object {at.Object}, block {at.Block} has a value that was never written there");
            }
            old += found == known[^1] ? 0 : 1;
        }
        return (lost, old);
    }

    /// <summary>From now on only the present values count.</summary>
    public void Settle(Dictionary<(uint Object, int Block), uint?> read)
    {
        _history.Clear();
        foreach (((uint, int) at, uint? value) in read)
        {
            if (value is { } found) { _history[at] = [found]; } else { _history[at] = []; }
        }
    }

    public void CheckStore() => _world.Do(shard =>
    {
        shard.Objects.CheckInvariants();
        if (shard.SharedLog.CountPlacedBytes() != shard.Objects.CountLoggedBytes())
        {
            throw new SimFailure("log and store disagree about large writes");
        }
    });

    private PgRecovery Recovery(bool isPending) => new(1, 7)
    {
        From = _world.Self,
        IsPending = isPending,
        IsDamaged = true,
        NextImage = new ImageId(5),
    };

    /// <summary>What the map says of the pool, its image and its PG.</summary>
    private void Tell(PgRecovery? recovery) => _world.Do(shard =>
    {
        PoolInfo pool = new()
        {
            Id = OneShard.Pg.Pool,
            Name = "pool",
            Replicas = 1,
            PgCount = 1,
            ObjectBytes = (int)(4 * Units.MiB),
        };
        ImageInfo image = new()
        {
            Id = Image,
            Name = "image",
            Pool = pool.Id,
            SizeBytes = _isHuge ? ClusterLimits.MaxImageBytes : (long)ImageBytes,
            OwnerGeneration = _generation,
            SizeGeneration = CutInMapBytes > 0 ? 1UL : 0,
            Cuts = CutInMapBytes > 0 ? [new ImageCut(1, CutInMapBytes)] : [],
        };
        PgInfo pg = new()
        {
            Id = OneShard.Pg,
            Members = [_world.Self],
            Incarnation = recovery is null ? 7UL : 8UL,
            State = PgState.Active,
            Recovery = recovery,
        };
        OneShard.Put(shard, MapKeys.Pool(pool.Id), pool.ToBytes(), ++_epoch);
        OneShard.Put(shard, MapKeys.Image(image.Id), image.ToBytes(), ++_epoch);
        OneShard.Put(shard, MapKeys.Pg(pg.Id), pg.ToBytes(), ++_epoch);
        shard.OnMapChanged();
    });

    private void OpenSession()
    {
        _sequence = 0;
        Propose(new PgOpHeader
        {
            Kind = PgOpKind.OpenSession,
            Image = Image.Value,
            OwnerGeneration = _generation,
            ImageBytes = ImageBytes,
        }, []);
    }

    /// <summary>Cuts the image, which grows again with the next change. <see cref="Check"/> does not know.</summary>
    public void Cut(uint objects)
    {
        _cuts++;
        ulong bytes = ImageBytes / Objects * objects;
        Propose(new PgOpHeader { Kind = PgOpKind.CutImage, Image = Image.Value, ImageBytes = bytes }, []);
    }

    public void Change(PgOpKind kind, uint obj, int first, int blocks)
    {
        byte[] payload = new byte[kind == PgOpKind.Write ? blocks * Units.BlockBytes : 0];
        for (int i = 0; i < blocks; i++)
        {
            uint crc = _zeros;
            if (kind == PgOpKind.Write)
            {
                Span<byte> block = payload.AsSpan(i * Units.BlockBytes, Units.BlockBytes);
                BitConverter.TryWriteBytes(block, _prng.Next());
                crc = Crc32C.Compute(block);
            }
            if (!_history.TryGetValue((obj, first + i), out List<uint>? values))
            {
                _history.Add((obj, first + i), values = []);
            }
            values.Add(crc);
        }
        _sequence++;
        Propose(new PgOpHeader
        {
            Kind = kind,
            Image = Image.Value,
            ObjectIndex = obj,
            OwnerGeneration = _generation,
            Sequence = _sequence,
            LowestUnfinished = _sequence,
            ImageBytes = ImageBytes,
            FirstBlock = first,
            Blocks = blocks,
        }, payload);
    }

    private void Propose(PgOpHeader op, byte[] payload)
    {
        op.Stamp = (ulong)_snapshots.Count;
        op.SizeGeneration = _cuts;
        byte[] header = op.Bytes.ToArray();
        uint[] crcs = new uint[payload.Length / Units.BlockBytes];
        for (int i = 0; i < crcs.Length; i++)
        {
            crcs[i] = Crc32C.Compute(payload.AsSpan(i * Units.BlockBytes, Units.BlockBytes));
        }
        Waiter waiter = new();
        Errno status = Errno.Again;
        _world.Require(() =>
        {
            _world.Do(shard =>
            {
                PooledBuffer? buffer = payload.Length == 0 ? null
                    : shard.Reactor.Buffers.TryRent(payload.Length, BufferUse.ReadBack)!;
                if (buffer is not null) { payload.CopyTo(buffer.Span(0, payload.Length)); }
                status = Pg.Group!.TryPropose(header, buffer, payload.Length, crcs, waiter, out _);
                buffer?.Release();
            });
            return status != Errno.Again;
        }, "the log takes an entry");
        if (status != Errno.None) { throw new SimFailure($"an entry is refused: {status}"); }
        _world.Require(() => waiter.IsDone, "an entry is committed");
        if (_sequence > 0 && Pg.Sessions.Refused.Contains(waiter.Index))
        {
            throw new SimFailure("an entry was refused when it was applied");
        }
    }

    private List<long> FindBatches()
    {
        SortedDictionary<ulong, long> found = [];
        byte[] block = new byte[Units.BlockBytes];
        for (long at = LogStart; at < LogStart + LogBytes; at += Units.BlockBytes)
        {
            _world.Disk.Peek(at, block);
            if (BatchHeader.TryRead(block, out BatchHeader header) && header.OwnOffset == at - LogStart)
            {
                found[header.Sequence] = at;
            }
        }
        return [.. found.Values];
    }

    private bool HasObjects(long batch)
    {
        byte[] block = new byte[Units.BlockBytes];
        _world.Disk.Peek(batch, block);
        if (!BatchHeader.TryRead(block, out BatchHeader header)) { return false; }
        int room = Units.BlockBytes - BatchHeader.SizeBytes;
        ReadOnlySpan<byte> records = block.AsSpan(BatchHeader.SizeBytes, Math.Min(header.RecordBytes, room));
        while (LogRecord.TryRead(records, header.HeaderBlocks, int.MaxValue, out LogRecord record, out int bytes))
        {
            KvRecordReader reader = new(record.Body);
            while (record.Kind is LogRecordKind.Kv && reader.TryNext())
            {
                if (reader.Key[0] == OnodeRecord.ObjectPrefix) { return true; }
            }
            records = records[bytes..];
        }
        return false;
    }

    private sealed class Waiter : IProposalWaiter
    {
        public bool IsDone { get; private set; }
        public ulong Index { get; private set; }

        public void OnCommitted(LogIndex index) => (IsDone, Index) = (true, index.Value);

        public void OnDropped(LogIndex index) => throw new SimFailure("an entry is dropped");
    }
}
