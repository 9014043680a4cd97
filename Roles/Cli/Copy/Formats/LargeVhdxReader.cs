using System;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads a VHDX with sectors of 4 KiB. Its holes are not read.</summary>
internal sealed class LargeVhdxReader(InputFile file, VhdxBlocks blocks) : IDiskReader
{
    private readonly DataRanges _ranges = blocks.Map();
    private long _at;

    public long SizeBytes => blocks.SizeBytes;

    public long Begin(long from)
    {
        _at = from;
        return _ranges.BytesFrom(from);
    }

    public bool Fill(CopyBatch batch)
    {
        while (batch.Room > 0 && _at < SizeBytes)
        {
            (long start, long end) = _ranges.Next(_at);
            long restOfBlock = blocks.BlockBytes - (start % blocks.BlockBytes);
            int length = (int)Math.Min(Math.Min(batch.Room, restOfBlock), end - start);
            if (length > 0 && blocks.Locate(start) is { } place)
            {
                file.Position = place;
                file.ReadAll(batch.AddData(start, length), "a block of data");
            }
            _at = Math.Min(SizeBytes, start + length);
        }
        batch.Reached = _at;
        return _at < SizeBytes;
    }
}
