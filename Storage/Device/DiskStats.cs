using System;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Storage.Device;

/// <summary>Requests that the kernel has counted for a whole disk, before it merged them. They include the metadata of
/// file systems, and the work of other programs.</summary>
/// <param name="Disk">Name that is equal for all devices on one disk of one machine.</param>
/// <param name="Writes">Includes the empty write by which a program asks for a flush.</param>
/// <param name="Flushes">Flushes that the disk got. Programs that ask at the same time share one.</param>
internal readonly record struct DiskStats(string Disk, long Reads, long Writes, long WrittenBytes, long Flushes)
{
    /// <returns>Null if no single disk holds the file, or if sysfs cannot be read.</returns>
    public static DiskStats? Read(int fd)
    {
        if (Libc.fstat(fd, out FileStatus status) != 0) { return null; }
        string link = $"/sys/dev/block/{(status.IsBlockDevice ? status.NodeNumber : status.DeviceNumber)}";
        try
        {
            string? folder = Directory.ResolveLinkTarget(link, returnFinalTarget: true)?.FullName;
            // Flushes are not counted for a partition.
            if (File.Exists($"{link}/partition")) { folder = Path.GetDirectoryName(folder); }
            return folder is null ? null
                : Parse($"{FileRoom.Boot.Value:x}/{Path.GetFileName(folder)}", File.ReadAllText($"{folder}/stat"));
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <param name="line">The disk's file "stat", as Linux describes it in Documentation/block/stat.rst.</param>
    internal static DiskStats? Parse(string disk, string line)
    {
        const int ReadsAt = 0, WritesAt = 4, WrittenSectorsAt = 6, FlushesAt = 15; // merges follow their requests
        string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        Span<long> counts = stackalloc long[FlushesAt + 1];
        for (int i = 0; i < counts.Length; i++)
        {
            if (i == words.Length || !long.TryParse(words[i], CultureInfo.InvariantCulture, out counts[i]))
            {
                return null;
            }
        }
        return unchecked(new DiskStats(disk, counts[ReadsAt] + counts[ReadsAt + 1],
            counts[WritesAt] + counts[WritesAt + 1], counts[WrittenSectorsAt] * Units.SectorBytes, counts[FlushesAt]));
    }
}
