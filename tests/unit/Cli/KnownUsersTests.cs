using Fastblock.Net.Transport;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Cli;

/// <summary>Goal: a mistyped name never passes while it leaves a user of the image alone, not even in an
/// upgrade.</summary>
public sealed class KnownUsersTests
{
    [Theory]
    [InlineData(Levels.Own, "host1", "host1", true)]
    [InlineData(Levels.Own, "host1", "host7", false)]
    [InlineData(Levels.Own, null, "host7", false)]
    [InlineData(Levels.Previous, "host1", "host7", false)]
    [InlineData(Levels.Previous, null, "host7", true)]
    public void An_unknown_name_passes_only_where_it_may_be_a_repetition_and_misses_nobody(uint level, string? attached,
        string given, bool passes)
    {
        ImageInfo image = new();
        if (attached is not null)
        {
            image = image with { Attachments = image.Attachments.With(new() { Host = attached, Number = 1 }) };
        }
        KnownUsers users = new(image, ImageSpec.Parse("vol/a"));
        if (passes) { Check(); }
        else { Assert.Equal(ExitCode.NotFound, Assert.Throws<OperatorException>(Check).Code); }

        void Check() => users.RequireKnown(new WriterChoice(given), new ClusterInfo { Level = level }, "advice");
    }
}
