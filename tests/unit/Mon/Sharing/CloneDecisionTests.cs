using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Sharing;

/// <summary>Goal: a snapshot lives exactly as long as a name or a clone needs it.</summary>
public sealed class CloneDecisionTests : SnapFixture
{
    private readonly ulong _gold;

    public CloneDecisionTests() => _gold = Take("gold");

    [Fact]
    public void A_removed_snapshot_loses_its_name_at_once_and_its_blocks_with_the_last_clone()
    {
        _ = (Make("x", A, _gold), Make("y", A, _gold));
        Ok(Remove("gold"));
        Assert.Equal((true, false, 0), (Of(A).IsKept(_gold), Of(A).IsReadable(_gold), Of(A).Count));
        Refused(Clone("z", A, _gold), StatusNotFound, "was removed");
        ulong again = Take("gold");
        Ok(RemoveImage("x"));
        Expire();
        Assert.Equal([_gold, again], Of(A).Live);
        Ok(RemoveImage("y"));
        Expire();
        Assert.Equal([again], Of(A).Live);
        Assert.Empty(Mon.Map.Clones.Hiding);
    }

    [Fact]
    public void A_line_of_removed_ancestors_goes_with_its_last_heir()
    {
        ulong x = Make("x", A, _gold), y = Make("y", x, Take("s", x));
        foreach (ulong id in (ulong[])[A, x])
        {
            Ok(Remove("", id));
            Assert.Contains("its clones (1)", Ok(RemoveImage(Image(id).Name)).Text, System.StringComparison.Ordinal);
        }
        Expire();
        Assert.All([A, x], id => Assert.True(Image(id) is { IsRetired: true, Snapshots.Live.Length: 1 }));
        Ok(Mon.CreateImage("a"));
        Assert.Equal(StatusNotFound, Trash(TrashChange.Restore, name: "back").Status);
        Assert.Equal(StatusNotFound, Own(A).Status);
        Ok(Flatten(y));
        Expire();
        Assert.All([A, x], id => Assert.Equal(ImageState.Purging, Image(id).State));
    }

    [Fact]
    public void Only_snapshots_from_before_a_flattening_inherit()
    {
        ulong x = Make("x", A, _gold), before = Take("before", x);
        Ok(Flatten(x));
        ulong after = Take("after", x);
        Assert.Equal([x, A], Image(Make("old", x, before)).Ancestors.Select(one => one.Image));
        Assert.Equal([x], Image(Make("new", x, after)).Ancestors.Select(one => one.Image));
        Ok(Remove("before", x));
        Assert.Single(Image(x).Ancestors);
        Ok(RemoveImage("old"));
        Expire();
        Assert.Empty(Image(x).Ancestors);
    }

    [Fact]
    public void A_flattening_ends_neither_in_a_round_nor_after_a_recovery()
    {
        ulong x = Make("x", A, _gold), began = Mon.Store.Revision;
        Ok(Own(x));
        _ = Begin(Create("s", x));
        Assert.Equal(StatusAgain, Flatten(x).Status);
        Owner(x, GateStep.Raised);
        MonChanges changes = new(Mon.Store);
        changes.DoubtSnapshots(Image(x).Pool);
        Mon.Apply(changes);
        Refused(Mon.Do(new() { ImageFlatten = new() { Image = x, Began = began } }), StatusWrongState, "repeat");
        Ok(Flatten(x));
    }

    [Fact]
    public void A_clone_shrinks_below_its_parent_only_when_flat_and_is_cut_although_it_had_no_owner()
    {
        ulong x = Make("x", A, _gold);
        ImageResizeRequest shrink = new() { Pool = "vol", Name = "x", SizeBytes = Units.MiB, AllowShrink = true };
        Refused(Mon.Do(new() { ImageResize = shrink }), StatusWrongState, "image flatten vol/x");
        Ok(Flatten(x));
        Ok(Mon.Do(new() { ImageResize = shrink }));
        Assert.True(Image(x).IsShrinking);
    }

    [Fact]
    public void The_ninth_generation_is_refused()
    {
        (ulong image, ulong snapshot) = (A, _gold);
        for (int i = 0; i < ClusterLimits.MaxAncestors; i++)
        {
            image = Make($"x{i}", image, snapshot);
            snapshot = Take("s", image);
        }
        Refused(Clone("deep", image, snapshot), StatusWrongState, "image flatten vol/x7");
    }

    [Fact]
    public void A_key_sees_the_pool_of_a_parent_but_neither_sees_nor_clones_the_image()
    {
        _ = Mon.WithPool("gold");
        ulong template = Ok(Mon.CreateImage("t", pool: "gold")).ImageCreateResult.Id, snapshot = Take("s", template);
        ulong x = Make("x", template, snapshot);
        As("tenant", AuthLevel.Manage);
        Refused(Clone("y", template, snapshot), StatusPermission, "may not read");
        (MapView view, ImageInfo parent) = (Mon.Commands.Access.ViewOf(Mon.Caller), Image(template));
        Assert.Equal((true, false), (view.Sees(parent.Pool), view.Sees(parent.Pool, parent.Id)));
        Ok(Flatten(x));
        Assert.False(Mon.Commands.Access.ViewOf(Mon.Caller).Sees(parent.Pool));
    }

    [Fact]
    public void The_pool_of_a_parent_stays_and_keeps_its_replicas_for_a_locked_snapshot_of_the_clone()
    {
        _ = Mon.WithPool("gold");
        ulong template = Ok(Mon.CreateImage("t", pool: "gold")).ImageCreateResult.Id;
        ulong x = Make("x", template, Take("s", template));
        Ok(Remove("s", template));
        Ok(Mon.Do(new() { ImageRemove = new() { Pool = "gold", Name = "t" } }));
        Refused(Mon.Do(new() { PoolRemove = new() { Name = "gold" } }), StatusWrongState, "clones in pool vol");
        _ = Take("kept", x);
        AllowLocks(Day);
        Ok(Lock("kept", Hour, x));
        Refused(Mon.Do(new() { PoolSet = new() { Name = "gold", Replicas = 1, AllowLessSafety = true } }),
            StatusWrongState, "vol/x@kept");
    }

    [Fact]
    public void A_recovery_of_the_parents_pool_casts_doubt_on_the_snapshots_of_a_clone()
    {
        _ = Mon.WithPool("guests");
        ulong x = Ok(Mon.Do(new()
        {
            ImageCreateShared = new() { Pool = "guests", Name = "x", Parent = new() { Image = A, Snapshot = _gold } },
        })).ImageCreateResult.Id;
        _ = Take("inherits", x);
        Ok(Flatten(x));
        _ = Take("flat", x);
        MonChanges changes = new(Mon.Store);
        changes.DoubtSnapshots(Image(A).Pool);
        Mon.Apply(changes);
        Assert.Equal([true, false], Ok(Mon.Do(new() { SnapshotList = new() { Image = x } })).SnapshotListResult
            .Snapshots.Select(one => one.UnsafeBase));
    }

    [Fact]
    public void A_snapshot_from_before_a_recovery_is_cloned_only_while_it_is_trusted()
    {
        for (int recovery = 0; recovery < 2; recovery++)
        {
            MonChanges changes = new(Mon.Store);
            changes.DoubtSnapshots(Image(A).Pool);
            Mon.Apply(changes);
            Refused(Clone($"x{recovery}", A, _gold), StatusWrongState, "snap trust");
            SnapshotStatus ofOlderMonitor = new(List().Snapshots[0]) { MarkedAt = 0 };
            Assert.Equal(List().Snapshots[0].MarkedAt, RecoveryMark.Of(Mon.Map, ofOlderMonitor));
            LabelChangeRequest trust = new() { Image = A, Snapshot = _gold };
            trust.Set[RecoveryMark.Label] = RecoveryMark.ValueFor(List().Snapshots[0].MarkedAt);
            Ok(Mon.Do(new() { LabelChange = trust }));
            Assert.Equal((0UL, true), (List().Snapshots[0].MarkedAt, List().Snapshots[0].UnsafeBase));
            Assert.Equal(0UL, RecoveryMark.Of(Mon.Map, List().Snapshots[0]));
            _ = Make($"x{recovery}", A, _gold);
        }
    }

    private ControlReply Clone(string name, ulong image, ulong snapshot) => Mon.Do(new()
    {
        ImageCreateShared = new() { Pool = "vol", Name = name, Parent = new() { Image = image, Snapshot = snapshot } },
    });

    private ulong Make(string name, ulong image, ulong id) => Ok(Clone(name, image, id)).ImageCreateResult.Id;

    private ControlReply Flatten(ulong image) =>
        Mon.Do(new() { ImageFlatten = new() { Image = image, Began = Mon.Store.Revision } });
}
