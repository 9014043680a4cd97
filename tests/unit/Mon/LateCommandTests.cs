using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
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
    [InlineData(MonLimits.RecentAnswers - 2, false)]
    [InlineData(MonLimits.RecentAnswers - 1, true)]
    public void An_attempt_expires_when_its_answer_is_forgotten(int later, bool hasExpired)
    {
        _remove.Ticket = BeginEra(1);
        _ = RefuseThenCreate();
        Refuse(later);
        ControlStatus status = hasExpired ? ControlStatus.StatusExpired : ControlStatus.StatusNotFound;
        Assert.Equal(status, _mon.Repeat(_remove).Status);
        Assert.True(_mon.Map.TryGetImage("vol", "demo", out _));
    }

    [Fact]
    public void An_answer_outlives_the_tickets_of_all_attempts_before_its_repetition()
    {
        _remove.Ticket = BeginEra(1);
        _ = RefuseThenCreate();
        _remove.Ticket = _mon.Facts.Answers.IssueTicket();
        Assert.Equal(ControlStatus.StatusNotFound, _mon.Repeat(_remove).Status);
        Refuse(MonLimits.RecentAnswers - 1);
        Assert.Equal(ControlStatus.StatusNotFound, _mon.Repeat(_remove).Status);
    }

    [Fact]
    public void A_new_leader_decides_no_attempt_that_was_meant_for_another()
    {
        _remove.Ticket = BeginEra(1);
        _ = RefuseThenCreate();
        _ = BeginEra(3);
        ControlReply expired = _mon.Repeat(_remove);
        Assert.Equal(ControlStatus.StatusExpired, expired.Status);
        _remove.Ticket = expired.Ticket;
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(_remove).Status);
    }

    [Fact]
    public void A_command_is_not_done_again_when_the_store_has_dropped_its_outcome()
    {
        _mon.Facts.Options = _mon.Options with { RememberedRequests = 1 };
        _ = _mon.CreateImage();
        _remove.Ticket = BeginEra(1);
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(_remove).Status);
        _ = _mon.CreateImage();
        Assert.False(_mon.Store.TryGetOutcome(_mon.Client, _remove.ClientSequence, "", out _));
        Assert.Equal(ControlStatus.StatusOk, _mon.Repeat(_remove).Status);
        Assert.True(_mon.Map.TryGetImage("vol", "demo", out _));
    }

    [Fact]
    public void Nothing_is_promised_while_a_monitor_of_the_previous_release_may_lead()
    {
        MonChanges changes = new(_mon.Store);
        changes.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes());
        _mon.Apply(changes);
        _remove.Ticket = new AttemptTicket();
        Assert.Null(RefuseThenCreate().Ticket);
    }

    private AttemptTicket BeginEra(ulong era)
    {
        _mon.Facts.Answers.Reset(era);
        return _mon.Facts.Answers.IssueTicket();
    }

    private void Refuse(int commands)
    {
        for (int i = 0; i < commands; i++) { _ = _mon.Do(new() { ImageRemove = new() { Pool = "vol", Name = "x" } }); }
    }

    private ControlReply RefuseThenCreate()
    {
        ControlReply refusal = _mon.Do(_remove);
        Assert.Equal(ControlStatus.StatusNotFound, refusal.Status);
        Assert.Equal(ControlStatus.StatusOk, _mon.CreateImage().Status);
        return refusal;
    }
}
