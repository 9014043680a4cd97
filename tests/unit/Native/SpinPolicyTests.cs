using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Xunit;

namespace Fastblock.Tests.Unit.Native;

/// <summary>Goal: spinning where it pays, and nowhere else.</summary>
public sealed class SpinPolicyTests
{
    private const long Spin = 200 * Units.NanosPerMicro;
    private const long TrialNanos = SpinPolicy.TrialTurns * SpinPolicy.TurnNanos;
    private const long PeriodNanos = SpinPolicy.PeriodTurns * SpinPolicy.TurnNanos;
    private const long PauseNanos = SpinPolicy.TurnNanos / 64;
    private long _now = (5 * PeriodNanos) + TrialNanos;
    private long _moved;
    private readonly SpinPolicy _policy;

    public SpinPolicyTests() => _policy = new SpinPolicy(_now);

    [Fact]
    public void It_spins_through_short_pauses_for_the_spin_time_and_no_longer()
    {
        WorkForAWhile();
        Assert.True(LooksFor(Spin - 1000));
        Assert.False(_policy.OnNothing(_now + Spin, Spin, _moved));
    }

    /// <summary>Some messages within a millisecond, then nothing for long: this is what an idle
    /// server gets ten times a second.</summary>
    [Fact]
    public void A_burst_of_heartbeats_is_no_load()
    {
        for (int burst = 0; burst < 10; burst++)
        {
            WorkAfter(100 * Units.NanosPerMilli);
            for (int i = 0; i < 20; i++) { WorkAfter(50 * Units.NanosPerMicro); }
            Assert.False(_policy.OnNothing(_now + (Spin / 16), Spin, _moved));
        }
    }

    [Fact]
    public void Where_work_comes_seldom_it_sleeps_nearly_at_once()
    {
        WorkAfter(10 * Units.NanosPerMilli);
        Assert.True(_policy.OnNothing(_now + 1000, Spin, _moved));
        Assert.False(_policy.OnNothing(_now + (Spin / 16), Spin, _moved));
    }

    [Fact]
    public void A_pause_with_a_sleep_in_it_may_be_twice_as_long_and_it_spins_again()
    {
        WorkForAWhile();
        WorkAfter(4 * Units.NanosPerMilli);
        Assert.False(LooksFor(Spin - 1000));
        WorkAfter((2 * Spin) - 1000);
        Assert.True(LooksFor(Spin - 1000));
    }

    [Theory]
    [InlineData(1200, 1000, true)]
    [InlineData(1100, 1000, true)]
    [InlineData(1050, 1000, false)]
    [InlineData(1000, 1000, false)]
    [InlineData(800, 1000, false)]
    public void It_does_what_moved_more_in_the_trial(int bytesSpinning, int bytesSleeping, bool spins)
    {
        _now = 6 * PeriodNanos;
        Load(TrialNanos, bytesSpinning, bytesSleeping);
        Assert.Equal(spins ? 1 : 0, Load(PeriodNanos - TrialNanos, bytesSpinning, bytesSleeping));
    }

    /// <summary>A trial moves 300 KB in its better half.</summary>
    [Theory]
    [InlineData(50, true)]
    [InlineData(30, false)]
    public void One_small_trial_counts_only_if_its_outcome_is_clear(int bytesSpinning, bool spins)
    {
        _now = 6 * PeriodNanos;
        Load(TrialNanos, bytesSpinning, 60);
        Assert.Equal(spins ? 1 : 0, Load(PeriodNanos - TrialNanos, bytesSpinning, 60));
    }

    [Fact]
    public void In_a_trial_it_spins_half_of_the_time()
    {
        _now = 6 * PeriodNanos;
        Assert.Equal(0.5, Load(TrialNanos, 1000, 1000), 0.02);
    }

    [Fact]
    public void It_follows_a_load_that_changes_within_a_few_periods()
    {
        _now = 6 * PeriodNanos;
        for (int i = 0; i < 5; i++) { Load(PeriodNanos, 1000, 1300); }
        for (int i = 0; i < 4; i++) { Load(PeriodNanos, 1300, 1000); }
        Load(TrialNanos, 1300, 1000);
        Assert.Equal(1, Load(PeriodNanos - TrialNanos, 1300, 1000));
    }

    [Fact]
    public void One_odd_trial_changes_nothing()
    {
        _now = 6 * PeriodNanos;
        for (int i = 0; i < 5; i++) { Load(PeriodNanos, 1300, 1000); }
        Load(TrialNanos, 950, 1000);
        Assert.Equal(1, Load(PeriodNanos - TrialNanos, 1300, 1000));
    }

    [Fact]
    public void After_a_trial_without_a_load_a_new_load_begins_with_spinning()
    {
        _now = 6 * PeriodNanos;
        Load(TrialNanos, 1000, 1300);
        Assert.Equal(0, Load(PeriodNanos - TrialNanos, 1000, 1300));
        Load(TrialNanos, 1, 5);
        Assert.Equal(1, Load(PeriodNanos - TrialNanos, 1000, 1300));
    }

    /// <summary>The other program has the core for 10 ms whenever the reactor gives way.</summary>
    [Fact]
    public void It_does_not_spin_where_others_take_the_core_meanwhile()
    {
        _now = 6 * PeriodNanos;
        while (_now < (6 * PeriodNanos) + TrialNanos)
        {
            bool spins = _policy.OnNothing(_now + 1, Spin, _moved);
            _now += spins ? 10 * Units.NanosPerMilli : PauseNanos;
            _moved += 60_000;
            _policy.OnWork(_now);
        }
        Assert.Equal(0, Load(TrialNanos, 1000, 1000));
    }

    /// <summary>Works with short pauses. How much it gets done depends on whether it spins in them.</summary>
    /// <returns>Share of the pauses in which it spins.</returns>
    private double Load(long nanos, int bytesSpinning, int bytesSleeping)
    {
        int spun = 0, steps = (int)(nanos / PauseNanos);
        for (int i = 0; i < steps; i++)
        {
            bool spins = _policy.OnNothing(_now + 1, Spin, _moved);
            spun += spins ? 1 : 0;
            _moved += 10 * (spins ? bytesSpinning : bytesSleeping);
            _now += PauseNanos;
            _policy.OnWork(_now);
        }
        return (double)spun / steps;
    }

    private void WorkForAWhile()
    {
        for (int i = 0; i < 50; i++) { WorkAfter(50 * Units.NanosPerMicro); }
    }

    private void WorkAfter(long nanos)
    {
        _ = _policy.OnNothing(_now, Spin, _moved);
        _now += nanos;
        _policy.OnWork(_now);
    }

    private bool LooksFor(long nanos)
    {
        bool all = true;
        for (long t = 0; t <= nanos; t += 1000) { all &= _policy.OnNothing(_now + t, Spin, _moved); }
        return all;
    }
}
