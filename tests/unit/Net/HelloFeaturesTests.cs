using System;
using System.IO;
using System.Linq;
using System.Numerics;
using System.Text;
using System.Text.RegularExpressions;
using Fastblock.Net.Transport;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.Unit.Net;

/// <summary>Goal: each feature has a bit of its own, released bits stay, and the manual has them all.</summary>
public sealed class HelloFeaturesTests
{
    private static readonly HelloFeatures[] Bits = [.. Enum.GetValues<HelloFeatures>().Where(bit => bit != 0)];

    [Fact]
    public void Each_feature_has_one_bit_of_its_own()
    {
        Assert.All(Bits, bit => Assert.Equal(1, BitOperations.PopCount((ulong)bit)));
        Assert.Equal(Bits, Bits.Distinct());
    }

    [Theory]
    [InlineData(nameof(PeerRole.Osd), 0x41FCUL)]
    [InlineData(nameof(PeerRole.Mon), 0x107_0800UL)]
    [InlineData(nameof(PeerRole.Client), 0x800UL)]
    public void A_role_announces_all_that_it_did_in_the_second_release(string role, ulong released)
    {
        HelloFeatures now = role switch
        {
            nameof(PeerRole.Osd) => AnnouncedFeatures.OfOsd,
            nameof(PeerRole.Mon) => AnnouncedFeatures.OfMon,
            _ => AnnouncedFeatures.OfClient,
        };
        Assert.Equal(released, (ulong)now & released);
    }

    [Fact]
    public void The_manual_has_every_bit()
    {
        string source = File.ReadAllText(RepositoryFiles.PathOf("Net/Transport/HelloFeatures.cs"));
        StringBuilder table = new("| bit | announced by | meaning |\n|---|---|---|\n");
        foreach (HelloFeatures bit in Bits)
        {
            Match summary = Regex.Match(source, $@"<summary>(.{{1,80}})</summary>\s+{bit} =");
            Assert.True(summary.Success, $"{bit} needs a summary of at most 80 characters");
            string roles = AnnouncedFeatures.RolesOf(bit) is [_, ..] always ? string.Join(", ", always) : "see above";
            _ = table.Append($"| {BitOperations.Log2((ulong)bit)} | {roles} | {summary.Groups[1].Value} |\n");
        }
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs/internals/wire-protocol.md"), "features",
            table.ToString());
    }
}
