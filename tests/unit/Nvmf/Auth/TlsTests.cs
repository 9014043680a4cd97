using System;
using System.Collections.Generic;
using System.Net;
using System.Text;
using Fastblock.Net.Transport;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Auth;

/// <summary>Goal: a host with a TLS key connects only by TLS, with its own key and under its own name.</summary>
public sealed class TlsTests
{
    private const string Key = "NVMeTLSkey-1:01:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:";
    private const string Other = "NVMeTLSkey-1:00:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:";
    private const int NotAllowed = 0x184;

    private static readonly HostName Host = HostName.Number(1), Neighbour = HostName.Number(2);

    private readonly TargetBench _bench = new();

    public TlsTests()
    {
        _bench.Gateway.Serve([TargetBench.Subsystem with
        {
            AnyHost = false,
            Hosts = [Host.Nqn, Neighbour.Nqn],
            Secured = [new SecuredHost(Host.Nqn, HasSecret: false, HasControllerSecret: false, HasTls: true)],
            SecretsVersion = 1,
        }], [new PortRecord(1, new NetAddress(IPAddress.Loopback, 4420))]);
        _bench.Gateway.SetSecrets(TargetBench.Nqn, new SubsystemSecrets(1,
            new Dictionary<string, HostSecrets> { [Host.Nqn] = new(null, null, Read(Key)) }));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public void A_host_uses_its_volume_by_tls(bool isNew, bool isLegacy)
    {
        HostController host = HostController.Connect(() => Connect(Key, isNew, isLegacy), Host, TargetBench.Nqn,
            keepAliveMillis: 0);
        byte[] data = Bytes.Random(3, 1 << 18);
        _ = host.Queues[0].Run(NvmeCommand.Write(1, 5, 512), data).Ok();
        Assert.Equal(data, host.Queues[0].Run(NvmeCommand.Read(1, 5, 512)).Ok().Received);
        _bench.AssertAtRest();
    }

    /// <summary>The mark is the one that the tests of libnvme expect for this key.</summary>
    [Fact]
    public void The_legacy_derivation_is_that_of_libnvme() =>
        Assert.Equal("66GuqV08TsAGII39teWUfwQwizjv06Jy8jOcX3NAAzM=",
            Read(Key).MarkOf("nqn.psk-test-host", "nqn.psk-test-subsys", isLegacy: true));

    [Fact]
    public void Another_key_ends_the_handshake()
    {
        Assert.False(Connect(Other, isNew: false).IsOpen);
        Assert.False(_bench.ConnectByTls($"NVMe0R01 {Neighbour.Nqn} {TargetBench.Nqn}", new byte[32]).IsOpen);
        Assert.False(_bench.ConnectByTls("NVMe0R01", new byte[32]).IsOpen);
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_with_a_key_cannot_connect_without_it_nor_under_another_name()
    {
        Assert.Equal(NotAllowed, HostQueue.Over(_bench.Connect()).Connect(Host, TargetBench.Nqn).Status);
        Assert.Equal(NotAllowed, HostQueue.Over(Connect(Key, false)).Connect(Neighbour, TargetBench.Nqn).Status);
        _ = HostQueue.Over(_bench.Connect()).Connect(Neighbour, TargetBench.Nqn).Ok();
        _bench.AssertAtRest();
    }

    [Theory]
    [InlineData(1, 1, 2)]
    [InlineData(2, 0, 0)]
    public void The_discovery_log_says_which_hosts_need_tls(int number, byte required, byte version)
    {
        const uint Configuration = 0x14, Enable = 1 | (6 << 16) | (4 << 20);
        HostQueue queue = HostQueue.Over(_bench.Connect());
        _ = queue.Connect(HostName.Number(number), Nqns.Discovery).Ok();
        _ = queue.Run(NvmeCommand.SetProperty(Configuration, Enable)).Ok();
        byte[] log = queue.Run(NvmeCommand.GetLog(0x70, 3072)).Ok().Received;
        int entry = log.AsSpan().IndexOf(Encoding.ASCII.GetBytes(TargetBench.Nqn)) - 256;
        Assert.Equal((required, version), (log[entry + 3], log[entry + 768]));
        _bench.AssertAtRest();
    }

    private TlsWire Connect(string key, bool isNew, bool isLegacy = false)
    {
        TlsSecret secret = Read(key);
        string mark = secret.MarkOf(Host.Nqn, TargetBench.Nqn, isLegacy), names = $"{Host.Nqn} {TargetBench.Nqn}";
        string identity = isNew ? $"NVMe1R01 {names} {mark}" : $"NVMe0R01 {names}";
        return _bench.ConnectByTls(identity, secret.KeyOf(Host.Nqn, isNew ? $"01 {mark}" : identity, isLegacy));
    }

    private static TlsSecret Read(string key)
    {
        Assert.Null(TlsSecret.Read(key, out TlsSecret? read));
        return read!;
    }
}
