using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Native.Spdk;
using Fastblock.Storage.Device;
using Fastblock.Storage.Spdk;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Spdk;

/// <summary>The device above a fake of SPDK's driver.</summary>
public sealed unsafe class SpdkDeviceTests : IDisposable
{
    private const int Block = Units.BlockBytes, MemoryBytes = 4 << 20;

    private readonly FakeNvme _nvme = new();
    private readonly ManualClock _clock = new();
    private readonly BufferPool _pool = new([(MemoryBytes, 1)]);
    private readonly AlignedMemory _other = new(MemoryBytes);
    private readonly List<string> _losses = [];
    private readonly List<Request> _requests = [];
    private readonly Reactor _reactor;
    private SpdkDisk? _disk;
    private SpdkDevice _device = null!;

    public SpdkDeviceTests() => _reactor = new Reactor(0, _clock, new Prng(1), new NullEventSource(), _pool);

    public void Dispose()
    {
        _disk?.Dispose();
        _requests.ForEach(request => request.Dispose());
        _pool.Dispose();
        _other.Dispose();
        Assert.Empty(_nvme.Faults);
        if (_losses.Count == 0) { Assert.Equal(0, _nvme.Held); }
    }

    /// <summary>Goal: every byte arrives at its place, whatever cuts a request into commands. Method: requests with
    /// segments inside and outside the pool go to a blob whose clusters lie in reverse order. They are compared with a
    /// model of the disk, and read back.</summary>
    [Theory]
    [InlineData(512, 512, true, false)]
    [InlineData(4096, 3, true, false)]
    [InlineData(512, 512, false, false)]
    [InlineData(4096, 512, true, true)]
    public void Data_arrives_through_full_queues_and_in_any_order(int sector, int room, bool reaches, bool isInside)
    {
        const int Cluster = 64 * Block, Clusters = 16;
        Prng random = new(7);
        (_nvme.SectorBytes, _nvme.QueueRoom, _nvme.EndsInsideTheCall) = ((uint)sector, room, isInside);
        _nvme.Choose = count => (int)random.Below((ulong)count);
        DiskExtents extents = new();
        for (int i = Clusters; i > 0; i--) { extents.Add(i * Cluster, Cluster); }
        Open(reaches, extents);
        List<(int Offset, int Bytes)> parts = [];
        for (int at = 0; at < MemoryBytes; at += parts[^1].Bytes)
        {
            parts.Add((at, Math.Min(MemoryBytes - at, Block * (1 + (int)random.Below(40)))));
        }
        byte[] data = new byte[MemoryBytes];
        new Random(1).NextBytes(data);
        byte* Home(int part) => (part % 3 == 0 ? _pool.Region : _other.Pointer) + parts[part].Offset;
        void Transfer(IoKind kind)
        {
            for (int i = 0; i < parts.Count; i++)
            {
                Span<byte> memory = new(Home(i), parts[i].Bytes);
                if (kind is IoKind.Read) { memory.Clear(); }
                else { data.AsSpan(parts[i].Offset, memory.Length).CopyTo(memory); }
                if (i % 4 == 0) { New(kind, parts[i].Offset); }
                Assert.True(_requests[^1].TryAddSegment(Home(i), memory.Length));
                if (i % 4 == 3 || i == parts.Count - 1) { Submit(_requests[^1]); }
            }
            Settle();
            Assert.All(_requests, request => Assert.Equal([Errno.None], request.Outcomes));
        }

        Transfer(IoKind.Write);
        byte[] expected = new byte[FakeNvme.DiskBytes];
        for (int i = 0; i < Clusters; i++)
        {
            data.AsSpan(i * Cluster, Cluster).CopyTo(expected.AsSpan((Clusters - i) * Cluster));
        }
        Assert.True(expected.AsSpan().SequenceEqual(_nvme.Disk));
        Transfer(IoKind.Read);
        for (int i = 0; i < parts.Count; i++)
        {
            Assert.True(new Span<byte>(Home(i), parts[i].Bytes).SequenceEqual(data.AsSpan(parts[i].Offset,
                parts[i].Bytes)));
        }
    }

    [Theory]
    [InlineData(Block, 1)]
    [InlineData(SpdkDevice.MaxCommandBytes, 1)]
    [InlineData(SpdkDevice.MaxCommandBytes + Block, 2)]
    public void Memory_of_the_pool_is_not_copied(int bytes, int commands)
    {
        Open();
        _ = Start(IoKind.Write, 0, bytes);
        Assert.Equal(commands, _nvme.Sent.Count);
        Assert.Equal((nint)_pool.Region, Assert.Single(_nvme.Sent[0].Pieces).Memory);
        Settle();
    }

    [Fact]
    public void Requests_beyond_the_depth_wait_in_order()
    {
        Open();
        for (int i = 0; i < SpdkQueue.Depth + 9; i++) { _ = Start(IoKind.Read, i * Block); }
        Assert.Equal(SpdkQueue.Depth, _nvme.Pending.Count);
        Settle();
        for (int i = 0; i < _requests.Count; i++) { Assert.Equal(i * Block, _nvme.Sent[i].Offset); }
        Assert.All(_requests, request => Assert.Equal([Errno.None], request.Outcomes));
    }

    [Fact]
    public void Durability_and_discards_reach_the_disk()
    {
        DiskExtents extents = new();
        extents.Add(16 * Block, 2 * Block);
        extents.Add(18 * Block, 2 * Block);
        extents.Add(8 * Block, 4 * Block);
        Open(extents: extents);
        _ = Start(IoKind.Write, 0);
        _ = Start(IoKind.Write, 3 * Block, 2 * Block, durable: true);
        _ = Start(IoKind.Flush, 0);
        _ = Start(IoKind.Discard, Block, 5 * Block);
        const uint Forced = 1 << 30, Deallocate = 4;
        Assert.Equal(
            [('w', 16, 1, 0), ('w', 19, 1, Forced), ('w', 8, 1, Forced), ('f', 0, 0, 0), ('d', 17, 3, Deallocate),
                ('d', 8, 2, Deallocate)],
            _nvme.Sent.ConvertAll(sent => (sent.Kind, (int)sent.Offset / Block, sent.Bytes / Block, sent.Flags)));
        (_nvme.Sent[3].Status, _nvme.Sent[4].Status) = (0x280, 0x2);
        Settle();
        Assert.Equal([Errno.None, Errno.None, Errno.Io, Errno.None], _requests.ConvertAll(one => one.Outcomes[0]));
    }

    [Fact]
    public void A_disk_without_a_cache_or_discards_is_not_asked()
    {
        _nvme.Flags = 0;
        Open();
        _ = Start(IoKind.Flush, 0);
        _ = Start(IoKind.Discard, 0);
        Settle();
        Assert.Empty(_nvme.Sent);
        Assert.All(_requests, request => Assert.Equal([Errno.None], request.Outcomes));
    }

    [Fact]
    public void Refused_requests_never_reach_the_disk()
    {
        Open(isReadOnly: true);
        _ = Start(IoKind.Write, 0);
        _ = Start(IoKind.Discard, 0);
        _ = Start(IoKind.Read, FakeNvme.DiskBytes - Block, 2 * Block);
        Settle();
        Assert.Empty(_nvme.Sent);
        Assert.Equal([Errno.ReadOnly, Errno.ReadOnly, Errno.Invalid], _requests.ConvertAll(one => one.Outcomes[0]));
    }

    [Fact]
    public void A_request_with_a_failed_command_ends_after_its_last_one()
    {
        Open();
        Request failed = Start(IoKind.Read, 0, 3 * SpdkDevice.MaxCommandBytes), other = Start(IoKind.Read, 0);
        _nvme.Sent[0].Status = 0x281; // unrecovered read
        _ = _reactor.RunOnce();
        _ = _reactor.RunOnce();
        Assert.Empty(failed.Outcomes);
        Settle();
        Assert.Equal([Errno.Io], failed.Outcomes);
        Assert.Equal([Errno.None], other.Outcomes);
        Assert.Empty(_losses);
    }

    [Theory]
    [InlineData(-22)]
    [InlineData(-12)] // a full queue, although no command could make room
    public void A_call_that_fails_fails_its_request_later(int result)
    {
        Open();
        _nvme.SubmitResult = result;
        Request request = Start(IoKind.Write, 0, 2 * SpdkDevice.MaxCommandBytes);
        Settle();
        Assert.Equal([Errno.Io], request.Outcomes);
    }

    [Fact]
    public void The_reactor_sleeps_unless_an_answer_is_near()
    {
        Open();
        _ = _reactor.RunOnce();
        Assert.True(_device.TryRest());
        Assert.Equal(0, _nvme.Polls);
        _nvme.Choose = null;
        _ = Start(IoKind.Flush, 0);
        Assert.False(_device.TryRest());
        _clock.NowNanos += 100 * SpdkDevice.NapNanos;
        _ = _reactor.RunOnce();
        Assert.True(_device.TryRest());
        Assert.Equal(_clock.NowNanos + SpdkDevice.NapNanos, _reactor.NextTimerNanos);
    }

    [Fact]
    public void A_command_without_an_answer_loses_the_disk_though_others_end()
    {
        Open();
        Request late = Start(IoKind.Read, 0);
        _nvme.Choose = null;
        Pass(3600); // a process that was stopped
        for (int second = 1; second < SpdkDevice.TimeoutSeconds; second++)
        {
            Request other = Start(IoKind.Read, Block);
            _nvme.Choose = count => count - 1;
            Pass(1);
            _nvme.Choose = null;
            Assert.Equal([Errno.None], other.Outcomes);
        }
        Assert.Empty(_losses);
        Pass(1);
        Settle();
        Assert.Equal(["the disk has not answered a command for 30 s"], _losses);
        Assert.Equal([Errno.Io], late.Outcomes);
        Assert.Equal(0x402, _nvme.PciCommand); // the disk cannot write into the request's memory any more
    }

    [Theory]
    [InlineData(true, 1u, 0, "removed")]
    [InlineData(false, uint.MaxValue, 0, "removed")]
    [InlineData(false, 0u, 0, "reset")]
    [InlineData(false, 3u, 0, "failed")]
    [InlineData(false, 1u, -6, "failed")]
    public void A_lost_disk_fails_all_requests_once(bool isRemoved, uint status, int pollResult, string why)
    {
        Open();
        _nvme.Choose = null;
        for (int i = 0; i < SpdkQueue.Depth; i++) { _ = Start(IoKind.Write, 0, SpdkDevice.MaxCommandBytes + Block); }
        (_nvme.IsRemoved, _nvme.ControllerStatus, _nvme.PollResult) = (isRemoved, status, pollResult);
        Pass(1);
        _ = Start(IoKind.Flush, 0);
        Settle();
        Pass(1);
        Assert.Contains(why, Assert.Single(_losses), StringComparison.Ordinal);
        Assert.All(_requests, request => Assert.Equal([Errno.Io], request.Outcomes));
        Assert.Equal(SpdkQueue.Depth, _nvme.Sent.Count);
    }

    /// <summary>The kernel first forbids transfers, then forgets the disk. The disk's registers still answer.</summary>
    [Theory]
    [InlineData(0x402, 0, 1u, 0)]
    [InlineData(0x402, 0, 2u, 0)]
    [InlineData(0x402, 0, 1u, -6)]
    [InlineData(0x406, -1, 2u, 0)]
    public void A_removal_that_has_only_begun_is_named(ushort command, int readResult, uint status, int pollResult)
    {
        Open();
        _nvme.Choose = null;
        Request request = Start(IoKind.Write, 0);
        (_nvme.PciCommand, _nvme.PciReadResult) = (command, readResult);
        (_nvme.ControllerStatus, _nvme.PollResult) = (status, pollResult);
        Pass(1);
        Settle();
        Assert.Equal(["the disk was removed or reset"], _losses);
        Assert.Equal([Errno.Io], request.Outcomes);
    }

    [Fact]
    public void A_closed_disk_is_left_alone()
    {
        Open();
        _disk!.Dispose();
        Request request = Start(IoKind.Read, 0);
        _nvme.IsRemoved = true;
        Pass(1);
        Assert.Equal([Errno.Io], request.Outcomes);
        Assert.Empty(_nvme.Sent);
        Assert.Empty(_losses);
    }

    [Fact]
    public void An_idle_disk_that_is_removed_is_noticed()
    {
        Open();
        _nvme.IsRemoved = true;
        Pass(1);
        _ = Assert.Single(_losses);
    }

    [Theory]
    [InlineData(-16, true, true)]
    [InlineData(0, false, true)]
    [InlineData(0, true, false)]
    public void A_registration_counts_only_if_the_kernel_has_locked_the_memory(int result, bool translates, bool locks)
    {
        (_nvme.RegisterResult, _nvme.Translates) = (result, translates);
        _disk = new SpdkDisk(_nvme.Api, SpdkName.Parse("spdk:00:01.0"), 1);
        long locked = 0;
        Assert.False(_disk.TryRegister(_pool.Region, MemoryBytes, () => locked += locks ? MemoryBytes : Block));
    }

    [Theory]
    [InlineData("/2", 512, 0, 1, "has no namespace 2")]
    [InlineData("/3", 512, 0, 1, "has no namespace 3")]
    [InlineData("", 8192, 0, 1, "sectors of 8192 bytes")]
    [InlineData("", 512, 8, 1, "with 8 bytes of metadata")]
    [InlineData("", 512, 0, 3, "gives only 2 queues")]
    public void A_disk_that_does_not_fit_is_given_back(string more, uint sector, uint metadata, int queues, string text)
    {
        (_nvme.SectorBytes, _nvme.MetadataBytes) = (sector, metadata);
        SpdkException refusal = Assert.Throws<SpdkException>(
            () => new SpdkDisk(_nvme.Api, SpdkName.Parse("spdk:00:01.0" + more), queues));
        Assert.Contains(text, refusal.Message, StringComparison.Ordinal);
    }

    private void Open(bool reachesPool = true, DiskExtents? extents = null, bool isReadOnly = false)
    {
        _disk = new SpdkDisk(_nvme.Api, SpdkName.Parse("spdk:00:01.0"), 1) { OnLost = _losses.Add };
        long locked = 0;
        Assert.True(!reachesPool || _disk.TryRegister(_pool.Region, MemoryBytes, () => locked += MemoryBytes));
        if (extents is null) { (extents = new DiskExtents()).Add(0, _disk.SizeBytes); }
        _device = new SpdkDevice(_reactor, _disk, 0, extents) { ReachesPool = reachesPool, IsReadOnly = isReadOnly };
        _ = _reactor.RunOnce();
    }

    private void New(IoKind kind, long offset, int bytes = 0, bool durable = false)
    {
        _requests.Add(new Request());
        _requests[^1].Prepare(kind, offset, bytes, durable);
    }

    private Request Start(IoKind kind, long offset, int bytes = Block, bool durable = false)
    {
        New(kind, offset, bytes, durable);
        if (kind is IoKind.Read or IoKind.Write) { Assert.True(_requests[^1].TryAddSegment(_pool.Region, bytes)); }
        Submit(_requests[^1]);
        return _requests[^1];
    }

    private void Submit(Request request)
    {
        _device.Submit(request);
        Assert.Empty(request.Outcomes);
    }

    private void Pass(int seconds)
    {
        _clock.NowNanos += seconds * Units.NanosPerSecond;
        _ = _reactor.RunOnce();
    }

    private void Settle()
    {
        while (_reactor.RunOnce()) { }
        Assert.Equal(0, _device.InFlight);
    }

    private sealed class Request : IoRequest
    {
        public List<Errno> Outcomes { get; } = [];

        protected override void OnCompleted(Errno status) => Outcomes.Add(status);
    }
}
