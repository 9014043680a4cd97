using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Client;
using Fastblock.Tests.Unit.Nbd;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf;

/// <summary>Goal: data with digests is summed once. The image gets the sums of a write, and gives those of a
/// read.</summary>
public sealed class DigestTests : IVolumeBackend
{
    private readonly TargetBench _bench = new();
    private readonly List<FakeStream> _streams = [];
    private readonly Watched _image;

    public DigestTests() => _image = new Watched(_bench.Image);

    [Theory]
    [InlineData(0, true)]
    [InlineData(HostPdu.DataDigest, true)]
    [InlineData(HostPdu.DataDigest, false)]
    public void Sums_are_shared_with_the_image(byte digests, bool isAligned)
    {
        MonClient mon = new(_bench.Reactor, new FakeCluster(), new MonClientOptions
        {
            Mons = [new NetAddress(IPAddress.Loopback, 7000)],
            Instance = Guid.NewGuid(),
        }, new Prng(1));
        Log log = new("nvmf", _bench.Clock, _bench);
        Gateway gateway = new([_bench.Core], new GatewayOptions { Number = 2 }, this, log);
        gateway.Keeper = new PathKeeper(_bench.Reactor, mon, Guid.NewGuid(), gateway, log);
        gateway.Serve([TargetBench.Subsystem], []);
        HostController host = HostController.Connect(() => Connect(gateway), HostName.Number(1), TargetBench.Nqn,
            digests: digests, keepAliveMillis: 0);
        foreach (int blocks in (int[])[1, 8, 13, 32, 100, 2048])
        {
            byte[] data = Bytes.Random((ulong)blocks, blocks * 512);
            int at = isAligned ? 1024 : 1021;
            _image.Sums = 0;
            _ = host.Queues[0].Run(NvmeCommand.Write(1, at, blocks), data).Ok();
            Assert.Equal(digests != 0, _image.Sums > 0);
            _image.Sums = 0;
            Assert.Equal(data, host.Queues[0].Run(NvmeCommand.Read(1, at, blocks)).Ok().Received);
            Assert.Equal(digests != 0 ? 1 : 0, _image.Sums);
        }
    }

    IVolumeBackend.VolumeDescription? IVolumeBackend.Describe(in NamespaceInfo volume) =>
        new(_image.Name, Guid.Empty, _image.SizeBytes, IsReadOnly: false);

    async ReactorTask<(IVolume? Volume, ImageOpenResult Result)> IVolumeBackend.OpenAsync(NamespaceInfo volume)
    {
        await ReactorTask.Completed;
        return (new Volume(new RamVolume(_bench.Image), _image), default);
    }

    private MemoryWire Connect(Gateway gateway)
    {
        TcpQueue queue = gateway.Connect(isTrusted: true);
        FakeStream stream = new(queue);
        queue.Start(stream);
        _streams.Add(stream);
        return new MemoryWire(stream, () =>
        {
            foreach (FakeStream one in _streams) { one.Pump(); }
            _bench.Pump();
        });
    }

    /// <summary>Counts the I/Os with sums.</summary>
    private sealed class Watched(RamImage image) : IImage
    {
        public int Sums { get; set; }
        public string Name => image.Name;
        public long SizeBytes => image.SizeBytes;
        public bool IsReadOnly => image.IsReadOnly;
        public long AtomicBytes => image.AtomicBytes;

        public void Submit(ImageIo io)
        {
            if (io.WantsCrcs || io.HasCrcs) { Sums++; }
            image.Submit(io);
        }
    }

    private sealed class Volume(RamVolume inner, Watched image) : IVolume
    {
        public IImageFaultListener? FaultListener { get; set; }
        public IImage ImageOn(int core) => image;

        public ReactorTask<ImageOpenResult> OwnAsync(Guid from, long timeoutNanos) =>
            inner.OwnAsync(from, timeoutNanos);

        public ReactorTask StepDownAsync() => inner.StepDownAsync();
        public ReactorTask CloseAsync() => inner.CloseAsync();
    }
}
