using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Rounds whose gates are leaders, while PG 0 of eight splits.</summary>
public sealed class SplitGateTests : SnapFixture
{
    public SplitGateTests() => OwnAndDie(A);

    private bool AreSplitsHeld => Mon.Facts.GatedPools.Has(Image(A).Pool, Mon.Now);

    private void PutChild(PgState state)
    {
        PgInfo parent = Mon.Map.Pgs.First() with { Depth = 4 };
        MonChanges changes = new(Mon.Store);
        changes.Put(parent with { Id = new PgId(parent.Id.Pool, 8), State = state });
        if (state is PgState.Active) { changes.Put(parent); }
        Mon.Apply(changes);
    }

    [Fact]
    public void A_split_kills_the_id()
    {
        _ = Begin(Create("s", A));
        Leaders(A, GateStep.Held, ..8);
        PutChild(PgState.Forking);
        Leaders(A, GateStep.Raised, ..8);
        Assert.Empty(Of(A).Live);
    }

    [Fact]
    public void A_split_that_is_ignored_is_noticed() => Catches(SabotageKind.SplitInRoundIgnored, A_split_kills_the_id);

    [Fact]
    public void A_round_waits_for_the_child_and_further_splits_wait_for_the_round()
    {
        PutChild(PgState.Forking);
        Refused(Mon.Repeat(Begin(Create("s", A))), ControlStatus.StatusAgain, "one of its PGs is splitting");
        Assert.True(AreSplitsHeld);
        PutChild(PgState.Active);
        for (uint osd = 0; osd < 3; osd++) { Report(osd); }
        Advance(100);
        Leaders(A, GateStep.Held, ..8);
        Assert.True(Of(A).IsHolding);
        Leaders(A, GateStep.Held, 8..);
        Advance(900);
        Assert.True(AreSplitsHeld);
        Leaders(A, GateStep.Raised, ..);
        Assert.Equal("s", NamesOf());
        Assert.False(AreSplitsHeld);
    }
}
