using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Splits;

/// <summary>Servers and clients that know no splits.</summary>
public sealed class GrowthSwitchTests : SplitFixture
{
    private readonly ulong _image;

    public GrowthSwitchTests() => _image = Mon.WithOsds(3).WithPool(pgs: 8).CreateImage().ImageCreateResult.Id;

    [Fact]
    public void Older_servers_prevent_the_first_split_and_are_refused_after_it()
    {
        Mon.Facts.AllMonsHave = _ => false;
        Assert.Equal(ErrorCode.UpgradeNeeded, Set(16, force: true).Code);
        Mon.Facts.AllMonsHave = _ => true;
        Mon.Do(new() { OsdBoot = MonFixture.BootOf(1) });
        Report(change: beat => beat.Features = 0);
        Assert.Contains("osd.1 is not known", Set(16, force: true).Text);
        Begin(16);
        Assert.Equal(ControlStatus.StatusPermission, Mon.Do(new() { OsdBoot = MonFixture.BootOf(1) }).Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_older_client_holds_its_pool_until_the_operator_gives_it_up(bool reads)
    {
        Set(0);
        Assert.Equal("", Open().Text);
        Assert.True(Pool.IsHeld);
        Wait();
        Assert.Equal(8, Mon.Map.PgCount);
        Assert.Contains("pool set vol --pgs auto", Detail("POOL_FEW_PGS"));
        Open();
        Assert.Contains("has vol/demo open", Set(0).Text);
        Assert.True(Set(0, force: true).PoolSetResult.Hides);
        Wait();
        Assert.Equal(16, Pool.PgCount);
        Assert.Contains("upgrade fastblock there", Open().Text);

        ControlReply Open() => reads ? Mon.Renew(_image, Mon.Client, 0) : Mon.Acquire(_image, Mon.Client);
    }

    [Fact]
    public void An_owner_that_came_under_older_monitors_tells_its_version_by_a_renewal()
    {
        ImageRenewRequest renewal = new()
        {
            Image = _image,
            Instance = UuidBytes.ToBytes(Mon.Client),
            Generation = Mon.Acquire(_image, Mon.Client).ImageAcquireResult.Generation,
        };
        Assert.Equal(ControlStatus.StatusAgain, Set(16).Status);
        Wait();
        Mon.Do(new() { ImageRenew = renewal });
        Assert.Contains("has vol/demo open", Set(16).Text);
        renewal.Features = (ulong)AnnouncedFeatures.OfClient;
        ulong before = Mon.Store.Revision;
        Mon.Do(new() { ImageRenew = renewal });
        Mon.Do(new() { ImageRenew = renewal });
        Assert.Equal(before + 1, Mon.Store.Revision);
        Assert.Equal("", Set(16).Text);
    }

    [Fact]
    public void An_older_client_that_was_closed_for_a_week_finds_its_pool_unchanged()
    {
        Set(0);
        ImageReleaseRequest release = new()
        {
            Image = _image,
            Instance = UuidBytes.ToBytes(Mon.Client),
            Generation = Mon.Acquire(_image, Mon.Client).ImageAcquireResult.Generation,
        };
        Mon.Do(new() { ImageRelease = release });
        Assert.False(Mon.Map.Images.Single().Owned);
        const long Week = 7 * 24 * 3600;
        Mon.Now += Week * Units.NanosPerSecond;
        Mon.WallMillis += Week * 1000;
        Report();
        Wait();
        Assert.Contains("should have 16", Detail("POOL_FEW_PGS"));
        Assert.Equal((8, false), (Mon.Map.PgCount, Pool.NeedsSplits));
        Assert.Equal("", Mon.Acquire(_image, Mon.Client).Text);
    }

    [Fact]
    public void New_pools_are_held_beside_a_held_one_until_the_operator_lets_any_pool_split()
    {
        Assert.False(IsHeld("first"));
        Mon.Acquire(_image, Mon.Client);
        Assert.True(IsHeld("second"));
        Wait();
        Assert.Equal("", Set(0, force: true).Text);
        Assert.False(IsHeld("third"));

        bool IsHeld(string name) => Mon.WithPool(name, pgs: 2).Map.Pools.Single(pool => pool.Name == name).IsHeld;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_older_watcher_loses_all_records_of_the_pool_and_keeps_other_pools(bool isLimited)
    {
        Mon.WithPool("other", pgs: 2).CreateImage(pool: "other");
        MapView view = isLimited ? MapView.Of(new ClientInfo { Grants = [new(AuthLevel.Read, null, null)] })
            : MapView.All;
        MapEncoder maps = new(Mon.Store);
        ulong seen = Mon.Store.Revision;
        string[] before = Keys(0, HelloFeatures.None);
        Begin(16);
        string[] lost = [MapKeys.Image(new(_image)), .. Enumerable.Range(0, 8).Select(n => MapKeys.Pg(Pg(n).Id)),
            MapKeys.Pool(Pool.Id)];
        Assert.Equal(before.Except(lost), Keys(seen, HelloFeatures.None));
        Assert.Empty(lost.Except(Keys(0, AnnouncedFeatures.OfClient)));

        string[] Keys(ulong since, HelloFeatures features)
        {
            EncodedChange change = maps.ChangeSince(since, new WatchScope(new WatchRequest(), view, features));
            Assert.True(change.IsWhole);
            List<MapEntry> entries = [];
            for ((int part, bool isLast) = (0, false); !isLast; part++)
            {
                entries.AddRange(ControlPush.Parser.ParseFrom(change.PartAt(part, out isLast)).MapChange.Entries);
            }
            return [.. entries.Select(entry => entry.Key)];
        }
    }
}
