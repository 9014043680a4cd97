using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Store;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: labels live and die with their image or snapshot, and repeated requests change nothing.</summary>
public sealed class LabelTests : SnapFixture
{
    private int Records => Mon.Store.Values.Count(one => one.Key.StartsWith("user/labels/", StringComparison.Ordinal));

    private ControlReply Label(ulong image, string key = "k", string value = "v", ulong snapshot = 0) =>
        Mon.Do(new() { LabelChange = new() { Image = image, Snapshot = snapshot, Set = { { key, value } } } });

    private ControlReply Make(ImageCreateRequest request) => Mon.Do(new() { ImageCreateShared = request });

    private string Found(FindRequest search) =>
        string.Join(' ', Ok(Mon.Do(new() { Find = search })).FindResult.Items.Select(one => one.Name));

    private static ImageCreateRequest Wish(string name = "n", string value = "v") =>
        new() { Pool = "vol", Name = name, SizeBytes = 4096, IfMissing = true, Labels = { { "k", value } } };

    private static ControlRequest Moment(string value, params ulong[] images) => new()
    {
        SnapshotCreate = new(Create("s", images).SnapshotCreate) { IfMissing = true, Labels = { { "k", value } } },
    };

    [Fact]
    public void An_image_and_its_labels_are_one_transaction_and_a_repetition_is_none()
    {
        ulong before = Mon.Store.Revision, id = Ok(Make(Wish())).ImageCreateResult.Id;
        Assert.Equal(new ImageCreateResult { Id = id, Existed = true }, Ok(Make(Wish())).ImageCreateResult);
        Ok(Label(id));
        Assert.Equal(before + 1, Mon.Store.Revision);
        Ok(Label(id, "later"));
        Ok(Make(Wish()));
        Assert.All<ImageCreateRequest>([Wish(value: "w"), new(Wish()) { SizeBytes = 512 }, new(Wish()) { Cipher = 1 },
            new(Wish()) { Writers = 2 }, new(Wish()) { Parent = new() { Image = A, Snapshot = Take("s") } }],
            other => Assert.Equal(ErrorCode.Differs, Make(other).Code));
    }

    [Theory]
    [InlineData("csi.name")]
    [InlineData("csi.adopted")]
    [InlineData("cinder.volume")]
    public void What_a_driver_finds_by_its_name_keeps_that_name_until_the_label_is_removed(string label)
    {
        ulong snapshot = Take("s");
        _ = Take("mine");
        Ok(Label(A, label));
        Refused(RenameImage(), ControlStatus.StatusWrongState, $"image label vol/a --remove {label}");
        Ok(Rename("mine", "ours"));
        Ok(Label(A, label, snapshot: snapshot));
        Ok(Mon.Do(new() { LabelChange = new() { Image = A, Remove = { label } } }));
        Refused(RenameImage(), ControlStatus.StatusWrongState, "vol/a@s has the label");
        Refused(Rename("s", "t"), ControlStatus.StatusWrongState, "vol/a@s has the label");
        Ok(Mon.Do(new() { LabelChange = new() { Image = A, Snapshot = snapshot, Remove = { label } } }));
        Ok(Rename("s", "t"));
        Ok(RenameImage());

        ControlReply RenameImage() => Mon.Do(new() { ImageRename = new() { Pool = "vol", Name = "a", NewName = "z" } });
    }

    [Fact]
    public void A_renamed_claim_is_noticed() => Catches(SabotageKind.ClaimRenamed,
        () => What_a_driver_finds_by_its_name_keeps_that_name_until_the_label_is_removed("csi.name"));

    [Fact]
    public void Snapshots_count_as_there_only_together_and_of_one_moment()
    {
        ControlRequest first = Moment("v", A, B);
        Assert.Equal(ControlStatus.StatusAgain, Mon.Do(first).Status); // its command dies, and the job stays
        ulong id = Take(Moment("v", A, B));
        Assert.Equal((id, "s", 2), (Ok(Mon.Repeat(first)).SnapshotListResult.Id, NamesOf(), Records));
        Assert.Equal(ErrorCode.Differs, Mon.Do(Moment("w", A, B)).Code);
        Refused(Mon.Do(Moment("v", A, C)), ControlStatus.StatusExists, "not all the others");
        Take(Moment("v", C));
        Refused(Mon.Do(Moment("v", A, C)), ControlStatus.StatusExists, "not of its moment");
    }

    [Fact]
    public void Labels_survive_renaming_and_the_trash_and_go_with_their_owner()
    {
        Array.ForEach([0UL, Take("s"), Take("t")], id => Ok(Label(A, snapshot: id)));
        Ok(Rename("s", "u"));
        Ok(Trash(TrashChange.Move));
        Assert.Equal("", Found(new() { Keys = { "k" } }));
        Ok(Trash(TrashChange.Restore, name: "z"));
        Assert.Equal("vol/z", Found(new() { Keys = { "k" } }));
        Assert.Equal("vol/z@t vol/z@u", Found(new() { Snapshots = true, Labels = { { "k", "v" } } }));
        Assert.Contains(Ok(Mon.Do(new() { MonBackup = new() })).MonBackup.Entries,
            entry => entry.Key == StoreKeys.Labels(A, 0));
        Ok(Remove("t", force: true));
        Assert.Equal(2, Records);
        Ok(Trash(TrashChange.Move));
        Ok(Trash(TrashChange.Remove));
        Assert.Equal((ErrorCode.NoImage, ErrorCode.NoSnapshot), (Label(A).Code, Label(B, snapshot: 7).Code));
        Assert.Equal(0, Records);
    }

    [Fact]
    public void A_recovery_drops_the_labels_of_all_that_it_drops()
    {
        MonMapCopy copy = Mon.Store.Copy();
        (ulong snapshot, ulong image) = (Take(Moment("v", A)), Ok(Make(Wish())).ImageCreateResult.Id);
        Ok(Label(A));
        Assert.Equal([StoreKeys.Labels(A, snapshot), StoreKeys.Labels(image, 0)],
            copy.RecordsFor(Mon.Store, 1000, isLocked: _ => false)
            .Select(one => one.Key).Where(key => key.StartsWith("user/", StringComparison.Ordinal)));
    }

    [Fact]
    public void Limits_count_the_labels_that_are_there()
    {
        for (int i = 0; i < 16; i++) { Ok(Label(A, $"k{i}")); }
        Ok(Label(B, value: new string('x', 2047)));
        Assert.All([Label(A), Label(B, "l", ""), Label(C, value: new string('ü', 1024)), Label(C, ""), Label(C, "a=b"),
            Label(C, value: "\n"), Make(Wish(value: "\0")), Mon.Do(Moment("\0", C))],
            reply => Assert.Equal(ControlStatus.StatusInvalid, reply.Status));
        Mon.Facts.HasRoomForSnapshots = () => false;
        Assert.Equal(ErrorCode.NoSpace, Label(C).Code);
        Ok(Mon.Do(new() { LabelChange = new() { Image = A, Remove = { "k0" } } }));
    }

    [Fact]
    public void A_key_reaches_only_the_labels_of_its_images()
    {
        Array.ForEach([A, B], image => Ok(Label(image)));
        As("reader", AuthLevel.Read, A);
        Assert.Equal("vol/a", Found(new()));
        Assert.Single(Ok(Mon.Do(new() { LabelGet = new() { Images = { A, B } } })).LabelGetResult.Records);
        Assert.All([Label(A), Mon.Do(new() { Find = new() { Image = B } }),
            Mon.Do(new() { Find = new() { Pool = "other" } })],
            reply => Assert.Equal(ControlStatus.StatusPermission, reply.Status));
        As("writer", AuthLevel.Write, A);
        Ok(Label(A, "w"));
        Assert.Equal(ControlStatus.StatusPermission, Label(B).Status);
    }

    [Fact]
    public void A_late_request_spares_a_new_image_of_the_same_name()
    {
        ImageRenameRequest rename = new() { Pool = "vol", Name = "a", NewName = "z", Id = A };
        Ok(Mon.Do(new() { ImageRenameById = rename }));
        Ok(Mon.CreateImage("a"));
        ImageRemoveRequest remove = new() { Pool = "vol", Name = "a", Id = A };
        Assert.Equal(ErrorCode.OtherId, Mon.Do(new() { ImageRemoveById = remove }).Code);
        As("one", AuthLevel.Manage, A);
        Ok(Mon.Do(new() { ImageRenameById = rename }));
        Assert.Equal(["z", "b", "c", "a"], Mon.Map.Images.Where(one => one.IsNamed).Select(one => one.Name));
    }

    [Theory]
    [InlineData(1100, 1)]
    [InlineData(300, 2000)]
    public void Pages_are_bounded_and_have_each_image_once(int count, int valueBytes)
    {
        for (int i = 0; i < count; i++) { Ok(Make(Wish($"n{i}", new string('v', valueBytes)))); }
        List<string> names = [];
        for (FindResult page = new() { More = true }; page.More; names.AddRange(page.Items.Select(one => one.Name)))
        {
            page = Ok(Mon.Do(new() { Find = new() { Prefix = "n", After = names.LastOrDefault("") } })).FindResult;
            Assert.InRange(page.Items.Count, 1, count - 1);
        }
        Assert.Equal(Enumerable.Range(0, count).Select(i => $"vol/n{i}").Order(StringComparer.Ordinal), names);
    }
}
