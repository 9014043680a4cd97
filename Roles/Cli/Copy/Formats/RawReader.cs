using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads a raw disk. The holes of a sparse file are not read.</summary>
/// <param name="streamBytes">Length that a pipe must have; 0 = any number of sectors.</param>
/// <param name="checksTail">True to refuse a file whose last sector shows another format.</param>
internal sealed class RawReader(InputFile file, long streamBytes, bool checksTail = false) : IDiskReader
{
    private readonly DataRanges? _ranges = file.IsPipe ? null : DataRanges.Of(file);
    private readonly long _partitionsEnd = PartitionTable.EndBytes(file.Peek());
    private FileSignature? _tail;

    /// <summary>True if reading can only begin at the start, and the size is known only at the end.</summary>
    public bool IsStream => file.IsPipe;

    public long SizeBytes { get; private set; } = file.IsPipe ? Math.Max(streamBytes, Units.SectorBytes)
        : DiskSize.InSectors(DiskSize.Require(file, (ulong)file.Length));

    /// <summary>Returns a warning if the disk, read to its end, looks truncated; otherwise null. A refusal would keep
    /// the export of a shrunk image from coming back.</summary>
    public string? Doubt()
    {
        long length = file.IsPipe ? file.Position : file.Length;
        string? why = _partitionsEnd > length
            ? $"its partitions end at byte {_partitionsEnd}, and it has only {length}"
            : length % Units.SectorBytes != 0 ? "it ends within a sector" : null;
        return why is null ? null : $"{file.Name} may be truncated: {why}; compare it with its published checksum";
    }

    public long Begin(long from)
    {
        if (_ranges is null) { return streamBytes; }
        if (checksTail && FileSignature.OfTail(file.LastSector()) is { } tail) { throw tail.Refusal(file); }
        file.Position = from;
        return _ranges.BytesFrom(from);
    }

    public bool Fill(CopyBatch batch)
    {
        if (_ranges is null) { return FillFromPipe(batch); }
        while (batch.Room > 0 && file.Position < file.Length)
        {
            (long start, long end) = _ranges.Next(file.Position);
            file.Position = Math.Min(start, file.Length);
            int length = (int)Math.Min(batch.Room, end - start);
            if (length > 0) { file.ReadAll(DiskSize.AddPadded(batch, file.Position, length), "its former end"); }
        }
        batch.Reached = file.Position;
        return file.Position < file.Length;
    }

    private bool FillFromPipe(CopyBatch batch)
    {
        int length = file.Read(batch.Free);
        bool hasMore = length == batch.Room;
        long end = DiskSize.Require(file, (ulong)file.Position), start = end - length;
        if (checksTail && length >= Units.SectorBytes)
        {
            _tail = FileSignature.OfTail(batch.Free[(length - Units.SectorBytes)..length]);
        }
        if (!hasMore && _tail is not null) { throw _tail.Refusal(file); }
        batch.Reached = end = file.IsUnpacked ? DiskSize.InSectors(end) : end;
        if (streamBytes > 0 && end > streamBytes) { throw file.Refusal("is longer than --size says"); }
        if (!hasMore && end < streamBytes) { throw file.CutOff($"the length of --size, after {end} bytes"); }
        if (end % Units.SectorBytes != 0) { throw file.CutOff($"the end of a sector, after {end} bytes"); }
        if (length > 0) { _ = DiskSize.AddPadded(batch, start, length); }
        SizeBytes = Math.Max(SizeBytes, end);
        return hasMore;
    }
}
