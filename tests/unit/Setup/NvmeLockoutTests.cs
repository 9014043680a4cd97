using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Setup;

/// <summary>Goal: before a gateway restarts, each host that it would refuse is named with its remedy.</summary>
public sealed class NvmeLockoutTests
{
    private const string Bare = "nqn.2014-08.com.example:bare", Secured = "nqn.2014-08.com.example:secured";
    private const string Own = "nqn.2014-08.com.example:own";

    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    public NvmeLockoutTests()
    {
        _ = _mon.Do(new() { SubsystemCreate = new() { Subsystem = "db", Hosts = { Bare, Own } } });
        _ = _mon.Do(new() { SubsystemCreate = new() { Subsystem = "open", AnyHost = true } });
        HostSecretRecord secret = new() { Host = Secured, Secret = ChapSecret.Generate() };
        _ = _mon.Do(new() { HostSecret = new() { Subsystem = "db", Host = secret } });
    }

    [Fact]
    public void Hosts_without_a_secret_are_named() => Assert.Collection(Lines("192.0.2.1:4420"),
        line => Assert.Contains($"subsystem allow db {Bare} --new-secret", line, StringComparison.Ordinal),
        line => Assert.Contains("subsystem deny open any", line, StringComparison.Ordinal),
        line => Assert.Contains("[nvmf] in the.toml", line, StringComparison.Ordinal));

    [Theory]
    [InlineData("192.0.2.1:4420", true, false)]
    [InlineData("127.0.0.1:4420", false, false)]
    [InlineData("192.0.2.1:4420", false, true)]
    public void A_gateway_that_loses_no_host_may_restart(string address, bool hasTrust, bool refusesAlready) =>
        Assert.Empty(Lines(address, hasTrust, refusesAlready));

    [Fact]
    public void A_volume_with_a_reused_number_is_named()
    {
        NamespaceInfo volume = new(7, new(_mon.CreateImage("x").ImageCreateResult.Id), IsReused: true);
        MonChanges changes = new(_mon.Store);
        changes.Put(_mon.Map.Fabrics.Subsystems.First() with { Namespaces = [volume] });
        _mon.Apply(changes);
        string line = Assert.Single(Lines("192.0.2.1:4420", hasTrust: true));
        Assert.Matches("^vol/x .* 'fastblock subsystem remove db 7'", line);
    }

    private List<string> Lines(string address, bool hasTrust = false, bool needsProof = false)
    {
        GatewayAnnounceRequest gateway = new()
        {
            Name = "gw",
            Instance = UuidBytes.ToBytes(Guid.NewGuid()),
            Addresses = { address },
            Host = "h1",
            NeedsProof = needsProof,
        };
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new() { GatewayAnnounce = gateway }).Status);
        return new NvmeLockouts(_mon.Map, Own).At(_mon.Map.Fabrics.Gateways.Single(), hasTrust, "the.toml");
    }
}
