using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>An attempt of a command reaches the leader after its retry was answered.</summary>
public sealed class LateCommandTests
{
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();
    private readonly ControlRequest _remove = new() { ImageRemove = new() { Pool = "vol", Name = "demo" } };

    [Fact]
    public void A_refused_command_stays_refused()
    {
        ControlReply refusal = RefuseThenCreate();
        Assert.Equal(refusal, _mon.Repeat(_remove));
        Assert.True(_mon.Map.TryGetImage("vol", "demo", out _));
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(_remove).Status);
    }

    [Fact]
    public void A_command_without_effect_does_not_undo_a_later_one()
    {
        _ = _mon.CreateImage();
        ControlRequest same = Resize(Units.GiB);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(same).Status);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(Resize(2 * Units.GiB)).Status);
        Assert.Equal(ControlStatus.StatusOk, _mon.Repeat(same).Status);
        Assert.Equal(2 * Units.GiB, Assert.Single(_mon.Map.Images).SizeBytes);

        static ControlRequest Resize(long bytes) =>
            new() { ImageResize = new() { Pool = "vol", Name = "demo", SizeBytes = bytes, AllowShrink = true } };
    }

    [Fact]
    public void An_answer_with_a_result_is_kept_too()
    {
        ulong id = _mon.CreateImage().ImageCreateResult.Id;
        ControlRequest create = new()
        {
            ImageCreateShared = new() { Pool = "vol", Name = "demo", SizeBytes = Units.GiB, IfMissing = true },
        };
        Assert.Equal(id, _mon.Do(create).ImageCreateResult.Id);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(_remove).Status);
        Assert.Equal(id, _mon.Repeat(create).ImageCreateResult.Id);
        Assert.False(_mon.Map.TryGetImage("vol", "demo", out _));
    }

    [Fact]
    public void Another_client_is_not_answered_from_that_memory()
    {
        _ = RefuseThenCreate();
        _remove.ClientInstance = UuidBytes.ToBytes(new Guid("bbbbbbbb-0000-0000-0000-000000000002"));
        Assert.Equal(ControlStatus.StatusOk, _mon.Repeat(_remove).Status);
    }

    [Theory]
    [InlineData(MonLimits.RememberedRequests - 1, false)]
    [InlineData(MonLimits.RememberedRequests, true)]
    public void Only_the_newest_refusals_are_kept(int later, bool takesEffect)
    {
        _ = RefuseThenCreate();
        for (int i = 0; i < later; i++) { _ = _mon.Do(new() { ImageRemove = new() { Pool = "vol", Name = "x" } }); }
        Assert.Equal(takesEffect, _mon.Repeat(_remove).Status is ControlStatus.StatusOk);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_leader_knows_a_refusal_only_if_the_retry_told_of_its_open_attempt(bool tells)
    {
        _remove.HasOpenAttempt = tells;
        _ = RefuseThenCreate();
        _mon.Facts.Reset(_mon.Now);
        _remove.HasOpenAttempt = false;
        Assert.Equal(tells ? ControlStatus.StatusNotFound : ControlStatus.StatusOk, _mon.Repeat(_remove).Status);
    }

    [Fact]
    public void A_refusal_whose_answer_was_lost_is_stored_at_the_retry()
    {
        ControlReply refusal = RefuseThenCreate();
        _remove.HasOpenAttempt = true;
        Assert.Equal(refusal, _mon.Repeat(_remove));
        _mon.Facts.Reset(_mon.Now);
        Assert.Equal(refusal, _mon.Repeat(_remove));
    }

    [Fact]
    public void A_repeated_read_costs_no_write()
    {
        ulong revision = _mon.Store.Revision;
        ControlRequest[] reads = [new() { ClusterFlags = new() }, new() { ConfigList = new() }, new() { Df = new() }];
        foreach (ControlRequest read in reads)
        {
            read.HasOpenAttempt = true;
            Assert.Equal((ControlStatus.StatusOk, revision), (_mon.Do(read).Status, _mon.Store.Revision));
        }
    }

    private ControlReply RefuseThenCreate()
    {
        ControlReply refusal = _mon.Do(_remove);
        Assert.Equal(ControlStatus.StatusNotFound, refusal.Status);
        Assert.Equal(ControlStatus.StatusOk, _mon.CreateImage().Status);
        return refusal;
    }
}
