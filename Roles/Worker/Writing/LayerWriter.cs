using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Google.Protobuf;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Reads blocks of a zone, and stores them as a layer. A large layer has packs of its own, which are deleted
/// with it. Small layers share smaller packs, to save requests.</summary>
internal sealed class LayerWriter(NewFiles files, WorkMeter meter)
{
    /// <summary>Frames under way. Most are being compressed: few are read, so that guests find short queues.</summary>
    private const int FramesAtOnce = 6, ReadAtOnce = 2;

    private readonly Queue<ReactorSignal<bool>> _reads = new();
    private readonly Repository _repo = files.Repo;
    private readonly PackWriter _own = new(files, files.Repo.Options.PackBytes);
    private readonly PackWriter _shared = new(files, files.Repo.Options.PackBytes / 4);
    private readonly int _smallLayerBytes = files.Repo.Options.PackBytes / 32;

    /// <param name="stored">The blocks to read.</param>
    /// <param name="covered">These, and the holes that are to hide lower layers; null for a bottom layer.</param>
    /// <returns>Null for a bottom layer of zeros.</returns>
    public async ReactorTask<LayerRef?> WriteAsync(ZonePort port, BlockSet stored, BlockSet? covered)
    {
        PackWriter packs = stored.Bytes < _smallLayerBytes ? _shared : _own;
        LayerRef layer = new() { WrittenMs = _repo.Reactor.Clock.WallMillis };
        LayerIndex index = new();
        BlockSet data = port.Zone.None();
        int end = 0; // of the last frame, from which the runs of the next one are counted
        await Pipeline.RunAsync(stored.Groups(_repo.Options.FrameBlocks), FramesAtOnce, runs => ReadAsync(port, runs),
            async frame =>
            {
                if (frame.Blob is null) { return; } // it has only zeros
                BlobRef blob = await frame.Blob.AddToAsync(packs, layer);
                index.Frames.Add(new FrameRef { Blob = blob, Runs = { ZoneLayer.EncodeRuns(frame.Runs, end) } });
                frame.Runs.ForEach(run => data.Add(run));
                end = frame.Runs[^1].End;
            });
        if (covered is null && index.Frames.Count == 0) { return null; }
        // Trimmed blocks are recorded as zeros, or the old data of lower layers would show through.
        if (covered is not null && !Sabotage.Is(SabotageKind.ZerosLeftOut))
        {
            index.Zeros.AddRange(ZoneLayer.EncodeRuns(covered.Without(data).Runs(), 0));
        }
        index.Inherited.AddRange(port.Origins.Skip(1)
            .Select(blocks => new InheritedRuns { Runs = { ZoneLayer.EncodeRuns(blocks.And(data).Runs(), 0) } }));
        if (Sabotage.Is(SabotageKind.OriginsLeftOut)) { index.Inherited.Clear(); }
        Invariant.Require(index.CalculateSize() <= FormatRules.MaxIndexBytes);
        layer.DataBytes = data.Bytes;
        layer.Index = await new PackedBlob(index.ToByteArray()).AddToAsync(packs, layer);
        await _own.FlushAsync();
        return layer;
    }

    /// <summary>Begins to upload the pack that small layers share, even if it is not full.</summary>
    public ReactorTask FlushAsync() => _shared.FlushAsync();

    /// <summary>Leaves out the blocks of zeros, and compresses the rest. Any thread.</summary>
    private static (List<BlockRun> Runs, PackedBlob? Blob) Pack(BlockRun[] runs, byte[] plain)
    {
        List<BlockRun> kept = [];
        int from = 0;
        int to = 0;
        foreach (BlockRun run in runs)
        {
            for (int block = run.Start; block < run.End; block++, from += Units.BlockBytes)
            {
                Span<byte> bytes = plain.AsSpan(from, Units.BlockBytes);
                if (!bytes.ContainsAnyExcept((byte)0)) { continue; }
                if (to < from) { bytes.CopyTo(plain.AsSpan(to)); }
                to += Units.BlockBytes;
                if (kept is [.., BlockRun last] && last.End == block) { kept[^1] = last with { End = block + 1 }; }
                else { kept.Add(new BlockRun(block, block + 1)); }
            }
        }
        return (kept, to == 0 ? null : new PackedBlob(plain.AsSpan(0, to)));
    }

    private async ReactorTask<(List<BlockRun> Runs, PackedBlob? Blob)> ReadAsync(ZonePort port, BlockRun[] runs)
    {
        int bytes = runs.Sum(run => run.Bytes);
        await meter.PayAsync(bytes);
        byte[] plain = ArrayPool<byte>.Shared.Rent(bytes);
        try
        {
            await ReadInTurnAsync(port, runs, plain);
            return await _repo.ComputeAsync(() => Pack(runs, plain));
        }
        finally { ArrayPool<byte>.Shared.Return(plain); }
    }

    /// <summary>Reads once the read that began <see cref="ReadAtOnce"/> before this one has ended.</summary>
    private async ReactorTask ReadInTurnAsync(ZonePort port, BlockRun[] runs, byte[] into)
    {
        ReactorSignal<bool> ended = new();
        _reads.Enqueue(ended);
        if (_reads.Count > ReadAtOnce) { _ = await _reads.Dequeue(); }
        try { await port.ReadAsync(runs, into); }
        finally { ended.Set(true); }
    }

    private sealed class PackedBlob
    {
        private readonly byte[] _buffer, _hash;
        private readonly int _length;

        public PackedBlob(ReadOnlySpan<byte> plain)
        {
            _buffer = ArrayPool<byte>.Shared.Rent(Blobs.MostStoredBytes(plain.Length));
            _length = Blobs.Compress(plain, _buffer);
            _hash = Blobs.HashOf(plain);
        }

        /// <summary>Call it only once: it returns the buffer to the pool.</summary>
        public async ReactorTask<BlobRef> AddToAsync(PackWriter packs, LayerRef layer)
        {
            BlobRef blob = await packs.AddAsync(layer, _buffer.AsMemory(0, _length), _hash);
            ArrayPool<byte>.Shared.Return(_buffer);
            return blob;
        }
    }
}
