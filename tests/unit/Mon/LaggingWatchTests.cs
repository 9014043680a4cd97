using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: a watcher's map never goes back, or it would take its newer images for removed.</summary>
public sealed class LaggingWatchTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_monitor_that_lags_and_knows_other_rights_sends_its_map_only_after_it_has_caught_up(bool changeLater)
    {
        Run();
        _ = Defect.MustBeNoticed(SabotageKind.LaggingMonitorSendsMap, "older map", Run);

        void Run()
        {
            WatchScope scope = new(new WatchRequest(), MapView.All, AnnouncedFeatures.OfClient);
            Watcher watcher = new(session: null!, id: 1, fromRevision: changeLater ? 100UL : 0, heldRevision: 100,
                scope);
            if (changeLater) { watcher.Show(MapView.Nothing); }
            Assert.True(watcher.IsCurrent(99), "it gets an older map");
            Assert.False(watcher.IsCurrent(100));
        }
    }
}
