using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Moves runs of blocks between memory and one zone of an open image.</summary>
internal sealed class ZonePort
{
    /// <summary>I/Os in flight for one call. Few, so that guests find short queues.</summary>
    private const int ReadsAtOnce = 4, ChangesAtOnce = 32;

    private readonly Queue<ReactorTask> _writes = new();
    private readonly Reactor _reactor;
    private readonly ImagePort _port;

    private ZonePort(Reactor reactor, ImagePort port, ImageZone zone, List<BlockSet> origins)
    {
        _reactor = reactor;
        _port = port;
        Zone = zone;
        Origins = origins;
    }

    public ImageZone Zone { get; }

    /// <summary>The blocks that the image stores or lacks, and then those that come from each of
    /// <see cref="ImagePort.Ancestors"/>.</summary>
    public List<BlockSet> Origins { get; }

    public static async ReactorTask<ZonePort> OpenAsync(Reactor reactor, ImagePort port, ImageZone zone)
    {
        List<BlockSet> origins = [zone.None().Add(new BlockRun(0, zone.Options.ZoneBlocks))];
        foreach (ImagePort heir in port.Ancestors.Prepend(port).SkipLast(1))
        {
            BlockSet inherited = await zone.BlocksAsync(BlockRuns.Inherited(heir)) ?? zone.None();
            origins.Add(origins[^1].And(inherited));
            origins[^2] = origins[^2].Without(inherited);
        }
        return new ZonePort(reactor, port, zone, origins);
    }

    /// <summary>Reads runs one behind the other. Bytes beyond the image's end become zeros.</summary>
    public ReactorTask ReadAsync(BlockRun[] runs, byte[] into) =>
        Pipeline.RunAsync(PartsOf(runs), ReadsAtOnce, async part =>
        {
            (long offset, int bytes) = Zone.RangeOf(part.Run);
            into.AsSpan(part.Place + bytes, part.Run.Bytes - bytes).Clear();
            if (bytes == 0) { return; }
            ImageIo io = new(part.Port);
            io.Prepare(ImageOp.Read, offset, bytes);
            try
            {
                await part.Port.DoAsync(io);
                io.CopyTo(into.AsSpan(part.Place, bytes));
            }
            finally { io.Reset(); }
        });

    /// <summary>Copies a run of at most one frame, and begins to write it. Returns when there is room for the next.
    /// </summary>
    public ReactorTask BeginWriteAsync(BlockRun run, ReadOnlyMemory<byte> data)
    {
        _writes.Enqueue(WriteAsync(run, data));
        return _writes.Count < ChangesAtOnce ? ReactorTask.Completed : _writes.Dequeue();
    }

    /// <summary>Waits for all writes that were begun, and throws the first failure.</summary>
    public async ReactorTask EndWritesAsync()
    {
        ReactorTask[] writes = [.. _writes];
        _writes.Clear();
        await Pipeline.RunAsync(writes, int.MaxValue, write => write);
    }

    public ReactorTask DiscardAsync(BlockSet blocks) => Pipeline.RunAsync(blocks.Runs(), ChangesAtOnce, run =>
    {
        (long offset, int bytes) = Zone.RangeOf(run);
        ImageIo io = new(_port);
        io.Prepare(ImageOp.Discard, offset, bytes);
        return _port.DoAsync(io);
    });

    /// <summary>Inherited blocks are read from their ancestor. A late Fill may copy one into a clone's snapshot, which
    /// would then give it under another key than <see cref="Origins"/> says.</summary>
    private IEnumerable<(ImagePort Port, BlockRun Run, int Place)> PartsOf(BlockRun[] runs)
    {
        int place = 0;
        foreach (BlockRun run in runs)
        {
            foreach ((ImagePort port, BlockSet blocks) in _port.Ancestors.Prepend(_port).Zip(Origins))
            {
                foreach (BlockRun part in blocks.RunsIn(run))
                {
                    yield return (port, part, place + part.OffsetBytes - run.OffsetBytes);
                }
            }
            place += run.Bytes;
        }
    }

    private async ReactorTask WriteAsync(BlockRun run, ReadOnlyMemory<byte> data)
    {
        (long offset, int bytes) = Zone.RangeOf(run);
        PooledBuffer buffer = _reactor.Buffers.RentToKeep(bytes);
        data.Span[..bytes].CopyTo(buffer.Span(0, bytes));
        ImageIo io = new(_port);
        io.Prepare(ImageOp.Write, offset, bytes);
        io.AddData(buffer, 0, bytes);
        try { await _port.DoAsync(io); }
        finally { buffer.Release(); }
    }
}
