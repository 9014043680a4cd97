using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary>Compares a whole image with a disk of the same size: the disk's data, and zeros everywhere else.</summary>
internal sealed class ReadBack(CopyImage image, OperatorException differs)
{
    private const long ReadBytes = Units.MiB;

    private readonly BlockRuns _stored = new(image.Port, 0, image.SizeBytes);
    private long _at;

    /// <param name="disk">Gives ascending extents.</param>
    public async ReactorTask RequireAsync(CopyRun run, ICopySource disk)
    {
        _ = await run.CopyAsync(disk, async batch =>
        {
            await image.Port.CompareAsync(batch, differs);
            foreach (CopyExtent data in Array.FindAll(batch.Extents.ToArray(), one => !one.IsZero))
            {
                await RequireZerosAsync(data.Offset);
                _at = data.End;
            }
        });
        await RequireZerosAsync(image.SizeBytes);
    }

    private static bool HasData(ImageIo read)
    {
        foreach (ReadPiece piece in read.Pieces)
        {
            if (piece.Buffer?.Span(piece.Offset, piece.Length).ContainsAnyExcept((byte)0) == true) { return true; }
        }
        return false;
    }

    private async ReactorTask RequireZerosAsync(long end)
    {
        while (_at < end)
        {
            (long runEnd, bool isStored) = await _stored.AtAsync(_at);
            long from = _at;
            _at = Math.Min(Math.Min(runEnd, end), isStored ? from + ReadBytes : end);
            if (!isStored) { continue; }
            ImageIo read = new(image.Port);
            read.Prepare(ImageOp.Read, from, _at - from);
            try
            {
                await image.Port.DoAsync(read);
                if (HasData(read)) { throw differs; }
            }
            finally { read.Reset(); }
        }
    }
}
