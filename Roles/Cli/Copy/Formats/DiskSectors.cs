using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Finds the size of a foreign disk's sectors. The partition table counts before the device, since a volume
/// on a device with large sectors often holds the disk of a guest that has seen small ones.</summary>
internal static class DiskSectors
{
    /// <summary>Tools begin the first partition at 1 MiB. With sectors of 4 KiB, that is this sector.</summary>
    private const long FirstLargeSector = Units.MiB / Units.BlockBytes;

    /// <summary>Must come before the reader's Begin. Blocks.</summary>
    public static int Of(InputFile file, IDiskReader reader)
    {
        if (reader is LargeVhdxReader) { return Units.BlockBytes; }
        if (reader is not RawReader raw)
        {
            return Choose(file.Name, new PartitionTable(HeadOf(reader)), reader.SizeBytes, Units.SectorBytes);
        }
        // A table that would not fit with large sectors proves nothing if the disk may be truncated.
        long sizeBytes = raw.IsSizeCertain ? raw.SizeBytes : long.MaxValue;
        return Choose(file.Name, raw.Partitions, sizeBytes, raw.DeviceSectorBytes);
    }

    /// <param name="deviceBytes">Size of the sectors of the device that is the disk; 512 if there is none.</param>
    internal static int Choose(string name, PartitionTable table, long sizeBytes, int deviceBytes)
    {
        if (table.GptSectorBytes != 0) { return table.GptSectorBytes; }
        bool isDeviceLarge = deviceBytes == Units.BlockBytes;
        if (table.EndSector == 0) { return isDeviceLarge ? Units.BlockBytes : Units.SectorBytes; }
        if (table.EndSector > sizeBytes / Units.BlockBytes) { return Units.SectorBytes; }

        // An MBR that fits with either size. One hint alone is no proof.
        if (isDeviceLarge != (table.FirstSector == FirstLargeSector))
        {
            throw new OperatorException(ExitCode.Usage, $"{name} may have sectors of 512 or of 4096 bytes, and a guest "
                + "finds its partitions only with the right size: give --sector-size");
        }
        return isDeviceLarge ? Units.BlockBytes : Units.SectorBytes;
    }

    private static byte[] HeadOf(IDiskReader reader)
    {
        byte[] head = new byte[PartitionTable.HeadBytes];
        using BufferPool pool = new([(CopyBatch.MaxBytes, 1)]);
        CopyBatch batch = new();
        batch.Reset(pool.TryRent(CopyBatch.MaxBytes));
        try
        {
            _ = reader.Begin(0);
            _ = reader.Fill(batch);
            foreach (CopyExtent extent in batch.Extents)
            {
                if (extent.IsZero || extent.Offset >= head.Length) { continue; }
                int length = (int)Math.Min(extent.Length, head.Length - extent.Offset);
                batch.DataOf(extent)[..length].CopyTo(head.AsSpan((int)extent.Offset));
            }
        }
        finally { batch.Reset(null); }
        return head;
    }
}
