using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Auth;

/// <summary>Goal: outside of the trusted networks, a host gets nothing without a secret.</summary>
public sealed class UntrustedHostTests
{
    private const int NotAllowed = 0x184, WrongSecret = 1;

    private static readonly HostName Host = HostName.Number(1), Other = HostName.Number(2);

    private readonly TargetBench _bench = new() { IsTrusted = false };
    private readonly string _secret = ChapSecret.Generate();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_name_alone_is_refused_but_the_host_may_try_again(bool isListed)
    {
        _bench.Gateway.Serve([TargetBench.Subsystem with { AnyHost = !isListed, Hosts = [Host.Nqn] }], []);
        HostIo refused = HostQueue.Over(_bench.Connect()).Connect(Host, TargetBench.Nqn);
        Assert.Equal(NotAllowed, refused.Status);
        Assert.False(refused.DoNotRetry);
        Assert.Contains(_bench.Lines, line => line.Contains("trust_network", StringComparison.Ordinal));
        _bench.IsTrusted = true;
        _ = _bench.Host();
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_gateway_that_believes_a_name_is_noticed() =>
        _ = Defect.MustBeNoticed(SabotageKind.NvmeHostBelieved, $"{NotAllowed}",
            () => new UntrustedHostTests().A_name_alone_is_refused_but_the_host_may_try_again(isListed: true));

    [Fact]
    public void No_queue_joins_the_controller_of_a_trusted_host()
    {
        _bench.IsTrusted = true;
        HostController trusted = _bench.Host();
        HostController waiting = HostController.Connect(_bench.Connect, Other, TargetBench.Nqn, queues: 0);
        _bench.IsTrusted = false;
        HostIo joined = HostQueue.Over(_bench.Connect()).Connect(Other, TargetBench.Nqn, queue: 1, waiting.Id);
        Assert.Equal(NotAllowed, joined.Status);
        _ = trusted.Queues[0].Run(NvmeCommand.Read(1, 0, 1)).Ok();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_first_secret_of_a_host_ends_the_connections_that_came_without_it(bool isTlsKey)
    {
        _bench.IsTrusted = true;
        HostController believed = HostController.Connect(_bench.Connect, Host, TargetBench.Nqn, keepAliveMillis: 0);
        HostController other = HostController.Connect(_bench.Connect, Other, TargetBench.Nqn, keepAliveMillis: 0);
        SubsystemInfo subsystem = TargetBench.Subsystem with
        {
            Hosts = [Host.Nqn],
            Secured = [new SecuredHost(Host.Nqn, HasSecret: !isTlsKey, HasControllerSecret: false, HasTls: isTlsKey)],
            SecretsVersion = 1,
        };
        _bench.Gateway.Serve([subsystem], _bench.Gateway.Ports);
        Assert.Contains(_bench.Lines, line => line.Contains("connected without", StringComparison.Ordinal));
        Assert.Null(believed.Admin.Ending());
        Assert.Null(believed.Queues[0].Ending());
        _ = other.Queues[0].Run(NvmeCommand.Read(1, 0, 1)).Ok();
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_connection_that_outlives_the_first_secret_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.BelievedHostStays, "Contains",
            () => The_first_secret_of_a_host_ends_the_connections_that_came_without_it(isTlsKey: false));

    [Fact]
    public void A_host_with_a_secret_is_served_and_only_it_discovers_the_subsystem()
    {
        SubsystemInfo subsystem = TargetBench.Subsystem with
        {
            Hosts = [Host.Nqn],
            Secured = [new SecuredHost(Host.Nqn, HasSecret: true, HasControllerSecret: false, HasTls: false)],
            SecretsVersion = 1,
        };
        _bench.Gateway.Serve([subsystem], _bench.Gateway.Ports);
        _bench.Gateway.SetSecrets(TargetBench.Nqn,
            new SubsystemSecrets(1, new Dictionary<string, HostSecrets> { [Host.Nqn] = Secrets() }));
        WriteAs(Host);
        Assert.Equal(1, DiscoveredBy(Host));
        Assert.Equal(0, DiscoveredBy(Other));
        Assert.Equal(NotAllowed, HostQueue.Over(_bench.Connect()).Connect(Other, TargetBench.Nqn).Status);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Every_host_needs_the_secret_of_a_single_image(bool isTrusted)
    {
        _bench.IsTrusted = isTrusted;
        _bench.Gateway.Options = _bench.Gateway.Options with { SecretOfAll = Secrets() };
        WriteAs(Host);
        WriteAs(Other);
        HostQueue queue = HostQueue.Over(_bench.Connect());
        _ = queue.Connect(Host, TargetBench.Nqn).Ok();
        Assert.Equal(WrongSecret, new ProvingHost(Host.Nqn, TargetBench.Nqn, ChapSecret.Generate()).Prove(queue));
    }

    private HostSecrets Secrets()
    {
        Assert.Null(ChapSecret.Read(_secret, out ChapSecret? secret));
        return new HostSecrets(secret, Controller: null, Tls: null);
    }

    private void WriteAs(HostName name)
    {
        HostController host = HostController.Connect(_bench.Connect, name, TargetBench.Nqn, keepAliveMillis: 0,
            proof: new ProvingHost(name.Nqn, TargetBench.Nqn, _secret));
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 0, 1), new byte[512]).Ok();
    }

    private int DiscoveredBy(HostName host)
    {
        HostQueue queue = HostQueue.Over(_bench.Connect());
        _ = queue.Connect(host, Nqns.Discovery).Ok();
        _ = queue.Run(NvmeCommand.SetProperty(0x14, 1)).Ok();
        return queue.Run(NvmeCommand.GetLog(0x70, 4096)).Ok().Received[8];
    }
}
