using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Tests.Sim.Harness;
using Xunit;

namespace Fastblock.Tests.Unit.Raft;

/// <summary>Goal: the rules for votes of replicas that have cut off a tail. Node 0 has a log that ends at 5@2.
/// </summary>
public sealed class DoubtTests
{
    private const long Later = 100 * RaftNet.ElectionTimeout;

    private static readonly Doubt UpToSeven = Doubt.UpTo(End(2, 7));

    /// <param name="ballots">Of each voter, node 0 first: Granted, Doubtful, Abstained, Removed, or silent.</param>
    [Theory]
    [InlineData("D", true)]
    [InlineData("D-", false)]
    [InlineData("DD", true)]
    [InlineData("GG-", true)]
    [InlineData("DG-", false)]
    [InlineData("GD-", false)]
    [InlineData("GDG", true)]
    [InlineData("DDD", true)]
    [InlineData("DGA", true)]
    [InlineData("GDR", true)]
    [InlineData("DAA", false)]
    [InlineData("DDD-", true)]
    [InlineData("GGD--", false)]
    [InlineData("GGDA-", false)]
    [InlineData("GGDAR", true)]
    [InlineData("DDDD-", true)]
    public void Doubtful_votes_win_only_if_any_one_of_them_may_be_wrong(string ballots, bool wins) =>
        RequireOutcome(new RaftMembers(Ids([.. Enumerable.Range(0, ballots.Length)])), ballots, wins);

    [Theory]
    [InlineData("GDG-", false)]
    [InlineData("GD-G", false)]
    [InlineData("GDGG", true)]
    [InlineData("GG--", true)]
    public void Each_set_of_a_joint_configuration_counts_its_own_doubts(string ballots, bool wins) =>
        RequireOutcome(new RaftMembers(Ids(0, 1, 3), outgoing: Ids(0, 1, 2)), ballots, wins);

    [Theory]
    [InlineData(2, 4, MessageFlags.Reject)]
    [InlineData(2, 6, MessageFlags.Doubt)]
    [InlineData(2, 7, MessageFlags.None)]
    [InlineData(3, 6, MessageFlags.None)]
    public void A_vote_is_doubtful_unless_the_candidate_reaches_the_end(ulong term, ulong index, object flags)
    {
        RaftNode node = Node(Start(UpToSeven));
        Assert.Equal(flags, Ask(node, MessageKind.PreVoteRequest, term: 4, End(term, index)).Flags);
        Assert.Equal(flags, Ask(node, MessageKind.VoteRequest, term: 4, End(term, index)).Flags);
    }

    [Theory]
    [InlineData(false, MessageFlags.Reject)]
    [InlineData(true, MessageFlags.Reject | MessageFlags.Doubt)]
    public void Only_a_replica_that_cannot_lead_abstains(bool needsState, object flags)
    {
        RaftNode node = Node(Start(default) with { NeedsState = needsState });
        RaftMessage reply = Ask(node, MessageKind.PreVoteRequest, term: 70, End(2, 4), MessageFlags.Doubt);
        Assert.Equal(flags, reply.Flags);
        Assert.Equal(needsState ? 69UL : 2, reply.Term.Value);
    }

    [Fact]
    public void A_vote_in_the_tail_is_not_given_again()
    {
        RaftNode node = Node(Start(Doubt.About(new Term(3), new NodeId(2))));
        Assert.True(Ask(node, MessageKind.VoteRequest, term: 3, End(2, 9)).Is(MessageFlags.Reject), "voted twice");
        Assert.Equal(MessageFlags.None, Ask(node, MessageKind.VoteRequest, term: 4, End(2, 9)).Flags);
    }

    [Fact]
    public void A_forgotten_vote_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.CutVoteForgotten, "voted twice", A_vote_in_the_tail_is_not_given_again);

    [Theory]
    [InlineData(2, 1, true)]
    [InlineData(2, 2, false)]
    [InlineData(3, 1, false)]
    public void The_doubt_ends_with_its_entries_or_one_of_a_later_leader(ulong term, int count, bool doubts)
    {
        RaftNode node = Node(Start(UpToSeven));
        RaftMessage append = new()
        {
            Kind = MessageKind.Append,
            From = new NodeId(1),
            Term = new Term(term),
            Index = new LogIndex(5),
            LogTerm = new Term(2),
            EntryCount = count,
        };
        node.Step(in append, [.. Enumerable.Repeat(new EntryMeta(append.Term, EntryKind.Data), count)], Later, new());
        Assert.True(node.IsInDoubt);
        node.OnLogDurable(node.Log.LastIndex, append.Term, Later, new Effects());
        Assert.Equal(doubts, node.IsInDoubt);
    }

    [Theory]
    [InlineData("G-", true)]
    [InlineData("D-", false)]
    [InlineData("DA", true)]
    [InlineData("DR", true)]
    public void One_of_a_pair_goes_on_alone_only_without_doubt_or_without_partner(string ballots, bool goesOn)
    {
        RaftNode node = Candidate(new RaftMembers(Ids(0, 1)), ballots);
        Answer(node, MessageKind.PreVoteReply, ballots);
        Assert.Equal(goesOn, node.MayGoAlone);
    }

    private static LogEnd End(ulong term, ulong index) => new(new Term(term), new LogIndex(index));

    private static NodeId[] Ids(params int[] ids) => Array.ConvertAll(ids, id => new NodeId((uint)id));

    private static RaftStart Start(Doubt doubt) => new()
    {
        Term = new Term(2),
        Log = new RaftLog(new LogIndex(5), new Term(2)),
        Doubt = doubt,
    };

    private static RaftNode Node(RaftStart start, Func<NodeId, bool>? isGone = null) =>
        new(new RaftNet(1, voters: 3).Config(new NodeId(0)), start, new Prng(1), now: 0) { IsGone = isGone };

    private static RaftNode Candidate(RaftMembers members, string ballots)
    {
        RaftStart start = Start(ballots[0] == 'D' ? UpToSeven : default) with { Configs = new ConfigTrack(members) };
        RaftNode node = Node(start, id => ballots[(int)id.Value] == 'R');
        node.OnTimer(Later, new Effects());
        return node;
    }

    /// <summary>Counts the same ballots as pre-votes, and as votes after pre-votes without doubts.</summary>
    private static void RequireOutcome(RaftMembers members, string ballots, bool wins)
    {
        RaftNode node = Candidate(members, ballots);
        Answer(node, MessageKind.PreVoteReply, ballots);
        Assert.Equal(wins, node.Role == RaftRole.Candidate);
        Answer(node, MessageKind.PreVoteReply, new string('G', ballots.Length));
        node.OnHardStateDurable(node.HardStateVersion, Later, new Effects());
        Answer(node, MessageKind.VoteReply, ballots);
        Assert.Equal(wins, node.IsLeader);
    }

    private static void Answer(RaftNode node, MessageKind kind, string ballots)
    {
        for (int voter = 1; voter < ballots.Length; voter++)
        {
            if (ballots[voter] is '-' or 'R') { continue; }
            RaftMessage reply = new() { Kind = kind, From = new NodeId((uint)voter), Term = new Term(3) };
            if (ballots[voter] is 'D' or 'A') { reply.Flags = MessageFlags.Doubt; }
            if (ballots[voter] is 'A')
            {
                reply.Flags |= MessageFlags.Reject;
                reply.Term = node.Term;
            }
            node.Step(in reply, [], Later, new Effects());
        }
    }

    private static RaftMessage Ask(RaftNode node, MessageKind kind, ulong term, LogEnd end,
        MessageFlags flags = default)
    {
        Effects effects = new();
        RaftMessage request = new()
        {
            Kind = kind,
            Flags = flags,
            From = new NodeId(1),
            Term = new Term(term),
            Index = end.Index,
            LogTerm = end.Term,
        };
        node.Step(in request, [], Later, effects);
        node.OnHardStateDurable(node.HardStateVersion, Later, effects);
        Assert.True(effects.Messages.TryPopFront(out RaftMessage reply));
        return reply;
    }
}
