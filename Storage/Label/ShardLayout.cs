using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Label;

/// <summary>One shard's part of a device: its superblock, its log region and its data region.
/// One reactor's thread only.</summary>
[SuppressMessage("Design",
    "CA1001", Justification = "The block has a finalizer; the layout lives as long as its process.")]
internal sealed class ShardLayout
{
    private readonly AlignedMemory _block = new(2 * HeaderBlock.BlockBytes);
    private readonly Queue<ReactorSignal<bool>> _waiting = new();
    private bool _busy;

    private ShardLayout(IBlockDevice part, DeviceLabel label, in ShardSuperblock superblock, ulong commonFeatures)
    {
        Part = part;
        Label = label;
        Superblock = superblock;
        FeaturesOfAllPlaces = commonFeatures;
        DataBytes = superblock.DataBytes + label.AddedBytes;
    }

    /// <summary>The whole part; offsets below, and every <see cref="LogLocation"/>, are relative to it.</summary>
    public IBlockDevice Part { get; }

    public DeviceLabel Label { get; }

    /// <summary>Superblock as it is on the device.</summary>
    public ShardSuperblock Superblock { get; private set; }

    /// <summary>Refuse features that all valid places of the superblock had at the opening.</summary>
    public ulong FeaturesOfAllPlaces { get; }

    public int Shard => Superblock.Shard;
    public long LogOffset => Superblock.LogOffset;
    public long LogBytes => (long)Superblock.SegmentBytes * Superblock.SegmentCount;
    public int SegmentBytes => Superblock.SegmentBytes;

    /// <summary>Start and size of the data region in bytes, both multiples of 64 KiB.
    /// The size is 0 on a monitor.</summary>
    public long DataOffset => Superblock.DataOffset;

    public long DataBytes { get; }

    /// <summary>Reads the superblock of a part and checks that it belongs to this device and shard. Writes nothing: the
    /// opening is recorded when the log has been replayed.</summary>
    public static async ReactorTask<ShardLayoutResult> OpenAsync(Reactor reactor,
        IBlockDevice part, DeviceLabel label, int shard)
    {
        if (part.SizeBytes < label.PartBytes + label.AddedBytes)
        {
            return new ShardLayoutResult(LabelStatus.TooSmall, null, $"the part of shard {shard} is cut off");
        }
        SuperblockChoice choice = new(label, shard);
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        for (int place = 0; place < ShardSuperblock.Places; place++)
        {
            long offset = ShardSuperblock.PlaceOffset(place);
            Errno status = await block.Request(IoKind.Read, offset, 0, HeaderBlock.BlockBytes).RunAsync(part);
            choice.Add(status, block.Span(0, HeaderBlock.BlockBytes), offset);
        }
        LabelStatus result = choice.Result(out ShardSuperblock superblock, out string text);
        if (result is not LabelStatus.Ok) { return new ShardLayoutResult(result, null, text); }
        return new ShardLayoutResult(result, new ShardLayout(part, label, in superblock, choice.CommonFeatures), "");
    }

    /// <summary>True if the newest superblock has this refuse feature.</summary>
    public bool Has(ulong feature) => (Superblock.RefuseFeatures & feature) != 0;

    /// <summary>Sets refuse features. Both pairs of the superblock get them before they are used, since damage may
    /// destroy the newer one.</summary>
    public ReactorTask<Errno> RefuseAsync(ulong features) =>
        UpdateBothPairsAsync(old => old with { RefuseFeatures = old.RefuseFeatures | features });

    /// <summary>Like <see cref="UpdateAsync"/>, but leaves no pair with the state before the change.</summary>
    public async ReactorTask<Errno> UpdateBothPairsAsync(Func<ShardSuperblock, ShardSuperblock> change)
    {
        Errno status = await UpdateAsync(change);
        return status is Errno.None ? await UpdateAsync(change) : status;
    }

    /// <summary>Changes the superblock durably; updates run one after another.</summary>
    /// <param name="change">Makes the new state from the one on the device. The sequence is set here.</param>
    public async ReactorTask<Errno> UpdateAsync(Func<ShardSuperblock, ShardSuperblock> change)
    {
        if (_busy)
        {
            ReactorSignal<bool> turn = new();
            _waiting.Enqueue(turn);
            _ = await turn;
        }
        _busy = true;
        ShardSuperblock next = change(Superblock) with { Sequence = Superblock.Sequence + 1 };
        int pair = (int)(next.Sequence % 2) * 2;
        Errno status = Errno.None;
        for (int place = pair; place < pair + 2 && status is Errno.None; place++)
        {
            long offset = ShardSuperblock.PlaceOffset(place);
            next.Write(_block.Span(0, HeaderBlock.BlockBytes), offset);
            status = await _block.Request(IoKind.Write, offset, 0, HeaderBlock.BlockBytes, durable: true)
                .RunAsync(Part);
        }
        if (status is Errno.None) { Superblock = next; }
        _busy = false;
        if (_waiting.TryDequeue(out ReactorSignal<bool>? following))
        {
            _busy = true; // it is the next one's turn, not a newcomer's
            following.Set(true);
        }
        return status;
    }
}
