using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Node;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Setup.Node;

/// <summary>Which pod is evicted, and when a pod is ready.</summary>
public sealed class DisruptionTests
{
    [Theory]
    [InlineData("new, new, new", null)]
    [InlineData("old, old, old", "n0-0")]
    [InlineData("new, old, old", "n1-0")]
    [InlineData("new unready, old, old", null)]
    [InlineData("old ending, old, old", null)]
    [InlineData("gone, old, old", null)]
    [InlineData("old, old, old unready", "n2-0")]
    [InlineData("old unseen, new, new", null)]
    [InlineData("new unready, old unready, old", null)]
    [InlineData("new unready, old unready Pending, old", "n1-0")]
    [InlineData("old", "n0-0")]
    public void A_running_pod_is_evicted_only_while_all_others_are_ready(string states, string? victim)
    {
        (List<KubeValue> sets, List<KubeValue> pods) = ([], []);
        foreach (string[] words in states.Split(", ").Select(state => state.Split(' ')))
        {
            string name = $"n{sets.Count}";
            sets.Insert(0, Parse($$"""
                {"metadata": {"name": "{{name}}", "generation": {{(words.Contains("unseen") ? 3 : 2)}} },
                 "status": {"observedGeneration": 2, "updateRevision": "new"} }
                """));
            if (words[0] == "gone") { continue; }
            pods.Add(Parse($$"""
                {"metadata": {"name": "{{name}}-0", "labels": {"controller-revision-hash": "{{words[0]}}"},
                              "deletionTimestamp": {{(words.Contains("ending") ? "1" : "null")}} },
                 "status": {"phase": "{{words[^1]}}",
                            "conditions": [{"type": "Ready", "status": "{{!words.Contains("unready")}}"}]} }
                """));
        }
        Assert.Equal(victim, Evictions.Choose(sets, pods.ConvertAll(pod => new KubePod(pod)), out _)?.Name);
    }

    [Theory]
    [InlineData("a new gated, b new gated unready", "a-new b-new", "a-new b-new")]
    [InlineData("a old, a new gated, b old, b new gated", "a-new", "a-new")]
    [InlineData("a old, a new gated unready", "", "")]
    [InlineData("a old ending, a new, b old, b new gated", "", "")]
    [InlineData("a new, b old, b new gated", "", "b-new")]
    [InlineData("a new unready, b old, b new gated", "", "")]
    [InlineData("a new restarting, b old, b new gated", "", "")]
    [InlineData("a old unready, b old, b new gated, c new gated unready Pending", "b-new", "b-new")]
    public void A_map_pod_takes_over_only_after_the_earlier_ones_have_served(string states, string first, string later)
    {
        MapRollout rollout = new();
        Assert.Equal([first, first, later], [Admitted(0), Admitted(29), Admitted(30)]);

        string Admitted(int second) => string.Join(' ', rollout.Choose(
            [.. states.Split(", ").Select(state => MapPod(state.Split(' '), second))], second * 1000, out _)
            .Select(pod => pod.Name));
    }

    [Fact]
    public void A_dropped_node_counts_against_the_budget_while_it_has_a_server()
    {
        MonFixture mon = new MonFixture().WithOsds(3);
        Assert.Null(Readiness.WhyBudgetIsShort(["h0"], ["gone"], mon.Map, [new() { Host = "h0" }]));
        Assert.Matches("^h1 is not listed", Readiness.WhyBudgetIsShort([], ["gone", "h1"], mon.Map, []));
        Assert.Matches("^gone is not", Readiness.WhyBudgetIsShort([], ["gone"], mon.Map, [new() { Host = "gone" }]));
    }

    [Fact]
    public void An_unlisted_host_without_a_known_pod_counts_against_the_budget_while_it_is_down()
    {
        MonFixture mon = new MonFixture().WithOsds(3);
        MonStatus other = new() { Host = "h0", State = MonRecordState.MonMember };
        Assert.Null(Readiness.WhyBudgetIsShort(["h0"], [], mon.Map, [other]));
        Assert.Matches("^h0 is not listed", Readiness.WhyBudgetIsShort(["h1"], [], mon.Map, [other]));
        other.InQuorum = true;
        Assert.Null(Readiness.WhyBudgetIsShort(["h1"], [], mon.Map, [other]));
    }

    [Fact]
    public void A_node_is_ready_while_its_own_servers_run_and_are_up_to_date()
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool();
        mon.ReportAll();
        PgStatsResult stats = mon.Do(new() { PgStats = new() }).PgStatsResult;
        MonStatus own = new() { Id = 1, Host = "h0", UpToDate = true, State = MonRecordState.MonMember };
        Assert.Null(Judge("h0"));
        Assert.Matches("osd.0 is down", Judge("h0", server => !server.IsOsd));
        Assert.Matches("mon.1", Judge("h0", server => server.IsOsd));
        Assert.True(stats.Pgs[^1].MembersSeen.Remove(0));
        Assert.Matches("osd.0 is not up to date", Judge("h0"));
        own.UpToDate = false;
        Assert.Matches("mon.1", Judge("h0"));
        Assert.Null(Judge("h1"));

        string? Judge(string node, Func<Server, bool>? runs = null) =>
            Readiness.Judge(node, mon.Map, [own], stats.Pgs, runs ?? (_ => true), out _);
    }

    [Fact]
    public void A_gap_in_the_reports_counts_late_and_a_dead_server_at_once()
    {
        SteadyVerdict verdict = new(0);
        foreach ((int second, string? why, bool isReady) in ((int, string?, bool)[])[(1, null, false),
            (2, "gap", false), (5, null, false), (6, null, true), (25, "gap", true), (26, "gap", false),
            (30, null, true), (31, "dead", false), (32, null, false)])
        {
            Assert.Equal((second, isReady), (second, verdict.Next(why, why == "dead", second * 1000) is null));
            if (isReady) { Assert.Equal(why is null ? second * 1000 : 6000, verdict.ProvenMillis); }
        }
    }

    /// <param name="words">The node, the revision, and all that is unusual.</param>
    private static KubePod MapPod(string[] words, int second) => new(Parse($$"""
        {"metadata": {"name": "{{words[0]}}-{{words[1]}}", "labels": {"controller-revision-hash": "{{words[1]}}"},
                      "deletionTimestamp": {{(words.Contains("ending") ? "1" : "null")}} },
         "spec": {"nodeName": "{{words[0]}}"},
         "status": {"phase": "{{words[^1]}}",
                    "containerStatuses": [{"restartCount": {{(words.Contains("restarting") ? second : 0)}} }],
                    "conditions": [
                      {"type": "fastblock.io/admitted", "status": "{{!words.Contains("gated")}}"},
                      {"type": "ContainersReady", "status": "{{!words.Contains("unready")}}"},
                      {"type": "Ready", "status": "{{!words.Contains("unready") && !words.Contains("gated")}}"}]} }
        """));

    private static KubeValue Parse(string json) => KubeValue.Parse(Encoding.UTF8.GetBytes(json));
}
