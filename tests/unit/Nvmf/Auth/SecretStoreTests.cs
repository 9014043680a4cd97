using System;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Fabrics;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Mon;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Auth;

/// <summary>Secrets of NVMe hosts: the map says who has one, and nothing else does.</summary>
public sealed class SecretStoreTests
{
    private const string Host = "nqn.2014-08.com.example:b";
    private const string Secret = "DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:";
    private const string Other = "DHHC-1:01:AQgPFh0kKzI5QEdOVVxjanF4f4aNlJuiqbC3vsXM09pl1OOC:";
    private const string Revived = "a replaced secret is valid again";
    private const string Tls = "NVMeTLSkey-1:01:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:";

    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    public SecretStoreTests() => Create();

    private SubsystemInfo Db => _mon.Map.Fabrics.Subsystems.Single();

    [Fact]
    public void A_host_with_a_secret_is_named_in_the_map_without_it()
    {
        Assert.Equal(ControlStatus.StatusOk, Allow(Secret).Status);
        Assert.Equal(ControlStatus.StatusOk, Allow(tls: Tls).Status); // the first secret stays
        Assert.True(Db.Admits(Host));
        Assert.Equal([new SecuredHost(Host, true, false, true)], Db.Secured);
        HostSecretsRecord secrets = Secrets();
        Assert.Equal((Db.SecretsVersion, Secret, Tls),
            (secrets.Version, secrets.Hosts[0].Secret, secrets.Hosts[0].TlsKey));
        foreach ((string key, StoreValue value) in _mon.Store.Values)
        {
            Assert.Equal(key.StartsWith("secret/nvme/", StringComparison.Ordinal),
                Encoding.ASCII.GetString(value.Bytes).Contains(Secret, StringComparison.Ordinal));
        }
    }

    [Fact]
    public void The_second_of_two_first_secrets_is_refused()
    {
        Assert.Equal(ControlStatus.StatusOk, AllowFirst(Secret));
        Assert.Equal(ControlStatus.StatusExists, AllowFirst(Other));
        Assert.Equal(Secret, Secrets().Hosts.Single().Secret);

        ControlStatus AllowFirst(string secret) => _mon.Do(new()
        {
            HostSecret = new() { Subsystem = "db", Host = new() { Host = Host, Secret = secret }, IfNone = true },
        }).Status;
    }

    /// <summary>An older gateway would believe every host that it finds among the others.</summary>
    [Fact]
    public void Older_versions_do_not_know_a_host_with_a_secret()
    {
        _ = Allow(Secret);
        Assert.Empty(SubsystemRecord.Parser.ParseFrom(Db.ToBytes()).Hosts);
    }

    [Fact]
    public void A_secret_goes_with_its_host_and_with_the_subsystem()
    {
        _ = Allow(Secret);
        ulong version = Db.SecretsVersion;
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(new ControlRequest
        {
            SubsystemHost = new SubsystemHostRequest { Subsystem = "db", Host = Host, Deny = true },
        }).Status);
        Assert.False(Db.Admits(Host));
        Assert.Empty(Secrets().Hosts);
        Assert.True(Db.SecretsVersion > version);
        _ = Allow(Secret);
        version = Db.SecretsVersion;
        _ = _mon.Do(new ControlRequest { SubsystemRemove = new SubsystemRemoveRequest { Subsystem = "db" } });
        Assert.DoesNotContain(_mon.Store.Values, one => one.Key.StartsWith("secret/nvme/", StringComparison.Ordinal));
        Create();
        _ = Allow(Other);
        Assert.True(Db.SecretsVersion > version); // else gateways would keep the old one
    }

    [Fact]
    public void A_recovery_revives_no_secret_that_was_replaced()
    {
        _ = Allow(Secret);
        Assert.Empty(_mon.Store.Copy().WithoutSecrets(_mon.Store));
        ReplaceSecretAndRecover();
        Assert.True(Secrets().Hosts.Count == 0, Revived);
        _ = Assert.Single(_mon.Store.Copy().WithoutSecrets(_mon.Store));
        Assert.Equal(ControlStatus.StatusOk, Allow(Other).Status);
        Assert.Equal(Other, Secrets().Hosts.Single().Secret);
    }

    [Fact]
    public void A_revived_secret_is_noticed() =>
        Defect.MustBeNoticed(SabotageKind.OldSecretsServed, Revived, A_recovery_revives_no_secret_that_was_replaced);

    [Fact]
    public void A_host_whose_secrets_were_lost_still_has_to_prove_as_much()
    {
        _ = Allow(Secret, tls: Tls);
        ReplaceSecretAndRecover();
        HostSecretRecord another = new() { Host = "nqn.2014-08.com.example:c", Secret = Secret };
        Assert.Equal("", _mon.Do(new() { HostSecret = new() { Subsystem = "db", Host = another } }).Text);
        Assert.Equal(new SecuredHost(Host, true, false, true), Db.Secured[0]);
        Assert.False(Db.BelievesHosts);
        Assert.Contains("TLS key", Allow(Other).Text, StringComparison.Ordinal);
        Assert.Equal(ControlStatus.StatusOk, Allow(Other, tls: Tls).Status);
    }

    [Fact]
    public void Wrong_secrets_are_refused_without_showing_them()
    {
        foreach (ControlReply reply in (ControlReply[])[Allow("DHHC-1:00:abc:"), Allow(Secret[..^3] + "x:"), Allow(),
            Allow(own: Secret), Allow(tls: Secret)])
        {
            Assert.Equal(ControlStatus.StatusInvalid, reply.Status);
            Assert.DoesNotContain("AAcO", reply.Text, StringComparison.Ordinal);
        }
        Assert.Empty(Db.Hosts);
    }

    private void Create() => _ = _mon.Do(new ControlRequest
    {
        SubsystemCreate = new SubsystemCreateRequest { Subsystem = "db" },
    });

    private ControlReply Allow(string secret = "", string own = "", string tls = "") => _mon.Do(new ControlRequest
    {
        HostSecret = new HostSecretRequest
        {
            Subsystem = "db",
            Host = new HostSecretRecord { Host = Host, Secret = secret, ControllerSecret = own, TlsKey = tls },
        },
    });

    private HostSecretsRecord Secrets() => _mon.Do(new ControlRequest
    {
        HostSecrets = new HostSecretsRequest { Subsystem = "db" },
    }).HostSecretsResult;

    /// <summary>Leaves the store as 'mon recover' does: with the newest map, and the secrets from before.</summary>
    private void ReplaceSecretAndRecover()
    {
        string key = HostSecretCommands.KeyOf(Db.Nqn);
        Assert.True(_mon.Store.TryGet(key, out StoreValue old));
        _ = Allow(Other);
        MonChanges changes = new(_mon.Store);
        changes.Put(key, old.Bytes);
        _mon.Apply(changes);
    }
}
