using System;
using System.Diagnostics;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Unit.Native;
using Xunit;

namespace Fastblock.Tests.Integration;

/// <summary>Goal: no managed memory per I/O, so that the garbage collector never stops a reactor under load. Method:
/// client, leader and followers over real TCP in one thread, whose allocation counter speaks for all of them.
/// <para>Reports, heartbeats and watches allocate, too, but by time and not by I/O. So time all but stands still while
/// it is counted: the 100,000 operations take some milliseconds on the nodes' clock. Not a byte is allowed then, so
/// that one object in all of them is found.
/// </para></summary>
[Collection("kernel")]
public sealed class SteadyStateTests(ITestOutputHelper output)
{
    private const int Operations = 100_000;
    private const int Depth = 32;

    private const long ObjectBytes = 4 * Units.MiB;
    private const long ImageBytes = 8 * ObjectBytes;

    /// <summary>Writes, and reads, of each object before it counts: the log's ring comes round, and its
    /// cleaner is at work from then on.</summary>
    private const int FirstOperations = 3_000;

    /// <summary>A window of writes has some 12,500 steps: 1.3 ms, of the 200 ms between
    /// two rounds of the monitor.</summary>
    private const long StepNanos = 100;

    [Fact]
    public void A_hundred_thousand_writes_and_reads_allocate_nothing_on_client_leader_and_followers()
    {
        using OneThreadCluster cluster = new(osds: 3, osdBytes: 256 * Units.MiB);
        ImageClient image = cluster.OpenImage(pgs: 8, ImageBytes);
        using Load load = new(cluster, image);
        for (long at = 0; at < ImageBytes; at += ObjectBytes)
        {
            // One after the other: each leader has had all that can be under way at once, and its
            // pools have grown to that.
            load.Run(isWrite: true, FirstOperations, at, ObjectBytes);
            load.Run(isWrite: false, FirstOperations, at, ObjectBytes);
        }
        cluster.Clock.PassBySteps(StepNanos);
        // With so little time between their steps the three cleaners meet at places where they did not before.
        load.Run(isWrite: true, Operations / 2, 0, ImageBytes);
        load.Run(isWrite: false, FirstOperations, 0, ImageBytes);
        long[] cleaned = SegmentsCleaned(cluster);
        Assert.Equal(0, Allocations.LeastOf(() => load.Run(isWrite: true, Operations, 0, ImageBytes)));
        // All replicas had their part in it, and their cleaners, too.
        long[] cleanedSince = SegmentsCleaned(cluster);
        for (int i = 0; i < cleaned.Length; i++)
        {
            Assert.InRange(cleanedSince[i] - cleaned[i], Operations / 1000, long.MaxValue);
        }
        Assert.Equal(0, Allocations.LeastOf(() => load.Run(isWrite: false, Operations, 0, ImageBytes)));
        cluster.Clock.PassByItself();
        output.WriteLine(
            $"segments cleaned by each OSD: {string.Join(", ", cleaned)}, then {string.Join(", ", cleanedSince)}");
        Assert.True(cluster.Run(CloseAsync(image)));
    }

    private static long[] SegmentsCleaned(OneThreadCluster cluster) =>
        [.. cluster.Osds.Select(osd => osd.Shards[0].SharedLog.Statistics.SegmentsFreed)];

    private static async ReactorTask<bool> CloseAsync(ImageClient image)
    {
        await image.CloseAsync();
        return true;
    }

    /// <summary>Random 4 KiB I/O at a fixed depth.</summary>
    private sealed class Load : IImageIoListener, IDisposable
    {
        private readonly OneThreadCluster _cluster;
        private readonly ImageClient _image;
        private readonly ImageIo[] _ios = new ImageIo[Depth];
        private readonly PooledBuffer?[] _buffers = new PooledBuffer?[Depth];
        private readonly Prng _prng = new(11);
        private bool _isWrite;
        private long _offset;
        private int _blocks;
        private int _left;
        private int _inFlight;
        private Errno _failure;

        public Load(OneThreadCluster cluster, ImageClient image)
        {
            (_cluster, _image) = (cluster, image);
            for (int i = 0; i < _ios.Length; i++) { _ios[i] = new ImageIo(this) { Cookie = i }; }
        }

        public void Run(bool isWrite, int operations, long offset, long bytes)
        {
            (_isWrite, _left, _offset, _blocks) = (isWrite, operations, offset, (int)(bytes / Units.BlockBytes));
            foreach (ImageIo io in _ios) { Start(io); }
            long deadline = Stopwatch.GetTimestamp() + (120 * Stopwatch.Frequency);
            while (_inFlight > 0 && Stopwatch.GetTimestamp() < deadline) { _cluster.Step(); }
            // Not Assert.Equal: it allocates.
            Assert.True(_inFlight == 0);
            Assert.True(_failure is Errno.None);
        }

        public void OnCompleted(ImageIo io)
        {
            _inFlight--;
            if (io.Status is not Errno.None) { _failure = io.Status; }
            io.Reset();
            _buffers[io.Cookie]?.Release();
            _buffers[io.Cookie] = null;
            Start(io);
        }

        public void Dispose()
        {
            foreach (PooledBuffer? buffer in _buffers) { buffer?.Release(); }
        }

        private void Start(ImageIo io)
        {
            if (_left == 0) { return; }
            _left--;
            _inFlight++;
            long offset = _offset + (_prng.Below(_blocks) * (long)Units.BlockBytes);
            io.Prepare(_isWrite ? ImageOp.Write : ImageOp.Read, offset, Units.BlockBytes);
            if (_isWrite)
            {
                PooledBuffer buffer = _cluster.ClientReactor.Buffers.TryRent(Units.BlockBytes)!;
                buffer.Span(0, Units.BlockBytes).Fill((byte)(_left % 251));
                _buffers[io.Cookie] = buffer;
                io.AddData(buffer, 0, Units.BlockBytes);
            }
            _image.Submit(io);
        }
    }
}
