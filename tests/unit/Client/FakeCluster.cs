using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Unit.Client;

// Length: one object plays the OSDs, the transport and the monitors, which share their state.
/// <summary>Three OSDs as one scripted object: one store, a leader per PG that the test moves, and a hook that may
/// answer a request in any other way. Checks what every real OSD relies on: sessions, sequences, checksums.</summary>
internal sealed class FakeCluster : ITransport, IImageAuthority
{
    public const int ObjectBytes = 1 << 20;
    public const int PgCount = 4;

    private readonly List<(FakeConnection Connection, Errno Reason)> _closing = [];
    private readonly List<FakeConnection> _connecting = [];
    private readonly Stack<FakeFrame> _free = new();
    private readonly RingQueue<FakeFrame> _replies = new(64);
    private readonly List<IRouteListener> _listeners = [];
    private readonly byte[] _replyBody = new byte[4096];
    private readonly uint[] _crcs = new uint[DataLimits.MaxBlocks];

    public FakeCluster(long imageBytes = 8 << 20, ClusterFlag flags = ClusterFlag.None)
    {
        Epoch at = new(10);
        Guid[] devices = [new(1, 0, 0, new byte[8]), new(2, 0, 0, new byte[8]), new(3, 0, 0, new byte[8])];
        ClusterInfo cluster = new() { Uuid = new Guid(9, 0, 0, new byte[8]), Shards = 1, Flags = (ulong)flags };
        Put(MapKeys.Cluster, cluster.ToBytes(), at);
        PoolInfo pool = new()
        {
            Id = new PoolId(1),
            Name = "vol",
            Replicas = 3,
            PgCount = PgCount,
            ObjectBytes = ObjectBytes,
        };
        Put(MapKeys.Pool(pool.Id), pool.ToBytes(), at);
        for (uint osd = 0; osd < 3; osd++)
        {
            Put(MapKeys.Osd(new OsdId(osd)), new OsdInfo
            {
                Id = new OsdId(osd),
                Device = devices[osd],
                PublicAddress = new NetAddress(System.Net.IPAddress.Loopback, (ushort)(7000 + osd)),
                Host = $"host{osd}",
                Rack = $"rack{osd / 2}",
                Shards = 1,
                Up = true,
            }.ToBytes(), at);
        }
        for (uint pg = 0; pg < PgCount; pg++)
        {
            Leaders[pg] = pg % 3;
            PgInfo info = new()
            {
                Id = new PgId(pool.Id, pg),
                Members = [new(new OsdId(0), devices[0]), new(new OsdId(1), devices[1]), new(new OsdId(2), devices[2])],
                Incarnation = 1,
                State = PgState.Active,
                PreferredLeader = new OsdId(pg % 3),
            };
            Put(MapKeys.Pg(info.Id), info.ToBytes(), at);
        }
        PutImage(imageBytes, at);
        Data = new byte[imageBytes];
        Written = new bool[imageBytes / 4096 + 1];
        Map.Advance(at);
    }

    public BufferPool Buffers { get; } = TestBuffers.NewPool([(4096, 256), (65536, 64), (512 * 1024, 64)]);
    public ClusterMap Map { get; } = new();
    public uint[] Leaders { get; } = new uint[PgCount];
    public FakeSplits Splits => field ??= new FakeSplits(this);
    public byte[] Data { get; }

    /// <summary>True for each block that was ever written; a discard does not clear it.</summary>
    public bool[] Written { get; }

    public RingQueue<FakeFrame> Requests { get; } = new(64);
    public HashSet<uint> Down { get; } = [];
    public Errno DownReason { get; set; } = Errno.ConnectionRefused;
    public long? RefusedSinceNanos { get; set; }

    /// <summary>OSDs to which a connection is never made nor refused.</summary>
    public HashSet<uint> Silent { get; } = [];

    /// <summary>The client's clock.</summary>
    public Func<long> NowNanos { get; set; } = () => 0;

    public int Probes { get; set; }

    /// <summary>Connections whose large probe is not answered yet.</summary>
    public List<FakeConnection> LargeProbes { get; } = [];

    /// <summary>Reads that each OSD has served.</summary>
    public int[] Reads { get; } = new int[3];

    /// <summary>OSDs that give no sign of life.</summary>
    public HashSet<uint> Mute { get; } = [];

    /// <summary>Sees every request first: an answer other than null is sent instead of the normal
    /// one; Last + 1 = no answer.</summary>
    public Func<FakeConnection, DataOp, ulong, DataStatus?>? Script { get; set; }

    public const DataStatus NoAnswer = DataStatus.Last + 1;

    /// <summary>Sequences applied, per PG: a second application of one is a test failure.</summary>
    public HashSet<(ulong Pg, ulong Generation, ulong Sequence)> Applied { get; } = [];

    public HashSet<(ulong Pg, ulong Generation)> Sessions { get; } = [];
    public ulong Owner { get; set; }
    public bool IsOwnerAlive { get; set; }
    public int Handled { get; private set; }
    public int BadChecksums { get; private set; }
    public ulong HighestWindow { get; private set; }

    /// <summary>Reads of this byte fail.</summary>
    public long? BadByte { get; set; }

    /// <summary>Flips a byte of the next read reply.</summary>
    public bool DamageNextRead { get; set; }

    /// <summary>Remembering applied sequences allocates; off for the allocation test.</summary>
    public bool TrackSequences { get; set; } = true;

    public IConnectionAcceptor? Acceptor { get; set; }
    public IKeyRing? Keys { get; set; }
    public TransportCounters Counters { get; } = new();

    /// <summary>Makes the next record that of a clone, and lists all data for its parent. Each read of the clone names
    /// these blocks as inherited.</summary>
    public byte[]? Inherited { get; set; }

    public void PutImage(long sizeBytes, Epoch at, ulong generation = 0, ImageCipherInfo? encryption = null,
        ImageSnapshots? snapshots = null) =>
        Put(MapKeys.Image(new ImageId(1)), new ImageInfo
        {
            Id = new ImageId(1),
            Name = "demo",
            Pool = new PoolId(1),
            SizeBytes = sizeBytes,
            OwnerGeneration = generation,
            Encryption = encryption,
            Ancestors = Inherited is null ? [] : [new() { Pool = 1, Image = 2, Snapshot = 5, SizeBytes = sizeBytes }],
            Snapshots = snapshots ?? ImageSnapshots.None,
        }.ToBytes(), at);

    /// <summary>Null = that of the client's map.</summary>
    public Epoch? EpochOfOsds { get; set; }

    public Epoch AwaitedEpoch { get; private set; }

    public void NotifyMapChanged()
    {
        foreach (IRouteListener listener in _listeners.ToArray()) { listener.OnRoutesChanged(pgs: null); }
    }

    /// <summary>A new map in which one OSD holds nothing.</summary>
    public void MoveAllPgsAway(uint from)
    {
        Epoch at = new(Map.Epoch.Value + 1);
        for (uint number = 0; number < PgCount; number++)
        {
            _ = Map.TryGetPg(new PgId(new PoolId(1), number), out PgInfo? pg);
            List<PgMember> others = [.. pg!.Members];
            _ = others.RemoveAll(member => member.Osd.Value == from);
            Put(MapKeys.Pg(pg.Id), (pg with { Members = [others[0]], PreferredLeader = others[0].Osd }).ToBytes(), at);
        }
        Map.Advance(at);
        NotifyMapChanged();
    }

    private void Put(string key, byte[] value, Epoch at)
    {
        if (!Map.TryPut(key, value, at)) { throw new InvalidOperationException(key); }
    }

    // ---- ITransport ----

    public HelloFeatures ClientFeatures { get; private set; }

    public IConnection Connect(NetAddress address, in Hello hello, IConnectionHandler handler)
    {
        ClientFeatures = hello.Features;
        FakeConnection connection = new(this, (uint)(address.Port - 7000), hello.Shard, handler);
        _connecting.Add(connection);
        return connection;
    }

    public Errno Listen(NetAddress address, IHelloGate gate, out NetAddress bound) => throw new NotSupportedException();

    public void CloseLater(FakeConnection connection, Errno reason)
    {
        connection.IsClosed = true;
        connection.IsUp = false;
        _closing.Add((connection, reason));
    }

    public FakeFrame RentFrame(FakeConnection connection, ReadOnlySpan<byte> body)
    {
        FakeFrame frame = _free.Count > 0 ? _free.Pop() : new FakeFrame();
        frame.Connection = connection;
        body.CopyTo(frame.Body);
        frame.BodyBytes = body.Length;
        return frame;
    }

    public List<FakeConnection> Up { get; } = [];

    /// <summary>Kills an OSD: its connections end, new ones fail.</summary>
    public void Kill(uint osd)
    {
        _ = Down.Add(osd);
        foreach (FakeConnection connection in Up.ToArray())
        {
            if (connection.Osd == osd) { connection.Close(Errno.ConnectionReset); }
        }
    }

    /// <summary>Delivers what is under way: connections, requests to the OSDs, replies to the client.</summary>
    public bool Deliver()
    {
        bool did = _connecting.Count > 0 || _closing.Count > 0;
        for (int i = 0; i < _connecting.Count; i++)
        {
            FakeConnection connection = _connecting[i];
            if (connection.IsClosed || Silent.Contains(connection.Osd)) { continue; }
            if (Down.Contains(connection.Osd)) { CloseLater(connection, DownReason); continue; }
            connection.IsUp = true;
            connection.HeardNanos = NowNanos();
            Up.Add(connection);
            connection.Handler.OnUp(connection);
        }
        _connecting.Clear();
        for (int i = 0; i < _closing.Count; i++)
        {
            _ = Up.Remove(_closing[i].Connection);
            _closing[i].Connection.Handler.OnClosed(_closing[i].Connection, _closing[i].Reason, "");
        }
        _closing.Clear();
        for (int i = LargeProbes.Count - 1; i >= 0; i--)
        {
            FakeConnection probed = LargeProbes[i];
            if (Mute.Contains(probed.Osd)) { continue; }
            did = true;
            LargeProbes.RemoveAt(i);
            probed.HeardNanos = NowNanos();
            if (!probed.IsClosed) { probed.Handler.OnFrame(probed, new Frame { Type = FrameType.Control }); }
        }
        for (int n = Requests.Count; n > 0; n--)
        {
            did = true;
            FakeFrame frame = Requests.PopFront();
            if (!frame.Connection.IsClosed && !Mute.Contains(frame.Connection.Osd)) { Handle(frame); }
            Recycle(frame);
        }
        for (int n = _replies.Count; n > 0; n--)
        {
            did = true;
            FakeFrame frame = _replies.PopFront();
            if (!frame.Connection.IsClosed)
            {
                Frame view = new()
                {
                    Type = FrameType.DataReply,
                    Body = frame.Body.AsSpan(0, frame.BodyBytes),
                    Payload = frame.Payload,
                    PayloadBytes = frame.PayloadBytes,
                };
                frame.Connection.HeardNanos = NowNanos();
                frame.Connection.Handler.OnFrame(frame.Connection, in view);
            }
            Recycle(frame);
        }
        return did;
    }

    private void Recycle(FakeFrame frame)
    {
        frame.Payload?.Release();
        frame.Payload = null;
        frame.PayloadBytes = 0;
        _free.Push(frame);
    }

    private void Handle(FakeFrame frame)
    {
        Handled++;
        if (!DataRequest.TryRead(frame.Body.AsSpan(0, frame.BodyBytes), frame.PayloadBytes, out DataRequest request))
        {
            throw new InvalidOperationException("the client sent an unsound request");
        }
        Seen?.Add((request.Op, request.Stamp, request.Since));
        DataReply reply = new() { Tag = request.Tag, Pg = request.Pg, Epoch = EpochOfOsds ?? Map.Epoch };
        if (Splits.Ignores(in request)) { return; }
        reply.Depth = Splits.DepthOf(request.Pg);
        DataStatus? scripted = Script?.Invoke(frame.Connection, request.Op, request.Sequence);
        if (scripted == NoAnswer) { return; }
        PooledBuffer? payload = null;
        int payloadBytes = 0;
        if (scripted is not null)
        {
            reply.Status = scripted.Value;
        }
        else if (Splits.RefusalOf(in request, frame.Connection) is { } refusal) { reply.Status = refusal; }
        else if (Leaders[request.Pg.Number % PgCount] != frame.Connection.Osd
            && (request.Flags & DataFlags.AnyReplica) == 0)
        {
            reply.Status = DataStatus.NotLeader;
            reply.Flags = DataReplyFlags.HasHint;
            reply.LeaderHint = new OsdId(Leaders[request.Pg.Number % PgCount]);
        }
        else
        {
            if (request.Op == DataOp.Read) { Reads[frame.Connection.Osd]++; }
            reply.Status = Execute(in request, frame.Payload, ref reply, ref payload, ref payloadBytes);
        }
        if (Splits.LosesReplies && payload is null) { return; }
        FakeFrame answer = RentFrame(frame.Connection, _replyBody.AsSpan(0, reply.Write(_replyBody)));
        answer.Payload = payload;
        answer.PayloadBytes = payloadBytes;
        _replies.PushBack(answer);
    }

    private DataStatus Execute(
        in DataRequest request, PooledBuffer? data, ref DataReply reply, ref PooledBuffer? payload,
        ref int payloadBytes)
    {
        if (request.OwnerGeneration != 0 && request.OwnerGeneration < Owner)
        {
            reply.OwnerGeneration = Owner;
            return DataStatus.StaleOwner;
        }
        if (request.Op == DataOp.OpenSession) { return Open(request.Pg.Value, request.OwnerGeneration); }
        if (request.Op == DataOp.CloseSession)
        {
            _ = Sessions.Remove((request.Pg.Value, request.OwnerGeneration));
            return DataStatus.Ok;
        }
        if (request.OwnerGeneration != 0 && !Sessions.Contains((request.Pg.Value, request.OwnerGeneration)))
        {
            return DataStatus.UnknownSession;
        }
        if (request.Op == DataOp.ListObjects)
        {
            payload = ListObjects(in request, out payloadBytes);
            reply.BlockCrcs = new[] { Crc32C.Compute(payload.Span(0, payloadBytes)) };
            return DataStatus.Ok;
        }
        long at = (long)request.ObjectIndex * ObjectBytes + request.OffsetBytes;
        if (request.OffsetBytes + request.LengthBytes > ObjectBytes
            || (at + request.LengthBytes > Data.Length && request.Op != DataOp.BlockMap))
        {
            return DataStatus.OutOfRange;
        }
        if (request.IsMutation)
        {
            if (TrackSequences && Splits.IsFinished(in request)) { return DataStatus.Ok; }
            HighestWindow = Math.Max(HighestWindow, request.Sequence - request.LowestUnfinished + 1);
            if (request.Op == DataOp.CompareAndWrite) { return CompareAndWrite(in request, data!, (int)at); }
            if (request.Op == DataOp.Write && !ChecksumsMatch(in request, data!))
            {
                BadChecksums++;
                return DataStatus.BadChecksum;
            }
            if (TrackSequences && !Applied.Add((request.Pg.Value, request.OwnerGeneration, request.Sequence)))
            {
                return DataStatus.Ok;
            }
        }
        if (Inherited is not null && request.Heir == default)
        {
            reply.Map = Inherited;
            if (request.Op == DataOp.BlockMap) { return DataStatus.Ok; }
        }
        if (request.Op == DataOp.Cancel) { return DataStatus.Ok; }
        if (request.Op == DataOp.BlockMap)
        {
            reply.Map = MakeMap(at, request.Blocks); // an image may be larger than the memory: nothing is stored there
            return DataStatus.Ok;
        }
        int lead = (int)(request.OffsetBytes % 4096);
        Span<byte> target = Data.AsSpan((int)at, (int)request.LengthBytes);
        switch (request.Op)
        {
            case DataOp.Write:
                data!.Span(lead, target.Length).CopyTo(target);
                MarkWritten(at, target.Length);
                return DataStatus.Ok;
            case DataOp.Discard or DataOp.WriteZeroes:
                target.Clear();
                return DataStatus.Ok;
            default:
                return Read(in request, at - lead, ref reply, ref payload, ref payloadBytes);
        }
    }

    private DataStatus CompareAndWrite(in DataRequest request, PooledBuffer data, int at)
    {
        (ulong, ulong, ulong) done = (request.Pg.Value, request.OwnerGeneration, request.Sequence);
        (ulong, ulong, ulong) differed = (request.Pg.Value, request.OwnerGeneration, request.Sequence + 1);
        if (Applied.Contains(done)) { return DataStatus.Ok; }
        if (Applied.Contains(differed)) { return DataStatus.Differs; }
        int lead = at % 4096, length = (int)request.LengthBytes;
        Span<byte> written = data.Span(lead, length), expected = data.Span(4096 + lead, length);
        if (Crc32C.Compute(written) != request.BlockCrcs[0] || Crc32C.Compute(expected) != request.BlockCrcs[1])
        {
            BadChecksums++;
            return DataStatus.BadChecksum;
        }
        Span<byte> target = Data.AsSpan(at, length);
        if (!target.SequenceEqual(expected))
        {
            _ = Applied.Add(differed);
            return DataStatus.Differs;
        }
        _ = Applied.Add(done);
        written.CopyTo(target);
        MarkWritten(at, length);
        return DataStatus.Ok;
    }

    /// <summary>Objects that one answer to a ListObjects names.</summary>
    public int ListPage { get; set; } = 1000;

    private PooledBuffer ListObjects(in DataRequest request, out int bytes)
    {
        List<uint> list = [0, 0];
        for (uint index = request.ObjectIndex; index < Data.Length / ObjectBytes && list[1] == 0; index++)
        {
            if (Splits.PgOf(new ObjectId(request.Image, index)) != request.Pg.Number) { continue; }
            if (!Written.AsSpan((int)(index * (ObjectBytes / 4096L)), ObjectBytes / 4096).Contains(true)) { continue; }
            if (Inherited is not null && request.Heir == default) { continue; }
            if (list.Count < ListPage + 2) { list.Add(index); } else { list[1] = index; }
        }
        list[0] = (uint)list.Count - 2;
        bytes = 4096;
        PooledBuffer payload = Buffers.TryRent(bytes)!;
        payload.Span(0, bytes).Clear();
        MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(list)).CopyTo(payload.Span(0, bytes));
        return payload;
    }

    private DataStatus Open(ulong pg, ulong generation)
    {
        Owner = Math.Max(Owner, generation);
        _ = Sessions.Add((pg, generation));
        return DataStatus.Ok;
    }

    private void MarkWritten(long at, int length)
    {
        for (long block = at / 4096; block <= (at + length - 1) / 4096; block++) { Written[block] = true; }
    }

    private byte[] MakeMap(long at, int blocks)
    {
        byte[] map = new byte[(blocks + 7) / 8];
        for (int i = 0; i < blocks; i++)
        {
            if (at / 4096 + i < Written.Length && Written[at / 4096 + i]) { map[i / 8] |= (byte)(1 << (i % 8)); }
        }
        return map;
    }

    private DataStatus Read(
        in DataRequest request, long from, ref DataReply reply, ref PooledBuffer? payload, ref int payloadBytes)
    {
        int blocks = request.Blocks;
        if (BadByte >= from && BadByte < from + (blocks * 4096L)) { return DataStatus.Io; }
        bool any = false;
        for (int i = 0; i < blocks; i++) { any |= Written[from / 4096 + i]; }
        if (!any)
        {
            reply.Flags = DataReplyFlags.Zeroes;
            return DataStatus.Ok;
        }
        payloadBytes = blocks * 4096;
        payload = Buffers.TryRent(payloadBytes)!;
        Span<byte> bytes = payload.Span(0, payloadBytes);
        bytes.Clear();
        Data.AsSpan((int)from, (int)Math.Min(payloadBytes, Data.Length - from)).CopyTo(bytes);
        for (int i = 0; i < blocks; i++) { _crcs[i] = Crc32C.Compute(bytes.Slice(i * 4096, 4096)); }
        reply.BlockCrcs = _crcs.AsSpan(0, blocks);
        if (DamageNextRead)
        {
            DamageNextRead = false;
            bytes[0] ^= 1;
        }
        return DataStatus.Ok;
    }

    /// <summary>As a leader does it: per touched block, over the bytes of the fragment
    /// only. Margins must be zero.</summary>
    private static bool ChecksumsMatch(in DataRequest request, PooledBuffer data)
    {
        int start = (int)(request.OffsetBytes % 4096), end = start + (int)request.LengthBytes;
        if (data.Span(0, start).IndexOfAnyExcept((byte)0) >= 0)
        {
            throw new InvalidOperationException("margin not zero");
        }
        if (data.Span(end, request.Blocks * 4096 - end).IndexOfAnyExcept((byte)0) >= 0)
        {
            throw new InvalidOperationException("margin not zero");
        }
        for (int i = 0; i < request.Blocks; i++)
        {
            int from = Math.Max(start, i * 4096), to = Math.Min(end, (i + 1) * 4096);
            if (Crc32C.Compute(data.Span(from, to - from)) != request.BlockCrcs[i]) { return false; }
        }
        return true;
    }

    // ---- IImageAuthority ----

    public PlaceAliases? OwnPlace { get; init; }

    public void AddListener(IRouteListener listener, ImageId image) => _listeners.Add(listener);

    public void NotifyAllUntil(Epoch epoch) => AwaitedEpoch = epoch;

    public void RemoveListener(IRouteListener listener) => _listeners.Remove(listener);

    public async ReactorTask<Errno> WaitForMapAsync(long deadlineNanos)
    {
        await ReactorTask.Completed;
        return Errno.None;
    }

    public async ReactorTask<OwnershipGrant> AcquireAsync(ImageId image, string description, ImageOpenMode mode,
        Guid onlyFrom, ImageClientOptions options, long deadlineNanos)
    {
        await ReactorTask.Completed;
        OnlyFrom = onlyFrom;
        bool takeOver = mode is ImageOpenMode.TakeOver or ImageOpenMode.Fence;
        if (IsOwnerAlive && !takeOver) { return new OwnershipGrant(Errno.Busy, 0, 0, "owned by somebody"); }
        IsOwnerAlive = true;
        return new OwnershipGrant(Errno.None, ++LastGeneration, 10 * Units.NanosPerSecond, "");
    }

    public async ReactorTask<(Errno Status, ImageKeyRecord? Slots, string Text)> KeysAsync(ImageId image,
        long deadlineNanos)
    {
        await ReactorTask.Completed;
        return (Errno.None, new ImageKeyRecord { Image = image.Value }, "");
    }

    string IImageAuthority.Advice(string option) => $"advice for {option}";

    public ulong LastGeneration { get; set; }

    /// <summary>Owner that the last request named.</summary>
    public Guid OnlyFrom { get; private set; }
    public Errno RenewAnswer { get; set; }
    public int Renewals { get; private set; }

    /// <summary>Figures of the last renewal or announcement.</summary>
    public IoLoad? Load { get; private set; }
    public int Releases { get; private set; }

    public async ReactorTask<(Errno Status, float LimitShare)> RenewAsync(ImageId image, ulong generation, IoLoad load,
        long deadlineNanos)
    {
        await ReactorTask.Completed;
        Renewals++;
        Load = load;
        return (RenewAnswer, 0);
    }

    public async ReactorTask<OwnershipGrant> AnnounceReaderAsync(ImageId image, ulong snapshot, string description,
        bool isOpen, IoLoad load, long deadlineNanos)
    {
        await ReactorTask.Completed;
        Load = load;
        Readers += isOpen ? 1 : -1;
        return new OwnershipGrant(Errno.None, 0, 10 * Units.NanosPerSecond, "");
    }

    /// <summary>Announcements less those of a close.</summary>
    public int Readers { get; private set; }

    public async ReactorTask<Errno> ReleaseAsync(ImageId image, ulong generation, bool allClosed, long deadlineNanos)
    {
        await ReactorTask.Completed;
        Releases++;
        WereAllClosed = allClosed;
        IsOwnerAlive = false;
        return Errno.None;
    }

    /// <summary>Takes each request that arrives, if it is set.</summary>
    public List<(DataOp Op, ulong Stamp, ulong Since)>? Seen { get; set; }

    public bool WereAllClosed { get; private set; }
    public List<GateReport> GateReports { get; } = [];
    public List<SnapshotRecord> Snapshots { get; } = [];

    public void Report(GateReport report) => GateReports.Add(report);

    public async ReactorTask<(Errno Status, SnapshotRecord? Found, string Text)> FindSnapshotAsync(ImageId image,
        string name, long deadlineNanos)
    {
        await ReactorTask.Completed;
        SnapshotRecord? found = Snapshots.Find(snapshot => snapshot.Name == name);
        return (found is null ? Errno.NotFound : Errno.None, found, "");
    }
}
