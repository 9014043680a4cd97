using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Which replica <c>pg recover</c> goes on from, and what it says of the outcome.</summary>
public sealed class PgRecoverPlanTests
{
    private static readonly PgId Pg = new(new PoolId(1), 10);

    [Fact]
    public void The_longest_log_counts_as_elections_compare_them()
    {
        PgRecoverPlan plan = Plan(Member(0), Member(1), Member(2));
        plan.Replicas[0] = Log(term: 3, index: 90);
        plan.Replicas[1] = Log(term: 4, index: 50);
        plan.Replicas[2] = Log(term: 4, index: 49);
        plan.Choose(wanted: null);
        Assert.Equal((true, 1u), (plan.IsReady, plan.From));
    }

    [Theory]
    [InlineData(0, 90, 1)]
    [InlineData(0, 40, 0)]
    [InlineData(3, 90, 0)]
    public void A_damaged_replica_without_a_term_counts_by_its_index(uint term, uint index, uint chosen)
    {
        PgRecoverPlan plan = new(Pg, new PgRecoverResult { Damaged = true, Members = { Member(0), Member(1) } });
        plan.Replicas[0] = new PgReplicaResult { Damaged = true, LastTerm = 4, LastIndex = 50 };
        plan.Replicas[1] = new PgReplicaResult { Damaged = true, LastTerm = term, LastIndex = index };
        plan.Choose(wanted: null);
        Assert.Equal(chosen, plan.From);
    }

    [Fact]
    public void The_table_lists_the_OSDs_by_number_whichever_is_to_lead()
    {
        using StringWriter text = new();
        PgRecoverTable.Write([Plan(Member(2), Member(0), Member(1))], text);
        Assert.Matches(@"osd\.0 .*\n.*osd\.1 .*\n.*osd\.2 ", text.ToString());
    }

    [Fact]
    public void Nothing_is_chosen_while_somebody_who_may_have_more_does_not_answer()
    {
        PgRecoverPlan plan = Plan(Member(0), Member(1));
        plan.Replicas[0] = Log(term: 3, index: 90);
        plan.Choose(wanted: null);
        Assert.False(plan.IsReady);
        Assert.Null(plan.From);
        Assert.Contains("osd.1 has a replica", plan.Refusal, StringComparison.Ordinal);
        Assert.Contains("--from", plan.Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void Who_names_a_replica_waits_for_no_other_and_nobody_waits_for_those_that_are_given_up_or_have_none()
    {
        PgRecoverPlan named = Plan(Member(0), Member(1));
        named.Replicas[0] = Log(term: 3, index: 90);
        named.Choose(wanted: 0);
        Assert.Equal((true, 0u), (named.IsReady, named.From));

        PgRecoverMember empty = Member(2);
        (empty.HasReplica, empty.Whole) = (false, false);
        PgRecoverPlan alone = Plan(Member(0), new PgRecoverMember { Osd = 1, GivenUp = true }, empty);
        alone.Replicas[0] = Log(term: 3, index: 90);
        alone.Choose(wanted: null);
        Assert.Equal((true, 0u), (alone.IsReady, alone.From));
    }

    [Theory]
    [InlineData((int)ControlStatus.StatusOk, 0, "true")]
    [InlineData((int)ControlStatus.StatusWrongState, 5, "false")]
    [InlineData((int)ControlStatus.StatusTimeout, 6, "null")]
    [InlineData((int)ControlStatus.StatusNoConnection, 7, "null")]
    public void What_nobody_answered_may_be_done_or_not_and_is_no_refusal(int status, int exitCode, string done)
    {
        PgRecoverPlan plan = Plan(Member(0));
        plan.Replicas[0] = Log(term: 3, index: 90);
        plan.Choose(wanted: null);
        plan.End(new ControlReply { Status = (ControlStatus)status, Text = "said the monitors" });
        Assert.Equal(exitCode, (int)plan.Code);
        using MemoryStream json = new();
        using (Utf8JsonWriter writer = new(json)) { PgRecoverTable.WriteJson(writer, [plan]); }
        Assert.Contains($"\"done\":{done}", Encoding.UTF8.GetString(json.ToArray()), StringComparison.Ordinal);
        using StringWriter text = new();
        PgRecoverTable.WriteOutcome([plan], text);
        Assert.Contains(plan.IsDone ? "continues from osd.0" : "said the monitors",
            text.ToString(), StringComparison.Ordinal);
    }

    /// <summary>PG 0 has split into 1 and 2, and 1 into 3. A survivor that has missed the splits has no replica of 3
    /// until 1 runs again.</summary>
    [Fact]
    public void A_grandchild_of_a_split_has_its_turn_after_its_parent()
    {
        MonFixture mon = new MonFixture().WithOsds(3);
        _ = mon.Do(new ControlRequest { PoolCreate = new() { Name = "vol", PgCount = 4 } });
        PoolInfo pool = Assert.Single(mon.Map.Pools) with { FirstPgCount = 1 };
        ClusterMap map = new();
        Assert.True(map.TryPut(MapKeys.Pool(pool.Id), pool.ToBytes(), new Epoch(1)));
        Assert.Equal([1u, 2u], NextRound(recovered: 0, waiting: [1, 2, 3]));
        Assert.Equal([3u], NextRound(recovered: 1, waiting: [3]));
        Assert.Equal([3u], NextRound(recovered: 0, waiting: [3]));

        List<uint> NextRound(uint recovered, List<uint> waiting)
        {
            PgRecoverPlan plan = new(new PgId(pool.Id, recovered), new PgRecoverResult { Members = { Member(0) } });
            plan.Replicas[0] = Log(term: 3, index: 90);
            plan.Choose(wanted: null);
            plan.End(new ControlReply { Status = ControlStatus.StatusOk });
            List<PgRecoverPlan> parents = [plan];
            List<PgId> pgs = waiting.ConvertAll(number => new PgId(pool.Id, number));
            return pgs.FindAll(pg => PgRecoverCommand.IsSplitFrom(map, pg, parents, pgs)).ConvertAll(pg => pg.Number);
        }
    }

    private static PgRecoverPlan Plan(params PgRecoverMember[] members)
    {
        PgRecoverResult result = new();
        result.Members.AddRange(members);
        return new PgRecoverPlan(Pg, result);
    }

    private static PgRecoverMember Member(uint osd) => new() { Osd = osd, Up = true, HasReplica = true, Whole = true };

    private static PgReplicaResult Log(ulong term, ulong index) =>
        new() { LastTerm = term, LastIndex = index, Whole = true };
}
