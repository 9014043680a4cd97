using System;
using System.IO;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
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
}
