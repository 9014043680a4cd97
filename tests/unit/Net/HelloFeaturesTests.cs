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

    /// <summary>The masks are those of release 0.4.0. Bit 18 depends on OpenSSL.</summary>
    [Theory]
    [InlineData(nameof(PeerRole.Osd), 0x1_0007_2200_51FCUL)]
    [InlineData(nameof(PeerRole.Mon), 0x7_0824_0313_1800UL)]
    [InlineData(nameof(PeerRole.Client), 0x3_0000_0200_1800UL)]
    public void A_role_announces_all_that_it_did_in_the_previous_release(string role, ulong released)
    {
        byte[] body = new byte[HelloCodec.SizeBytes];
        HelloCodec.Write(body, new Hello { Role = Enum.Parse<PeerRole>(role) });
        Assert.Equal(released, BitConverter.ToUInt64(body, 16));
        Assert.All(Bits, bit => Assert.Equal(0UL, released & (ulong)bit));
    }

    [Fact]
    public void The_manual_has_every_bit()
    {
        string source = File.ReadAllText(RepositoryFiles.PathOf("Net/Transport/HelloFeatures.cs"));
        StringBuilder table = new("| bit | meaning |\n|---|---|\n");
        foreach (HelloFeatures bit in Bits)
        {
            Match summary = Regex.Match(source, $@"<summary>(.{{1,80}})</summary>\s+{bit} =");
            Assert.True(summary.Success, $"{bit} needs a summary of at most 80 characters");
            _ = table.Append($"| {BitOperations.Log2((ulong)bit)} | {summary.Groups[1].Value} |\n");
        }
        GeneratedParts.CheckPart(RepositoryFiles.PathOf("docs/internals/wire-protocol.md"), "features",
            table.ToString());
    }
}
