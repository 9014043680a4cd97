using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: when a host has got exclusive access, the PGs have the epoch by which they refuse other gateways.
/// </summary>
[Collection(E2eCollection.Name)]
public sealed class NvmfReservationTests
{
    private const int ExclusiveAccess = 2;

    [Fact]
    public void The_PGs_log_a_reservation_for_exclusive_access_and_its_holder_goes_on()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "256M", "--pgs", "2");
        HostName name = HostName.Number(1);
        cluster.Cli("image", "create", "vol/disk", "--size", "16M").Ok();
        string nqn = cluster.Cli("subsystem", "create", "db", "--allow", name.Nqn, "--no-secret", "--json").Json()
            .GetProperty("nqn").GetString()!;
        cluster.Cli("subsystem", "add", "db", "vol/disk").Ok();
        using NvmfProcess gateway = new(cluster, "a");
        IPEndPoint address = new(IPAddress.Loopback, gateway.Port);
        using SocketWire admin = new(address), io = new(address);
        Queue<SocketWire> wires = new([admin, io]);
        HostQueue queue = HostController.Connect(wires.Dequeue, name, nqn, keepAliveMillis: 0).Queues[0];
        Shell.Until("the volume", () => queue.Run(NvmeCommand.Write(1, 0, 8), new byte[4096]).Status == 0);

        _ = queue.Run(NvmeCommand.Register(1, action: 0), NvmeCommand.Keys(0, 5)).Ok();
        _ = queue.Run(NvmeCommand.Acquire(1, action: 0, ExclusiveAccess), NvmeCommand.Keys(5)).Ok();
        _ = queue.Run(NvmeCommand.Read(1, 0, 8)).Ok();
        cluster.Kill("osd.0"); // an orderly end may drop the entries
        string log = Shell.Fastblock("inspect", Path.Combine(cluster.Root, "osd.0.img"), "--records").Ok().Output;
        Assert.Contains("Withdrawal", log, StringComparison.Ordinal);
    }
}
