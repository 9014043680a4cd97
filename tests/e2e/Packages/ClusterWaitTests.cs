using System;
using System.Diagnostics;
using System.IO;
using System.Net.Sockets;
using System.Text;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Packages;

/// <summary>A front end that starts before the monitors, as after a power cut. The test stands in for
/// systemd.</summary>
[Collection(E2eCollection.Name)]
public sealed class ClusterWaitTests
{
    private const string Waiting = "READY=1\nSTATUS=waiting for the cluster\n";

    [Fact]
    public void A_gateway_lets_the_boot_go_on_and_serves_when_the_cluster_comes()
    {
        string folder = TestPackages.NewFolder(), mon = $"127.0.0.1:{TestPorts.Next()}";
        string store = Path.Combine(folder, "mon.img"), path = Path.Combine(folder, "notify");
        _ = Shell.Fastblock("mon", "mkfs", "--device", store, "--mons", mon, "--auth", "optional").Ok();
        string[] gateway = ["nvmf", "--mon", mon, "--listen", $"127.0.0.1:{TestPorts.Next()}", "--timeout", "3"];
        Assert.Equal(7, Shell.Fastblock(gateway).Code); // without a service manager

        using Socket manager = Listen(path);
        using Process server = Shell.Start("env", [$"NOTIFY_SOCKET={path}", Binary.Path, .. gateway]);
        Process? monitor = null;
        try
        {
            Assert.Equal(Waiting, Receive(manager));
            monitor = Shell.Start(Binary.Path, ["mon", "--device", store]);
            Assert.Equal("READY=1\nSTATUS=serving\n", Receive(manager));
        }
        finally
        {
            server.Kill();
            monitor?.Kill();
            monitor?.Dispose();
        }
    }

    [Theory]
    [InlineData("nvmf")]
    [InlineData("nbd")]
    public void A_front_end_that_waits_ends_at_a_signal(string role)
    {
        string path = Path.Combine(TestPackages.NewFolder(), "notify");
        using Socket manager = Listen(path);
        string[] export = role == "nbd" ? ["--socket", $"{path}.nbd"] : [];
        using Process server = Shell.Start("env", [$"NOTIFY_SOCKET={path}", Binary.Path, role, "vol/demo", .. export,
            "--mon", $"127.0.0.1:{TestPorts.Next()}", "--timeout", "0.1"]);
        try
        {
            Assert.Equal(Waiting, Receive(manager));
            Assert.Equal(role == "nbd", File.Exists($"{path}.nbd"));
            _ = Shell.Run("sh", "-c", $"kill {server.Id}").Ok();
            Assert.True(server.WaitForExit(TimeSpan.FromMinutes(2)));
            Assert.Equal(0, server.ExitCode);
        }
        finally { server.Kill(); }
    }

    private static Socket Listen(string path)
    {
        Socket socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.ReceiveTimeout = 120_000;
        socket.Bind(new UnixDomainSocketEndPoint(path));
        return socket;
    }

    private static string Receive(Socket socket)
    {
        byte[] bytes = new byte[4096];
        return Encoding.UTF8.GetString(bytes, 0, socket.Receive(bytes));
    }
}
