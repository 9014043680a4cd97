using System;
using System.Linq;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: the log tells which commands a host misses, and a host that repeats them does not fill it.</summary>
public sealed class RefusalLogTests
{
    [Fact]
    public void A_refused_command_is_logged_once_for_each_host_and_kind()
    {
        TargetBench bench = new();
        foreach (int number in (int[])[1, 2, 1]) // the first host comes again, with another controller
        {
            HostQueue queue = bench.Host(number).Queues[0];
            foreach (byte opcode in (byte[])[0x80, 0x84, 0x80])
            {
                Assert.NotEqual(0, queue.Run(NvmeCommand.Any(opcode, nsid: 1)).Status);
            }
        }
        string[] expected = [LineOf(1, "80"), LineOf(1, "84"), LineOf(2, "80"), LineOf(2, "84")];
        Assert.Equal(expected, bench.Lines.Where(line => line.Contains("was refused", StringComparison.Ordinal))
            .Select(line => line[line.IndexOf("host ", StringComparison.Ordinal)..].TrimEnd()));
    }

    private static string LineOf(int host, string opcode) => $"host {HostName.Number(host).Nqn}: I/O command {opcode}h "
        + "was refused with status 001h; further ones are not logged";
}
