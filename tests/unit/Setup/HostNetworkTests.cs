using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using Fastblock.Net.Transport;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>Networks in place of addresses, and the configuration that uses them.</summary>
public sealed class HostNetworkTests
{
    private static List<(IPAddress, int)> Own(params string[] texts) => [.. Array.ConvertAll(texts,
        text => (IPAddress.Parse(text.Split('/')[0]), int.Parse(text.Split('/')[1], null)))];

    [Theory]
    [InlineData("10.0.0.0/24:7400-7499", "10.0.0.0/24 7400 7499")]
    [InlineData("10.1.2.3/13", "10.0.0.0/13 9 9")]
    [InlineData("[fd00::5/64]:7400", "fd00::/64 7400 7400")]
    [InlineData("fd00::/64", "fd00::/64 9 9")]
    [InlineData("10.0.0.1:7400-7400", " 7400 7400")]
    [InlineData("[::1]:0", " 0 0")]
    [InlineData("10.0.0.0/33:1", null)]
    [InlineData("10.0/8:1", null)]
    [InlineData("10.0.0.0/:1", null)]
    [InlineData("10.0.0.0/24:7499-7400", null)]
    [InlineData("10.0.0.0/24:0-9", null)]
    [InlineData("10.0.0.0/24:1-70000", null)]
    [InlineData("10.0.0.1-9", null)]
    [InlineData("fd00::/64:74", null)]
    [InlineData("/24", null)]
    [InlineData("", null)]
    public void A_place_is_an_address_or_a_network_with_a_port_or_a_range(string text, string? meant) =>
        Assert.Equal(meant, ListenPlace.TryParse(text, 9, out ListenPlace? place)
            ? $"{place.Network} {place.First.Port} {place.LastPort}" : null);

    [Fact]
    public void A_network_stands_for_the_address_of_this_machine()
    {
        Assert.Equal("127.0.0.1:7400", ListenPlace.Here("127.0.0.0/8:7400-7499", 0, "place").First.ToString());
        // Not a usage error: a unit would not be started again.
        Assert.Equal(ExitCode.Failed,
            Assert.Throws<OperatorException>(() => ListenPlace.Here("240.1.2.0/24:1", 0, "place")).Code);
    }

    [Fact]
    public void The_network_is_chosen_only_if_there_is_one()
    {
        string[] one = ["127.0.0.1/8", "169.254.3.3/16", "10.0.0.5/24", "10.0.0.99/32", "fe80::1/64", "fd00::5/64"];
        Assert.Equal("10.0.0.5", HostNetwork.Only(Own(one)).Address.ToString());
        Assert.Equal("fd00::/64", HostNetwork.Only(Own("::1/128", "fd00::5/64")).Network.ToString());
        List<(IPAddress, int)> two = Own([.. one, "192.168.1.2/24"]);
        Assert.Contains("10.0.0.0/24, fd00::/64, 192.168.1.0/24",
            Assert.Throws<OperatorException>(() => HostNetwork.Only(two)).Message, StringComparison.Ordinal);
        Assert.Equal("192.168.1.2", HostNetwork.Named("192.168.0.0/16", "--network", two).Address.ToString());
        Assert.Equal("10.0.0.0/24", HostNetwork.Named("10.0.0.5", "--network", two).Network.ToString());
        foreach (string wrong in (string[])["10.0.1.0/24", "10.0.0.6", "eth0", "0.0.0.0/0", "fe80::/64"])
        {
            _ = Assert.Throws<OperatorException>(() => HostNetwork.Named(wrong, "--network", two));
        }
    }

    [Theory]
    [InlineData("10.0.0.0/24", "10.0.0.0/24:7400-7499")]
    [InlineData("fd00::/64", "[fd00::/64]:7400-7499")]
    public void The_configuration_takes_its_monitors_from_their_file(string network, string place)
    {
        HostLayout files = new(Directory.CreateTempSubdirectory("fbhost").FullName);
        try
        {
            HostLayout.MakeFolder(files.Etc);
            HostLayout.MakeFolder(files.Lib);
            Assert.True(Subnet.TryParse(network, out Subnet? subnet));
            string text = HostConfig.TextOf(files, subnet, subnet);
            HostLayout.Write(files.Config, text, HostLayout.ForAll);
            FastblockConfig Read(string more = "") =>
                CommonOptions.ConfigOf(CommandTree.Root.Parse($"status --config {files.Config} {more}"));
            Assert.Equal(place, Read().Osd.PublicAddress);
            Assert.Null(Read().Cluster.KeyPlaces!.Mons);

            MonsFile.Write(files.Mons, ["10.0.0.1:7300", "10.0.0.2:7300"]);
            File.AppendAllText(files.Mons, "\0garbage\n");
            Assert.Equal(["10.0.0.1:7300", "10.0.0.2:7300"], Read().Cluster.Mons);
            Assert.Equal(["10.0.0.7"], Read("--mon 10.0.0.7").Cluster.Mons);
            File.WriteAllText(files.Config, text.Replace("[cluster]",
                "[cluster]\nmons = [\"10.0.0.2:7300\", \"mon.example\"]", StringComparison.Ordinal));
            Assert.Equal(["10.0.0.1:7300", "10.0.0.2:7300", "mon.example"], Read().Cluster.Mons);
        }
        finally { Directory.Delete(files.Root, recursive: true); }
    }
}
