using System;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Access;

/// <summary>Which key a client uses, and which servers it believes.</summary>
public sealed class ClientKeysTests
{
    private static KeyFile KeyOf(SigningKey authority, byte[] certificate) => new()
    {
        Name = "vm1",
        Cluster = Guid.NewGuid(),
        Authority = authority.Public,
        Mons = ["127.0.0.1:7300"],
        Secret = SigningKey.Create(KernelSecrets.Instance).Secret.ToArray(),
        Certificate = certificate,
    };

    [Fact]
    public void A_refused_client_reads_its_file_again()
    {
        SigningKey authority = SigningKey.Create(KernelSecrets.Instance);
        string path = Path.GetTempFileName();
        File.WriteAllText(path, KeyText.ToPem(KeyOf(authority, [])));
        using ManualResetEventSlim changed = new();
        using ClientKeys keys = new(new KeyPlaces { Named = path }, readAgainSeconds: 3600);
        keys.Changed = _ => changed.Set();
        KeyFile next = KeyOf(authority, []);
        File.WriteAllText(path, KeyText.ToPem(next));
        keys.OnRefused();
        Assert.True(changed.Wait(TimeSpan.FromMinutes(1)));
        Assert.Equal(next.Secret, keys.Key!.File.Secret);
        File.Delete(path);
    }

    /// <summary>A server is judged on the thread of the handshakes, where nobody could take an error.</summary>
    [Fact]
    public void A_damaged_key_of_the_right_cluster_is_passed_over()
    {
        SigningKey other = SigningKey.Create(KernelSecrets.Instance), right = SigningKey.Create(KernelSecrets.Instance);
        string home = Directory.CreateTempSubdirectory("keys").FullName;
        File.WriteAllText(Path.Combine(home, "a.key"), KeyText.ToPem(KeyOf(other, [])));
        File.WriteAllText(Path.Combine(home, "b.key"),
            KeyText.ToPem(KeyOf(right, ClientKeys.CertificateOf(other, "vm1").Der)));
        using ClientKeys keys = new(new KeyPlaces { Mons = ["127.0.0.1:7300"], Home = home });
        Certificate mon = Certificate.Sign(right, "the cluster", right.Public, "mon.0", 1);
        Assert.Contains("mon.0 belongs to cluster the cluster", keys.Judge(mon, out _), StringComparison.Ordinal);
        Directory.Delete(home, recursive: true);
    }

    /// <summary>One vstart cluster has stopped, and another one has taken its port.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_configuration_never_leads_into_another_cluster(bool hasKeyOfOther)
    {
        SigningKey own = SigningKey.Create(KernelSecrets.Instance), other = SigningKey.Create(KernelSecrets.Instance);
        string folder = Directory.CreateTempSubdirectory("keys").FullName;
        string home = Directory.CreateDirectory(Path.Combine(folder, "home")).FullName;
        KeyFile beside = KeyOf(own, []);
        File.WriteAllText(Path.Combine(folder, KeyPlaces.FileName), KeyText.ToPem(beside));
        if (hasKeyOfOther) { File.WriteAllText(Path.Combine(home, "vstart.key"), KeyText.ToPem(KeyOf(other, []))); }
        using ClientKeys keys = new(new KeyPlaces
        {
            ConfigFile = Path.Combine(folder, "fastblock.toml"),
            Mons = ["127.0.0.1:7300"],
            AreMonsOfConfig = true,
            Home = home,
        });
        Certificate mon = Certificate.Sign(other, "another one", other.Public, "mon.0", 1);
        Assert.Contains("mon.0 belongs to cluster another one", keys.Judge(mon, out _), StringComparison.Ordinal);
        Assert.Equal(beside.Cluster, keys.Key?.File.Cluster);
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public void Keys_count_as_required_until_the_first_map()
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, KeyText.ToPem(KeyOf(SigningKey.Create(KernelSecrets.Instance), [])));
        using ClientKeys client = new(new KeyPlaces { Named = path });
        NodeKeys osd = new(PeerRole.Osd, 0);
        Assert.True(client.AreRequired);
        Assert.False(osd.IsKnownToBeOpen);

        ClusterMap map = new();
        ClusterInfo cluster = new() { Uuid = Guid.NewGuid(), Shards = 1, Auth = AuthMode.AuthOptional };
        Assert.True(map.TryPut(MapKeys.Cluster, cluster.ToBytes(), new Epoch(1)));
        client.Follow(map);
        osd.Follow(map);
        Assert.False(client.AreRequired);
        Assert.True(osd.IsKnownToBeOpen);
        File.Delete(path);
    }
}
