using System;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.CommandLine;
using Xunit;

namespace Fastblock.Tests.Unit.Net;

/// <summary>Goal: this release works with the hellos of its neighbours, and refuses all others with advice.</summary>
public sealed class LevelsTests
{
    private const ulong ClientOfThirdRelease = (1UL << 11) | (1UL << 12) | (1UL << 25);
    private const ulong ClientOfFourthRelease = ClientOfThirdRelease | (1UL << 48) | (1UL << 49);

    [Theory]
    [InlineData(ClientOfFourthRelease, false)] // I/O
    [InlineData(ClientOfFourthRelease, true)] // to a monitor
    [InlineData(0, true)] // 'doctor', and an OSD to a monitor
    [InlineData(1, false)] // a state transfer
    [InlineData(2, false)] // repairs
    public void Each_connection_of_the_previous_release_is_admitted(ulong features, bool isControl) =>
        Assert.Null(Levels.WhyNot(HelloOf(Levels.Previous, features, isControl)));

    [Theory]
    [InlineData(ClientOfThirdRelease, false)]
    [InlineData(ClientOfThirdRelease, true)]
    [InlineData(0, false)] // the first release marks no control connections
    public void An_older_release_is_refused(ulong features, bool isControl) => Assert.Equal(
        "the client runs a release before 0.4.0, which is too old for 0.5.0: upgrade it to 0.4.0 first",
        Levels.WhyNot(HelloOf(Levels.Previous, features, isControl)));

    [Fact]
    public void Only_the_next_release_is_admitted_of_the_newer_ones()
    {
        Assert.Null(Levels.WhyNot(HelloOf(Levels.Own + 1, 0, isControl: false)));
        Assert.Contains("one release at a time", Levels.WhyNot(HelloOf(Levels.Own + 2, 0, isControl: false)),
            StringComparison.Ordinal);
    }

    [Fact]
    public void The_own_level_names_this_version() => Assert.Equal(
        ProductVersion.Split(ThisAssembly.Version).Numbers.ToString(2), Version.Parse(Levels.OwnRelease).ToString(2));

    private static Hello HelloOf(uint level, ulong features, bool isControl) =>
        new() { Role = PeerRole.Client, Level = level, Features = (HelloFeatures)features, IsControl = isControl };
}
