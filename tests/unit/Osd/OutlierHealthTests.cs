using System;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>An OSD whose device keeps all buffers takes no large frames. Peers and clients then blame the
/// link.</summary>
public sealed class OutlierHealthTests
{
    [Theory]
    [InlineData(nameof(OsdTrouble.None), false, true)]
    [InlineData(nameof(OsdTrouble.Lagging), false, true)]
    [InlineData(nameof(OsdTrouble.Slow), false, false)]
    [InlineData(nameof(OsdTrouble.None), true, false)]
    public void No_link_is_blamed_for_a_slow_or_hung_device(string trouble, bool isHung, bool isLinkBlamed)
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool();
        ulong image = mon.CreateImage().ImageCreateResult.Id;
        Guid owner = MonFixture.Device(9);
        ulong generation = mon.Acquire(image, owner).ImageAcquireResult.Generation;
        Tell(0, new OsdCondition { Trouble = Enum.Parse<OsdTrouble>(trouble) });
        Tell(1, new OsdCondition { LargePacketsLost = { 0 } });
        Do(new ControlRequest
        {
            ImageRenew = new ImageRenewRequest
            {
                Image = image,
                Instance = UuidBytes.ToBytes(owner),
                Generation = generation,
                Load = new IoLoad { Source = 1, CutOff = { 0 } },
            },
        });
        if (isHung)
        {
            Do(new ControlRequest
            {
                OsdStop = new OsdStopRequest
                {
                    DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(0)),
                    Boots = mon.HeartbeatOf(0).Boots,
                    Reason = OsdInfo.HungReason,
                },
            });
        }
        Assert.Equal(isHung, mon.HasHealth("OSD_HUNG"));
        Assert.Equal(isLinkBlamed, mon.HasHealth("LARGE_PACKETS_LOST"));
        Assert.Equal(isLinkBlamed, mon.HasHealth("CLIENT_CUT_OFF"));

        void Tell(uint osd, OsdCondition condition)
        {
            OsdHeartbeatRequest beat = mon.HeartbeatOf(osd);
            beat.Condition = condition;
            Do(new ControlRequest { OsdHeartbeat = beat });
        }

        void Do(ControlRequest request) => Assert.Equal(ControlStatus.StatusOk, mon.Do(request).Status);
    }
}
