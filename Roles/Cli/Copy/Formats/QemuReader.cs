using System;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads a disk whose format only QEMU knows. Its holes are not read.</summary>
internal sealed class QemuReader : IDiskReader
{
    private readonly QemuServer _server;
    private readonly DataRanges _ranges;
    private long _at;

    /// <param name="map">Lists the data of a disk of some size; null = qemu-img does.</param>
    public QemuReader(QemuDisk disk, Func<QemuDisk, long, DataRanges>? map = null)
    {
        _server = disk.Source.Keep(new QemuServer(disk));
        SizeBytes = DiskSize.InSectors(DiskSize.Require(disk.Source, _server.Greet()));
        _ranges = map is null ? disk.Map(SizeBytes) : map(disk, SizeBytes);
        disk.Source.RequireUnchanged(); // QEMU has seen the header that was checked
    }

    public long SizeBytes { get; }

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
            int length = (int)Math.Min(batch.Room, end - start);
            if (length > 0) { _server.Read(start, batch.AddData(start, length)); }
            _at = Math.Min(SizeBytes, start + length);
        }
        batch.Reached = _at;
        return _at < SizeBytes;
    }
}
