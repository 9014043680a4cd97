using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Integration.Nvmf;

/// <summary>Goal: a host that keeps the rules can do over RDMA what it can do over TCP.</summary>
public sealed class RdmaHostTests : IDisposable
{
    private const string Secret = "DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:";
    private const string TlsKey = "NVMeTLSkey-1:01:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:";

    private static readonly HostName First = HostName.Number(1);

    private readonly RdmaBench _bench = new();

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Data_of_every_size_goes_both_ways_on_every_core(bool spills)
    {
        Array.ForEach(_bench.Images, image => image.SpillsReads = spills);
        HostController host = _bench.Host(queues: 2);
        Assert.Equal([2, 1], _bench.Cores.Select(core => core.RdmaCount));
        Assert.Equal(1u | 1 << 2 | 1 << 20, BinaryPrimitives.ReadUInt32LittleEndian(host.Page.AsSpan(536)));
        Assert.Equal((64 + 4096) / 16, BinaryPrimitives.ReadInt32LittleEndian(host.Page.AsSpan(1792)));
        Assert.Equal(127ul, host.Admin.Run(NvmeCommand.GetProperty(0, isLong: true)).Ok().Result & 0xFFFF);
        foreach ((int block, int blocks) in ((int, int)[])[(0, 1), (8, 8), (3, 8), (7, 9), (1023, 2), (1021, 2048)])
        {
            byte[] data = Bytes.Random((ulong)(blocks + block), blocks * 512);
            _ = host.Queues[block % 2].Run(NvmeCommand.Write(1, block, blocks), data).Ok();
            Assert.True(data.AsSpan().SequenceEqual(_bench.Data.AsSpan(block * 512, data.Length)));
            Assert.Equal(data, host.Queues[1 - block % 2].Run(NvmeCommand.Read(1, block, blocks)).Ok().Received);
        }
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_without_a_secret_needs_a_trusted_network()
    {
        const int NotAllowed = 0x184;
        _bench.Gateway.Options = _bench.Gateway.Options with { Trusted = TrustedNetworks.Parse(["192.0.2.0/24"]) };
        Assert.Equal(NotAllowed, HostQueue.Over(_bench.Connect()).Connect(First, TargetBench.Nqn).Status);
    }

    [Fact]
    public void Full_queues_go_round_and_round()
    {
        HostQueue queue = _bench.Host().Queues[0];
        for (int round = 0; round < 3; round++)
        {
            byte[][] data =
                [.. Enumerable.Range(0, 128).Select(i => Bytes.Random((ulong)(round + i), 4096 << i % 2))];
            HostIo[] writes = [.. data.Select((one, i) =>
                queue.Submit(NvmeCommand.Write(1, i * 16, one.Length / 512), one))];
            Assert.All(writes, io => queue.Finish(io).Ok());
            HostIo[] reads = [.. data.Select((one, i) => queue.Submit(NvmeCommand.Read(1, i * 16, one.Length / 512)))];
            Assert.All(reads, (io, i) => Assert.True(data[i].AsSpan().SequenceEqual(queue.Finish(io).Ok().Received)));
        }
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_capsule_waits_in_its_slot_for_a_buffer()
    {
        HostQueue queue = _bench.Host().Queues[0];
        List<PooledBuffer> all = [];
        while (_bench.Cores[0].Reactor.Buffers.TryRent(1) is { } buffer) { all.Add(buffer); }
        byte[] data = Bytes.Random(1, 4096);
        HostIo write = queue.Submit(NvmeCommand.Write(1, 8, 8), data);
        _bench.Until(() => _bench.Cores[0].Capsules.UnderWayBytes > 0);
        all.ForEach(buffer => buffer.Release());
        _ = queue.Finish(write).Ok();
        Assert.Equal(data, _bench.Data[4096..8192]);
        _bench.AssertAtRest();
    }

    [Fact]
    public void Compare_and_write_and_long_logs_work()
    {
        HostController host = _bench.Host();
        HostQueue queue = host.Queues[0];
        byte[] next = Bytes.Random(1, 512);
        foreach (int status in (int[])[0, 0x285])
        {
            HostIo compare = queue.Submit(NvmeCommand.Compare(1, 0, 1).Fused(NvmeCommand.FusedFirst), new byte[512]);
            _ = queue.Run(NvmeCommand.Write(1, 0, 1).Fused(NvmeCommand.FusedSecond), next);
            Assert.Equal(status, queue.Finish(compare).Status);
            Assert.Equal(next, _bench.Data[..512]);
        }
        HostIo[] logs = [.. Enumerable.Range(0, 2).Select(_ => host.Admin.Submit(NvmeCommand.GetLog(2, 1 << 20)))];
        Assert.All(logs, log => Assert.Equal(-1, host.Admin.Finish(log).Ok().Page[512..].IndexOfAnyExcept((byte)0)));
        _bench.AssertAtRest();
    }

    [Fact]
    public void Discovery_names_both_transports()
    {
        byte[] log = Discover(First);
        Assert.Equal(3, log[8]);
        Assert.Equal([1, 3, 1], [log[1024], log[2048], log[3072]]);
        Assert.Equal([0, 0, 0], log[(2048 + 768)..(2048 + 771)]);
        Assert.Equal([1, 1, 1], log[(3072 + 768)..(3072 + 771)]);
    }

    [Fact]
    public void A_host_proves_that_it_has_its_secret()
    {
        Assert.Null(ChapSecret.Read(Secret, out ChapSecret? secret));
        Secure(new HostSecrets(secret, null, null));
        HostQueue stranger = HostQueue.Over(_bench.Connect());
        _ = stranger.Connect(First, TargetBench.Nqn).Ok();
        Assert.Equal(0x191, stranger.Run(NvmeCommand.Identify(1)).Status);
        _ = _bench.Host(queues: 2, proof: new ProvingHost(First.Nqn, TargetBench.Nqn, Secret));
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_host_with_a_tls_key_is_neither_offered_rdma_nor_let_in()
    {
        Assert.Null(TlsSecret.Read(TlsKey, out TlsSecret? key));
        Secure(new HostSecrets(null, null, key));
        byte[] log = Discover(First);
        Assert.Equal((2, 3, 0), (log[8], log[2048], log[3072]));
        Assert.Equal(0x184, HostQueue.Over(_bench.Connect()).Connect(First, TargetBench.Nqn).Status);
        _bench.AssertAtRest();
    }

    [Fact]
    public void Data_that_arrives_late_does_not_land_on_a_newer_write()
    {
        HostQueue old = _bench.Host().Queues[0];
        _ = old.Submit(NvmeCommand.Write(1, 0, 16), Bytes.Random(1, 8192));
        _bench.Until(() => _bench.Cores[0].Budget.UnderWayBytes > 0);
        _bench.Verbs.IsStalled = true;
        long moved = _bench.Verbs.DirectBytes;
        byte[] newer = Bytes.Random(2, 8192);
        HostController again = HostController.Connect(_bench.ConnectByTcp, First, TargetBench.Nqn, keepAliveMillis: 0);
        _ = again.Queues[0].Run(NvmeCommand.Write(1, 0, 16), newer).Ok();
        _bench.Verbs.IsStalled = false;
        _bench.Until(() => _bench.Verbs.DirectBytes >= moved + 8192);
        _bench.Settle();
        _bench.AssertAtRest();
        Assert.Equal(newer, _bench.Data[..8192]);
    }

    [Fact]
    public void A_machine_that_dies_in_silence_loses_its_controller()
    {
        HostController host = _bench.Host();
        _bench.Clock.NowNanos += 61 * Units.NanosPerSecond;
        _bench.Settle();
        _ = host.Admin.Run(NvmeCommand.KeepAlive()).Ok();
        _bench.Settle();
        _bench.Verbs.FailsAfter = 0;
        _bench.Clock.NowNanos += 61 * Units.NanosPerSecond;
        _bench.Until(() => _bench.Gateway.ControllerCount == 0);
        _bench.AssertAtRest();
    }

    [Fact]
    public void A_device_that_is_put_back_is_listened_on_again()
    {
        HostController host = _bench.Host(queues: 2);
        host.Queues.ForEach(queue => queue.Submit(NvmeCommand.Read(1, 0, 2048)));
        _bench.Until(() => _bench.Cores[1].Budget.UnderWayBytes > 0);
        _bench.Verbs.RemoveDevice();
        _bench.Until(() => _bench.Verbs.OpenObjects == 0); // the removal waits for that
        Assert.Contains("has no RDMA device", _bench.Listen(out _), StringComparison.Ordinal);
        _bench.Clock.NowNanos += Units.NanosPerSecond;
        _bench.Settle();
        _bench.Verbs.AddDevice();
        _bench.Clock.NowNanos += Units.NanosPerSecond;
        _bench.UntilSaid("listening at rdma://127.0.0.1:4420 again");
        _ = Assert.Single(_bench.Lines, line => line.Contains("hosts cannot connect", StringComparison.Ordinal));
        _ = _bench.Host(queues: 2);
        _bench.AssertAtRest();
    }

    private void Secure(HostSecrets secrets)
    {
        _bench.Gateway.Serve([TargetBench.Subsystem with
        {
            Secured = [new SecuredHost(First.Nqn, secrets.Host is not null, false, secrets.Tls is not null)],
            SecretsVersion = 1,
        }], RdmaBench.Ports);
        _bench.Gateway.SetSecrets(TargetBench.Nqn,
            new SubsystemSecrets(1, new Dictionary<string, HostSecrets> { [First.Nqn] = secrets }));
    }

    private byte[] Discover(HostName host)
    {
        HostQueue admin = HostQueue.Over(_bench.Connect());
        _ = admin.Connect(host, Nqns.Discovery).Ok();
        _ = admin.Run(NvmeCommand.SetProperty(0x14, 1)).Ok();
        return admin.Run(NvmeCommand.GetLog(0x70, 4096)).Ok().Received;
    }
}
