using System;
using System.Collections.Generic;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads a diff for an image. Its records may come in any order; of two that overlap, the later one
/// counts.</summary>
internal sealed class DiffReader(InputFile file) : IDiffReader
{
    private DiffRecords _records = new(file);
    private DiffSeal? _seal;
    private bool _isSound;
    private long _end;

    public InputFile File => file;
    public bool IsInOrder { get; private set; } = true;
    public DiffSeal? Seal => _seal ?? _records.Seal;
    public DiffHeader Header => _records.Header;
    public long SizeBytes => DiskSize.InSectors(Header.SizeBytes);

    /// <summary>True once a seal or a <see cref="SumFile"/> has shown the data to be sound.</summary>
    public bool HasSum { get; private set; }

    public long Begin(long from)
    {
        if (file.IsPipe) { return 0; }
        long bytes = Scan(from);
        RequireSum();
        _records = new DiffRecords(file);
        _records.SkipTo(from);
        return bytes;
    }

    /// <summary>Checks the records and finds the seal, without reading data. Not for a pipe.</summary>
    /// <returns>Bytes of data from that offset on.</returns>
    public long Scan(long from = 0)
    {
        long bytes = 0;
        for (_records = new DiffRecords(file); !_records.IsOver; _records.Skip(_records.End - _records.Offset))
        {
            _records.RequireSectors();
            bytes += _records.IsZero ? 0 : Math.Max(0, _records.End - Math.Max(from, _records.Offset));
        }
        (IsInOrder, _seal) = (_records.IsInOrder, _records.Seal);
        return bytes;
    }

    /// <summary>Reads the whole file if it has a checksum; once, after <see cref="Scan"/>.</summary>
    public void RequireSum()
    {
        if (_isSound) { return; }
        HasSum = SumFile.Verify(file) || _seal is not null;
        if (_seal is not null) { new DiffRecords(file, readsAll: true).SkipTo(long.MaxValue); }
        _isSound = true;
    }

    public IEnumerable<CopyExtent> ListExtents(long from)
    {
        if (file.IsPipe) { yield break; }
        for (DiffRecords all = new(file); !all.IsOver; all.Skip(all.End - all.Offset))
        {
            long at = Math.Max(from, all.Offset);
            if (at < all.End) { yield return new CopyExtent(at, all.End - at, all.IsZero ? CopyExtent.Zeros : 0); }
        }
        _records = new DiffRecords(file);
    }

    public bool Fill(CopyBatch batch)
    {
        batch.MayOverlap = _records.Offset < _end;
        for (_end = 0; batch.Room > 0 && !_records.IsOver && _records.Offset >= _end;)
        {
            _records.RequireSectors();
            long offset = _records.Offset, length = _records.End - offset;
            if (_records.IsZero)
            {
                batch.AddZeros(offset, DiskSize.InSectors(length));
                _records.Skip(length);
            }
            else
            {
                length = Math.Min(length, batch.Room);
                _records.Read(DiskSize.AddPadded(batch, offset, (int)length));
            }
            _end = offset + length;
        }
        batch.Reached = IsInOrder ? _end : 0;
        return !_records.IsOver;
    }
}
