using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Roles.Client.Backups.Stores;
using Xunit;

namespace Fastblock.Tests.Integration.Stores;

/// <summary>The promises of <see cref="IObjectStore"/>, checked on an empty store.</summary>
internal static class StoreContract
{
    public static void Check(StoreRig rig)
    {
        Assert.Null(rig.Get("repository"));
        Assert.Empty(rig.List(""));
        rig.Put("repository", new byte[1]);
        CheckReads(rig);
        CheckListings(rig);
        CheckCopies(rig);
        rig.Delete("series/a/1.pack");
        rig.Delete("series/a/1.pack");
        rig.Delete("series/none/1.pack");
        Assert.Null(rig.Get("series/a/1.pack"));
        Assert.Equal("empty pins/", rig.Names("series/a"));
        foreach (string path in (string[])["", "/a", "../a", "a//b", "a/./b", "a\0b"])
        {
            _ = StoreRig.Fails(StoreFault.Unavailable, "not a path", () => rig.Get(path));
        }
    }

    public static void CheckPaging(StoreRig rig)
    {
        List<string> names = [.. Enumerable.Range(0, 1003).Select(i => i % 500 == 499 ? $"{i:d4}/" : $"{i:d4}")];
        names.ConvertAll(name => rig.Store.PutAsync($"many/{name.Replace("/", "/a")}", [])).ForEach(rig.Wait);
        Assert.Equal(string.Join(' ', names), rig.Names("many"));
    }

    private static void CheckReads(StoreRig rig)
    {
        const string Pack = "series/a/1.pack";
        byte[] data = StoreRig.Noise(300_001);
        rig.Put(Pack, data.AsMemory(0, 7), default, data.AsMemory(7));
        Assert.Equal(data, rig.Get(Pack));
        rig.Put(Pack, data);
        Assert.Equal(data[5..70_005], rig.Get(Pack, 5, 70_000));
        Assert.Equal(data[^1..], rig.Get(Pack, data.Length - 1, 100));
        Assert.Empty(rig.Get(Pack, data.Length, 100)!);
        Assert.Empty(rig.Get(Pack, 1L << 40, 100)!);
        Assert.Empty(rig.Get(Pack, 5, 0)!);
        rig.Put("series/a/empty");
        Assert.Empty(rig.Get("series/a/empty")!);
        Assert.Null(rig.Get("series/a/none", 5, 0));
        Assert.Null(rig.Get("series/none/none"));
    }

    private static void CheckCopies(StoreRig rig)
    {
        const string Original = "series/c/3.pack", Copy = "series/d/4.pack";
        byte[] data = StoreRig.Noise(70_000);
        rig.Put(Original, data);
        Assert.True(rig.Wait(rig.Store.TryCopyAsync(Original, Copy)));
        rig.Delete(Original);
        Assert.Equal(data, rig.Get(Copy));
        Assert.False(rig.Wait(rig.Store.TryCopyAsync(Original, "series/d/5.pack")));
        rig.Delete(Copy);
    }

    private static void CheckListings(StoreRig rig)
    {
        rig.Put("series/a/pins/p", new byte[1]);
        rig.Put("series/ab/2.pack", new byte[1]);
        rig.Put("series/b/2.pack", new byte[1]);
        Assert.Equal("repository series/", rig.Names(""));
        Assert.Equal("a/ ab/", rig.Names("series", "a"));
        Assert.Equal("1.pack empty pins/", rig.Names("series/a"));
        Assert.Empty(rig.List("series/none"));
        StoreEntry pack = Assert.Single(rig.List("series/a", "1."));
        Assert.Equal(300_001, pack.SizeBytes);
        Assert.Equal(0, (BootClock.Instance.WallMillis - pack.ModifiedMillis) / 3_600_000);
        Assert.Equal(0, rig.Store.ClockSkewMillis / 3_600_000);
        _ = Assert.Throws<FormatException>(() =>
            rig.Wait(rig.Store.ListAsync("series", "", _ => throw new FormatException())));
    }
}
