using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: copies get all that clients do not notice, and the floor always. Method: a machine that
/// is simple enough to know the right answer: operations of clients take longer by what is copied beyond
/// what it can do beside them.</summary>
public sealed class RecoveryThrottleTests
{
    private const long Floor = 8 * Units.MiB;
    private const int PartBytes = 256 * 1024;
    private readonly RecoveryThrottle _pace;
    private readonly Prng _prng = new(7);
    private long _now = Units.NanosPerSecond;

    /// <summary>What the machine can copy beside its clients without anybody noticing.</summary>
    private long _room = 200 * Units.MiB;
    private long _opNanos = Units.NanosPerMilli;
    private int _opsPerSecond = 2000;
    private long _copied;
    private long _slowOps;
    private long _ops;
    private int _waiting;

    public RecoveryThrottleTests() => _pace = new RecoveryThrottle(Floor, slowdownPercent: 50, () => _waiting);

    [Fact]
    public void Without_clients_nothing_is_held_back()
    {
        _opsPerSecond = 0;
        _pace.Begin(_now);
        Run(copies: true, seconds: 2);
        Assert.Equal(RecoveryThrottle.Unlimited, _pace.BytesPerSecond);
        Assert.True(_copied > 10 * _room, $"{_copied / Units.MiB} MiB");
    }

    [Theory]
    [InlineData(2000)]
    [InlineData(50_000)]
    [InlineData(150)]
    public void Copies_get_most_of_what_clients_leave_and_clients_hardly_notice(int opsPerSecond)
    {
        _opsPerSecond = opsPerSecond;
        Run(copies: false, seconds: 5);
        _pace.Begin(_now);
        Run(copies: true, seconds: 30);
        Assert.InRange(_copied / 30, _room / 2, _room * 11 / 10);
        Assert.True(_slowOps <= Math.Max(20, _ops / 40), $"{_slowOps} of {_ops} slow");
    }

    [Fact]
    public void A_machine_that_is_busy_with_its_clients_copies_at_the_floor()
    {
        _room = 4 * Units.MiB;
        Run(copies: false, seconds: 5);
        _pace.Begin(_now);
        Run(copies: true, seconds: 20);
        Assert.InRange(_copied / 20, Floor * 9 / 10, Floor * 2);
    }

    [Fact]
    public void A_new_floor_counts_for_copies_that_are_under_way()
    {
        _room = 4 * Units.MiB;
        Run(copies: false, seconds: 5);
        _pace.Begin(_now);
        Run(copies: true, seconds: 3);
        _pace.Tune(10 * Floor, newPercent: 50);
        Assert.Equal(10 * Floor, _pace.BytesPerSecond);
        Run(copies: true, seconds: 3);
        Assert.True(_pace.BytesPerSecond >= 10 * Floor);
    }

    /// <summary>It was always slow, or has become so by what clients do: that is no reason to
    /// hold copies back for ever.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_load_that_is_slow_by_itself_does_not_keep_copies_at_the_floor(bool becomesSlow)
    {
        if (becomesSlow) { Run(copies: false, seconds: 5); }
        _opNanos = 20 * Units.NanosPerMilli;
        _pace.Begin(_now);
        Run(copies: true, seconds: 30);
        _copied = 0;
        Run(copies: true, seconds: 20);
        Assert.True(_copied / 20 > _room / 2, $"{_copied / 20 / Units.MiB} MiB per second");
    }

    /// <summary>Filling an image takes long for each operation; who comes after it must not wait
    /// as long because of copies.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_load_that_was_slow_by_itself_does_not_leave_the_next_one_without_protection(bool whileCopying)
    {
        _opNanos = 50 * Units.NanosPerMilli;
        Run(copies: false, seconds: 5);
        if (whileCopying) { _pace.Begin(_now); }
        _opNanos = Units.NanosPerMilli;
        Run(copies: whileCopying, seconds: whileCopying ? 60 : 10);
        if (!whileCopying) { _pace.Begin(_now); }
        (_ops, _slowOps, _copied) = (0, 0, 0);
        Run(copies: true, seconds: 20);
        Assert.True(_slowOps <= _ops / 40, $"{_slowOps} of {_ops} slow");
        Assert.True(_copied / 20 > _room / 2, $"{_copied / 20 / Units.MiB} MiB per second");
    }

    /// <summary>So few operations come that three windows together just tell enough.</summary>
    [Fact]
    public void A_light_load_that_becomes_slow_by_itself_keeps_its_protection()
    {
        _opsPerSecond = 150;
        Run(copies: false, seconds: 10);
        _pace.Begin(_now);
        Run(copies: true, seconds: 5);
        _opNanos = 20 * Units.NanosPerMilli;
        Run(copies: true, seconds: 60);
        Assert.NotEqual(long.MaxValue, _pace.LimitNanos);
        (_ops, _slowOps) = (0, 0);
        Run(copies: true, seconds: 20);
        Assert.True(_slowOps <= _ops / 20, $"{_slowOps} of {_ops} slow");
    }

    [Fact]
    public void Clients_that_come_back_find_copies_at_the_floor_and_those_that_leave_let_them_go()
    {
        Run(copies: false, seconds: 5);
        _opsPerSecond = 0;
        Run(copies: false, seconds: 3);
        _pace.Begin(_now);
        Run(copies: true, seconds: 1);
        Assert.Equal(RecoveryThrottle.Unlimited, _pace.BytesPerSecond);
        _pace.OnClientOp(_opNanos, _now);
        Assert.Equal(Floor, _pace.BytesPerSecond);
        _opsPerSecond = 2000;
        Run(copies: true, seconds: 5);
        Assert.InRange(_pace.BytesPerSecond, Floor, 2 * _room);
        _opsPerSecond = 0;
        Run(copies: true, seconds: 3);
        Assert.Equal(RecoveryThrottle.Unlimited, _pace.BytesPerSecond);
    }

    /// <summary>Nothing is answered either when nobody asks: only who waits tells the two apart.</summary>
    [Theory]
    [InlineData(2000)]
    [InlineData(0)]
    public void Clients_that_wait_and_get_no_answer_at_all_hold_copies_at_the_floor(int opsPerSecondBefore)
    {
        _opsPerSecond = opsPerSecondBefore;
        Run(copies: false, seconds: 5);
        _pace.Begin(_now);
        Run(copies: true, seconds: 5);
        (_opsPerSecond, _waiting) = (0, 8);
        Run(copies: true, seconds: 3);
        _copied = 0;
        Run(copies: true, seconds: 10);
        Assert.InRange(_copied / 10, Floor * 9 / 10, Floor * 11 / 10);
        _pace.End(_now);
        _pace.Begin(_now);
        Assert.Equal(Floor, _pace.BytesPerSecond);

        _opsPerSecond = 2000;
        Run(copies: true, seconds: 20);
        Assert.True(_pace.BytesPerSecond > _room / 4, $"{_pace.BytesPerSecond / Units.MiB} MiB per second");
        (_opsPerSecond, _waiting) = (0, 0);
        Run(copies: true, seconds: 3);
        Assert.Equal(RecoveryThrottle.Unlimited, _pace.BytesPerSecond);
    }

    /// <summary>A scheduler or a hypervisor does that at any time.</summary>
    [Fact]
    public void Single_slow_operations_change_nothing()
    {
        Run(copies: false, seconds: 5);
        _pace.Begin(_now);
        Run(copies: true, seconds: 10, beforeEach: () =>
        {
            if (_prng.Below(100) == 0) { _pace.OnClientOp(100 * Units.NanosPerMilli, _now); }
        });
        Assert.True(_copied / 10 > _room / 2, $"{_copied / 10 / Units.MiB} MiB per second");
    }

    [Fact]
    public void Who_is_urgent_does_not_wait_and_others_wait_for_it()
    {
        Run(copies: false, seconds: 1);
        _pace.Begin(_now);
        Assert.Equal(Floor, _pace.BytesPerSecond);
        for (int i = 0; i < 8; i++) { Assert.Equal(0, _pace.Take(Units.MiB, _now, isUrgent: true)); }
        Assert.InRange(_pace.Take(PartBytes, _now), Units.NanosPerSecond * 9 / 10, Units.NanosPerSecond);
    }

    [Fact]
    public void Nobody_waits_longer_than_a_peer_is_waited_for()
    {
        Run(copies: false, seconds: 1);
        _pace.Begin(_now);
        for (int i = 0; i < 1000; i++) { Assert.InRange(_pace.Take(Units.MiB, _now), 0, 3 * Units.NanosPerSecond); }
    }

    /// <summary>Steps of a millisecond; one copier that asks again as soon as it may.</summary>
    private void Run(bool copies, int seconds, Action? beforeEach = null)
    {
        long mayCopy = _now;
        long load = 0; // bytes beyond the room that are still to be worked off
        for (int millis = 0; millis < seconds * 1000; millis++)
        {
            _now += Units.NanosPerMilli;
            beforeEach?.Invoke();
            load = Math.Max(0, load - (_room / 1000));
            for (int parts = 0; copies && mayCopy <= _now && parts < 16; parts++)
            {
                mayCopy = _now + _pace.Take(PartBytes, _now);
                _copied += PartBytes;
                load = Math.Min(load + PartBytes, 2 * Units.MiB); // no more is under way at a time
            }
            int ops = (_opsPerSecond / 1000) + (_prng.Below(1000) < _opsPerSecond % 1000 ? 1 : 0);
            for (int i = 0; i < ops; i++)
            {
                long waits = Math.Max(0, load - (4 * PartBytes)) * Units.NanosPerSecond / Math.Max(1, _room);
                long nanos = (_opNanos / 2) + _prng.Below((int)_opNanos) + waits;
                _ops += copies ? 1 : 0;
                if (copies && nanos > 3 * _opNanos) { _slowOps++; }
                _pace.OnClientOp(nanos, _now);
            }
        }
    }
}
