using System;
using Fastblock.Native.Base;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: the cluster's level rises exactly when no needed server runs the previous release, and shuts such
/// servers out from then on.</summary>
public sealed class LevelTests
{
    private readonly MonFixture _mon = new MonFixture(secrets: new PrngSecrets(new Prng(7))).WithOsds(3);

    public LevelTests()
    {
        Change(cluster => cluster with { Level = Levels.Previous, WasMadeOpen = false });
        Assert.Equal(ControlStatus.StatusOk, Boot(2, Levels.Previous).Status);
    }

    private ClusterInfo Cluster => _mon.Map.Cluster!;

    [Fact]
    public void The_level_waits_for_the_last_OSD_and_the_last_monitor()
    {
        Assert.False(HasRisenAfterTick());
        _mon.Facts.AllMonsHaveOwnLevel = () => false;
        _ = Boot(2, Levels.Own);
        Assert.False(HasRisenAfterTick());
        _mon.Facts.AllMonsHaveOwnLevel = () => true;
        Assert.True(HasRisenAfterTick());
    }

    [Fact]
    public void An_OSD_that_has_gone_back_holds_the_level_again()
    {
        _ = Boot(0, Levels.Previous);
        _ = Boot(2, Levels.Own);
        Assert.False(HasRisenAfterTick());
    }

    [Theory]
    [InlineData(true, false, false)]
    [InlineData(false, true, false)]
    [InlineData(false, false, true)]
    public void Only_an_OSD_that_is_down_and_out_is_not_waited_for(bool isUp, bool isIn, bool rises)
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(_mon.Map.Osds[2] with { Up = isUp, In = isIn });
        _mon.Apply(changes);
        Assert.Equal(rises, HasRisenAfterTick());
    }

    [Fact]
    public void Servers_of_the_previous_release_are_refused_after_the_rise()
    {
        Assert.Equal(ControlStatus.StatusOk, CheckNewMonitor(Levels.Previous).Status);
        _ = Boot(2, Levels.Own);
        Assert.True(HasRisenAfterTick());
        ControlReply boot = Boot(2, Levels.Previous);
        Assert.Equal(ControlStatus.StatusPermission, boot.Status);
        Assert.Contains("osd.2 runs an older release", boot.Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusWrongState, CheckNewMonitor(Levels.Previous).Status);
        Assert.Equal(ControlStatus.StatusOk, CheckNewMonitor(Levels.Own).Status);
    }

    [Fact]
    public void An_OSD_before_the_previous_release_is_always_refused()
    {
        ControlReply boot = Boot(2, Levels.Previous, features: 0x3_2200_51FC);
        Assert.Equal(ControlStatus.StatusPermission, boot.Status);
        Assert.Contains("upgrade it to 0.4.0 first", boot.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_rise_switches_encryption_on_once()
    {
        _ = _mon.Do(new() { AuthMode = new() { Mode = AuthMode.AuthOptional } });
        Assert.False(Cluster.Has(ClusterFlag.Encrypt));
        _ = Boot(2, Levels.Own);
        Assert.True(HasRisenAfterTick());
        Assert.True(Cluster.Has(ClusterFlag.Encrypt));
        _ = _mon.Do(new() { ClusterFlags = new() { Clear = (ulong)ClusterFlag.Encrypt } });
        _ = _mon.Tick();
        Assert.False(Cluster.Has(ClusterFlag.Encrypt));
    }

    [Fact]
    public void An_upgraded_cluster_without_an_administrator_has_an_error()
    {
        Assert.False(_mon.HasHealth("AUTH_MISSING"));
        _ = Boot(2, Levels.Own);
        Assert.True(HasRisenAfterTick());
        Assert.True(_mon.HasHealth("AUTH_MISSING"));
        Assert.Equal(HealthLevel.HealthErr, _mon.Health().Level);
        AuthModeRequest enable = new()
        {
            Mode = AuthMode.AuthOptional,
            Name = "admin",
            PublicKey = Google.Protobuf.ByteString.CopyFrom([.. MonFixture.Device(1).ToByteArray(), .. new byte[16]]),
        };
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new() { AuthMode = enable }).Status);
        Assert.False(_mon.HasHealth("AUTH_MISSING"));
    }

    private bool HasRisenAfterTick()
    {
        _ = _mon.Tick();
        return Cluster.HasOwnLevel;
    }

    private void Change(Func<ClusterInfo, ClusterInfo> change)
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(MapKeys.Cluster, change(Cluster).ToBytes());
        _mon.Apply(changes);
    }

    private ControlReply Boot(uint osd, uint level, ulong features = Previous.OsdFeatures)
    {
        OsdBootRequest boot = MonFixture.BootOf(osd);
        boot.Level = level;
        boot.Features = features;
        return _mon.Do(new() { OsdBoot = boot });
    }

    private ControlReply CheckNewMonitor(uint level) => _mon.Do(new()
    {
        MonAdd = new()
        {
            StoreUuid = UuidBytes.ToBytes(MonFixture.Device(9)),
            Address = "10.0.0.9:7300",
            Features = Previous.MonFeatures,
            Level = level,
            CheckOnly = true,
        },
    });
}
