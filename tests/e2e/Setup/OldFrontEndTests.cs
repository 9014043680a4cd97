using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Net.Transport;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>Goal: 'restart' names the front ends of the previous release that this one would lock out.</summary>
[Collection(E2eCollection.Name)]
public sealed class OldFrontEndTests
{
    [NeedsRelease(Levels.PreviousRelease, "ip", "nft", "nsenter", "unshare", "git")]
    public void Each_is_named_with_its_remedy_however_its_line_is_ordered()
    {
        using TempDirectory folder = new();
        using NetLab net = NetLab.Create(["h1"]); // ends the servers, too
        LabHost host = new(net, folder.File(""), "h1");
        _ = host.Do(["init", .. host.Wishes, "--shards", "1"]).Ok();
        _ = host.Cli("pool", "create", "vol", "--replicas", "1", "--pgs", "1").Ok();
        string[] lines =
        [
            $"nvmf vol/a --listen {host.Address}:4421", $"nvmf --listen {host.Address}:4422 vol/b",
            "nvmf vol/c --listen 127.0.0.1:4423 --nqn nqn.2026-01.com.example:c", "nbd vol/d --tls off",
        ];
        string[] enter = net.Enter("h1");
        List<Process> servers = [];
        foreach (string line in lines)
        {
            _ = host.Cli("image", "create", Regex.Match(line, "vol/.").Value, "--size", "1M").Ok();
            servers.Add(Shell.Start(enter[0], [.. enter[1..], TestPackages.Released(Levels.PreviousRelease),
                .. line.Split(' '), "--config", host.Files.Config, "--metrics", $"127.0.0.1:{9900 + servers.Count}"]));
        }
        // The gateways of one host share a row.
        Shell.Until("the front ends to report", () =>
            Regex.Count(host.Cli("versions").Output, Regex.Escape(Levels.PreviousRelease)) >= 2);

        CommandResult restart = host.Do("restart").Ok();
        string told = restart.Output + restart.Error;
        Assert.All(servers, one => Assert.Equal("", one.HasExited ? one.StandardError.ReadToEnd() : ""));
        Assert.Equal([true, true, false, true], servers.Select(one => told.Contains($"(pid {one.Id})")));
        Assert.All(["vol/a would get another NQN", "hosts of vol/b have no secret", "auto or off"],
            remedy => Assert.Contains(remedy, told));
        servers.ForEach(server => server.Dispose());
    }
}
