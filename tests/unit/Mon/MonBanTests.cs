using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>A fence that lasts: the owner's supervisor starts it again at once.</summary>
public sealed class MonBanTests
{
    private static readonly Guid Owner = new(1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1);
    private static readonly Guid Next = new(2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1);
    private static readonly ImageSpec Spec = ImageSpec.Parse("vol/demo");
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();
    private readonly ulong _image;

    public MonBanTests() => _image = _mon.CreateImage().ImageCreateResult.Id;

    [Theory]
    [InlineData("store.a.example", "store.a.example")]
    [InlineData("", "store")] // an older client names its host in its description only
    public void The_owners_host_is_kept_away_and_others_are_not(string host, string described)
    {
        Assert.Equal(ControlStatus.StatusOk, Acquire(Owner, host, described).Status);
        Assert.Equal(ControlStatus.StatusOk, Fence("10m").Status);
        ControlReply refused = Acquire(Next, host, described);
        Assert.Equal(ControlStatus.StatusWrongState, refused.Status);
        Assert.Contains("away for 600 s more, until 1970-01-01 00:10:", refused.Text, StringComparison.Ordinal);
        Assert.Equal(Image.BannedUntilMillis, refused.ImageAcquireResult.KeptAwayUntilMs);
        Assert.Equal(ControlStatus.StatusOk, Acquire(Next, "other", "other").Status);
    }

    [Fact]
    public void It_outlasts_another_fence_and_ends_when_it_is_taken_back()
    {
        _ = Acquire(Owner, "a", "a");
        Assert.Equal(ControlStatus.StatusOk, Fence("10m").Status);
        Assert.Equal(ControlStatus.StatusWrongState, Acquire(Owner, "a", "a").Status);
        Assert.Equal(ControlStatus.StatusOk, Fence(null).Status);
        Assert.Equal(ControlStatus.StatusWrongState, Acquire(Owner, "a", "a").Status);
        Assert.Equal(ControlStatus.StatusOk, Fence("0").Status);
        Assert.Equal(ControlStatus.StatusOk, Acquire(Owner, "a", "a").Status);
    }

    [Fact]
    public void A_client_alone_can_be_kept_away()
    {
        _ = Acquire(Owner, "a", "a");
        Assert.Equal(ControlStatus.StatusOk, Fence("10m", onlyClient: true).Status);
        Assert.Equal(ControlStatus.StatusWrongState, Acquire(Owner, "a", "a").Status);
        Assert.Equal(ControlStatus.StatusOk, Acquire(Next, "a", "a").Status);
    }

    [Theory]
    [InlineData("10")]
    [InlineData("10s")]
    public void Times_are_seconds_unless_they_have_a_unit(string text) =>
        Assert.Equal(10_000, FenceTime.Parse(text, null, false).Millis);

    [Theory]
    [InlineData("")]
    [InlineData("m")]
    [InlineData("-1s")]
    [InlineData("31d")]
    [InlineData("1 h")]
    public void Other_times_are_refused(string text) =>
        Assert.Throws<OperatorException>(() => FenceTime.Parse(text, null, false));

    private ImageInfo Image =>
        _mon.Map.TryGetImage(new ImageId(_image), out ImageInfo? image) ? image : throw new InvalidOperationException();

    private ControlReply Acquire(Guid instance, string host, string described, ImageBan? ban = null) =>
        _mon.Do(new ControlRequest
        {
            ImageAcquire = new ImageAcquireRequest
            {
                Image = _image,
                Instance = UuidBytes.ToBytes(instance),
                Description = $"nbd on {described}, pid 7",
                Host = host,
                TakeOver = true,
                Ban = ban,
            },
        });

    private ControlReply Fence(string? time, bool onlyClient = false) =>
        Acquire(new Guid(9, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1), "a",
            "a", FenceTime.Parse(time, null, onlyClient).BanFor(Image, Spec));
}
