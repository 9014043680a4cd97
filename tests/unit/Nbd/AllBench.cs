using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nbd;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Tests.Unit.Client;
using Xunit;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>A server of all images, with real clients of a <see cref="FakeCluster"/>.</summary>
internal sealed class AllBench : INbdServer
{
    private readonly ClientBench _client = new();
    private readonly List<(NbdConnection Connection, FakeStream Stream)> _open = [];
    private readonly ExportContext _context;
    private ulong _epoch = 100;

    public AllBench(int writingConnections = 1)
    {
        _context = new ExportContext(_client.Links, Log.Silent(_client.Clock), 10 * Units.NanosPerSecond)
        {
            ListSnapshots = ListAsync,
            WritingConnections = writingConnections,
        };
        Images = new ImageTable(_context);
        Zeros = Reactor.Buffers.TryRent(65536)!;
    }

    public FakeCluster Cluster => _client.Cluster;
    public ImageTable Images { get; }
    public Reactor Reactor => _client.Reactor;
    public NbdExport? Export => null;
    public ByteBudget Budget { get; } = new(12 << 20, NbdLimits.GuaranteedBytes);
    public NbdShare Share { get; } = NbdShare.Of(48 << 20);
    public NbdStats Stats { get; } = new();
    public NbdTls? Tls => null;
    public LogLineLimit Refusals { get; } = new();
    public Log Log => Log.Silent(_client.Clock);
    public PooledBuffer Zeros { get; }

    public void OnConnectionEnded(NbdConnection connection) => _open.RemoveAll(one => one.Connection == connection);

    /// <summary>Changes the record of the first image, or adds a copy with another id.</summary>
    public void Change(Func<ImageInfo, ImageInfo> change)
    {
        ImageInfo image = change(Cluster.Map.Images.First());
        Assert.True(Cluster.Map.TryPut(MapKeys.Image(image.Id), image.ToBytes(), new Epoch(++_epoch)));
        Cluster.NotifyMapChanged();
    }

    /// <summary>Connects, and agrees on structured replies.</summary>
    public FakeStream Connect()
    {
        NbdConnection connection = new(this, new ExportFinder(_context, Images, pid: 1));
        FakeStream stream = new(connection);
        _open.Add((connection, stream));
        connection.Start(stream, isTrusted: true);
        stream.Type([0, 0, 0, 3]);
        Ask(stream, NbdWire.OPT_STRUCTURED_REPLY, []);
        return stream;
    }

    public FakeStream Open(string name = "vol/demo")
    {
        FakeStream stream = Connect();
        Assert.Equal(NbdWire.REP_ACK, Ask(stream, NbdWire.OPT_GO, NbdBench.GoData(name)).Last);
        return stream;
    }

    /// <returns>The type of the last reply, and the names of exports or contexts before it.</returns>
    public (uint Last, string Names) Ask(FakeStream stream, uint option, byte[] data)
    {
        stream.Sent.Clear();
        NbdBench.Option(stream, option, data);
        Pump();
        List<string> names = [];
        uint type = 0;
        for (ReadOnlySpan<byte> rest = stream.Sent.ToArray(); !rest.IsEmpty;)
        {
            type = BinaryPrimitives.ReadUInt32BigEndian(rest[12..]);
            int end = 20 + BinaryPrimitives.ReadInt32BigEndian(rest[16..]);
            bool hasName = type is NbdWire.REP_SERVER or NbdWire.REP_META_CONTEXT;
            if (hasName) { names.Add(Encoding.UTF8.GetString(rest[24..end])); }
            rest = rest[end..];
        }
        return (type, string.Join(' ', names));
    }

    /// <summary>Sends a command for the first sector.</summary>
    public static void Begin(FakeStream stream, ushort type, byte fill = 1)
    {
        stream.Sent.Clear();
        stream.Type(NbdBench.Command(type, cookie: 1, offset: 0, length: 512));
        if (type == NbdWire.CMD_WRITE) { stream.Type(Enumerable.Repeat(fill, 512).ToArray()); }
    }

    /// <returns>The error in the answer.</returns>
    public uint Run(FakeStream stream, ushort type, byte fill = 1)
    {
        Begin(stream, type, fill);
        Pump();
        NbdReplies replies = new();
        if (type == NbdWire.CMD_READ) { replies.Expect(1, 0, 512); }
        return replies.Parse(stream.Sent).Errors[1];
    }

    public void Skip(long nanos)
    {
        _client.Clock.NowNanos += nanos;
        Pump();
    }

    public void Pump(int millis = 40)
    {
        for (int i = 0; i < millis; i++)
        {
            _client.Clock.NowNanos += Units.NanosPerMilli;
            foreach ((_, FakeStream stream) in _open.ToArray()) { stream.Pump(); }
            Cluster.Deliver();
            Reactor.RunOnce();
            foreach ((NbdConnection connection, _) in _open.ToArray()) { connection.OnIterationEnd(); }
        }
    }

    /// <summary>Stops as the service does, and requires that nothing is left.</summary>
    public void Stop()
    {
        Images.Stop();
        foreach ((NbdConnection connection, _) in _open.ToArray()) { connection.Stop(); }
        Pump();
        Images.GiveUp();
        for (int i = 0; i < 100 && _open.Count > 0; i++) { Pump(); }
        Pump();
        Assert.Equal((0, 0, 0L, 1), (_open.Count, Images.Count, Budget.UnderWayBytes, Reactor.Buffers.Outstanding));
    }

    private async ReactorTask<ControlReply> ListAsync(ImageId image, long timeoutNanos)
    {
        await Reactor.Delay(10 * Units.NanosPerMilli);
        SnapshotListResult list = new();
        foreach (SnapshotRecord one in Cluster.Snapshots)
        {
            list.Snapshots.Add(new SnapshotStatus { Record = one, UnsafeBase = one.Name == "unsafe" });
        }
        return new ControlReply { SnapshotListResult = list };
    }
}
