using System;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: an image in the trash loses nothing, and an unfinished one never looks complete.</summary>
public sealed class ImageStateTests : SnapFixture
{
    private static UnfinishedRecord Mark => new() { Kind = UnfinishedKind.Diff, Source = "x" };

    [Fact]
    public void A_rollback_of_a_disk_of_vhost_is_told_to_remove_the_disk()
    {
        Ok(Mon.Do(new() { ImageAcquire = new() { Image = A, Instance = OwnerOf(9), Description = "vhost 'a' on h" } }));
        Refused(Own(A, finishes: true), StatusWrongState, "'fastblock vhost disk rm'");
    }

    [Fact]
    public void An_image_comes_back_from_the_trash_with_its_snapshots_and_rights()
    {
        _ = Take("s");
        Ok(Own(A));
        Refused(Trash(TrashChange.Move), StatusWrongState, "in use");
        Refused(Trash(TrashChange.Remove, force: true), StatusNotFound, "no image");
        Caller admin = Mon.Caller;
        As("boss", AuthLevel.Manage, A);
        Pass(Minute);
        Ok(Trash(TrashChange.Move));
        Assert.All([Own(A), Read(0), Mon.Do(Create("t", A))], reply => Assert.Equal(StatusNotFound, reply.Status));
        (admin, Mon.Caller) = (Mon.Caller, admin);
        Ok(Mon.CreateImage("a"));
        Mon.Caller = admin;
        Refused(Trash(TrashChange.Restore), StatusExists, "vol/a");
        Ok(Trash(TrashChange.Restore, name: "old"));
        Assert.Equal(("old", "s", false), (Image(A).Name, NamesOf(), Image(A).Owned));
        Assert.True(Mon.Map.TryGetImage("vol", "a", out _));
    }

    [Fact]
    public void The_grace_time_of_a_pool_delays_a_removal_whatever_the_clock_does()
    {
        Ok(Mon.Do(new() { PoolKeep = new() { Name = "vol", GraceMs = Day } }));
        Assert.Contains("'fastblock trash restore vol/a'", Ok(RemoveImage()).Text, StringComparison.Ordinal);
        Mon.WallMillis += 10_000 * Day;
        Expire();
        Refused(Trash(TrashChange.Remove), StatusWrongState, "--force");
        Pass(Day);
        Expire();
        Assert.True(Image(A) is { State: ImageState.Purging, Trash: null });
    }

    [Fact]
    public void Without_a_grace_time_only_a_command_empties_the_trash_and_the_snapshots_go_too()
    {
        _ = Take("s");
        Ok(Mon.Do(new() { Trash = new() { Image = B, Change = TrashChange.Move, GraceMs = 1 } }));
        Ok(Trash(TrashChange.Move));
        Expire();
        Pass(1000 * Day);
        Expire();
        Assert.Equal((ImageState.Ready, ImageState.Purging), (Image(A).State, Image(B).State));
        Ok(Trash(TrashChange.Remove));
        Assert.Equal((0, 0), (Mon.Map.Snapshots.Count, Of(A).Live.Length));
    }

    [Fact]
    public void Only_the_finishing_command_uses_an_unfinished_image()
    {
        ulong old = Take("s");
        Refused(Progress(Mark), StatusPermission, "no longer owned");
        Ok(Own(A));
        Refused(Progress(new(Mark) { Source = new string('x', 257) }), StatusInvalid, "256");
        Ok(Progress(Mark));
        Assert.False(Mon.HasHealth("IMAGE_UNFINISHED"));
        Pass(Minute);
        Assert.True(Mon.HasHealth("IMAGE_UNFINISHED"));
        Assert.All([Own(A), Read(0), Mon.Do(Create("t", A)), Remove("s")],
            reply => Refused(reply, StatusWrongState, "'image import-diff'"));
        Ok(Read(old));
        Ok(Own(A, finishes: true));
        Mon.Client = Image(A).OwnerInstance;
        _ = Begin(Create("end", A));
        Owner(A, GateStep.Raised);
        Ok(Progress(null));
        Ok(Read(0));
        Assert.Equal("s end", NamesOf());
    }

    [Fact]
    public void A_new_mark_needs_a_manager_and_an_image_that_is_not_in_use()
    {
        Ok(Own(A));
        Refused(Progress(new(Mark) { Kind = UnfinishedKind.Import }), StatusInvalid, "only a new image");
        Ok(Read(0));
        Refused(Progress(Mark), StatusWrongState, "being read by nbd");
        Ok(Read(0, closed: true));
        Ok(Mon.Do(new() { SubsystemCreate = new() { Subsystem = "db" } }));
        Ok(Mon.Do(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = "a" } }));
        Refused(Progress(Mark), StatusWrongState, "subsystem");
        Ok(Mon.Do(new() { NamespaceRemove = new() { Subsystem = "db", Pool = "vol", Image = "a" } }));
        As("vm", AuthLevel.Write, A);
        Refused(Progress(Mark), StatusPermission, "--manage vol/a");
        As("boss", AuthLevel.Manage, A);
        Ok(Progress(Mark));
    }

    [Fact]
    public void A_round_does_not_take_an_image_that_has_become_unfinished()
    {
        Ok(Own(A));
        _ = Begin(Create("s", A));
        Ok(Progress(Mark));
        Owner(A, GateStep.Raised);
        Assert.Empty(Of(A).Live);
    }

    [Fact]
    public void Only_nodes_watch_the_records_of_snapshots()
    {
        _ = Take("s");
        Assert.Contains(Sent(0, MapView.OfNodes), entry => MapKeys.IsSnap(entry.Key));
        Assert.DoesNotContain(Sent(0, MapView.All), entry => MapKeys.IsSnap(entry.Key));
    }

    private MapEntry[] Sent(ulong since, MapView view)
    {
        WatchScope scope = new(new WatchRequest { Prefixes = { MapKeys.Prefix, MapKeys.SnapPrefix } }, view);
        return [.. ControlPush.Parser.ParseFrom(new MapEncoder(Mon.Store).ChangeSince(since, scope).PartAt(0, out _))
            .MapChange.Entries];
    }

    private ControlReply Progress(UnfinishedRecord? mark) => Mon.Do(new()
    {
        ImageProgress =
            new() { Image = A, Instance = OwnerOf(A), Generation = Image(A).OwnerGeneration, Unfinished = mark },
    });
}
