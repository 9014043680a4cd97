using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ReservationAction;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Reservations, sentence by sentence of the specification: who may do what, who holds, who is told.</summary>
public sealed class ReservationRulesTests
{
    private static readonly Guid A = new("00000000-0000-0000-0000-00000000000a");
    private static readonly Guid B = new("00000000-0000-0000-0000-00000000000b");
    private static readonly Guid C = new("00000000-0000-0000-0000-00000000000c");
    private const ReservationOutcome Done = ReservationOutcome.ReservationDone;
    private const ReservationOutcome Conflict = ReservationOutcome.ReservationConflict;
    private const ReservationOutcome Invalid = ReservationOutcome.ReservationInvalidField;

    private ReservationInfo _now = new() { Image = new(1) };
    private ReservationInfo _before = new();

    private ReservationOutcome Do(Guid host, ReservationAction action, ulong key = 0, ulong other = 0,
        ReservationKind kind = default, bool ignore = false, uint persistence = 0)
    {
        _before = _now;
        ReservationOutcome outcome = ReservationRules.Decide(_now, new ReservationRequest
        {
            Action = action,
            CurrentKey = key,
            OtherKey = other,
            Type = (uint)kind,
            IgnoreKey = ignore,
            Persistence = persistence,
        }, host, out _now);
        if (outcome != Done) { Assert.Same(_before, _now); }
        Assert.True(ReservationInfo.TryRead(_now.ToBytes(), default, out ReservationInfo read));
        Assert.Equal(_now.ToBytes(), read.ToBytes());
        return outcome;
    }

    /// <summary>A has key 1, B key 2, C key 2; A holds.</summary>
    private ReservationRulesTests Reserve(ReservationKind kind)
    {
        _now = new ReservationInfo { Image = new(1) };
        Assert.Equal(Done, Do(A, ReservationRegister, other: 1));
        Assert.Equal(Done, Do(B, ReservationRegister, other: 2));
        Assert.Equal(Done, Do(C, ReservationRegister, other: 2));
        Assert.Equal(Done, Do(A, ReservationAcquire, key: 1, kind: kind));
        return this;
    }

    private string Registered => string.Concat(_now.Registrants.Select(one => one.Host.ToString()[^1]));

    private string Holders => string.Concat(new[] { A, B, C }.Where(_now.IsHolder).Select(host => host.ToString()[^1]));

    private ReservationNotice[] Notices => [.. new[] { A, B, C }.Select(host => _now.NoticeFor(host, _before))];

    // ---- Reservation Register ----

    [Fact]
    public void A_host_registers_one_key_as_often_as_it_wants()
    {
        Assert.Equal(Done, Do(B, ReservationRegister, other: 5));
        Assert.Equal(Done, Do(B, ReservationRegister, other: 5));
        Assert.Equal(Conflict, Do(B, ReservationRegister, other: 6));
        Assert.Equal(Conflict, Do(B, ReservationRegister, other: 6, ignore: true));
        Assert.Equal(Done, Do(A, ReservationRegister, other: 5));
        Assert.Equal("ab", Registered);
        Assert.Equal(3u, _now.Generation);
    }

    [Fact]
    public void A_key_is_replaced_by_its_host_or_without_regard_to_it()
    {
        Assert.Equal(Conflict, Do(A, ReservationReplace, other: 5));
        Assert.Equal(Done, Do(A, ReservationReplace, other: 5, ignore: true)); // was no registrant
        Assert.Equal(Conflict, Do(A, ReservationReplace, key: 4, other: 6));
        Assert.Equal(Done, Do(A, ReservationReplace, key: 5, other: 6));
        Assert.True(_now.TryGetKey(A, out ulong key));
        Assert.Equal((6ul, 2u), (key, _now.Generation));
    }

    [Fact]
    public void Unregistering_needs_the_key_unless_it_is_ignored()
    {
        Assert.Equal(Conflict, Do(A, ReservationUnregister));
        Assert.Equal(Conflict, Do(A, ReservationUnregister, ignore: true));
        _ = Do(A, ReservationRegister, other: 1);
        Assert.Equal(Conflict, Do(A, ReservationUnregister, key: 2));
        Assert.Equal(Done, Do(A, ReservationUnregister, key: 1));
        _ = Do(A, ReservationRegister, other: 1);
        Assert.Equal(Done, Do(A, ReservationUnregister, ignore: true));
        Assert.Equal(("", 4u), (Registered, _now.Generation));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    public void A_holder_that_unregisters_releases(int type, bool isTold)
    {
        ReservationKind kind = (ReservationKind)type;
        _ = Reserve(kind);
        Assert.Equal(Done, Do(A, ReservationUnregister, key: 1));
        Assert.Equal((ReservationKind.None, "bc"), (_now.Kind, Registered));
        ReservationNotice told = isTold ? ReservationNotice.ReservationReleased : ReservationNotice.None;
        Assert.Equal([ReservationNotice.None, told, told], Notices);
    }

    [Fact]
    public void What_all_registrants_hold_lasts_until_the_last_one_leaves()
    {
        _ = Reserve(ReservationKind.WriteExclusiveAll);
        Assert.Equal("abc", Holders);
        _ = Do(A, ReservationUnregister, key: 1);
        _ = Do(B, ReservationUnregister, key: 2);
        Assert.Equal((ReservationKind.WriteExclusiveAll, "c"), (_now.Kind, Holders));
        _ = Do(C, ReservationUnregister, key: 2);
        Assert.Equal(ReservationKind.None, _now.Kind);
    }

    // ---- Reservation Acquire ----

    [Fact]
    public void Only_a_registrant_with_its_key_acquires_and_only_what_is_free()
    {
        const ReservationKind Kind = ReservationKind.WriteExclusive;
        Assert.Equal(Conflict, Do(A, ReservationAcquire, kind: Kind));
        _ = Reserve(Kind);
        uint generation = _now.Generation;
        Assert.Equal(Conflict, Do(B, ReservationAcquire, key: 2, kind: Kind));
        Assert.Equal(Conflict, Do(A, ReservationAcquire, key: 9, kind: Kind));
        Assert.Equal(Conflict, Do(A, ReservationAcquire, key: 1, kind: ReservationKind.ExclusiveAccess));
        Assert.Equal(Done, Do(A, ReservationAcquire, key: 1, kind: Kind));
        Assert.Equal(Invalid, Do(A, ReservationAcquire, key: 1, kind: Kind, ignore: true));
        Assert.Equal(Invalid, Do(A, ReservationAcquire, key: 1));
        Assert.Equal(Invalid, Do(A, ReservationAcquire, key: 1, kind: (ReservationKind)7));
        Assert.Equal(("a", generation), (Holders, _now.Generation));
        _ = Reserve(ReservationKind.ExclusiveAccessAll);
        Assert.Equal(Done, Do(B, ReservationAcquire, key: 2, kind: ReservationKind.ExclusiveAccessAll));
    }

    /// <summary>The table "Command Behavior in the Presence of a Reservation": holder, registrant, others.</summary>
    [Theory]
    [InlineData(0, "rw rw rw")]
    [InlineData(1, "rw r r")]
    [InlineData(2, "rw - -")]
    [InlineData(3, "rw rw r")]
    [InlineData(4, "rw rw -")]
    [InlineData(5, "rw rw r")]
    [InlineData(6, "rw rw -")]
    public void Each_type_excludes_what_the_table_says(int type, string expected)
    {
        ReservationKind kind = (ReservationKind)type;
        _ = Reserve(kind is ReservationKind.None ? ReservationKind.WriteExclusive : kind);
        if (kind is ReservationKind.None)
        {
            _ = Do(A, ReservationRelease, key: 1, kind: ReservationKind.WriteExclusive);
        }
        _ = Do(C, ReservationUnregister, key: 2);
        Assert.Equal(expected, string.Join(' ', new[] { A, B, C }.Select(host =>
            _now.MayWrite(host) ? "rw" : _now.MayRead(host) ? "r" : "-")));
    }

    // ---- preempting ----

    [Fact]
    public void The_holders_key_gives_the_reservation_to_the_host_that_preempts()
    {
        _ = Reserve(ReservationKind.WriteExclusive);
        Assert.Equal(Done, Do(B, ReservationPreempt, key: 2, other: 1, kind: ReservationKind.ExclusiveAccess));
        Assert.Equal(("bc", "b", ReservationKind.ExclusiveAccess), (Registered, Holders, _now.Kind));
        Assert.Equal(4u, _now.Generation);
        Assert.Equal([ReservationNotice.RegistrationPreempted, ReservationNotice.None,
            ReservationNotice.ReservationReleased], Notices);
        Assert.Equal(Conflict, Do(A, ReservationPreempt, key: 1, other: 2, kind: ReservationKind.WriteExclusive));
        Assert.False(_now.MayWrite(A));
    }

    [Fact]
    public void Another_key_only_unregisters()
    {
        _ = Reserve(ReservationKind.WriteExclusive);
        Assert.Equal(Done, Do(A, ReservationPreempt, key: 1, other: 2, kind: ReservationKind.ExclusiveAccess));
        Assert.Equal(("a", "a", ReservationKind.WriteExclusive), (Registered, Holders, _now.Kind));
        Assert.Equal([ReservationNotice.None, ReservationNotice.RegistrationPreempted,
            ReservationNotice.RegistrationPreempted], Notices);
        Assert.Equal(Invalid, Do(A, ReservationPreempt, key: 1, other: 0, kind: ReservationKind.ExclusiveAccess));
    }

    [Fact]
    public void A_holder_preempts_itself_to_change_the_type()
    {
        _ = Reserve(ReservationKind.WriteExclusive);
        Assert.Equal(Done, Do(A, ReservationPreempt, key: 1, other: 1, kind: ReservationKind.WriteExclusiveAll));
        Assert.Equal(("abc", "abc", ReservationKind.WriteExclusiveAll), (Registered, Holders, _now.Kind));
        Assert.Equal([ReservationNotice.None, ReservationNotice.ReservationReleased,
            ReservationNotice.ReservationReleased], Notices);
    }

    [Fact]
    public void Key_0_preempts_all_others_if_all_hold()
    {
        _ = Reserve(ReservationKind.WriteExclusiveAll);
        Assert.Equal(Conflict, Do(C, ReservationPreempt, key: 2, other: 9, kind: ReservationKind.WriteExclusive));
        Assert.Equal(Done, Do(C, ReservationPreempt, key: 2, other: 1, kind: ReservationKind.WriteExclusive));
        Assert.Equal(("bc", ReservationKind.WriteExclusiveAll), (Registered, _now.Kind));
        Assert.Equal(Done, Do(C, ReservationPreempt, key: 2, other: 0, kind: ReservationKind.WriteExclusive));
        Assert.Equal(("c", "c", ReservationKind.WriteExclusive), (Registered, Holders, _now.Kind));
    }

    [Fact]
    public void Without_a_reservation_a_key_is_unregistered()
    {
        _ = Do(A, ReservationRegister, other: 1);
        _ = Do(B, ReservationRegister, other: 2);
        Assert.Equal(Done, Do(A, ReservationPreempt, key: 1, other: 2, kind: ReservationKind.WriteExclusive));
        Assert.Equal(("a", ReservationKind.None), (Registered, _now.Kind));
    }

    // ---- Reservation Release ----

    [Theory]
    [InlineData(1, false)]
    [InlineData(4, true)]
    [InlineData(5, true)]
    public void The_holder_releases_by_type(int type, bool isTold)
    {
        ReservationKind kind = (ReservationKind)type;
        _ = Reserve(kind);
        uint generation = _now.Generation;
        Assert.Equal(Invalid, Do(A, ReservationRelease, key: 1, kind: ReservationKind.ExclusiveAccess));
        Assert.Equal(Conflict, Do(A, ReservationRelease, key: 2, kind: kind));
        Assert.Equal(Invalid, Do(A, ReservationRelease, key: 1, kind: kind, ignore: true));
        if (!_now.IsHeldByAll)
        {
            Assert.Equal(Done, Do(B, ReservationRelease, key: 2, kind: kind)); // without effect
            Assert.Same(_before, _now);
        }
        Assert.Equal(Done, Do(A, ReservationRelease, key: 1, kind: kind));
        Assert.Equal((ReservationKind.None, "abc", generation), (_now.Kind, Registered, _now.Generation));
        Assert.Equal(isTold ? ReservationNotice.ReservationReleased : ReservationNotice.None, Notices[1]);
        Assert.Equal(Done, Do(A, ReservationRelease, key: 1, kind: kind));
    }

    [Fact]
    public void Any_registrant_clears_everything()
    {
        _ = Reserve(ReservationKind.ExclusiveAccess);
        Assert.Equal(Conflict, Do(B, ReservationClear, key: 1));
        Assert.Equal(Done, Do(B, ReservationClear, key: 2));
        Assert.Equal((ReservationKind.None, "", 4u), (_now.Kind, Registered, _now.Generation));
        Assert.Equal([ReservationNotice.ReservationPreempted, ReservationNotice.None,
            ReservationNotice.ReservationPreempted], Notices);
    }

    // ---- the rest of the record ----

    [Fact]
    public void The_generation_wraps()
    {
        _now = _now with { Generation = uint.MaxValue };
        _ = Do(A, ReservationRegister, other: 1);
        Assert.Equal(0u, _now.Generation);
    }

    [Fact]
    public void Persistence_is_kept_as_hosts_set_it()
    {
        _ = Do(A, ReservationRegister, other: 1, persistence: 3);
        Assert.True(_now.Persists);
        _ = Do(A, ReservationRegister, other: 1);
        Assert.True(_now.Persists);
        _ = Do(B, ReservationNone, persistence: 2);
        Assert.Equal((false, 2u), (_now.Persists, _now.Generation));
    }
}
