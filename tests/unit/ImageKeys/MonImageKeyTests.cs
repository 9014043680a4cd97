using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Mon;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.ImageKeys;

/// <summary>The key slots of encrypted images, and who may own such an image.</summary>
public sealed class MonImageKeyTests
{
    private static readonly Guid Owner = new(1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1);
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    [Fact]
    public void Slots_are_added_and_removed_but_never_the_last()
    {
        ulong image = Create();
        ControlReply added = Change(image, add: Slot("second"));
        Assert.Equal(2u, added.ImageKeysResult.Added);
        Assert.Equal(["first", "second"], NotesOf(image));
        Assert.Equal(ControlStatus.StatusOk, Change(image, remove: 1).Status);
        Assert.Equal(ControlStatus.StatusNotFound, Change(image, remove: 1).Status);
        ControlReply last = Change(image, remove: 2);
        Assert.Equal(ControlStatus.StatusWrongState, last.Status);
        Assert.Contains("last key", last.Text, StringComparison.Ordinal);
        // a rotation removes the last one, too, since it adds another
        Assert.Equal(3u, Change(image, Slot("third"), remove: 2).ImageKeysResult.Added);
        for (int i = 1; i < ClusterLimits.MaxImageKeys; i++) { _ = Change(image, add: Slot("more")); }
        Assert.Equal(ControlStatus.StatusFailed, Change(image, add: Slot("too many")).Status);
    }

    [Fact]
    public void These_tests_notice_the_loss_of_either_rule()
    {
        _ = Defect.MustBeNoticed(SabotageKind.LastKeyRemoved, "StatusWrongState",
            new MonImageKeyTests().Slots_are_added_and_removed_but_never_the_last);
    }

    [Fact]
    public void Slots_end_with_the_image_and_are_never_part_of_the_map()
    {
        ulong image = Create();
        string key = MapKeys.ImageKey(new ImageId(image));
        Assert.True(_mon.Store.TryGet(key, out _));
        Assert.False(key.StartsWith(MapKeys.Prefix, StringComparison.Ordinal));
        Assert.True(_mon.Map.TryGetImage(new ImageId(image), out ImageInfo? info));
        Assert.Equal(new ImageCipherInfo(ImageCipherInfo.AesXts, 77), info.Encryption);
        ControlRequest remove = new() { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "secret" } };
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(remove).Status);
        Assert.False(_mon.Store.TryGet(key, out _));
        Assert.Equal(ControlStatus.StatusNotFound, Change(image, add: Slot("late")).Status);
    }

    [Fact]
    public void Bad_requests_are_refused()
    {
        Assert.Equal(ControlStatus.StatusInvalid, TryCreate(null).Status);
        ImageCreateRequest keyless = new() { Pool = "vol", Name = "secret", SizeBytes = Units.GiB, Cipher = 1 };
        Assert.Equal(ControlStatus.StatusInvalid, _mon.Do(new ControlRequest { ImageCreate = keyless }).Status);
        Assert.Equal(ControlStatus.StatusInvalid, TryCreate(new ImageKeySlot()).Status);
        Assert.Equal(ControlStatus.StatusInvalid, TryCreate(Slot("two\nlines")).Status);
        ImageKeySlot large = Slot("large", ClusterLimits.MaxWrappedKeyBytes + 1);
        Assert.Equal(ControlStatus.StatusInvalid, TryCreate(large).Status);
        ulong plain = _mon.CreateImage().ImageCreateResult.Id;
        Assert.Equal(ControlStatus.StatusWrongState, Change(plain, add: Slot("first")).Status);
    }

    private ulong Create()
    {
        ControlReply made = TryCreate(Slot("first"));
        Assert.Equal(ControlStatus.StatusOk, made.Status);
        return made.ImageCreateResult.Id;
    }

    private ControlReply TryCreate(ImageKeySlot? key) => _mon.Do(new ControlRequest
    {
        ImageCreateEncrypted = new ImageCreateRequest
        {
            Pool = "vol",
            Name = "secret",
            SizeBytes = Units.GiB,
            Cipher = ImageCipherInfo.AesXts,
            KeyCheck = 77,
            Key = key,
        },
    });

    private ControlReply Change(ulong image, ImageKeySlot? add = null, uint remove = 0)
    {
        ImageKeyChangeRequest request = new() { Image = image, Add = add };
        if (remove > 0) { request.Remove.Add(remove); }
        return _mon.Do(new ControlRequest { ImageKeyChange = request });
    }

    private ControlReply Acquire(ulong image, bool knowsEncryption) => _mon.Do(new ControlRequest
    {
        ImageAcquire = new ImageAcquireRequest
        {
            Image = image,
            Instance = UuidBytes.ToBytes(Owner),
            Description = "a client",
            KnowsEncryption = knowsEncryption,
        },
    });

    private string[] NotesOf(ulong image)
    {
        ControlReply reply = _mon.Do(new ControlRequest { ImageKeys = new ImageKeysRequest { Image = image } });
        return [.. System.Linq.Enumerable.Select(reply.ImageKeysResult.Keys.Slots, slot => slot.Note)];
    }

    private static ImageKeySlot Slot(string note, int bytes = 92) => new()
    {
        Kind = ImageKeyKind.ImageKeyPassphrase,
        Note = note,
        Wrapped = ByteString.CopyFrom(new byte[bytes]),
    };
}
