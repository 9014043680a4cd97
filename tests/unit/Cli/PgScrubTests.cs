using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>When <c>pg scrub --wait</c> takes a PG for scrubbed.</summary>
public sealed class PgScrubTests
{
    private readonly PgStatus _before = new() { HasLeader = true, ScrubbedMs = 1000 };

    [Fact]
    public void A_pass_has_ended_when_the_leader_tells_another_time() =>
        Assert.True(PgScrubCommand.HasEnded(_before, new PgStatus { HasLeader = true, ScrubbedMs = 2000 }));

    [Theory]
    [InlineData(0, 1000, false)]
    [InlineData(1, 1000, true)]
    [InlineData(1, 2000, false)]
    public void A_new_leader_is_asked_unless_the_pass_has_ended(uint term, uint scrubbed, bool isAsked) => Assert.Equal(
        isAsked, PgScrubCommand.IsForgotten(_before, new() { HasLeader = true, Term = term, ScrubbedMs = scrubbed }));

    [Fact]
    public void A_child_is_asked_and_its_inherited_pass_does_not_count()
    {
        SortedDictionary<ulong, PgStatus> before = [];
        PgStatus child = new() { Pg = 7, HasLeader = true, Term = 2, ScrubbedMs = 1000 };
        PgScrubCommand.NoteNew(before, new PgStatus { Pg = 7 });
        PgScrubCommand.NoteNew(before, child);
        Assert.True(PgScrubCommand.IsForgotten(before[7], child));
    }

    [Fact]
    public void A_pg_that_has_lost_its_leader_has_not_been_scrubbed()
    {
        Assert.False(PgScrubCommand.HasEnded(_before, new PgStatus()));
        Assert.False(PgScrubCommand.HasEnded(_before, _before));
    }
}
