using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>A client that has an image of two objects open on <see cref="OneShard"/>, and writes to its second object.
/// Each request gets its sequence + 1 as tag.</summary>
internal sealed class OneClient
{
    public const int ObjectBytes = (int)(4 * Units.MiB);

    public static readonly ImageInfo Image = new()
    {
        Id = new ImageId(3),
        Name = "cut",
        Pool = OneShard.Pg.Pool,
        SizeBytes = 2 * ObjectBytes,
        OwnerGeneration = 1,
    };

    private readonly AnswerRecorder _answers = new();
    private ClientLink _link;

    /// <summary>Starts the shard, and opens the image.</summary>
    public OneClient(OneShard world, HelloFeatures features = default)
    {
        _answers = new(features: features);
        world.Start();
        world.PutPool();
        _link = new ClientLink(world.Shard!, _answers);
        world.Do(shard =>
        {
            PutImage(shard, Image, epoch: 8);
            Open(shard);
        });
        world.Require(() => Answers.Count == 1, "the session is open");
    }

    /// <summary>Connects to a shard of <see cref="OnePg"/>.</summary>
    public OneClient(OsdShard shard) => _link = new ClientLink(shard, _answers);

    /// <summary>Bytes of answers that the client has not taken.</summary>
    public int QueuedBytes { get => _answers.QueuedBytes; set => _answers.QueuedBytes = value; }

    /// <inheritdoc cref="ClientLink.HasWaitingReads"/>
    public bool HasWaitingReads => _link.HasWaitingReads;

    /// <summary>Stamp of the next changes, or snapshot of the next reads.</summary>
    public ulong Stamp { get; set; }

    /// <summary>Epoch of the client's map; null = that of the shard.</summary>
    public Epoch? Epoch { get; set; }

    public ulong Generation { get; set; } = 1;

    public ulong LowestUnfinished { get; set; } = 1;

    public uint ObjectIndex { get; set; } = 1;

    public void Open(OsdShard shard) => Open(shard, tag: 1);

    public void Open(OsdShard shard, ulong tag) => Send(shard, new DataRequest { Tag = tag, Op = DataOp.OpenSession });

    public void Close(OsdShard shard, ulong tag) =>
        Send(shard, new DataRequest { Tag = tag, Op = DataOp.CloseSession });

    /// <summary>Connects again, after a restart of the shard.</summary>
    public void Reconnect(OneShard world) => _link = new ClientLink(world.Shard!, _answers);

    /// <summary>Writes to the start of a block that holds a certain byte, and so much of it.</summary>
    public void Compare(OsdShard shard, ulong sequence, byte expected, byte written, int bytes = Units.SectorBytes,
        uint block = 0, ulong tag = 0)
    {
        PooledBuffer data = shard.Reactor.Buffers.TryRent(2 * Units.BlockBytes)!;
        data.Span(0, Units.BlockBytes).Fill(written);
        data.Span(Units.BlockBytes, Units.BlockBytes).Fill(expected);
        Send(shard, new DataRequest
        {
            Tag = tag > 0 ? tag : 1 + sequence,
            Op = DataOp.CompareAndWrite,
            OffsetBytes = block * Units.BlockBytes,
            LengthBytes = (uint)bytes,
            Sequence = sequence,
            BlockCrcs = [Crc32C.Compute(data.Span(0, bytes)), Crc32C.Compute(data.Span(Units.BlockBytes, bytes))],
        }, data);
        data.Release();
    }

    public void WriteBlocks(OsdShard shard, ulong sequence, int blocks, int firstBlock = 0)
    {
        PooledBuffer data = shard.Reactor.Buffers.TryRent(blocks * Units.BlockBytes)!;
        data.Span(0, blocks * Units.BlockBytes).Fill(unchecked((byte)sequence));
        uint[] crcs = new uint[blocks];
        System.Array.Fill(crcs, Crc32C.Compute(data.Span(0, Units.BlockBytes)));
        Send(shard, new DataRequest
        {
            Tag = 1 + sequence,
            Op = DataOp.Write,
            OffsetBytes = (uint)(firstBlock * Units.BlockBytes),
            LengthBytes = (uint)(blocks * Units.BlockBytes),
            Sequence = sequence,
            BlockCrcs = crcs,
        }, data);
        data.Release();
    }

    /// <summary>Reads blocks from the start of the object.</summary>
    public void Read(OsdShard shard, ulong tag, int blocks, DataFlags flags = default) => Send(shard, new DataRequest
    {
        Tag = tag,
        Op = DataOp.Read,
        Flags = flags,
        LengthBytes = (uint)(blocks * Units.BlockBytes),
    });

    /// <summary>Says that the owner of an image lives, as an owner without monitors does.</summary>
    public void SendSignOfLife(OsdShard shard, ImageId image) => shard.OnDataRequest(_link, new DataRequest
    {
        Tag = 100 + image.Value,
        Op = DataOp.BlockMap,
        Flags = DataFlags.WithoutMonitors,
        Pg = OneShard.Pg,
        Epoch = shard.Map.Epoch,
        Image = image,
        OwnerGeneration = 1,
        LengthBytes = Units.SectorBytes,
    }, null);

    /// <summary>What the last read brought.</summary>
    public byte[] LastData => _answers.LastData;

    /// <summary>By tag.</summary>
    public SortedDictionary<ulong, DataStatus> Answers => _answers.Answers;

    public static void PutImage(OsdShard shard, ImageInfo image, ulong epoch)
    {
        OneShard.Put(shard, MapKeys.Image(image.Id), image.ToBytes(), epoch);
        shard.OnMapChanged();
    }

    /// <summary>Writes from the start of a block.</summary>
    public void Write(OsdShard shard, ulong sequence, int bytes, uint block = 0, ulong tag = 0)
    {
        PooledBuffer data = shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.Client)!;
        data.Span(0, Units.BlockBytes).Fill(unchecked((byte)sequence));
        Send(shard, new DataRequest
        {
            Tag = tag > 0 ? tag : 1 + sequence,
            Op = DataOp.Write,
            OffsetBytes = block * Units.BlockBytes,
            LengthBytes = (uint)bytes,
            Sequence = sequence,
            BlockCrcs = [Crc32C.Compute(data.Span(0, bytes))],
        }, data);
        data.Release();
    }

    /// <summary>Writes block 0.</summary>
    public void Write(OsdShard shard, ulong sequence, byte[] contents)
    {
        PooledBuffer data = shard.Reactor.Buffers.TryRent(Units.BlockBytes)!;
        new System.ReadOnlySpan<byte>(contents).CopyTo(data.Span(0, Units.BlockBytes));
        Send(shard, new DataRequest
        {
            Tag = 1 + sequence,
            Op = DataOp.Write,
            LengthBytes = Units.BlockBytes,
            Sequence = sequence,
            BlockCrcs = [Crc32C.Compute(contents)],
        }, data);
        data.Release();
    }

    /// <summary>Discards a part of block 0.</summary>
    public void DiscardSector(OsdShard shard, ulong sequence) => DiscardSectors(shard, sequence, 1);

    /// <summary>Discards from the second sector of block 0.</summary>
    public void DiscardSectors(OsdShard shard, ulong sequence, uint count) => Send(shard, new DataRequest
    {
        Tag = 1 + sequence,
        Op = DataOp.Discard,
        OffsetBytes = Units.SectorBytes,
        LengthBytes = count * Units.SectorBytes,
        Sequence = sequence,
    });

    public void Cancel(OsdShard shard, ulong sequence, ulong tag) =>
        Send(shard, new DataRequest { Tag = tag, Op = DataOp.Cancel, Sequence = sequence });

    public void Withdraw(OsdShard shard, ulong tag, ulong epoch) => shard.OnDataRequest(_link, new DataRequest
    {
        Tag = tag,
        Op = DataOp.Withdraw,
        Pg = OneShard.Pg,
        Epoch = new Epoch(epoch),
        Image = Image.Id,
        Since = epoch,
    }, null);

    public void MapBlock(OsdShard shard, ulong tag) =>
        Send(shard, new DataRequest { Tag = tag, Op = DataOp.BlockMap, LengthBytes = Units.BlockBytes });

    public void DiscardObject(OsdShard shard, ulong sequence) => Send(shard,
        new DataRequest { Tag = 1 + sequence, Op = DataOp.Discard, Sequence = sequence, LengthBytes = ObjectBytes });

    private void Send(OsdShard shard, DataRequest request, PooledBuffer? data = null)
    {
        request.Pg = OneShard.Pg;
        request.Epoch = Epoch ?? shard.Map.Epoch;
        request.Stamp = Stamp;
        request.Image = Image.Id;
        bool isOfSession = request.Op is DataOp.OpenSession or DataOp.CloseSession;
        request.ObjectIndex = isOfSession ? 0U : ObjectIndex;
        request.OwnerGeneration = Generation;
        request.LowestUnfinished = isOfSession ? 0UL : LowestUnfinished;
        shard.OnDataRequest(_link, in request, data);
    }
}
