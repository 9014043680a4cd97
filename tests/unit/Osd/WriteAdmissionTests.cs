using System;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>The rows of the leader's table of request, state and answer.</summary>
public sealed class WriteAdmissionTests
{
    [Theory]
    [InlineData("Data", "None", "Ok")]
    [InlineData("Data", "Full", "Again")]
    [InlineData("Data", "Full, WaitedLong", "NoSpace")]
    [InlineData("Data", "Marked", "NoSpace")]
    [InlineData("Data", "OverQuota", "NoSpace")]
    [InlineData("Relief", "Full, Marked, OverQuota", "Ok")]
    [InlineData("Relief", "OverQuota, Overdrawn", "NoSpace")]
    [InlineData("Overwrite", "OverQuota, Overdrawn", "Ok")]
    [InlineData("Nothing", "OverQuota, Overdrawn", "Ok")]
    [InlineData("Relief", "Full, NoRelief", "Again")]
    [InlineData("Relief", "Full, NoRelief, OverQuota", "Again")]
    [InlineData("Relief", "Full, NoRelief, Marked", "NoSpace")]
    [InlineData("Relief", "Full, NoRelief, WaitedLong", "NoSpace")]
    [InlineData("Overwrite", "Full, Marked, OverQuota, NoRelief", "Ok")]
    [InlineData("Overwrite", "Full, Overbooked", "Again")]
    [InlineData("Overwrite", "Full, Overbooked, Marked", "NoSpace")]
    [InlineData("Overwrite", "Full, Overbooked, Marked, MajorityHasRoom", "Again")]
    [InlineData("Overwrite", "Full, Overbooked, MajorityHasRoom, WaitedLong", "NoSpace")]
    [InlineData("Nothing", "Full, Marked, OverQuota, NoRelief, Overbooked, WaitedLong", "Ok")]
    public void A_change_gets_the_answer_of_its_row(string need, string facts, string answer) => Assert.Equal(
        Enum.Parse<DataStatus>(answer),
        WriteAdmission.Decide(Enum.Parse<WriteAdmission.Need>(need), Enum.Parse<WriteAdmission.Facts>(facts)));
}
