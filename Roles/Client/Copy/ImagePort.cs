using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Copy;

/// <summary>Reads, writes and compares whole batches on an open image, and puts its errors into words.</summary>
internal sealed class ImagePort(IImage image) : IImageIoListener, IImageFaultListener
{
    private readonly Stack<ImageIo> _free = new();
    private OperatorException? _fault;

    public IImage Image => image;

    /// <summary>One for each of <see cref="ImageClient.ForeignAncestors"/>.</summary>
    public List<ImagePort> Ancestors { get; } = [];

    /// <summary>Number of I/Os that have ended.</summary>
    public long Ended { get; private set; }

    /// <summary>True once a block has proved unreadable on all replicas.</summary>
    public bool HasMetDamage { get; private set; }

    /// <summary>Begins to read the data of a batch.</summary>
    public void Read(CopyBatch batch) => Begin(batch, ImageOp.Read, batch, withZeros: false);

    /// <summary>Begins to write a batch.</summary>
    /// <param name="isEmpty">True if the image has no data there, so that zeros need no discard.</param>
    public ReactorTask WriteAsync(CopyBatch batch, bool isEmpty)
    {
        Begin(batch, ImageOp.Write, batch, withZeros: !isEmpty);
        return ReactorTask.Completed;
    }

    /// <summary>Begins to compare the data of a batch with the image. Extents of zeros are left out.</summary>
    /// <param name="differs">The failure of the batch if there is a difference.</param>
    public ReactorTask CompareAsync(CopyBatch batch, OperatorException differs)
    {
        Begin(batch, ImageOp.Read, new Comparison(batch, differs), withZeros: false);
        return ReactorTask.Completed;
    }

    /// <summary>Does one prepared I/O whose listener is this port.</summary>
    public async ReactorTask DoAsync(ImageIo io)
    {
        ReactorSignal<bool> done = new();
        io.Owner = done;
        image.Submit(io);
        _ = await done;
        if (FailureOf(io) is not { } failure) { return; }
        if (io is { Op: ImageOp.Read, Status: Errno.Io })
        {
            if (io.LengthBytes <= Units.BlockBytes) { HasMetDamage = true; }
            else { await ReadEachBlockAsync(io.OffsetBytes, io.OffsetBytes + io.LengthBytes); }
        }
        throw failure;
    }

    public void OnImageFault(Errno status, string text) =>
        _fault ??= new OperatorException(OperatorException.CodeOf(status), $"image '{image.Name}': {text}");

    void IImageIoListener.OnCompleted(ImageIo io)
    {
        Ended++;
        if (io.Owner is ReactorSignal<bool> done)
        {
            done.Set(true);
            return;
        }
        Comparison? comparison = io.Owner as Comparison;
        CopyBatch batch = comparison?.Batch ?? (CopyBatch)io.Owner!;
        OperatorException? failure = FailureOf(io);
        if (failure is null && io.Op == ImageOp.Read)
        {
            Span<byte> data = batch.Buffer!.Span((int)io.Cookie, (int)io.LengthBytes);
            if (comparison is null) { io.CopyTo(data); }
            else if (!HasRead(io, data)) { failure = comparison.Differs; }
        }
        bool isDamaged = io is { Op: ImageOp.Read, Status: Errno.Io };
        (long start, long end) = (io.OffsetBytes, io.OffsetBytes + io.LengthBytes);
        io.Reset();
        _free.Push(io);
        if (isDamaged) { FindDamageAsync(batch, start, end, failure).Start(); }
        else { batch.OnIoEnded(failure); }
    }

    /// <summary>Ends a failed read with the offset of its first bad block.</summary>
    /// <param name="failure">Stands if every block can be read by now.</param>
    private async ReactorTask FindDamageAsync(CopyBatch batch, long at, long end, OperatorException? failure)
    {
        try { await ReadEachBlockAsync(at, end); }
        catch (OperatorException error) { failure = error; }
        batch.OnIoEnded(failure);
    }

    /// <summary>Throws the failure of the first bad block, if there is one.</summary>
    private async ReactorTask ReadEachBlockAsync(long at, long end)
    {
        ImageIo io = new(this);
        try
        {
            while (at < end)
            {
                long next = Math.Min(end, Units.RoundUp(at + 1, Units.BlockBytes));
                io.Prepare(ImageOp.Read, at, next - at);
                await DoAsync(io);
                io.Reset();
                at = next;
            }
        }
        finally { io.Reset(); }
    }

    private static bool HasRead(ImageIo io, ReadOnlySpan<byte> data)
    {
        foreach (ReadPiece piece in io.Pieces)
        {
            bool differs = piece.Buffer is null ? data[..piece.Length].ContainsAnyExcept((byte)0)
                : !data.StartsWith(piece.Buffer.Span(piece.Offset, piece.Length));
            if (differs) { return false; }
            data = data[piece.Length..];
        }
        return true;
    }

    private void Begin(CopyBatch batch, ImageOp op, object owner, bool withZeros)
    {
        foreach (CopyExtent extent in batch.Extents)
        {
            if (extent.IsZero && !withZeros) { continue; }
            ImageIo io = _free.TryPop(out ImageIo? free) ? free : new ImageIo(this);
            io.Prepare(extent.IsZero ? ImageOp.Discard : op, extent.Offset, extent.Length);
            if (io.Op == ImageOp.Write) { io.AddData(batch.Buffer!, extent.Place, (int)extent.Length); }
            (io.Owner, io.Cookie) = (owner, extent.Place);
            batch.OnIoBegun();
            image.Submit(io);
        }
    }

    private OperatorException? FailureOf(ImageIo io) => FailureOf(io.Status, io.OffsetBytes);

    /// <returns>Null if the status is no error.</returns>
    public OperatorException? FailureOf(Errno status, long offsetBytes)
    {
        if (status == Errno.None) { return null; }
        string why = status switch
        {
            Errno.NoSpace => "its pool is full: remove snapshots or images, raise its quota, or add OSDs",
            Errno.Io => "the stored data is damaged: see 'fastblock health'",
            Errno.NotFound => "it, or a snapshot of it, was removed",
            Errno.Invalid => "it has become smaller",
            _ => ErrnoText.Of(status),
        };
        ExitCode code = status == Errno.Invalid ? ExitCode.WrongState : OperatorException.CodeOf(status);
        return _fault ?? new OperatorException(code, $"image '{image.Name}', at byte {offsetBytes}: {why}")
        { Reason = OperatorException.ReasonOf(status) };
    }

    private sealed record Comparison(CopyBatch Batch, OperatorException Differs);
}
