using System;
using System.Collections.Concurrent;
using System.IO;
using System.Threading;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.E2e.Backups;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration.Stores;
using Fastblock.Tests.Unit.Tls;
using Xunit;

namespace Fastblock.Tests.E2e.Stores;

/// <summary>The S3 store against real servers, also over a bad link.</summary>
[Collection(E2eCollection.Name)]
public sealed class S3StoreTests
{
    [Needs(S3Server.Minio, "openssl")]
    public void MinIO_keeps_the_contract()
    {
        using S3Server server = new(S3Server.Minio);
        Check(server);
        CheckCertificates(server);
        Refused(server, StoreFault.Denied, $"its region is {S3Server.Region}", access => access.Region = "eu-west-1");
        Refused(server, StoreFault.Unavailable, "needs https://",
            access => (access.Endpoint, access.Ca) = ($"http://127.0.0.1:{server.Port}", ""));
        using StoreRig rig = new(server.Access("outage"));
        rig.Put("a", new byte[3]);
        server.Kill();
        _ = StoreRig.Fails(StoreFault.Unavailable, "accepts no connection", () => rig.Get("a"));
        server.Start();
        Assert.Equal(new byte[3], rig.Get("a"));
    }

    [Needs(S3Server.SeaweedFs, "openssl")]
    public void SeaweedFS_keeps_the_contract()
    {
        using S3Server server = new(S3Server.SeaweedFs);
        Check(server);
    }

    private static void Check(S3Server server)
    {
        using StoreRig plain = new(server.Access("")), odd = new(server.Access("Site 1/a+b&c=%41/\u00e4"));
        StoreContract.Check(plain);
        StoreContract.Check(odd);
        StoreContract.CheckPaging(odd);
        server.MakeLockedBucket("locked");
        using StoreRig locked = new(server.Access("site", "locked"));
        StoreContract.Check(locked);
        Refused(server, StoreFault.Denied, "secret key is wrong", access => access.SecretKey = "other");
        Refused(server, StoreFault.Denied, "know the access key", access => access.AccessKey = "other");
        using StoreRig lost = new(server.Access("site", "none"));
        Assert.All((Action[])[() => lost.Get("a"), () => lost.List("a"), () => lost.Delete("a")],
            call => StoreRig.Fails(StoreFault.Unavailable, "bucket does not exist", call));
        CheckBreakingLink(server);
        CheckSlowLink(server);
        CheckBackup(server);
    }

    /// <summary>A real worker and a restore, over a link that delays, and drops every other large transfer.</summary>
    private static void CheckBackup(S3Server server)
    {
        ConcurrentDictionary<int, bool> passes = [];
        int large = 0;
        using LoopbackServer proxy = LoopbackServer.Proxy(server.Port, (number, bytes) =>
        {
            Thread.Sleep(3);
            return bytes < 200_000 || passes.GetOrAdd(number, _ => Interlocked.Increment(ref large) % 2 == 0);
        });
        using BackupRig rig = new();
        rig.MakeDisk("a.raw", 8 << 20, (1 << 20, 2 << 20));
        rig.Run($"""
            fastblock repo add s3 s3://{S3Server.Bucket}/whole --endpoint https://{proxy.Address} --ca {server.CaFile} \
                --region {S3Server.Region} --credentials {server.CredentialsFile}
            fastblock image import a.raw vol/a; fastblock backup now vol/a; fastblock backup verify
            fastblock backup restore vol/a vol/b; fastblock image export vol/b - | cmp - a.raw
            """);
        Assert.Contains(false, passes.Values);
    }

    /// <summary>The link drops a handshake, a request, an upload and a download, and delays everything.</summary>
    private static void CheckBreakingLink(S3Server server)
    {
        long[] limits = [100, 3000, 100_000, 450_000];
        using LoopbackServer proxy = LoopbackServer.Proxy(server.Port, (number, bytes) =>
        {
            Thread.Sleep(3);
            return number >= limits.Length || bytes < limits[number];
        });
        using StoreRig rig = new(Through(proxy, server.Access("breaking")));
        StoreContract.Check(rig);
        Assert.True(proxy.Connections > limits.Length);
    }

    /// <summary>Each transfer takes longer than any attempt may stall: 512 pauses of 12 ms, against 6 s.</summary>
    private static void CheckSlowLink(S3Server server)
    {
        long passed = 0;
        using LoopbackServer proxy = LoopbackServer.Proxy(server.Port, (_, bytes) =>
        {
            if (Interlocked.Exchange(ref passed, bytes >> 16) != bytes >> 16) { Thread.Sleep(12); }
            return true;
        });
        using StoreRig rig = new(Through(proxy, server.Access("slow")), patienceMillis: 9000);
        byte[] pack = StoreRig.Noise(32 << 20);
        rig.Put("pack", pack);
        Assert.True(pack.AsSpan().SequenceEqual(rig.Get("pack")));
    }

    private static void CheckCertificates(S3Server server)
    {
        using TlsFiles other = new();
        using LoopbackServer renamed = LoopbackServer.Proxy(server.Port, (_, _) => true, "127.0.0.2");
        Refused(server, StoreFault.Unavailable, "another name", access => Through(renamed, access));
        Refused(server, StoreFault.Unavailable, "not trusted", access => access.Ca = "");
        Refused(server, StoreFault.Unavailable, "not trusted",
            access => access.Ca = File.ReadAllText(other.At("ca-cert.pem")));
        Refused(server, StoreFault.Denied, "CA is damaged", access => access.Ca = access.Ca.Remove(40, 8));
    }

    private static RepoAccess Through(LoopbackServer proxy, RepoAccess access)
    {
        access.Endpoint = $"https://{proxy.Address}";
        return access;
    }

    private static void Refused(S3Server server, StoreFault fault, string words, Action<RepoAccess> spoil)
    {
        RepoAccess access = server.Access("refused");
        spoil(access);
        using StoreRig rig = new(access);
        _ = StoreRig.Fails(fault, words, () => rig.Get("a"));
        _ = StoreRig.Fails(fault, words, () => rig.Put("a", new byte[2 << 20]));
    }
}
