using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Copy;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>The copier between two images in memory, which answer in any order, in virtual time.</summary>
public sealed class ImageCopierTests : IDisposable
{
    private const int Size = 64 << 20;

    private readonly Kit.ManualClock _clock = new();
    private readonly BufferPool _pool = new([(4096, 1), (65536, 64), ImageCopier.BufferClass], poison: true);
    private readonly Reactor _reactor;
    private readonly Nbd.MemoryImage _from, _to;
    private readonly List<long> _saved = [];

    public ImageCopierTests()
    {
        _reactor = new Reactor(0, _clock, new Prng(1), new NullEventSource(), _pool);
        (_from, _to) = (new(_reactor, Size), new(_reactor, Size));
        Random random = new(1);
        for (int block = 0; block < Size / 4096; block++)
        {
            _from.Mapped[block] = block % 4 != 0;
            if (block % 4 > 1) { random.NextBytes(_from.Data.AsSpan(block * 4096, 4096)); }
        }
    }

    [Fact]
    public void Many_requests_are_in_flight_within_bounded_memory_and_zeros_take_no_space()
    {
        _to.IsStuck = true;
        ReactorTask copy = Start();
        Run(copy, millis: 100);
        Assert.InRange(_from.Largest, 1000, 4096);
        Assert.InRange(_to.Pending, 1000, 8192);
        Assert.Equal(16, _pool.Outstanding);
        _to.IsStuck = false;
        _to.Kick();
        Finish(copy);
        FormatBench.Same(_from.Data, _to.Data);
        Assert.Equal(Size / 4096 / 2, _to.Mapped.AsSpan().Count(true));
    }

    [Fact]
    public void A_rate_holds_and_a_failed_copy_goes_on_from_its_last_saved_offset()
    {
        ReactorTask copy = Start(bytesPerSecond: 8 << 20);
        Run(copy, millis: 3600);
        Assert.InRange(_to.Mapped.AsSpan().LastIndexOf(true) * 4096L * 3 / 4, 26 << 20, 30 << 20);
        _to.Failure = Errno.NoSpace;
        FormatBench.Refused("its pool is full", () => Finish(copy));
        Assert.Equal(2, _saved.Count);
        _to.Failure = Errno.None;
        Finish(Start(from: _saved[^1]));
        FormatBench.Same(_from.Data, _to.Data);
    }

    [Fact]
    public void A_failed_read_names_the_bad_block_and_not_the_start_of_its_request()
    {
        (_from.Failure, _from.BadByte) = (Errno.Io, (7 * 4096) + 100);
        FormatBench.Refused($"at byte {7 * 4096}: the stored data is damaged", () => Finish(Start()));
        Assert.Equal(0, _pool.Outstanding);
    }

    [Fact]
    public void Data_that_was_not_read_is_never_written()
    {
        ReactorTask copy = Start();
        Run(copy, millis: 1);
        _from.Failure = Errno.Io;
        FormatBench.Refused("damaged", () => Finish(copy));
        Assert.True(_from.Submitted > 1 && _to.Submitted == 0);
    }

    [Theory]
    [InlineData(1L << 30, 400L << 30, "0 %, 1 GiB of 400 GiB, 102.4 MiB/s, 1:06:30 left")]
    [InlineData(1L << 30, 0, "1 GiB, 102.4 MiB/s")]
    [InlineData(0, 100, "0 B, 0 B/s")]
    public void Progress_has_the_time_left_if_that_is_known(long done, long total, string text) =>
        Assert.Equal(text, ProgressLine.TextOf(done, total, 10 * Units.NanosPerSecond));

    public void Dispose() => _pool.Dispose();

    private ReactorTask Start(long from = 0, long bytesPerSecond = 0)
    {
        ImagePort target = new(_to);
        ImageSource source = new(new ImagePort(_from), changes: null, from);
        return new ImageCopier(_reactor, source, batch => target.WriteAsync(batch, isEmpty: true))
        {
            BytesPerSecond = bytesPerSecond,
            Save = reached =>
            {
                FormatBench.Same(_from.Data[..(int)reached], _to.Data[..(int)reached]);
                _saved.Add(reached);
                return ReactorTask.Completed;
            },
        }.RunAsync();
    }

    private void Run(ReactorTask copy, int millis)
    {
        for (; millis > 0 && !copy.IsCompleted; millis--)
        {
            _reactor.RunOnce();
            _clock.NowNanos += Units.NanosPerMilli;
        }
    }

    private void Finish(ReactorTask copy)
    {
        Run(copy, millis: 100_000);
        Assert.True(copy.IsCompleted && _pool.Outstanding == 0);
        copy.GetAwaiter().GetResult();
    }
}
