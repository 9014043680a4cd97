using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: the record of an image never credits its owner with the features of an earlier one.</summary>
public sealed class OwnerFeaturesTests
{
    private const HelloFeatures Newer = (HelloFeatures)(1UL << 60);

    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    public OwnerFeaturesTests() => Assert.Equal(ControlStatus.StatusOk,
        _mon.Do(new() { ImageCreate = new() { Pool = "vol", Name = "a", SizeBytes = Units.MiB } }).Status);

    [Fact]
    public void Each_owner_has_its_own()
    {
        Assert.Equal(Newer, Acquire(Newer).OwnerFeatures);
        Assert.Equal(HelloFeatures.None, Acquire(HelloFeatures.None).OwnerFeatures);
    }

    [Fact]
    public void Those_that_an_older_monitor_has_kept_do_not_count()
    {
        ImageRecord record = ImageRecord.Parser.ParseFrom(Acquire(Newer).ToBytes());
        record.OwnerGeneration++;
        Assert.True(ImageInfo.TryRead(record.ToByteArray(), default, out ImageInfo image));
        Assert.Equal(HelloFeatures.None, image.OwnerFeatures);
    }

    private ImageInfo Acquire(HelloFeatures features)
    {
        ImageAcquireRequest request = new()
        {
            Image = _mon.Map.Images.Single().Id.Value,
            Instance = UuidBytes.ToBytes(Guid.NewGuid()),
            TakeOver = true,
            MoreFeatures = (ulong)features,
        };
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new() { ImageAcquire = request }).Status);
        return _mon.Map.Images.Single();
    }
}
