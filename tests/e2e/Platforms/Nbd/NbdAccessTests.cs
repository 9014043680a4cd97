using System;
using System.IO;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Nbd;

/// <summary>Goal: an NBD server serves another user only if the operator has said so, and each refusal names its
/// remedy.</summary>
[Collection(E2eCollection.Name)]
public sealed class NbdAccessTests
{
    private const string User = "54321", Group = "54322";
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    [Needs("setpriv", "qemu-img")]
    public void Another_user_needs_a_group_or_a_trusted_network()
    {
        Shell.RunOrSkip("setpriv", "--reuid", User, "--regid", User, "--clear-groups", "true");
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "256M", "--pgs", "1");
        string address = $"127.0.0.1:{TestPorts.Next()}";
        using (NbdServerProcess strict = Serve(cluster, "--listen", address))
        {
            Shell.Run("qemu-img", "info", $"nbd://{address}").Ok();
            Assert.Equal(OwnerOnly, File.GetUnixFileMode(strict.Socket));
            AssertRefused(Ask($"nbd://{address}", User), "--trust-network");
            AssertRefused(Ask(strict.Uri, Group), "Permission denied");
        }

        address = $"127.0.0.1:{TestPorts.Next()}";
        using NbdServerProcess open =
            Serve(cluster, "--listen", address, "--trust-network", "127.0.0.0/8", "--socket-group", Group);
        Ask($"nbd://{address}", User).Ok();
        Ask(open.Uri, Group).Ok();
        AssertRefused(Ask(open.Uri, User), "Permission denied");
    }

    [Theory]
    [InlineData("--listen 192.0.2.1:0", "give --tls-dir, or --trust-network")]
    [InlineData("--tls off", "give --trust-network")]
    [InlineData("--tls require", "needs a folder with keys")]
    [InlineData("--trust-network 10.0.0.1", "is not a network")]
    [InlineData("--socket-group 0", "needs --socket")]
    [InlineData("--socket s --socket-group no-such-group", "has no group")]
    [InlineData("--writing-connections 0", "must be 1 to 256")]
    public void Wrong_options_are_refused_before_anything_is_opened(string options, string remedy) =>
        StartAlone(options.Split(' ')).Refused(2, remedy);

    [Fact]
    public void An_unknown_mode_of_tls_in_the_file_stops_only_the_NBD_server()
    {
        using TempDirectory folder = new();
        string file = folder.File("fastblock.toml");
        File.WriteAllText(file, "[nbd]\ntls = \"auto\"\n");
        StartAlone("--config", file).Refused(2, "not 'auto': remove it");
        Assert.Empty(ConfigReader.Read(File.ReadAllBytes(file)).Mistakes);
    }

    /// <summary>Runs a server that has no cluster.</summary>
    private static CommandResult StartAlone(params string[] options) => Shell.Fastblock(
        ["nbd", "vol/x", "--mon", $"127.0.0.1:{TestPorts.Next()}", "--listen", "127.0.0.1:0", .. options]);

    /// <summary>Serves in a folder that every user may enter.</summary>
    private static NbdServerProcess Serve(VstartCluster cluster, params string[] options)
    {
        NbdServerProcess server = NbdServerProcess.Start(cluster, "vol/demo", ["--read-only", .. options]);
        Shell.Run("chmod", "755", Path.GetDirectoryName(server.Socket)!).Ok();
        return server;
    }

    private static CommandResult Ask(string uri, string group) =>
        Shell.Run("setpriv", "--reuid", User, "--regid", group, "--clear-groups", "qemu-img", "info", uri);

    private static void AssertRefused(CommandResult result, string words)
    {
        Assert.NotEqual(0, result.Code);
        Assert.Contains(words, result.Error, StringComparison.Ordinal);
    }
}
