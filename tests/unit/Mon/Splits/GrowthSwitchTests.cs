using System.Collections.Generic;
using System.Linq;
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
