using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Which maps a store has made, and how an old one is brought up to date.</summary>
public sealed class MonErasTests
{
    private readonly MonStore _store = new();

    [Fact]
    public void A_map_of_an_old_copy_is_known_by_its_era_though_the_epochs_are_the_same()
    {
        Begin(id: 7);      // 1..
        Change(times: 9);  // ..10
        Begin(id: 8);      // 11..
        Change(times: 9);  // ..20
        Assert.False(MonEras.IsForeign(_store, epoch: 10, era: 7));
        Assert.False(MonEras.IsForeign(_store, epoch: 20, era: 8));
        Assert.False(MonEras.IsForeign(_store, epoch: 20, era: 0)); // an older version does not tell

        Assert.True(MonEras.IsForeign(_store, epoch: 21, era: 8));
        Assert.True(MonEras.IsForeign(_store, epoch: 21, era: 0));
        Assert.True(MonEras.IsForeign(_store, epoch: 11, era: 7)); // era 7 went on elsewhere
        Assert.True(MonEras.IsForeign(_store, epoch: 15, era: 9)); // nobody began that one here
    }

    [Fact]
    public void What_is_older_than_the_oldest_era_is_believed()
    {
        Change(times: 5);
        for (ulong id = 1; id <= 200; id++) { Begin(id); }
        Assert.False(MonEras.IsForeign(_store, epoch: 3, era: 99_999));
        Assert.False(MonEras.IsForeign(_store, epoch: 6, era: 1));
        Assert.True(MonEras.IsForeign(_store, epoch: 200, era: 99_999));
        Assert.True(_store.TryGet(MapKeys.Eras, out StoreValue value) && value.Bytes.Length < 2048);
    }

    [Fact]
    public void A_copy_says_what_the_store_lacks_and_has_too_much()
    {
        MonFixture old = new MonFixture().WithOsds(3).WithPool();
        _ = old.CreateImage("kept");
        MonFixture now = new MonFixture().WithOsds(3).WithPool();
        _ = now.CreateImage("kept");
        _ = now.CreateImage("new");
        _ = old.Do(new ControlRequest { PoolCreate = new PoolCreateRequest { Name = "gone", PgCount = 8 } });

        MonMapCopy copy = new(osd: 2);
        OsdMapResult page = new() { Epoch = now.Store.Revision };
        foreach ((string key, StoreValue value) in now.Store.Values)
        {
            if (key.StartsWith(MapKeys.Prefix, System.StringComparison.Ordinal))
            {
                page.Entries.Add(
                    new MapEntry { Key = key, Value = ByteString.CopyFrom(value.Bytes), Revision = value.Revision });
            }
        }
        Assert.True(copy.TryAdd(page));
        Assert.True(copy.IsOf(MonFixture.Cluster));
        Assert.False(copy.TryAdd(page)); // keys must ascend
        MonRecoverResult result = copy.Compare(old.Map);
        Assert.Contains("image vol/new", Assert.Single(result.Missing), System.StringComparison.Ordinal);
        Assert.Contains("pool gone", Assert.Single(result.Gone), System.StringComparison.Ordinal);
    }

    /// <summary>OSDs of older versions keep no subsystems: those of the old store are better than none.</summary>
    [Theory]
    [InlineData(false, "a")]
    [InlineData(true, "b")]
    public void Subsystems_of_the_store_stay_if_the_copy_has_none(bool isInCopy, string expected)
    {
        (MonFixture old, MonFixture now) = (new(), new());
        Create(old, "a");
        if (isInCopy) { Create(now, "b"); }
        MonMapCopy copy = new(osd: 2);
        OsdMapResult page = new() { Epoch = 100 };
        foreach ((string key, StoreValue value) in now.Store.Values)
        {
            if (!key.StartsWith(MapKeys.Prefix, System.StringComparison.Ordinal)) { continue; }
            page.Entries.Add(new MapEntry { Key = key, Value = ByteString.CopyFrom(value.Bytes) });
        }
        Assert.True(copy.TryAdd(page));
        MonChanges changes = new(old.Store);
        foreach ((string key, byte[]? value) in copy.RecordsFor(old.Store, revision: 1000, isLocked: _ => false))
        {
            if (value is null) { changes.Delete(key); } else { changes.Put(key, value); }
        }
        old.Apply(changes);
        Assert.Equal(expected, Nqns.Shorten(MonFixture.Cluster, Assert.Single(old.Map.Fabrics.Subsystems).Nqn));

        static void Create(MonFixture mon, string name) => _ = mon.Do(new ControlRequest
        {
            SubsystemCreate = new SubsystemCreateRequest { Subsystem = name },
        });
    }

    [Fact]
    public void Bad_pages_are_refused()
    {
        Assert.False(new MonMapCopy(0).TryAdd(new OsdMapResult()));
        Assert.False(new MonMapCopy(0).TryAdd(new OsdMapResult { Epoch = 1, More = true }));
        OsdMapResult bad = new() { Epoch = 1 };
        bad.Entries.Add(
            new MapEntry { Key = MapKeys.Image(new ImageId(1)), Value = ByteString.CopyFromUtf8("no record") });
        Assert.False(new MonMapCopy(0).TryAdd(bad));
    }

    private void Begin(ulong id)
    {
        MonChanges changes = new(_store);
        changes.Put(MapKeys.Eras, MonEras.Begin(_store, id, _store.Revision + 1));
        Assert.True(_store.TryApply(changes.ToTransaction()));
    }

    private void Change(int times)
    {
        for (int i = 0; i < times; i++)
        {
            MonChanges changes = new(_store);
            changes.Put("x", [1]);
            Assert.True(_store.TryApply(changes.ToTransaction()));
        }
    }
}
