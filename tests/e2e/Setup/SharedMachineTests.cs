using System;
using System.IO;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>Goal: a command leaves alone what belongs to other hosts and other users of the same machine.</summary>
[Collection(E2eCollection.Name)]
public sealed class SharedMachineTests
{
    /// <summary>As in containers that share their process ids: the servers of both have the same arguments.</summary>
    [Needs("ip", "nft", "nsenter", "unshare")]
    public void A_host_does_not_take_the_servers_of_another_with_the_same_paths_for_its_own()
    {
        string folder = TestPackages.NewFolder(), root = Directory.CreateDirectory($"{folder}/root").FullName;
        using NetLab net = NetLab.Create(["h1", "h2"]); // ends the servers, too
        CommandResult On(string host, params string[] arguments) => Shell.Run(net.Enter(host)[0],
        [
            .. net.Enter(host)[1..], "unshare", "--mount", "sh", "-c",
            "mkdir -p \"$0\" && mount --bind \"$0\" \"$1\" && shift && exec \"$@\"", $"{folder}/{host}", root,
            Binary.Path, .. arguments,
        ]);
        string[] init = ["init", "--disks", "none", "--yes", "--root", root, "--host"];
        string[] status = ["mon", "ls", "--config", $"{root}/etc/fastblock/fastblock.toml"];

        Assert.Contains("its holder can take the whole cluster", On("h1", [.. init, "h1"]).Ok().Output,
            StringComparison.Ordinal);
        _ = On("h2", [.. init, "h2"]).Ok();
        _ = On("h2", status).Ok();
        File.Delete($"{folder}/h2/var/log/fastblock/mon.pid"); // so the server is looked for
        _ = On("h2", "leave", "--force", "--yes", "--root", root).Ok();
        _ = On("h1", status).Ok();
        Assert.Matches("when_full.*wait", On("h1", ["config", "ls", "vhost", .. status[2..]]).Ok().Output);
    }

    [Needs("chown")]
    public void Root_obeys_the_configuration_of_another_user_only_if_it_is_named_or_that_user_called_sudo()
    {
        string folder = TestPackages.NewFolder(), file = $"{folder}/fastblock.toml";
        File.WriteAllText(file, "no_such_setting = 1\n");
        Shell.RunOrSkip("chown", "54321", file);
        string Said(string caller, params string[] options) => Shell.Run("env",
        [
            $"--chdir={folder}", $"SUDO_UID={caller}", Binary.Path, "status", "--mon",
            $"127.0.0.1:{TestPorts.Next()}", "--timeout", "0.1", .. options,
        ]).Error;

        Assert.DoesNotMatch("no_such_setting", Said("0"));
        Assert.Matches("no_such_setting", Said("54321"));
        Assert.Matches("no_such_setting", Said("0", "--config", file));
        File.Move(file, $"{folder}/fastblock.key");
        Assert.Matches("fastblock.key belongs to another user", Said("0"));
    }
}
