using System;
using System.Buffers;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Restores;

/// <summary>One image of a backup, for reading at any offset. Damaged blocks appear as data in maps, and their reads
/// fail, so no copy takes them for zeros. The caller limits the number of I/Os that wait.</summary>
internal sealed class BackupImage : IImage
{
    private const int MaxRunning = 16;

    /// <summary>Most bytes that one read fetches at a time, and that one buffer of its result has.</summary>
    private const int StepBytes = (int)(2 * Units.MiB), PieceBytes = (int)(512 * Units.KiB);

    private readonly Reactor _reactor;
    private readonly ZoneViews _views;
    private readonly FrameCache _frames;
    private readonly ReadAhead _ahead;
    private readonly Queue<ImageIo> _waiting = new();
    private int _running;

    /// <param name="cacheBytes">Limit of the cache of indexes, and of that of data.</param>
    public BackupImage(string name, SavedImage saved, OutageWait outages, long cacheBytes = 64 * Units.MiB)
    {
        (Name, SizeBytes, Outages, _reactor) = (name, saved.SizeBytes, outages, saved.Repo.Reactor);
        SectorBytes = SectorSize.FromField(saved.Record.SectorBytes);
        (_views, _frames) = (new(saved, outages, cacheBytes), new(saved, outages, cacheBytes));
        _ahead = new ReadAhead(_reactor, cacheBytes * 3 / 8, FetchAheadAsync);
    }

    public string Name { get; }

    public long SizeBytes { get; }

    public int SectorBytes { get; }

    public bool IsReadOnly => true;

    public OutageWait Outages { get; }

    /// <summary>For each of <see cref="ZoneView.Origins"/>, as far as they are encrypted. Other data is read as it is
    /// stored.</summary>
    public List<ImageCipher> Ciphers { get; init; } = [];

    /// <summary>Gets each I/O that fails because of the repository, before it completes.</summary>
    public Action<ImageIo, OperatorException>? OnFailure { get; set; }

    /// <summary>Gets the offset and length of lost ranges, which then are zeros; perhaps twice, and in any order.
    /// Null = their reads fail.</summary>
    public Action<long, long, DamageException>? OnSkipped { get; set; }

    public bool HasMetDamage { get; private set; }

    public int Outstanding => _running + _waiting.Count;

    /// <summary>I/Os so far.</summary>
    public long Reads { get; private set; }

    public void Submit(ImageIo io)
    {
        Reads++;
        _waiting.Enqueue(io);
        if (_running < MaxRunning) { ServeAsync().Start(); }
    }

    /// <summary>Ends later I/Os, and those that wait for the store, with ShutDown.</summary>
    public void EndWaits() => Outages.IsEnded = true;

    private async ReactorTask ServeAsync()
    {
        _running++;
        while (_waiting.TryDequeue(out ImageIo? io))
        {
            await _reactor.Delay(0); // a cached read must not complete within Submit
            io.Fail(Check(io));
            try
            {
                if (io is { Status: Errno.None, Op: ImageOp.Read }) { await ReadAsync(io); }
                else if (io is { Status: Errno.None, Op: ImageOp.BlockMap }) { await MapAsync(io); }
            }
            catch (OperatorException error)
            {
                io.Fail(Outages.IsEnded ? Errno.ShutDown : error is not StoreException store ? Errno.Io
                    : store.Fault == StoreFault.Denied ? Errno.AccessDenied : Errno.NotConnected);
                if (!Outages.IsEnded) { OnFailure?.Invoke(io, error); }
            }
            io.Complete();
        }
        _running--;
    }

    private Errno Check(ImageIo io) => io switch
    {
        _ when Outages.IsEnded => Errno.ShutDown,
        { Op: ImageOp.Flush } => Errno.None,
        { Op: not (ImageOp.Read or ImageOp.BlockMap) } => Errno.ReadOnly,
        { WantsCrcs: true } or { ChangedSince: not 0 } or { OnlyInherited: true } => Errno.NotSupported,
        { OffsetBytes: < 0 } or { LengthBytes: <= 0 } => Errno.Invalid,
        { Op: ImageOp.Read, LengthBytes: > ImageIo.MaxDataBytes } => Errno.Invalid,
        _ => io.LengthBytes > SizeBytes - io.OffsetBytes || io.LengthBytes % Units.SectorBytes != 0
            || io.OffsetBytes % (io.Op == ImageOp.Read ? Units.SectorBytes : Units.BlockBytes) != 0
            ? Errno.Invalid : Errno.None,
    };

    private async ReactorTask MapAsync(ImageIo io)
    {
        (long at, ImageZone zone) = (io.OffsetBytes, _views.ZoneAt(io.OffsetBytes));
        if (await _views.OfAsync(zone) is not { } view)
        {
            io.LimitMap(await _views.EndOfHoleAsync(zone.End, at + io.LengthBytes) - at, isHole: true);
            return;
        }
        io.LimitMap(Math.Min(zone.End - at, ImageIo.MaxMapRangeBytes), isHole: false);
        BlockRun range = zone.RunOf(at, at + io.LengthBytes);
        foreach (BlockRun run in view.Data.RunsIn(range)) { Mark(run); }
        foreach (BlockRun run in view.Unknown.RunsIn(range))
        {
            if (OnSkipped is null) { Mark(run); } else { Lose(zone, run, view.Damage!); }
        }

        void Mark(BlockRun run)
        {
            for (int block = run.Start; block < run.End; block++) { io.SetMapped(block - range.Start); }
        }
    }

    private async ReactorTask ReadAsync(ImageIo io)
    {
        for (long at = io.OffsetBytes, end = at + io.LengthBytes; at < end;)
        {
            ImageZone zone = _views.ZoneAt(at);
            int length = (int)Math.Min(StepBytes, Math.Min(end, zone.End) - at);
            ReactorTask step = ReadStepAsync(io, zone, at, length);
            _ahead.OnRead(at, at + length); // its requests queue behind those of the step
            await step;
            at += length;
        }
    }

    private async ReactorTask ReadStepAsync(ImageIo io, ImageZone zone, long at, int length)
    {
        if (await _views.OfAsync(zone) is not { } view)
        {
            io.SetPiece(io.Pieces.Length, new ReadPiece(null, 0, length));
            return;
        }
        BlockRun range = zone.RunOf(at, at + length);
        foreach (BlockRun run in view.Unknown.RunsIn(range)) { Lose(zone, run, view.Damage!); }
        List<(FetchedFrame, BlockSet)> frames = await _frames.GetAsync(view, range);
        byte[] blocks = ArrayPool<byte>.Shared.Rent(range.Bytes);
        try
        {
            blocks.AsSpan(0, range.Bytes).Clear();
            foreach ((FetchedFrame frame, BlockSet visible) in frames) { Copy(frame, visible, zone, range, blocks); }
            Decrypt(view, zone, range, blocks);
            AddPieces(io, blocks.AsSpan((int)(at % Units.BlockBytes), length));
        }
        finally { ArrayPool<byte>.Shared.Return(blocks); }
    }

    private void Copy(FetchedFrame frame, BlockSet visible, ImageZone zone, BlockRun range, Span<byte> blocks)
    {
        foreach ((BlockRun run, int place) in frame.Frame.PartsIn(visible))
        {
            BlockRun part = new(Math.Max(run.Start, range.Start), Math.Min(run.End, range.End));
            if (part.Count <= 0) { continue; }
            if (frame.Damage is not null) { Lose(zone, part, frame.Damage); }
            else
            {
                frame.Plain.Span.Slice(place + (part.OffsetBytes - run.OffsetBytes), part.Bytes)
                    .CopyTo(blocks[(part.OffsetBytes - range.OffsetBytes)..]);
            }
        }
    }

    private void Decrypt(ZoneView view, ImageZone zone, BlockRun range, Span<byte> blocks)
    {
        for (int origin = 0; origin < Ciphers.Count; origin++)
        {
            foreach (BlockRun run in view.Origins[origin].RunsIn(range))
            {
                Span<byte> data = blocks.Slice(run.OffsetBytes - range.OffsetBytes, run.Bytes);
                _ = Ciphers[origin].Decrypt(zone.Offset + run.OffsetBytes, data);
            }
        }
    }

    private void AddPieces(ImageIo io, ReadOnlySpan<byte> data)
    {
        while (data[..Math.Min(data.Length, PieceBytes)] is { IsEmpty: false } piece)
        {
            PooledBuffer? buffer = piece.ContainsAnyExcept((byte)0) ? _reactor.Buffers.RentToKeep(piece.Length) : null;
            if (buffer is not null) { piece.CopyTo(buffer.Span(0, piece.Length)); }
            io.SetPiece(io.Pieces.Length, new ReadPiece(buffer, 0, piece.Length));
            data = data[piece.Length..];
        }
    }

    private void Lose(ImageZone zone, BlockRun run, DamageException damage)
    {
        HasMetDamage = true;
        (long offset, int bytes) = zone.RangeOf(run);
        (OnSkipped ?? throw damage)(offset, bytes, damage);
    }

    private async ReactorTask FetchAheadAsync(long at, long end)
    {
        ImageZone zone = _views.ZoneAt(at);
        if (at < SizeBytes && await _views.OfAsync(zone) is { } view)
        {
            _ = await _frames.GetAsync(view, zone.RunOf(at, end));
        }
    }
}
