using System;
using System.Net;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Net;

public sealed class TrustedNetworksTests
{
    [Theory]
    [InlineData("10.0.0.7", true)]
    [InlineData("::ffff:10.0.0.7", true)]
    [InlineData("fd00::7", true)]
    [InlineData("10.0.1.7", false)]
    [InlineData("127.0.0.1", false)]
    [InlineData("fd01::7", false)]
    public void Only_addresses_in_one_of_the_networks_are_trusted(string address, bool isTrusted)
    {
        Assert.Equal(isTrusted, TrustedNetworks.Parse(["10.0.0.1/24", "fd00::/64"]).Contains(IPAddress.Parse(address)));
        Assert.False(TrustedNetworks.None.Contains(IPAddress.Parse(address)));
    }

    [Fact]
    public void The_option_replaces_the_setting()
    {
        Assert.Equal("10.1.0.0/16", TrustedNetworks.Of(["10.1.0.0/16"], ["10.2.0.0/16"]).ToString());
        Assert.Equal("10.2.0.0/16", TrustedNetworks.Of([], ["10.2.0.0/16"]).ToString());
    }

    [Theory]
    [InlineData("10.0.0.1")]
    [InlineData("10.1/16")]
    [InlineData("10.0.0.0/33")]
    [InlineData("")]
    public void A_text_that_is_no_network_is_refused(string text)
    {
        OperatorException refusal = Assert.Throws<OperatorException>(() => TrustedNetworks.Parse([text]));
        Assert.StartsWith($"--trust-network: '{text}' is not a network", refusal.Message, StringComparison.Ordinal);
    }
}
