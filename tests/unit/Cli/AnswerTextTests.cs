using System;
using Fastblock.Roles.Cli;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Commands say what they have done, and not more.</summary>
public sealed class AnswerTextTests
{
    [Fact]
    public void A_fence_names_the_owner_only_when_there_is_one()
    {
        ImageSpec spec = ImageSpec.Parse("vol/demo");
        ImageInfo image = new() { OwnerGeneration = 4, OwnerDescription = "image fence on a, pid 7" };
        Assert.Contains("a, pid 7 (generation 4) is fenced",
            ImageOwnerCommands.FencedText(spec, image with { Owned = true }), StringComparison.Ordinal);
        string text = ImageOwnerCommands.FencedText(spec, image);
        Assert.Contains("has no owner", text, StringComparison.Ordinal);
        Assert.DoesNotContain("pid 7", text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_scrub_that_has_begun_says_so_and_how_to_follow_it()
    {
        string text = PgScrubCommand.BegunText(256);
        Assert.Contains("256 PGs has begun", text, StringComparison.Ordinal);
        Assert.Contains("fastblock pg ls", text, StringComparison.Ordinal);
        Assert.DoesNotContain("damaged", text, StringComparison.Ordinal);
    }
}
