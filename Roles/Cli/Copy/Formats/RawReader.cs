using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads a raw disk. The holes of a sparse file are not read.</summary>
/// <param name="statedBytes">Size that the operator or a format gives to the disk. 0 = none, so that a disk that looks
/// truncated is refused.</param>
/// <param name="checksTail">True to refuse a file whose last sector shows another format.</param>
internal sealed class RawReader(InputFile file, long statedBytes, bool checksTail = false) : IDiskReader
{
    private readonly DataRanges? _ranges = file.IsPipe ? null : DataRanges.Of(file);
    private FileSignature? _tail;

    /// <summary>True if reading can only begin at the start, and the size is known only at the end.</summary>
    public bool IsStream => file.IsPipe;

    /// <inheritdoc cref="InputFile.DeviceSectorBytes"/>
    public int DeviceSectorBytes => file.DeviceSectorBytes;

    /// <summary>True if the disk cannot be truncated unnoticed: it is a device, or its size was stated.</summary>
    public bool IsSizeCertain => statedBytes > 0 || (file.IsDevice && !file.IsPipe);

    /// <summary>Size of the sectors that an MBR counts. To be set before <see cref="Begin"/>.</summary>
    public int SectorBytes { get; set; } = Units.SectorBytes;

    public PartitionTable Partitions { get; } = new(file.Head(PartitionTable.HeadBytes));

    public long SizeBytes { get; private set; } = file.IsPipe ? Math.Max(statedBytes, Units.SectorBytes)
        : DiskSize.InSectors(DiskSize.Require(file, (ulong)file.Length));

    public long Begin(long from)
    {
        if (_ranges is null) { return statedBytes; }
        if (checksTail && FileSignature.OfTail(file.LastSector()) is { } tail) { throw tail.Refusal(file); }
        RequireWhole(file.Length);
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
        if (statedBytes > 0 && end > statedBytes) { throw file.Refusal("is longer than --size says"); }
        if (!hasMore && end < statedBytes) { throw file.CutOff($"the length of --size, after {end} bytes"); }
        if (end % Units.SectorBytes != 0) { throw file.CutOff($"the end of a sector, after {end} bytes"); }
        if (!hasMore) { RequireWhole(file.Position); }
        if (length > 0) { _ = DiskSize.AddPadded(batch, start, length); }
        SizeBytes = Math.Max(SizeBytes, end);
        return hasMore;
    }

    private void RequireWhole(long length)
    {
        if (statedBytes > 0) { return; }
        long needed = Partitions.EndBytes(SectorBytes);
        if (length < needed) { throw Truncated($"its partition table needs {needed} bytes, and it has only {length}"); }
        if (length % Units.SectorBytes != 0) { throw Truncated("it ends within a sector"); }

        OperatorException Truncated(string why) => file.Refusal($"looks truncated: {why}; fetch it again, or, if "
            + $"you know that it is complete, give --size {DiskSize.InSectors(length)}");
    }
}
