using Fastblock.Native.Base;
using Fastblock.Storage.Log;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Log;

/// <summary>Goal: the cleaner takes its time only while it would disturb somebody and there is plenty.</summary>
public sealed class LogDemandTests
{
    private readonly LogDemand _demand = new();
    private long _now = Units.NanosPerSecond;
    private long _used = 3 * Units.GiB;
    private long _reads;

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(20, true)]
    [InlineData(40, false)]
    [InlineData(400, false)]
    public void It_is_low_with_few_writes_not_with_none(long mibPerSecond, bool isLow)
    {
        Write(mibPerSecond * Units.MiB, tenths: 20);
        Assert.Equal(isLow, IsLow());
    }

    [Fact]
    public void Nothing_is_known_at_first_so_the_demand_is_not_low() => Assert.False(IsLow());

    [Fact]
    public void When_few_writes_follow_many_it_is_low_within_a_second()
    {
        Write(400 * Units.MiB, tenths: 20);
        Assert.False(IsLow());
        Write(5 * Units.MiB, tenths: 10);
        Assert.True(IsLow());
    }

    [Fact]
    public void Writers_that_the_cleaner_holds_back_are_not_few()
    {
        Write(5 * Units.MiB, tenths: 20);
        Assert.True(IsLow());
        _demand.OnHeldBack(_now);
        Write(5 * Units.MiB, tenths: 90);
        Assert.False(IsLow());
        Write(5 * Units.MiB, tenths: 20);
        Assert.True(IsLow());
    }

    [Fact]
    public void Reads_alone_make_it_low_until_a_writer_has_to_wait()
    {
        Write(400 * Units.MiB, tenths: 20, readsPerSecond: 5000);
        _demand.OnHeldBack(_now);
        Assert.False(IsLow());
        Write(0, tenths: 3, readsPerSecond: 100);
        Assert.False(IsLow());
        Write(0, tenths: 1, readsPerSecond: 5000);
        Assert.True(IsLow());
        _demand.OnHeldBack(_now);
        Assert.False(IsLow());
    }

    private bool IsLow() => _demand.IsLow(_now, _used, 500 * Units.MiB, _reads);

    private void Write(long bytesPerSecond, int tenths, int readsPerSecond = 0)
    {
        for (int i = 0; i < tenths; i++)
        {
            _now += 100 * Units.NanosPerMilli;
            _used += bytesPerSecond / 10;
            _reads += readsPerSecond / 10;
            _ = IsLow();
        }
    }
}
