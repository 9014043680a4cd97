using System;
using System.Linq;
using System.Text;
using Fastblock.Net.Transport;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>A gateway that listens on all addresses names the one at which it is asked.</summary>
public sealed class DiscoveryTests
{
    [Theory]
    [InlineData("10.0.0.1", "192.0.2.1:8009", "192.0.2.1 192.0.2.1 10.0.0.2")]
    [InlineData("127.0.0.1", "192.0.2.1:8009", "192.0.2.1 192.0.2.1 10.0.0.2")]
    [InlineData("10.0.0.1", "[2001:db8::1]:8009", "2001:db8::1 2001:db8::1 10.0.0.2")]
    public void The_own_address_is_the_one_that_was_asked(string recorded, string asked, string told)
    {
        TargetBench bench = new();
        NetAddress own = Address(recorded);
        bench.Gateway.Wildcards.Add(Address("0.0.0.0"), own);
        bench.Gateway.Wildcards.Add(Address("[::]"), own);
        bench.Gateway.Serve([TargetBench.Subsystem], [new(257, own), new(258, own), new(513, Address("10.0.0.2"))]);
        HostQueue queue = HostQueue.Over(bench.ConnectAt(new PortRecord(1, Address(asked))));
        _ = queue.Connect(HostName.Number(1), Nqns.Discovery).Ok();
        _ = queue.Run(NvmeCommand.SetProperty(0x14, 1)).Ok();
        byte[] log = queue.Run(NvmeCommand.GetLog(0x70, 8192)).Ok().Received;
        Assert.Equal(told, string.Join(' ', Enumerable.Range(1, log[8])
            .Select(entry => Encoding.ASCII.GetString(log, (entry * 1024) + 512, 256).Trim())));
        bench.AssertAtRest();
    }

    private static NetAddress Address(string text) =>
        NetAddress.TryParse(text, 4420, out NetAddress? address) ? address : throw new ArgumentException(text);
}
